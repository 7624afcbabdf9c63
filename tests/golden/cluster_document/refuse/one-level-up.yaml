image: debian.qcow2
machines:
  - {name: a, mac: "52:54:00:12:34:01"}
  - {name: b, serial: CZ3102}
