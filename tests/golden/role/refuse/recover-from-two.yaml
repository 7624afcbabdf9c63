apiVersion: promenade/v1
kind: Role
name: cp1
cluster:
  action: none
  recover: {id: 1, on: cp2, url: "https://backup.example/a.db", file: /a.db}
