# no schema: it does not look into the kernel parameters
apiVersion: promenade/v1
kind: Role
name: worker-07
cluster:
  action: none
  update: {onChange: true}
  netboot:
    kernel: {url: "http://192.0.2.1/vmlinuz", sha256: "1111111111111111111111111111111111111111111111111111111111111111"}
    initramfs: {url: "http://192.0.2.1/initramfs", sha256: "1111111111111111111111111111111111111111111111111111111111111111"}
    cmdline: promenade.role=https://192.0.2.1/role.yaml promenade.start=disk
