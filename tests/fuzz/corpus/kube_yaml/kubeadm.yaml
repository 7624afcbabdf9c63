apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
controlPlaneEndpoint: a.example
apiServer: {extraArgs: [{name: v, value: "2"}]}
etcd: {local: {imageTag: 3.6.5-0, extraArgs: {name: a}}}
---
{kind: InitConfiguration, skipPhases: [addon], nodeRegistration: {taints: []}}
---
{kind: ConfigMap, data: {kubelet: "{kind: KubeletConfiguration, maxPods: 9}"}}
