apiVersion: promenade/v1
kind: Role
name: cp1
cluster:
  action: bootstrap
  role: control-plane
  version: "1.34.2"
  endpoint: https://api.lab.internal:6443
  advertiseAddress: "fd00::11"
  caCertHashes: ["sha256:0123456789012345678901234567890123456789012345678901234567890123"]
  virtualAddress: {address: "fd00::10", routerId: 7}
  networking: {podCIDR: "fd00:10:244::/56", serviceCIDR: "fd00:10:96::/112"}
