serve:
  link: eth 1
  address: fd00::1
  httpPort: 65536
  dhcp: {range: 10.0.0.100-199, relayed: [10.1.0.0]}
  cmdline: a || shell
  sources: {kubernetes: "http://mirror.example/k8s"}
machines: []
