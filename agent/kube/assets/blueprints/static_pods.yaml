# The static pods of a control plane as kubeadm writes them (cmd/kubeadm/app/phases/controlplane,
# phases/etcd, util/staticpod), for every minor that params.c knows. Flags are sorted by name. The
# same commands start the temporary control plane.
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/etcd.advertise-client-urls: https://${advertiseHost}:2379
  labels:
    component: etcd
    tier: control-plane
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls=https://${advertiseHost}:2379
    - --cert-file=/etc/kubernetes/pki/etcd/server.crt
    - --client-cert-auth=true
    - --data-dir=/var/lib/etcd
    - {$if: [etcdInitialCorruptCheck, etcd35], $value: "--experimental-initial-corrupt-check=true"}
    - {$if: [etcdWatchProgress, etcd35], $value: "--experimental-watch-progress-notify-interval=5s"}
    - {$if: etcd36, $value: "--feature-gates=InitialCorruptCheck=true"}
    - --initial-advertise-peer-urls=https://${advertiseHost}:2380
    - --initial-cluster=${initialCluster}
    - {$if: existing, $value: "--initial-cluster-state=existing"}
    - --key-file=/etc/kubernetes/pki/etcd/server.key
    - --listen-client-urls=https://${localhostURL}:2379,https://${advertiseHost}:2379
    - --listen-metrics-urls=http://${localhostURL}:2381
    - --listen-peer-urls=https://${advertiseHost}:2380
    - --name=${nodeName}
    - --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt
    - --peer-client-cert-auth=true
    - --peer-key-file=/etc/kubernetes/pki/etcd/peer.key
    - --peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
    - --snapshot-count=10000
    - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
    - {$if: etcd36, $value: "--watch-progress-notify-interval=5s"}
    image: ${imageEtcd}
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: ${localhost}
        path: {$one: [{$if: etcdLivez, $value: /livez}, {$if: etcdHealthSerializable, $value: "/health?exclude=NOSPACE&serializable=true"}, /health]}
        port: {$one: [{$if: probePort, $value: probe-port}, 2381]}
        scheme: HTTP
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: etcd
    ports:
    - $if: probePort
      containerPort: 2381
      name: probe-port
      protocol: TCP
    readinessProbe:
      $if: etcdLivez
      failureThreshold: 3
      httpGet:
        host: ${localhost}
        path: /readyz
        port: {$one: [{$if: probePort, $value: probe-port}, 2381]}
        scheme: HTTP
      periodSeconds: 1
      timeoutSeconds: 15
    resources:
      requests:
        cpu: 100m
        ephemeral-storage: {$if: etcdEphemeralStorage, $value: 100Mi}
        memory: 100Mi
    startupProbe:
      failureThreshold: 24
      httpGet:
        host: ${localhost}
        path: {$one: [{$if: etcdLivez, $value: /readyz}, {$if: etcdHealthSerializable, $value: "/health?serializable=false"}, /health]}
        port: {$one: [{$if: probePort, $value: probe-port}, 2381]}
        scheme: HTTP
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: etcd-data
    - mountPath: /etc/kubernetes/pki/etcd
      name: etcd-certs
  hostNetwork: true
  priority: {$if: priority, $value: 2000001000}
  priorityClassName: system-node-critical
  securityContext:
    $if: seccomp
    seccompProfile:
      type: RuntimeDefault
  volumes:
  - hostPath:
      path: /etc/kubernetes/pki/etcd
      type: DirectoryOrCreate
    name: etcd-certs
  - hostPath:
      path: /var/lib/etcd
      type: DirectoryOrCreate
    name: etcd-data
---
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: ${advertiseHost}:6443
  labels:
    component: kube-apiserver
    tier: control-plane
  name: kube-apiserver
  namespace: kube-system
