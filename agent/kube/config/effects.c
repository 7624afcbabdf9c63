/* SPDX-License-Identifier: MIT */
#include "kube/config/effects.h"

#include <errno.h>
#include <string.h>

#include "base/architecture.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "role/role_decode.h"
#include "role/yaml.h"

#define DRAINS .cost = COST_DRAIN, .restarts = EFFECT_KUBELET

/* The longest matching key counts. A key in the section `cluster` of a role has the name that it has in the cluster file. */
static const struct effect effects[] = {
	{"serve credentials serial inventory groups instances match bmc bootstrap apiVersion kind",
		.kind = EFFECT_LIVE},
	{"validity serve.sources.kubernetes serve.sources.helm", EFFECT_LIVE,
		.note = "it applies to what is issued or downloaded from now on"},
	{"update", EFFECT_LIVE,
		.note = "machines read it when they next ask for their role",
		.cost = COST_APPLY, .restarts = "promenade-update.timer"},
	{"policy netboot", EFFECT_LIVE, .cost = COST_NONE},
	{"update.generation", EFFECT_REBOOT,
		.note = "only a higher number starts a rollout"},
	{"addons manifests node.kubeProxy images.coreDNS images.kubeProxy images.flannel images.flannelCNI",
		.kind = EFFECT_ADDON},
	{"addons.follow", .kind = EFFECT_LIVE},
	{"version", EFFECT_REBOOT,
		.note = "control planes first, and one minor version at a time"},
	{"node network artifacts cni archives resolveEndpoint os.cmdline os.pivot os.init os.modules",
		EFFECT_REBOOT, .cost = COST_AS_KIND},
	{"controlPlanes", EFFECT_REBOOT, .cost = COST_NONE},
	{"registries os.install.sshKeys", EFFECT_REBOOT, .cost = COST_APPLY},
	{"update.everyMinutes", EFFECT_REBOOT, .cost = COST_APPLY,
		.restarts = "promenade-update.timer"},
	{"node.sysctl", EFFECT_REBOOT, .cost = COST_APPLY,
		.restarts = "promenade-sysctl.service"},
	{"ntp", EFFECT_REBOOT, .cost = COST_APPLY, .restarts = EFFECT_TIME_CLIENT},
	{"node.files node.units", EFFECT_REBOOT, .cost = COST_RESTART},
	{"node.engine.sandboxImage images.pause", EFFECT_REBOOT, .cost = COST_RESTART,
		.restarts = EFFECT_CONTAINERD},
	{"node.kubelet.config node.kubelet.extraArgs", EFFECT_REBOOT,
		.cost = COST_RESTART, .restarts = EFFECT_KUBELET},
	/* A kubelet that starts admits its pods again, and fails those that no longer fit. */
	{"node.kubelet.config.maxPods", EFFECT_REBOOT, DRAINS, .harmless = 1,
		.unset = "110"},
	{"node.kubelet.config.podsPerCore", EFFECT_REBOOT, DRAINS, .harmless = 1,
		.unset = "1M"},
	{"node.kubelet.config.systemReserved node.kubelet.config.kubeReserved",
		EFFECT_REBOOT, DRAINS, .harmless = -1, .unset = "0"},
	{"node.kubelet.config.evictionHard", EFFECT_REBOOT, DRAINS, .harmless = -1},
	{"node.kubelet.config.cpuManagerPolicy node.kubelet.config.memoryManagerPolicy node.kubelet.config.topologyManagerPolicy",
		EFFECT_REBOOT, DRAINS, .unset = "none"},
	/* A flag overrides a value of the configuration, so its direction is not known. */
	{"node.kubelet.config.cpuManagerPolicyOptions node.kubelet.config.reservedSystemCPUs node.kubelet.config.reservedMemory "
	 "node.kubelet.config.topologyManagerPolicyOptions node.kubelet.config.topologyManagerScope "
	 "node.kubelet.config.allowedUnsafeSysctls node.kubelet.config.mergeDefaultEvictionSettings "
	 "node.kubelet.config.localStorageCapacityIsolation node.kubelet.extraArgs.max-pods node.kubelet.extraArgs.pods-per-core "
	 "node.kubelet.extraArgs.cpu-manager-policy node.kubelet.extraArgs.cpu-manager-policy-options "
	 "node.kubelet.extraArgs.reserved-cpus node.kubelet.extraArgs.memory-manager-policy node.kubelet.extraArgs.reserved-memory "
	 "node.kubelet.extraArgs.topology-manager-policy node.kubelet.extraArgs.topology-manager-policy-options "
	 "node.kubelet.extraArgs.topology-manager-scope node.kubelet.extraArgs.allowed-unsafe-sysctls "
	 "node.kubelet.extraArgs.system-reserved node.kubelet.extraArgs.kube-reserved node.kubelet.extraArgs.eviction-hard",
		EFFECT_REBOOT, DRAINS},
	{"node.kubelet.config.registerWithTaints node.kubelet.extraArgs.node-labels node.kubelet.extraArgs.register-with-taints",
		EFFECT_REBOOT,
		.note = "kubelet uses it only for a new Node; see node.kubelet.labels and node.kubelet.taints",
		.cost = COST_RESTART, .restarts = EFFECT_KUBELET},
	{"node.engine.snapshotter node.engine.storageDriver node.engine.cgroupDriver "
	 "node.kubelet.config.cgroupDriver node.kubelet.config.cgroupRoot node.kubelet.config.cgroupsPerQOS "
	 "node.kubelet.config.containerRuntimeEndpoint node.kubelet.config.podLogsDir node.kubelet.config.staticPodPath "
	 "node.kubelet.config.userNamespaces node.kubelet.extraArgs.cgroup-driver node.kubelet.extraArgs.cgroup-root "
	 "node.kubelet.extraArgs.cgroups-per-qos node.kubelet.extraArgs.container-runtime-endpoint "
	 "node.kubelet.extraArgs.pod-manifest-path node.kubelet.extraArgs.root-dir node.kubelet.extraArgs.cert-dir "
	 "node.kubelet.extraArgs.hostname-override node.kubelet.extraArgs.node-ip",
		EFFECT_REBOOT, .note = "running containers depend on the previous value"},
	{"serve.runtime serve.sources.cni serve.sources.containerd serve.sources.runc serve.sources.crictl",
		EFFECT_REBOOT,
		.note = "only where this changes the files that a machine gets"},
	{"arch", EFFECT_NEXT_BOOT,
		.note = "a machine of another architecture rejects its role"},
	{"leave", EFFECT_REBOOT,
		.note = "a machine that leaves loses its Node and the cluster's data"},
	{"endpoint", EFFECT_NEXT_BOOT,
		.note = "only after the steps in \"Changing the endpoint\" in how-to/three-control-planes.md"},
	{"selfHosted virtualAddress images.etcd", EFFECT_REBOOT,
		.is_for_control_planes = true},
	{"backup secrets.backupKey", EFFECT_REBOOT, true, .cost = COST_APPLY},
	{"apiServer controllerManager scheduler etcd audit encryption secrets",
		EFFECT_REBOOT, true, .cost = COST_RESTART},
	{"apiServer.certSANs etcd.serverCertSANs etcd.peerCertSANs", EFFECT_REBOOT, true,
		.note = "names are added to existing certificates, but never taken out",
		.cost = COST_RESTART},
	{"apiServer.extraArgs.service-account-issuer", EFFECT_REBOOT, true,
		.note = "existing tokens stop working unless you repeat the flag with the previous issuer",
		.cost = COST_RESTART},
	{"controllerManager.extraArgs.node-cidr-mask-size controllerManager.extraArgs.node-cidr-mask-size-ipv4 controllerManager.extraArgs.node-cidr-mask-size-ipv6",
		EFFECT_REBOOT, true, .note = "existing Nodes keep their ranges",
		.cost = COST_RESTART},
	{"checks os report timeouts endpoints exposeCAKeys secrets.url serve.cmdline serve.kernel serve.initramfs serve.secureBoot serve.ipxeDrivers serve.mirrors",
		.kind = EFFECT_NEXT_BOOT},
	{"os.modules.url node.runtime.containerd.url node.runtime.runc.url node.runtime.crictl.url node.runtime.kubectl.url",
		.kind = EFFECT_NEXT_BOOT},
	{"serve.nodeOS serve.image os.install.image os.install.keepImage", EFFECT_REBOOT,
		.note = "machines with the node OS update it, by themselves if the file has 'update'; any other OS stays until you raise os.install.generation, which ERASES it"},
	{"os.install.image.url os.install.trialSeconds", .kind = EFFECT_NEXT_BOOT},
	{"os.install.mirror", EFFECT_REBOOT,
		.note = "only for the node OS; an existing mirror stays"},
	{"os.disks", EFFECT_REBOOT,
		.note = "blank disks are formatted; a disk that is already mounted stays as it is, even without its entry"},
	{"os.install.generation os.install.destroy os.erase", EFFECT_NEXT_BOOT,
		.note = "a higher generation or a matching hash ERASES the disk"},
	{"recover", EFFECT_NEXT_BOOT, true, .note = "a higher id REPLACES etcd's data"},
	{"role", EFFECT_REBOOT,
		.note = "a worker can become a control plane, but a control plane must leave first"},
	{"advertiseAddress", EFFECT_NEXT_BOOT, true,
		.note = "only a sole control plane can move; any other must leave first, unless all move with 'recover'"},
	{"os.install.disk.wwn os.install.disk.serial os.install.disk.byPath",
		EFFECT_NEXT_BOOT,
		.note = "if this is not the disk that has the OS, the machine installs a new OS there, or is held"},
	{"os.install.userData os.install.growToGiB", EFFECT_NEXT_BOOT,
		.note = "an installed OS gets only the files for cloud-init, which does not repeat its first boot"},
	/* updateDefaultLabels() in Kubernetes' pkg/kubelet/kubelet_node_status.go */
	{"node.kubelet.labels.topology.kubernetes.io/zone node.kubelet.labels.topology.kubernetes.io/region "
	 "node.kubelet.labels.failure-domain.beta.kubernetes.io/zone node.kubelet.labels.failure-domain.beta.kubernetes.io/region "
	 "node.kubelet.labels.node.kubernetes.io/instance-type node.kubelet.labels.beta.kubernetes.io/instance-type "
	 "node.kubelet.labels.kubernetes.io/hostname",
		EFFECT_NEXT_BOOT,
		.note = "kubelet sets this label whenever it starts, but never removes it",
		.cost = COST_APPLY},
	{"images", EFFECT_NEXT_BOOT,
		.note = "the pause image changes then, add-ons that follow the file now, and the control plane at its next upgrade; see 'registries' for mirrors"},
	{"leases.durationSeconds", EFFECT_NEXT_BOOT, true,
		.note = "it only decides whether a timer releases abandoned leases; extraArgs can set the leases of existing control planes"},
	/* Each key of the following rows must be in tests/rig/unapplied_keys.py. */
	{"os.install", EFFECT_NONE,
		.note = "it applies to new installations, such as on a blank disk; raise os.install.generation only to ERASE an installed one"},
	{"node.kubelet.labels node.kubelet.taints schedulableControlPlanes", EFFECT_NONE,
		.note = "it applies when a Node registers; use 'kubectl label' or 'kubectl taint' for existing Nodes",
		.cost = COST_APPLY},
	{"node.kubelet.clusterDNS node.kubelet.clusterDomain", EFFECT_NONE,
		.note = "members get this from the cluster; node.kubelet.config can override clusterDNS"},
	{"probes leases", EFFECT_NONE, true,
		.note = "it applies to new control planes; extraArgs can set the leases of existing ones"},
	{"keys", EFFECT_NONE, true,
		.note = "it applies to keys that are generated from now on"},
	{"name networking", EFFECT_NONE,
		.note = "a running cluster keeps the value that it was created with; restore that value, or create a new cluster"},
};

