apiVersion: promenade/v1
kind: Role
name: cp-02
os:
  root: {label: root}
cluster:
  action: join
  role: control-plane
  version: "1.34.2"
  endpoint: https://api.example:6443
  caCertHashes: ["sha256:1212121212121212121212121212121212121212121212121212121212121212"]
