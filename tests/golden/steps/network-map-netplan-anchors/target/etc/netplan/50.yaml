%YAML 1.1
---
network:
  ethernets:
    enp0s4:
      addresses: [10.0.0.18/24]
      nameservers: &dns {addresses: [192.0.2.53]}
    enp0s3:
      addresses: [192.0.2.18/24]
      nameservers: *dns
      auth: {password: 00123456}