const struct effect *effect_of(const char *path)
{
	struct str_path key = str_path("%s", path);

	for (char *end = key.text + strlen(key.text); end; end = strrchr(key.text, '.')) {
		*end = '\0';
		for (size_t i = 0; i < ARRAY_LEN(effects); i++)
			if (role_has_word(effects[i].keys, key.text))
				return &effects[i];
	}
	return NULL;
}

static bool is_served_image(const json_t *source)
{
	const char *mirror =
		json_string_value(json_array_get(json_object_get(source, "url"), 0));
	const char *url = mirror ? mirror : json_text_at(source, "url");

	for (size_t i = 1; *url && i < ARCH_COUNT; i++)
		if (strstr(url, PATH("/artifacts/%s-image-", architectures[i].go)))
			return true;
	return strstr(url, "/artifacts/image-");
}

struct filter {
	bool is_worker;
	bool skips_live; /* rows with a cost of their own */
};

/* The URL of a pinned file does not count, so that a new address of the boot server reboots nothing. */
static int collect(const char *path, json_t *value, struct filter filter, json_t *ret)
{
	const struct effect *effect = effect_of(path);
	const char *key;
	json_t *inner;
	size_t i;

	/* upgrade_next() compares the OS image with the slot, so that an OS without slots is not rebooted in vain. */
	if (role_has_word("os.install.image os.install.keepImage", path))
		return 0;
	/* The images that `serve` adds follow from other keys, or can be pulled. */
	if ((effect && effect->is_for_control_planes && filter.is_worker) ||
		is_served_image(value))
		return 0;
	json_object_foreach(value, key, inner)
	{
		if (strcmp(key, "url") != 0 || !json_object_get(value, "sha256"))
			TRY(collect(*path && strcmp(path, "cluster") != 0
					    ? PATH("%s.%s", path, key)
					    : key,
				inner, filter, ret));
	}
	json_array_foreach(value, i, inner)
	{
		TRY(collect(PATH("%s.%zu", path, i), inner, filter, ret));
	}
	if (!effect || effect->kind != EFFECT_REBOOT || json_object_size(value) ||
		json_array_size(value) || (filter.skips_live && effect->cost))
		return 0;
	/* For kubelet, an empty list or map differs from the default. */
	if ((json_is_object(value) || json_is_array(value)) &&
		!str_has_prefix(path, "node.kubelet.config."))
		return 0;
	return json_object_set(ret, path, value);
}

static json_t *collect_role(json_t *role, bool skips_live)
{
	const struct filter filter = {
		strcmp(json_find_text(role, "cluster.role"), "control-plane") != 0,
		skips_live};
	json_t *values CLEANUP(json_done) = json_object();

	/* Only a boot installs the timer. */
	if (json_find(role, "cluster.update") &&
		json_put(values, "update", json_true()) < 0)
		return NULL;
	return collect("", role, filter, values) == 0 ? json_incref(values) : NULL;
}

json_t *effect_boot_values(json_t *role)
{
	return collect_role(role, true);
}

int effect_revision(const struct buf *role, char ret[65], struct err *err)
{
	json_t *parsed CLEANUP(json_done) = NULL, *values CLEANUP(json_done) = NULL;
	char *text CLEANUP(str_free) = NULL;

	TRY(yaml_read(buf_text(role), role->len, "role", &parsed, err));
	values = collect_role(parsed, false);
	text = json_dumps(values, JSON_SORT_KEYS);
	return text ? verify_sha256_of(text, strlen(text), ret, err) : ERR_OOM(err);
}
