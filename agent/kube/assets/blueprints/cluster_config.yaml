# kubeadm's ClusterConfiguration (cmd/kubeadm/app/apis/kubeadm), with the defaults that it writes out.
apiServer:
  timeoutForControlPlane: {$unless: kubeadmV1beta4, $value: 4m0s}
apiVersion: {$one: [{$if: kubeadmV1beta2, $value: kubeadm.k8s.io/v1beta2}, {$if: kubeadmV1beta3, $value: kubeadm.k8s.io/v1beta3}, kubeadm.k8s.io/v1beta4]}
caCertificateValidityPeriod: {$if: kubeadmV1beta4, $value: 87600h0m0s}
certificateValidityPeriod: {$if: kubeadmV1beta4, $value: 8760h0m0s}
certificatesDir: /etc/kubernetes/pki
clusterName: ${clusterName}
controlPlaneEndpoint: ${endpoint}
controllerManager: {}
dns:
  disabled: {$if: [kubeadmV1beta4, noCoreDNS], $value: true}
  imageRepository: {$if: dnsRepository, $value: "${dnsRepository}"}
  type: {$if: kubeadmV1beta2, $value: CoreDNS}
encryptionAlgorithm: {$if: kubeadmV1beta4, $value: "${keyAlgorithm}"}
etcd:
  local:
    dataDir: /var/lib/etcd
imageRepository: ${repository}
kind: ClusterConfiguration
kubernetesVersion: v${version}
networking:
  dnsDomain: ${dnsDomain}
  podSubnet: ${podCIDR}
  serviceSubnet: ${serviceCIDR}
proxy:
  $if: kubeadmV1beta4
  disabled: {$if: noKubeProxy, $value: true}
scheduler: {}
