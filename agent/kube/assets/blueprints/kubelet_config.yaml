# KubeletConfiguration with kubeadm's defaults (cmd/kubeadm/app/componentconfigs/kubelet.go); zero
# values are left out, they are kubelet's own defaults.
apiVersion: kubelet.config.k8s.io/v1beta1
authentication:
  anonymous:
    enabled: false
  webhook:
    enabled: true
  x509:
    clientCAFile: /etc/kubernetes/pki/ca.crt
authorization:
  mode: Webhook
cgroupDriver: {$one: [{$if: cgroupfs, $value: cgroupfs}, systemd]}
clusterDNS:
- ${dnsIP}
clusterDomain: ${dnsDomain}
healthzBindAddress: 127.0.0.1
healthzPort: 10248
kind: KubeletConfiguration
rotateCertificates: true
staticPodPath: /etc/kubernetes/manifests
