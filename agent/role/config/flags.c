/* SPDX-License-Identifier: MIT */
/* Which flags and configuration fields users can set. */
#include "role/config/configuration.h"

#include <errno.h>
#include <string.h>

#include "role/role_decode.h"

#define PER_MACHINE "it differs between machines, and Promenade sets it"

static const struct denial {
	const char *sections, *names, *reason;
} denials[] = {
	{"apiServer", "advertise-address", "set a machine's advertiseAddress instead"},
	{"apiServer", "etcd-servers etcd-cafile etcd-certfile etcd-keyfile etcd-prefix",
		"the cluster's data are in the stacked etcd"},
	{"apiServer controllerManager", "service-cluster-ip-range cluster-cidr",
		"set 'networking' instead"},
	{"apiServer controllerManager scheduler", "secure-port",
		"joins and health checks use the standard ports"},
	{"etcd",
		"name advertise-client-urls initial-advertise-peer-urls initial-cluster initial-cluster-state listen-peer-urls",
		PER_MACHINE},
	{"etcd", "data-dir wal-dir", "to move the data, mount a disk at /var/lib/etcd"},
	{"etcd", "force-new-cluster config-file",
		"it can break the cluster's membership"},
	{"kubelet", "cgroupDriver containerRuntimeEndpoint", "set node.engine instead"},
	{"kubelet", "registerWithTaints", "set node.kubelet.taints instead"},
	{"kubelet", "staticPodPath", "the control plane needs /etc/kubernetes/manifests"},
	{"kubelet kubeProxy", "clusterDomain clusterCIDR", "set 'networking' instead"},
	{"kubeProxy", "hostnameOverride", PER_MACHINE},
};

/* From k8s.io/kubelet, config/v1beta1, and k8s.io/kube-proxy, config/v1alpha1. Both programs ignore unknown fields. */
static const char kubelet_fields[] =
	"address allowedUnsafeSysctls apiVersion authentication authorization cgroupDriver cgroupRoot cgroupsPerQOS "
	"clientCertificateKeyAlgorithm clusterDNS clusterDomain configMapAndSecretChangeDetectionStrategy "
	"containerLogMaxFiles containerLogMaxSize containerLogMaxWorkers containerLogMonitorInterval "
	"containerRuntimeEndpoint contentType cpuCFSQuota cpuCFSQuotaPeriod cpuManagerPolicy cpuManagerPolicyOptions "
	"cpuManagerReconcilePeriod crashLoopBackOff defaultPodSysctls enableContentionProfiling "
	"enableControllerAttachDetach enableDebugFlagsHandler enableDebuggingHandlers enableProfilingHandler "
	"enableServer enableSystemLogHandler enableSystemLogQuery enforceNodeAllocatable eventBurst eventRecordQPS "
	"evictionHard evictionMaxPodGracePeriod evictionMinimumReclaim evictionPressureTransitionPeriod evictionSoft "
	"evictionSoftGracePeriod failCgroupV1 failSwapOn featureGates fileCheckFrequency hairpinMode healthzBindAddress "
	"healthzPort httpCheckFrequency imageGCHighThresholdPercent imageGCLowThresholdPercent imageMaximumGCAge "
	"imageMinimumGCAge imagePullCredentialsVerificationPolicy imageServiceEndpoint iptablesDropBit "
	"iptablesMasqueradeBit kernelMemcgNotification kind kubeAPIBurst kubeAPIQPS kubeReserved kubeReservedCgroup "
	"kubeletCgroups localStorageCapacityIsolation logging makeIPTablesUtilChains maxOpenFiles maxParallelImagePulls "
	"maxPods memoryManagerPolicy memoryReservationPolicy memorySwap memoryThrottlingFactor "
	"mergeDefaultEvictionSettings nodeLeaseDurationSeconds nodeStatusMaxImages nodeStatusReportFrequency "
	"nodeStatusUpdateFrequency oomScoreAdj podCIDR podLogsDir podPidsLimit podsPerCore port "
	"preloadedImagesVerificationAllowlist protectKernelDefaults providerID qosReserved readOnlyPort registerNode "
	"registerWithTaints registryBurst registryPullQPS reservedMemory reservedSystemCPUs resolvConf "
	"rotateCertificates runOnce runtimeRequestTimeout seccompDefault serializeImagePulls "
	"serverCertificateKeyAlgorithm serverTLSBootstrap showHiddenMetricsForVersion shutdownGracePeriod "
	"shutdownGracePeriodByPodPriority shutdownGracePeriodCriticalPods singleProcessOOMKill staticPodPath "
	"staticPodURL staticPodURLHeader streamingConnectionIdleTimeout syncFrequency systemCgroups systemReserved "
	"systemReservedCgroup tlsCertFile tlsCipherSuites tlsCurvePreferences tlsMinVersion tlsPrivateKeyFile "
	"topologyManagerPolicy topologyManagerPolicyOptions topologyManagerScope tracing userNamespaces volumePluginDir "
	"volumeStatsAggPeriod ";
static const char kube_proxy_fields[] =
	"apiVersion bindAddress bindAddressHardFail clientConnection clusterCIDR configSyncPeriod conntrack detectLocal "
	"detectLocalMode enableProfiling featureGates healthzBindAddress hostnameOverride iptables ipvs kind logging "
	"metricsBindAddress mode nftables nodePortAddresses oomScoreAdj portRange showHiddenMetricsForVersion "
	"windowsRunAsService winkernel ";

/* The same value must work on every control plane, and must cover the address of the probes. */
static const char *check_listener(
	const char *section, const char *name, const char *value)
{
	if (strcmp(name, "bind-address") == 0 &&
		!role_has_word(strcmp(section, "apiServer") == 0 ? "0.0.0.0 ::"
								 : "0.0.0.0 :: 127.0.0.1",
			value))
		return "use 0.0.0.0 or ::";
	if (strcmp(name, "listen-client-urls") == 0 &&
		!role_has_word("https://0.0.0.0:2379 https://[::]:2379", value))
		return "use https://0.0.0.0:2379";
	if (strcmp(name, "listen-metrics-urls") == 0 &&
		!strstr(value, "http://0.0.0.0:2381") &&
		!strstr(value, "http://[::]:2381") &&
		!strstr(value, "http://127.0.0.1:2381"))
		return "the probes need port 2381, as in http://0.0.0.0:2381";
	return NULL;
}

const char *configuration_denial(const char *section, const char *name, const char *value)
{
	for (size_t i = 0; i < ARRAY_LEN(denials); i++)
		if (role_has_word(denials[i].sections, section) &&
			role_has_word(denials[i].names, name))
			return denials[i].reason;
	return check_listener(section, name, value);
}

bool configuration_has_field(const char *section, const char *name)
{
	return role_has_word(
		strcmp(section, "kubelet") == 0 ? kubelet_fields : kube_proxy_fields,
		name);
}
