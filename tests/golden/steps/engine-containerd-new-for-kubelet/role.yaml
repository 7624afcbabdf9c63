apiVersion: promenade/v1
kind: Role
name: worker-07
os:
  root: {label: root}
node:
  engine: {name: containerd}
  runtime:
    containerd: {url: "https://prov.example/containerd-2.1.4-linux-amd64.tar.gz", sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
    runc: {url: "https://prov.example/runc", sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
  kubelet: {binary: /usr/local/bin/kubelet}
cluster: {action: none, version: "1.22.17"}
