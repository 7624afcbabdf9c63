apiVersion: promenade/v1
kind: Role
name: n
os: {root: {label: r}}
network:
  ethernets: {eno1: {}}
  bonds:
    bond0:
      interfaces: [eno1]
      parameters: {mii-monitor-interval: fast, up-delay: 0.5s, min-links: one, resend-igmp: 256}
  bridges:
    br0: {parameters: {forward-delay: 1min, hello-time: 2s, priority: -1}}
