apiVersion: promenade/v1
kind: Role
name: cp1
cluster:
  action: none
  backup: {url: "http://backup.example/"}