spec:
  containers:
  - command:
    - kube-apiserver
    - --advertise-address=${advertiseAddress}
    - --allow-privileged=true
    - --authorization-mode=Node,RBAC
    - --client-ca-file=/etc/kubernetes/pki/ca.crt
    - --enable-admission-plugins=NodeRestriction
    - --enable-bootstrap-token-auth=true
    - --etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt
    - --etcd-certfile=/etc/kubernetes/pki/apiserver-etcd-client.crt
    - --etcd-keyfile=/etc/kubernetes/pki/apiserver-etcd-client.key
    - --etcd-servers=https://${localhostURL}:2379
    - {$if: insecurePort, $value: "--insecure-port=0"}
    - --kubelet-client-certificate=/etc/kubernetes/pki/apiserver-kubelet-client.crt
    - --kubelet-client-key=/etc/kubernetes/pki/apiserver-kubelet-client.key
    - --kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname
    - --proxy-client-cert-file=/etc/kubernetes/pki/front-proxy-client.crt
    - --proxy-client-key-file=/etc/kubernetes/pki/front-proxy-client.key
    - --requestheader-allowed-names=front-proxy-client
    - --requestheader-client-ca-file=/etc/kubernetes/pki/front-proxy-ca.crt
    - --requestheader-extra-headers-prefix=X-Remote-Extra-
    - --requestheader-group-headers=X-Remote-Group
    - --requestheader-username-headers=X-Remote-User
    - --secure-port=6443
    - --service-account-issuer=https://kubernetes.default.svc.${dnsDomain}
    - --service-account-key-file=/etc/kubernetes/pki/sa.pub
    - --service-account-signing-key-file=/etc/kubernetes/pki/sa.key
    - --service-cluster-ip-range=${serviceCIDR}
    - --tls-cert-file=/etc/kubernetes/pki/apiserver.crt
    - --tls-private-key-file=/etc/kubernetes/pki/apiserver.key
    image: ${imageAPIServer}
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: ${advertiseAddress}
        path: /livez
        port: {$one: [{$if: probePort, $value: probe-port}, 6443]}
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: kube-apiserver
    ports:
    - $if: probePort
      containerPort: 6443
      name: probe-port
      protocol: TCP
    readinessProbe:
      failureThreshold: 3
      httpGet:
        host: ${advertiseAddress}
        path: /readyz
        port: {$one: [{$if: probePort, $value: probe-port}, 6443]}
        scheme: HTTPS
      periodSeconds: 1
      timeoutSeconds: 15
    resources:
      requests:
        cpu: 250m
    startupProbe:
      failureThreshold: 24
      httpGet:
        host: ${advertiseAddress}
        path: /livez
        port: {$one: [{$if: probePort, $value: probe-port}, 6443]}
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    volumeMounts:
    - mountPath: /etc/ssl/certs
      name: ca-certs
      readOnly: true
    - $if: etcCaCertificates
      mountPath: /etc/ca-certificates
      name: etc-ca-certificates
      readOnly: true
    - $if: etcPkiCaTrust
      mountPath: /etc/pki/ca-trust
      name: etc-pki-ca-trust
      readOnly: true
    - $if: etcPkiTlsCerts
      mountPath: /etc/pki/tls/certs
      name: etc-pki-tls-certs
      readOnly: true
    - mountPath: /etc/kubernetes/pki
      name: k8s-certs
      readOnly: true
    - $if: usrLocalShareCaCertificates
      mountPath: /usr/local/share/ca-certificates
      name: usr-local-share-ca-certificates
      readOnly: true
    - $if: usrShareCaCertificates
      mountPath: /usr/share/ca-certificates
      name: usr-share-ca-certificates
      readOnly: true
  hostNetwork: true
  priority: {$if: priority, $value: 2000001000}
  priorityClassName: system-node-critical
  securityContext:
    $if: seccomp
    seccompProfile:
      type: RuntimeDefault
  volumes:
  - hostPath:
      path: /etc/ssl/certs
      type: DirectoryOrCreate
    name: ca-certs
  - $if: etcCaCertificates
    hostPath:
      path: /etc/ca-certificates
      type: DirectoryOrCreate
    name: etc-ca-certificates
  - $if: etcPkiCaTrust
    hostPath:
      path: /etc/pki/ca-trust
      type: DirectoryOrCreate
    name: etc-pki-ca-trust
  - $if: etcPkiTlsCerts
    hostPath:
      path: /etc/pki/tls/certs
      type: DirectoryOrCreate
    name: etc-pki-tls-certs
  - hostPath:
      path: /etc/kubernetes/pki
      type: DirectoryOrCreate
    name: k8s-certs
  - $if: usrLocalShareCaCertificates
    hostPath:
      path: /usr/local/share/ca-certificates
      type: DirectoryOrCreate
    name: usr-local-share-ca-certificates
  - $if: usrShareCaCertificates
    hostPath:
      path: /usr/share/ca-certificates
      type: DirectoryOrCreate
    name: usr-share-ca-certificates
