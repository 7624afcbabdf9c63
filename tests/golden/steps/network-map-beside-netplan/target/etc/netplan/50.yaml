network:
  ethernets:
    all-en: {match: {name: "en*"}, dhcp4: true}
