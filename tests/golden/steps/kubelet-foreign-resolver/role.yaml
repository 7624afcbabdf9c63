apiVersion: promenade/v1
kind: Role
name: worker-07
os: {root: {label: root}}
node: {engine: {name: containerd}, kubelet: {binary: /usr/bin/kubelet}}
cluster:
  action: join
  endpoint: https://api.example:6443
  caCertHashes: ["sha256:0000000000000000000000000000000000000000000000000000000000000000"]
