/* SPDX-License-Identifier: MIT */
/* Generated from real binaries by flag_table.py; do not edit. */
/* clang-format off */
#include "site/change/flags.h"

const struct flag_release flag_releases[] = {
	{"etcd", 4, 23}, {"etcd", 5, 37}, {"etcd", 6, 18}, {"etcd", 7, 3},
	{"kube-apiserver", 20, 3}, {"kube-apiserver", 21, 2}, {"kube-apiserver", 22, 4}, {"kube-apiserver", 23, 6}, {"kube-apiserver", 24, 3},
	{"kube-apiserver", 25, 3}, {"kube-apiserver", 29, 4}, {"kube-apiserver", 30, 3}, {"kube-apiserver", 31, 4}, {"kube-apiserver", 32, 3},
	{"kube-apiserver", 33, 4}, {"kube-apiserver", 34, 3}, {"kube-apiserver", 37, 2}, {"kube-apiserver", 38, 0},
	{"kube-controller-manager", 20, 3}, {"kube-controller-manager", 21, 2}, {"kube-controller-manager", 22, 4},
	{"kube-controller-manager", 23, 6}, {"kube-controller-manager", 24, 3}, {"kube-controller-manager", 25, 3},
	{"kube-controller-manager", 29, 4}, {"kube-controller-manager", 30, 3}, {"kube-controller-manager", 31, 4},
	{"kube-controller-manager", 32, 3}, {"kube-controller-manager", 33, 4}, {"kube-controller-manager", 34, 3},
	{"kube-controller-manager", 37, 2}, {"kube-controller-manager", 38, 0},
	{"kube-scheduler", 20, 3}, {"kube-scheduler", 21, 2}, {"kube-scheduler", 22, 4}, {"kube-scheduler", 23, 6}, {"kube-scheduler", 24, 3},
	{"kube-scheduler", 25, 3}, {"kube-scheduler", 29, 4}, {"kube-scheduler", 30, 3}, {"kube-scheduler", 31, 4}, {"kube-scheduler", 32, 3},
	{"kube-scheduler", 33, 4}, {"kube-scheduler", 34, 3}, {"kube-scheduler", 37, 2}, {"kube-scheduler", 38, 0},
	{"kubelet", 20, 3}, {"kubelet", 21, 2}, {"kubelet", 22, 4}, {"kubelet", 23, 6}, {"kubelet", 24, 3}, {"kubelet", 25, 3}, {"kubelet", 29, 4},
	{"kubelet", 30, 3}, {"kubelet", 31, 4}, {"kubelet", 32, 3}, {"kubelet", 33, 4}, {"kubelet", 34, 3}, {"kubelet", 37, 2}, {"kubelet", 38, 0},
	{.program = NULL}};

