apiVersion: promenade/v1
kind: Role
name: worker-01
os:
  install:
    image: {url: "http://boot.example/os", sha256: "abababababababababababababababababababababababababababababababab"}
    disk: {pick: smallest}
    mirror: true