---
apiVersion: v1
kind: Pod
metadata:
  labels:
    component: kube-controller-manager
    tier: control-plane
  name: kube-controller-manager
  namespace: kube-system
spec:
  containers:
  - command:
    - kube-controller-manager
    - --allocate-node-cidrs=true
    - --authentication-kubeconfig=/etc/kubernetes/controller-manager.conf
    - --authorization-kubeconfig=/etc/kubernetes/controller-manager.conf
    - --bind-address=127.0.0.1
    - --client-ca-file=/etc/kubernetes/pki/ca.crt
    - --cluster-cidr=${podCIDR}
    - --cluster-name=${clusterName}
    - {$if: signingCA, $value: "--cluster-signing-cert-file=/etc/kubernetes/pki/ca.crt"}
    - {$if: externalCA, $value: "--cluster-signing-cert-file="}
    - {$if: signingCA, $value: "--cluster-signing-key-file=/etc/kubernetes/pki/ca.key"}
    - {$if: externalCA, $value: "--cluster-signing-key-file="}
    - "--controllers=*,bootstrapsigner,tokencleaner"
    - --kubeconfig=/etc/kubernetes/controller-manager.conf
    - --leader-elect=true
    - {$if: leases, $value: "--leader-elect-lease-duration=${leaseDuration}"}
    - {$if: leases, $value: "--leader-elect-renew-deadline=${renewDeadline}"}
    - {$if: leases, $value: "--leader-elect-retry-period=${retryPeriod}"}
    - {$if: componentPort, $value: "--port=0"}
    - --requestheader-client-ca-file=/etc/kubernetes/pki/front-proxy-ca.crt
    - --root-ca-file=/etc/kubernetes/pki/ca.crt
    - --service-account-private-key-file=/etc/kubernetes/pki/sa.key
    - --service-cluster-ip-range=${serviceCIDR}
    - --use-service-account-credentials=true
    image: ${imageControllerManager}
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: 127.0.0.1
        path: /healthz
        port: {$one: [{$if: probePort, $value: probe-port}, 10257]}
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: kube-controller-manager
    ports:
    - $if: probePort
      containerPort: 10257
      name: probe-port
      protocol: TCP
    resources:
      requests:
        cpu: 200m
    startupProbe:
      failureThreshold: 24
      httpGet:
        host: 127.0.0.1
        path: /healthz
        port: {$one: [{$if: probePort, $value: probe-port}, 10257]}
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    volumeMounts:
    - mountPath: /etc/ssl/certs
      name: ca-certs
      readOnly: true
    - $if: etcCaCertificates
      mountPath: /etc/ca-certificates
      name: etc-ca-certificates
      readOnly: true
    - $if: etcPkiCaTrust
      mountPath: /etc/pki/ca-trust
      name: etc-pki-ca-trust
      readOnly: true
    - $if: etcPkiTlsCerts
      mountPath: /etc/pki/tls/certs
      name: etc-pki-tls-certs
      readOnly: true
    - $if: flexVolume
      mountPath: /usr/libexec/kubernetes/kubelet-plugins/volume/exec
      name: flexvolume-dir
    - mountPath: /etc/kubernetes/pki
      name: k8s-certs
      readOnly: true
    - mountPath: /etc/kubernetes/controller-manager.conf
      name: kubeconfig
      readOnly: true
    - $if: usrLocalShareCaCertificates
      mountPath: /usr/local/share/ca-certificates
      name: usr-local-share-ca-certificates
      readOnly: true
    - $if: usrShareCaCertificates
      mountPath: /usr/share/ca-certificates
      name: usr-share-ca-certificates
      readOnly: true
  hostNetwork: true
  priority: {$if: priority, $value: 2000001000}
  priorityClassName: system-node-critical
  securityContext:
    $if: seccomp
    seccompProfile:
      type: RuntimeDefault
  volumes:
  - hostPath:
      path: /etc/ssl/certs
      type: DirectoryOrCreate
    name: ca-certs
  - $if: etcCaCertificates
    hostPath:
      path: /etc/ca-certificates
      type: DirectoryOrCreate
    name: etc-ca-certificates
  - $if: etcPkiCaTrust
    hostPath:
      path: /etc/pki/ca-trust
      type: DirectoryOrCreate
    name: etc-pki-ca-trust
  - $if: etcPkiTlsCerts
    hostPath:
      path: /etc/pki/tls/certs
      type: DirectoryOrCreate
    name: etc-pki-tls-certs
  - $if: flexVolume
    hostPath:
      path: /usr/libexec/kubernetes/kubelet-plugins/volume/exec
      type: DirectoryOrCreate
    name: flexvolume-dir
  - hostPath:
      path: /etc/kubernetes/pki
      type: DirectoryOrCreate
    name: k8s-certs
  - hostPath:
      path: /etc/kubernetes/controller-manager.conf
      type: FileOrCreate
    name: kubeconfig
  - $if: usrLocalShareCaCertificates
    hostPath:
      path: /usr/local/share/ca-certificates
      type: DirectoryOrCreate
    name: usr-local-share-ca-certificates
  - $if: usrShareCaCertificates
    hostPath:
      path: /usr/share/ca-certificates
      type: DirectoryOrCreate
    name: usr-share-ca-certificates
