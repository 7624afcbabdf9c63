apiVersion: promenade/v1
kind: Role
name: cp2
cluster:
  action: join
  role: control-plane
  version: "1.34.2"
  endpoint: https://api.lab.internal:6443
  advertiseAddress: "10.0.0.12"
  caCertHashes: ["sha256:0123456789012345678901234567890123456789012345678901234567890123"]
  controlPlanes: [10.0.0.11, 10.0.0.12, 10.0.0.13]
