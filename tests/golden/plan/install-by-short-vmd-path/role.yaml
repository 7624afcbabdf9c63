apiVersion: promenade/v1
kind: Role
name: worker-07
os:
  install:
    image: {url: "http://boot.example/os.raw.zst", sha256: abababababababababababababababababababababababababababababababab}
    disk: {byPath: "pci-0000:00:0e.0-nvme-1"}
