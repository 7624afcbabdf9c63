# The archive has docker.io/lab/kubelet:v1.34.2, with the one file /kubelet.
apiVersion: promenade/v1
kind: Role
name: worker-07
node:
  engine: {name: containerd}
  kubelet: {binary: /usr/bin/kubelet, image: "lab/kubelet:v1.34.2"}
cluster:
  action: none
  archives: [{url: "http://m.example/kubelet.tar.gz", sha256: "1c43eca585098fa3ee0f8a73dbfa7947c8342861ae5f47cc7084eb6e57e899d8"}]
