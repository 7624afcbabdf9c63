# no schema: it compares no versions
apiVersion: promenade/v1
kind: Role
name: cp1
cluster:
  action: bootstrap
  role: control-plane
  version: "1.21.3"
  endpoint: https://api.lab.internal:6443
  advertiseAddress: "10.0.0.11"
  caCertHashes: ["sha256:0123456789012345678901234567890123456789012345678901234567890123"]
  selfHosted: true