const struct flag_span flag_spans[] = {
	{"etcd", 4, 4, "debug experimental-backend-bbolt-freelist-type log-output log-package-levels "},
	{"etcd", 4, 5, "enable-v2 experimental-enable-v2v3 proxy proxy-dial-timeout proxy-failure-wait proxy-read-timeout proxy-refresh-interval proxy-write-timeout "},
	{"etcd", 4, 6, "discovery discovery-proxy experimental-compaction-batch-limit experimental-corrupt-check-time experimental-enable-lease-checkpoint "
		"experimental-enable-lease-checkpoint-persist experimental-initial-corrupt-check experimental-peer-skip-client-san-verification "
		"experimental-warning-apply-duration experimental-watch-progress-notify-interval "},
	{"etcd", 4, 99, "advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention auto-tls backend-batch-interval "
		"backend-batch-limit bcrypt-cost cert-file cipher-suites client-cert-allowed-hostname client-cert-auth client-crl-file cluster-active-size "
		"cluster-remove-delay cluster-sync-interval config config-file cors data-dir discovery-fallback discovery-srv discovery-srv-name "
		"election-timeout enable-grpc-gateway enable-pprof force force-new-cluster grpc-keepalive-interval grpc-keepalive-min-time "
		"grpc-keepalive-timeout heartbeat-interval host-whitelist initial-advertise-peer-urls initial-cluster initial-cluster-state "
		"initial-cluster-token initial-election-tick-advance key-file listen-client-urls listen-metrics-urls listen-peer-urls log-level log-outputs "
		"logger max-concurrent-streams max-request-bytes max-result-buffer max-retry-attempts max-snapshots max-txn-ops max-wals metrics name "
		"peer-auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth peer-crl-file peer-election-timeout "
		"peer-heartbeat-interval peer-key-file peer-trusted-ca-file pre-vote quota-backend-bytes retry-interval snapshot snapshot-count "
		"strict-reconfig-check trusted-ca-file unsafe-no-fsync v version vv wal-dir "},
	{"etcd", 5, 6, "experimental-bootstrap-defrag-threshold-megabytes experimental-compact-hash-check-enabled experimental-compact-hash-check-time "
		"experimental-compaction-sleep-interval experimental-distributed-tracing-address experimental-distributed-tracing-instance-id "
		"experimental-distributed-tracing-sampling-rate experimental-distributed-tracing-service-name experimental-downgrade-check-time "
		"experimental-enable-distributed-tracing experimental-memory-mlock experimental-snapshot-catchup-entries "
		"experimental-stop-grpc-service-on-defrag experimental-txn-mode-write-with-shared-buffer "},
	{"etcd", 5, 99, "backend-bbolt-freelist-type client-cert-file client-key-file enable-log-rotation listen-client-http-urls log-rotation-config-json "
		"peer-client-cert-file peer-client-key-file raft-read-timeout raft-write-timeout self-signed-cert-validity socket-reuse-address "
		"socket-reuse-port tls-max-version tls-min-version v2-deprecation "},
	{"etcd", 6, 6, "experimental-warning-unary-request-duration "},
	{"etcd", 6, 99, "bootstrap-defrag-threshold-megabytes compact-hash-check-time compaction-batch-limit compaction-sleep-interval corrupt-check-time "
		"discovery-cacert discovery-cert discovery-dial-timeout discovery-endpoints discovery-insecure-skip-tls-verify discovery-insecure-transport "
		"discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password discovery-request-timeout discovery-token "
		"discovery-user distributed-tracing-address distributed-tracing-instance-id distributed-tracing-sampling-rate "
		"distributed-tracing-service-name downgrade-check-time enable-distributed-tracing feature-gates log-format max-learners memory-mlock "
		"peer-skip-client-san-verification snapshot-catchup-entries warning-apply-duration warning-unary-request-duration "
		"watch-progress-notify-interval "},
	{"kube-apiserver", 20, 21, "kubelet-https ssh-keyfile ssh-user "},
	{"kube-apiserver", 20, 23, "address deserialization-cache-size enable-swagger-ui experimental-encryption-provider-config experimental-logging-sanitization "
		"insecure-bind-address insecure-port port target-ram-mb "},
	{"kube-apiserver", 20, 24, "service-account-api-audiences "},
	{"kube-apiserver", 20, 28, "add-dir-header alsologtostderr identity-lease-duration-seconds identity-lease-renew-interval-seconds log-backtrace-at log-dir log-file "
		"log-file-max-size logtostderr master-service-namespace one-output skip-headers skip-log-headers stderrthreshold "},
	{"kube-apiserver", 20, 30, "cloud-provider-gce-l7lb-src-cidrs cloud-provider-gce-lb-src-cidrs "},
	{"kube-apiserver", 20, 32, "cloud-config cloud-provider "},
	{"kube-apiserver", 20, 99, "admission-control admission-control-config-file advertise-address allow-privileged anonymous-auth api-audiences apiserver-count "
		"audit-log-batch-buffer-size audit-log-batch-max-size audit-log-batch-max-wait audit-log-batch-throttle-burst audit-log-batch-throttle-enable "
		"audit-log-batch-throttle-qps audit-log-compress audit-log-format audit-log-maxage audit-log-maxbackup audit-log-maxsize audit-log-mode "
		"audit-log-path audit-log-truncate-enabled audit-log-truncate-max-batch-size audit-log-truncate-max-event-size audit-log-version "
		"audit-policy-file audit-webhook-batch-buffer-size audit-webhook-batch-initial-backoff audit-webhook-batch-max-size "
		"audit-webhook-batch-max-wait audit-webhook-batch-throttle-burst audit-webhook-batch-throttle-enable audit-webhook-batch-throttle-qps "
		"audit-webhook-config-file audit-webhook-initial-backoff audit-webhook-mode audit-webhook-truncate-enabled "
		"audit-webhook-truncate-max-batch-size audit-webhook-truncate-max-event-size audit-webhook-version authentication-token-webhook-cache-ttl "
		"authentication-token-webhook-config-file authentication-token-webhook-version authorization-mode authorization-policy-file "
		"authorization-webhook-cache-authorized-ttl authorization-webhook-cache-unauthorized-ttl authorization-webhook-config-file "
		"authorization-webhook-version bind-address cert-dir client-ca-file contention-profiling cors-allowed-origins "
		"default-not-ready-toleration-seconds default-unreachable-toleration-seconds default-watch-cache-size delete-collection-workers "
		"disable-admission-plugins egress-selector-config-file enable-admission-plugins enable-aggregator-routing enable-bootstrap-token-auth "
		"enable-garbage-collector enable-logs-handler enable-priority-and-fairness encryption-provider-config endpoint-reconciler-type etcd-cafile "
		"etcd-certfile etcd-compaction-interval etcd-count-metric-poll-period etcd-db-metric-poll-interval etcd-healthcheck-timeout etcd-keyfile "
		"etcd-prefix etcd-servers etcd-servers-overrides event-ttl external-hostname feature-gates goaway-chance help "
		"http2-max-streams-per-connection kubelet-certificate-authority kubelet-client-certificate kubelet-client-key kubelet-port "
		"kubelet-preferred-address-types kubelet-read-only-port kubelet-timeout kubernetes-service-node-port livez-grace-period log-flush-frequency "
		"logging-format max-connection-bytes-per-sec max-mutating-requests-inflight max-requests-inflight min-request-timeout oidc-ca-file "
		"oidc-client-id oidc-groups-claim oidc-groups-prefix oidc-issuer-url oidc-required-claim oidc-signing-algs oidc-username-claim "
		"oidc-username-prefix permit-port-sharing profiling proxy-client-cert-file proxy-client-key-file request-timeout requestheader-allowed-names "
		"requestheader-client-ca-file requestheader-extra-headers-prefix requestheader-group-headers requestheader-username-headers runtime-config "
		"secure-port service-account-extend-token-expiration service-account-issuer service-account-jwks-uri service-account-key-file "
		"service-account-lookup service-account-max-token-expiration service-account-signing-key-file service-cluster-ip-range "
		"service-node-port-range show-hidden-metrics-for-version shutdown-delay-duration storage-backend storage-media-type tls-cert-file "
		"tls-cipher-suites tls-min-version tls-private-key-file tls-sni-cert-key token-auth-file v version vmodule watch-cache watch-cache-sizes "},
	{"kube-apiserver", 21, 99, "allow-metric-labels disabled-metrics lease-reuse-duration-seconds permit-address-sharing strict-transport-security-directives "},
	{"kube-apiserver", 22, 99, "tracing-config-file "},
	{"kube-apiserver", 23, 99, "log-json-info-buffer-size log-json-split-stream shutdown-send-retry-after "},
	{"kube-apiserver", 25, 99, "aggregator-reject-forwarding-redirect etcd-readycheck-timeout "},
	{"kube-apiserver", 29, 99, "allow-metric-labels-manifest authentication-config authorization-config debug-socket-path encryption-provider-config-automatic-reload "
		"peer-advertise-ip peer-advertise-port peer-ca-file shutdown-watch-termination-grace-period "},
	{"kube-apiserver", 30, 99, "log-text-info-buffer-size log-text-split-stream "},
	{"kube-apiserver", 31, 99, "disable-http2-serving emulated-version storage-initialization-timeout "},
	{"kube-apiserver", 32, 99, "requestheader-uid-headers service-account-signing-endpoint "},
	{"kube-apiserver", 33, 99, "emulation-forward-compatible runtime-config-emulation-forward-compatible "},
	{"kube-apiserver", 34, 99, "coordinated-leadership-lease-duration coordinated-leadership-renew-deadline coordinated-leadership-retry-period "},
	{"kube-apiserver", 37, 99, "min-compatibility-version tls-curve-preferences "},
	{"kube-apiserver", 38, 99, "disable-pod-subresources enable-endpoint-load-metrics storage-compression-config watch-cache-max-events "},
	{"kube-controller-manager", 20, 21, "horizontal-pod-autoscaler-use-rest-clients "},
	{"kube-controller-manager", 20, 23, "address deployment-controller-sync-period experimental-logging-sanitization port "},
	{"kube-controller-manager", 20, 24, "deleting-pods-burst deleting-pods-qps experimental-cluster-signing-duration register-retry-count "},
	{"kube-controller-manager", 20, 28, "add-dir-header alsologtostderr enable-taint-manager log-backtrace-at log-dir log-file log-file-max-size logtostderr one-output "
		"pod-eviction-timeout skip-headers skip-log-headers stderrthreshold "},
	{"kube-controller-manager", 20, 30, "cloud-provider-gce-lb-src-cidrs horizontal-pod-autoscaler-downscale-delay horizontal-pod-autoscaler-upscale-delay "
		"volume-host-allow-local-loopback volume-host-cidr-denylist "},
	{"kube-controller-manager", 20, 36, "concurrent-service-syncs "},
	{"kube-controller-manager", 20, 99, "allocate-node-cidrs allow-untagged-cloud attach-detach-reconcile-sync-period authentication-kubeconfig authentication-skip-lookup "
		"authentication-token-webhook-cache-ttl authentication-tolerate-lookup-failure authorization-always-allow-paths authorization-kubeconfig "
		"authorization-webhook-cache-authorized-ttl authorization-webhook-cache-unauthorized-ttl bind-address cert-dir cidr-allocator-type "
		"client-ca-file cloud-config cloud-provider cluster-cidr cluster-name cluster-signing-cert-file cluster-signing-duration "
		"cluster-signing-key-file cluster-signing-kube-apiserver-client-cert-file cluster-signing-kube-apiserver-client-key-file "
		"cluster-signing-kubelet-client-cert-file cluster-signing-kubelet-client-key-file cluster-signing-kubelet-serving-cert-file "
		"cluster-signing-kubelet-serving-key-file cluster-signing-legacy-unknown-cert-file cluster-signing-legacy-unknown-key-file "
		"concurrent-deployment-syncs concurrent-endpoint-syncs concurrent-gc-syncs concurrent-namespace-syncs concurrent-replicaset-syncs "
		"concurrent-resource-quota-syncs concurrent-service-endpoint-syncs concurrent-serviceaccount-token-syncs concurrent-statefulset-syncs "
		"concurrent-ttl-after-finished-syncs configure-cloud-routes contention-profiling controller-start-interval controllers "
		"disable-attach-detach-reconcile-sync enable-dynamic-provisioning enable-garbage-collector enable-hostpath-provisioner "
		"endpoint-updates-batch-period endpointslice-updates-batch-period external-cloud-volume-plugin feature-gates flex-volume-plugin-dir help "
		"horizontal-pod-autoscaler-cpu-initialization-period horizontal-pod-autoscaler-downscale-stabilization "
		"horizontal-pod-autoscaler-initial-readiness-delay horizontal-pod-autoscaler-sync-period horizontal-pod-autoscaler-tolerance "
		"http2-max-streams-per-connection kube-api-burst kube-api-content-type kube-api-qps kubeconfig large-cluster-size-threshold leader-elect "
		"leader-elect-lease-duration leader-elect-renew-deadline leader-elect-resource-lock leader-elect-resource-name "
		"leader-elect-resource-namespace leader-elect-retry-period log-flush-frequency logging-format master max-endpoints-per-slice "
		"min-resync-period mirroring-concurrent-service-endpoint-syncs mirroring-endpointslice-updates-batch-period "
		"mirroring-max-endpoints-per-subset namespace-sync-period node-cidr-mask-size node-cidr-mask-size-ipv4 node-cidr-mask-size-ipv6 "
		"node-eviction-rate node-monitor-grace-period node-monitor-period node-startup-grace-period node-sync-period permit-port-sharing profiling "
		"pv-recycler-increment-timeout-nfs pv-recycler-minimum-timeout-hostpath pv-recycler-minimum-timeout-nfs "
		"pv-recycler-pod-template-filepath-hostpath pv-recycler-pod-template-filepath-nfs pv-recycler-timeout-increment-hostpath "
		"pvclaimbinder-sync-period requestheader-allowed-names requestheader-client-ca-file requestheader-extra-headers-prefix "
		"requestheader-group-headers requestheader-username-headers resource-quota-sync-period root-ca-file route-reconciliation-period "
		"secondary-node-eviction-rate secure-port service-account-private-key-file service-cluster-ip-range show-hidden-metrics-for-version "
		"terminated-pod-gc-threshold tls-cert-file tls-cipher-suites tls-min-version tls-private-key-file tls-sni-cert-key unhealthy-zone-threshold "
		"use-service-account-credentials v version vmodule "},
	{"kube-controller-manager", 21, 99, "allow-metric-labels concurrent-rc-syncs disabled-metrics enable-leader-migration leader-migration-config permit-address-sharing "},
	{"kube-controller-manager", 23, 99, "concurrent-ephemeralvolume-syncs log-json-info-buffer-size log-json-split-stream "},
	{"kube-controller-manager", 29, 99, "allow-metric-labels-manifest concurrent-cron-job-syncs concurrent-horizontal-pod-autoscaler-syncs concurrent-job-syncs "
		"concurrent-validating-admission-policy-status-syncs legacy-service-account-token-clean-up-period "},
	{"kube-controller-manager", 30, 99, "disable-force-detach-on-timeout log-text-info-buffer-size log-text-split-stream "},
	{"kube-controller-manager", 31, 99, "disable-http2-serving emulated-version "},
	{"kube-controller-manager", 32, 99, "concurrent-daemonset-syncs requestheader-uid-headers "},
	{"kube-controller-manager", 37, 99, "concurrent-device-taint-eviction-syncs concurrent-disruption-syncs concurrent-resourceclaim-syncs controller-shutdown-timeout "
		"min-compatibility-version tls-curve-preferences "},
	{"kube-controller-manager", 38, 99, "cluster-domain concurrent-eviction-request-syncs concurrent-imperative-eviction-responder-syncs leader-elect-recovery-deadline "
		"service-serving-signer-cert service-serving-signer-key service-serving-trust-bundle "},
	{"kube-scheduler", 20, 21, "algorithm-provider hard-pod-affinity-symmetric-weight scheduler-name "},
	{"kube-scheduler", 20, 22, "policy-config-file policy-configmap policy-configmap-namespace use-legacy-policy-config "},
	{"kube-scheduler", 20, 23, "address experimental-logging-sanitization port "},
	{"kube-scheduler", 20, 28, "add-dir-header alsologtostderr lock-object-name lock-object-namespace log-backtrace-at log-dir log-file log-file-max-size logtostderr "
		"one-output skip-headers skip-log-headers stderrthreshold "},
	{"kube-scheduler", 20, 99, "authentication-kubeconfig authentication-skip-lookup authentication-token-webhook-cache-ttl authentication-tolerate-lookup-failure "
		"authorization-always-allow-paths authorization-kubeconfig authorization-webhook-cache-authorized-ttl "
		"authorization-webhook-cache-unauthorized-ttl bind-address cert-dir client-ca-file config contention-profiling feature-gates help "
		"http2-max-streams-per-connection kube-api-burst kube-api-content-type kube-api-qps kubeconfig leader-elect leader-elect-lease-duration "
		"leader-elect-renew-deadline leader-elect-resource-lock leader-elect-resource-name leader-elect-resource-namespace leader-elect-retry-period "
		"log-flush-frequency logging-format master permit-port-sharing profiling requestheader-allowed-names requestheader-client-ca-file "
		"requestheader-extra-headers-prefix requestheader-group-headers requestheader-username-headers secure-port show-hidden-metrics-for-version "
		"tls-cert-file tls-cipher-suites tls-min-version tls-private-key-file tls-sni-cert-key v version vmodule write-config-to "},
	{"kube-scheduler", 21, 99, "allow-metric-labels disabled-metrics permit-address-sharing "},
	{"kube-scheduler", 23, 99, "log-json-info-buffer-size log-json-split-stream "},
	{"kube-scheduler", 24, 99, "pod-max-in-unschedulable-pods-duration "},
	{"kube-scheduler", 29, 99, "allow-metric-labels-manifest "},
	{"kube-scheduler", 30, 99, "log-text-info-buffer-size log-text-split-stream "},
	{"kube-scheduler", 31, 99, "disable-http2-serving emulated-version "},
	{"kube-scheduler", 32, 99, "requestheader-uid-headers "},
	{"kube-scheduler", 37, 99, "min-compatibility-version tls-curve-preferences "},
	{"kubelet", 20, 20, "enable-cadvisor-json-endpoints "},
	{"kubelet", 20, 21, "chaos-chance redirect-container-streaming "},
	{"kubelet", 20, 22, "experimental-bootstrap-kubeconfig seccomp-profile-root "},
	{"kubelet", 20, 23, "cni-bin-dir cni-cache-dir cni-conf-dir docker docker-endpoint docker-env-metadata-whitelist docker-only docker-root docker-tls docker-tls-ca "
		"docker-tls-cert docker-tls-key dynamic-config-dir experimental-check-node-capabilities-before-mount experimental-dockershim-root-directory "
		"experimental-logging-sanitization image-pull-progress-deadline network-plugin network-plugin-mtu non-masquerade-cidr "
		"really-crash-for-testing "},
	{"kubelet", 20, 24, "experimental-kernel-memcg-notification "},
	{"kubelet", 20, 28, "add-dir-header alsologtostderr container-runtime log-backtrace-at log-dir log-file log-file-max-size logtostderr master-service-namespace "
		"one-output skip-headers skip-log-headers stderrthreshold "},
	{"kubelet", 20, 29, "azure-container-registry-config "},
	{"kubelet", 20, 30, "iptables-drop-bit iptables-masquerade-bit keep-terminated-pod-volumes "},
	{"kubelet", 20, 33, "cloud-config register-schedulable "},
	{"kubelet", 20, 36, "application-metrics-count-limit boot-id-file container-hints containerd containerd-namespace enable-load-reader event-storage-age-limit "
		"event-storage-event-limit global-housekeeping-interval log-cadvisor-usage machine-id-file pod-infra-container-image "
		"storage-driver-buffer-duration storage-driver-db storage-driver-host storage-driver-password storage-driver-secure storage-driver-table "
		"storage-driver-user "},
	{"kubelet", 20, 99, "address allowed-unsafe-sysctls anonymous-auth authentication-token-webhook authentication-token-webhook-cache-ttl authorization-mode "
		"authorization-webhook-cache-authorized-ttl authorization-webhook-cache-unauthorized-ttl bootstrap-kubeconfig cert-dir cgroup-driver "
		"cgroup-root cgroups-per-qos client-ca-file cloud-provider cluster-dns cluster-domain config container-log-max-files container-log-max-size "
		"container-runtime-endpoint contention-profiling cpu-cfs-quota cpu-cfs-quota-period cpu-manager-policy cpu-manager-reconcile-period "
		"enable-controller-attach-detach enable-debugging-handlers enable-server enforce-node-allocatable event-burst event-qps eviction-hard "
		"eviction-max-pod-grace-period eviction-minimum-reclaim eviction-pressure-transition-period eviction-soft eviction-soft-grace-period "
		"exit-on-lock-contention experimental-allocatable-ignore-eviction experimental-mounter-path fail-swap-on feature-gates file-check-frequency "
		"hairpin-mode healthz-bind-address healthz-port help hostname-override housekeeping-interval http-check-frequency "
		"image-credential-provider-bin-dir image-credential-provider-config image-gc-high-threshold image-gc-low-threshold image-service-endpoint "
		"kernel-memcg-notification kube-api-burst kube-api-content-type kube-api-qps kube-reserved kube-reserved-cgroup kubeconfig kubelet-cgroups "
		"lock-file log-flush-frequency logging-format make-iptables-util-chains manifest-url manifest-url-header max-open-files max-pods "
		"maximum-dead-containers maximum-dead-containers-per-container minimum-container-ttl-duration minimum-image-ttl-duration node-ip node-labels "
		"node-status-max-images node-status-update-frequency oom-score-adj pod-cidr pod-manifest-path pod-max-pids pods-per-core port "
		"protect-kernel-defaults provider-id qos-reserved read-only-port register-node register-with-taints registry-burst registry-qps reserved-cpus "
		"resolv-conf root-dir rotate-certificates rotate-server-certificates runonce runtime-cgroups runtime-request-timeout serialize-image-pulls "
		"streaming-connection-idle-timeout sync-frequency system-cgroups system-reserved system-reserved-cgroup tls-cert-file tls-cipher-suites "
		"tls-min-version tls-private-key-file topology-manager-policy topology-manager-scope v version vmodule volume-plugin-dir "
		"volume-stats-agg-period "},
	{"kubelet", 21, 99, "memory-manager-policy reserved-memory "},
	{"kubelet", 22, 99, "cpu-manager-policy-options seccomp-default "},
	{"kubelet", 23, 99, "log-json-info-buffer-size log-json-split-stream "},
	{"kubelet", 25, 99, "local-storage-capacity-isolation "},
	{"kubelet", 29, 99, "config-dir topology-manager-policy-options "},
	{"kubelet", 30, 99, "log-text-info-buffer-size log-text-split-stream "},
	{"kubelet", 31, 99, "fail-cgroupv1 "},
	{.program = NULL}};
