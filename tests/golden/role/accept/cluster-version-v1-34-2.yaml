apiVersion: promenade/v1
kind: Role
name: worker-07
cluster: {action: none, version: "v1.34.2"}