---
apiVersion: v1
kind: Pod
metadata:
  labels:
    component: kube-scheduler
    tier: control-plane
  name: kube-scheduler
  namespace: kube-system
spec:
  containers:
  - command:
    - kube-scheduler
    - --authentication-kubeconfig=/etc/kubernetes/scheduler.conf
    - --authorization-kubeconfig=/etc/kubernetes/scheduler.conf
    - --bind-address=127.0.0.1
    - --kubeconfig=/etc/kubernetes/scheduler.conf
    - --leader-elect=true
    - {$if: leases, $value: "--leader-elect-lease-duration=${leaseDuration}"}
    - {$if: leases, $value: "--leader-elect-renew-deadline=${renewDeadline}"}
    - {$if: leases, $value: "--leader-elect-retry-period=${retryPeriod}"}
    - {$if: componentPort, $value: "--port=0"}
    image: ${imageScheduler}
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: 127.0.0.1
        path: {$one: [{$if: schedulerLivez, $value: /livez}, /healthz]}
        port: {$one: [{$if: probePort, $value: probe-port}, 10259]}
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: kube-scheduler
    ports:
    - $if: probePort
      containerPort: 10259
      name: probe-port
      protocol: TCP
    readinessProbe:
      $if: schedulerLivez
      failureThreshold: 3
      httpGet:
        host: 127.0.0.1
        path: /readyz
        port: {$one: [{$if: probePort, $value: probe-port}, 10259]}
        scheme: HTTPS
      periodSeconds: 1
      timeoutSeconds: 15
    resources:
      requests:
        cpu: 100m
    startupProbe:
      failureThreshold: 24
      httpGet:
        host: 127.0.0.1
        path: {$one: [{$if: schedulerLivez, $value: /livez}, /healthz]}
        port: {$one: [{$if: probePort, $value: probe-port}, 10259]}
        scheme: HTTPS
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    volumeMounts:
    - mountPath: /etc/kubernetes/scheduler.conf
      name: kubeconfig
      readOnly: true
  hostNetwork: true
  priority: {$if: priority, $value: 2000001000}
  priorityClassName: system-node-critical
  securityContext:
    $if: seccomp
    seccompProfile:
      type: RuntimeDefault
  volumes:
  - hostPath:
      path: /etc/kubernetes/scheduler.conf
      type: FileOrCreate
    name: kubeconfig
