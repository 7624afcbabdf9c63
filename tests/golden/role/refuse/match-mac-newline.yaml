apiVersion: promenade/v1
kind: Role
name: worker-07
match: {mac: "52:54:00:12:34:56\nx"}
