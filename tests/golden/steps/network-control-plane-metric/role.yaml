apiVersion: promenade/v1
kind: Role
name: cp-01
os:
  root: {label: root}
node:
  kubelet: {binary: /usr/bin/kubelet}
cluster:
  action: join
  role: control-plane
  version: "1.34.3"
  advertiseAddress: 192.0.2.7
  endpoint: https://api.lab.internal:6443
  caCertHashes: ["sha256:1111111111111111111111111111111111111111111111111111111111111111"]
  credential: {url: "https://prov.example/cp-01.json"}
