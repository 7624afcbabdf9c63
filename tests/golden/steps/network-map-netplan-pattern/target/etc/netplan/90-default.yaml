network:
  version: 2
  ethernets:
    all-en:
      match: {name: "en*"}
      dhcp4: true
