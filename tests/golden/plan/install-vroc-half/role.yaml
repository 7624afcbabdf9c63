apiVersion: promenade/v1
kind: Role
name: worker-07
os:
  install:
    image: {url: "http://boot.example/os.raw.zst", sha256: abababababababababababababababababababababababababababababababab}
    disk: {serial: S-sda}
