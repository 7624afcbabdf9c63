version: "1.37.2"
networking: {podCIDR: [10.244.0.0/16, "fd00::/56"]}
apiServer:
  extraArgs: [{name: v, value: 2}]
  extraVolumes: [{name: a, hostPath: /a, mountPath: /a}]
  extraEnvs: [{name: A, valueFrom: {fieldRef: {}}}]
  files: [{path: /etc/kubernetes/a, content: a}]
registries: [{host: a, mirrors: ["https://b/c"]}]
addons: {cilium: true, calico: false}
manifests: [{chart: a, values: {a: null}}]
machines: []
