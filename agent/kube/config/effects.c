/* SPDX-License-Identifier: MIT */
#include "kube/config/effects.h"

#include <errno.h>
#include <string.h>

#include "base/architecture.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "role/role_decode.h"
#include "role/yaml.h"

/* The longest matching key counts. A key in the section `cluster` of a role has the name that it has in the cluster file. */
static const struct effect effects[] = {
	{"serve credentials serial inventory groups instances match bmc bootstrap apiVersion kind",
		EFFECT_LIVE, false, NULL},
	{"validity serve.sources.kubernetes serve.sources.helm", EFFECT_LIVE, false,
		"it applies to what is issued or downloaded from now on"},
	{"update", EFFECT_LIVE, false,
		"machines read it when they next ask for their role"},
	{"update.generation", EFFECT_REBOOT, false,
		"only a higher number starts a rollout"},
	{"addons manifests node.kubeProxy images.coreDNS images.kubeProxy images.flannel images.flannelCNI",
		EFFECT_ADDON, false, NULL},
	{"addons.follow", EFFECT_LIVE, false, NULL},
	{"version", EFFECT_REBOOT, false,
		"control planes first, and one minor version at a time"},
	{"node network artifacts cni ntp archives registries resolveEndpoint controlPlanes images.pause update.everyMinutes "
	 "os.cmdline os.pivot os.init os.modules os.install.sshKeys",
		EFFECT_REBOOT, false, NULL},
	{"serve.runtime serve.sources.cni serve.sources.containerd serve.sources.runc serve.sources.crictl",
		EFFECT_REBOOT, false,
		"only where this changes the files that a machine gets"},
	{"arch", EFFECT_NEXT_BOOT, false,
		"a machine of another architecture rejects its role"},
	{"leave", EFFECT_REBOOT, false,
		"a machine that leaves loses its Node and the cluster's data"},
	{"endpoint", EFFECT_NEXT_BOOT, false,
		"only after the steps in \"Changing the endpoint\" in how-to/three-control-planes.md"},
	{"apiServer controllerManager scheduler etcd audit encryption secrets backup selfHosted virtualAddress images.etcd",
		EFFECT_REBOOT, true, NULL},
	{"apiServer.certSANs etcd.serverCertSANs etcd.peerCertSANs", EFFECT_REBOOT, true,
		"names are added to existing certificates, but never taken out"},
	{"apiServer.extraArgs.service-account-issuer", EFFECT_REBOOT, true,
		"existing tokens stop working unless you repeat the flag with the previous issuer"},
	{"controllerManager.extraArgs.node-cidr-mask-size controllerManager.extraArgs.node-cidr-mask-size-ipv4 controllerManager.extraArgs.node-cidr-mask-size-ipv6",
		EFFECT_REBOOT, true, "existing Nodes keep their ranges"},
	{"checks os report timeouts endpoints exposeCAKeys secrets.url serve.cmdline serve.kernel serve.initramfs serve.secureBoot serve.ipxeDrivers serve.mirrors",
		EFFECT_NEXT_BOOT, false, NULL},
	{"os.modules.url node.runtime.containerd.url node.runtime.runc.url node.runtime.crictl.url node.runtime.kubectl.url",
		EFFECT_NEXT_BOOT, false, NULL},
	{"serve.nodeOS serve.image os.install.image os.install.keepImage", EFFECT_REBOOT,
		false,
		"machines with the node OS update it, by themselves if the file has 'update'; any other OS stays until you raise os.install.generation, which ERASES it"},
	{"os.install.image.url os.install.trialSeconds", EFFECT_NEXT_BOOT, false, NULL},
	{"os.install.mirror", EFFECT_REBOOT, false,
		"only for the node OS; an existing mirror stays"},
	{"os.disks", EFFECT_REBOOT, false,
		"blank disks are formatted; a disk that is already mounted stays as it is, even without its entry"},
	{"os.install.generation os.install.destroy os.erase", EFFECT_NEXT_BOOT, false,
		"a higher generation or a matching hash ERASES the disk"},
	{"recover", EFFECT_NEXT_BOOT, true, "a higher id REPLACES etcd's data"},
	{"role", EFFECT_REBOOT, false,
		"a worker can become a control plane, but a control plane must leave first"},
	{"advertiseAddress", EFFECT_NEXT_BOOT, true,
		"only a sole control plane can move; any other must leave first, unless all move with 'recover'"},
	{"os.install.disk.wwn os.install.disk.serial os.install.disk.byPath",
		EFFECT_NEXT_BOOT, false,
		"if this is not the disk that has the OS, the machine installs a new OS there, or is held"},
	{"os.install.userData os.install.growToGiB", EFFECT_NEXT_BOOT, false,
		"an installed OS gets only the files for cloud-init, which does not repeat its first boot"},
	/* updateDefaultLabels() in Kubernetes' pkg/kubelet/kubelet_node_status.go */
	{"node.kubelet.labels.topology.kubernetes.io/zone node.kubelet.labels.topology.kubernetes.io/region "
	 "node.kubelet.labels.failure-domain.beta.kubernetes.io/zone node.kubelet.labels.failure-domain.beta.kubernetes.io/region "
	 "node.kubelet.labels.node.kubernetes.io/instance-type node.kubelet.labels.beta.kubernetes.io/instance-type "
	 "node.kubelet.labels.kubernetes.io/hostname",
		EFFECT_NEXT_BOOT, false,
		"kubelet sets this label whenever it starts, but never removes it"},
	{"images", EFFECT_NEXT_BOOT, false,
		"the pause image changes then, add-ons that follow the file now, and the control plane at its next upgrade; see 'registries' for mirrors"},
	{"leases.durationSeconds", EFFECT_NEXT_BOOT, true,
		"it only decides whether a timer releases abandoned leases; extraArgs can set the leases of existing control planes"},
	/* Each key of the following rows must be in tests/rig/unapplied_keys.py. */
	{"os.install", EFFECT_NONE, false,
		"it applies to new installations, such as on a blank disk; raise os.install.generation only to ERASE an installed one"},
	{"node.kubelet.labels node.kubelet.taints schedulableControlPlanes", EFFECT_NONE,
		false,
		"it applies when a Node registers; use 'kubectl label' or 'kubectl taint' for existing Nodes"},
	{"node.kubelet.clusterDNS node.kubelet.clusterDomain", EFFECT_NONE, false,
		"members get this from the cluster; node.kubelet.config can override clusterDNS"},
	{"probes leases", EFFECT_NONE, true,
		"it applies to new control planes; extraArgs can set the leases of existing ones"},
	{"keys", EFFECT_NONE, true, "it applies to keys that are generated from now on"},
	{"name networking", EFFECT_NONE, false,
		"a running cluster keeps the value that it was created with; restore that value, or create a new cluster"},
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

/* The URL of a pinned file does not count, so that a new address of the boot server reboots nothing. */
static int collect(const char *path, json_t *value, bool is_worker, json_t *ret)
{
	const struct effect *effect = effect_of(path);
	const char *key;
	json_t *inner;
	size_t i;

	/* upgrade_next() compares the OS image with the slot, so that an OS without slots is not rebooted in vain. */
	if (role_has_word("os.install.image os.install.keepImage", path))
		return 0;
	/* The images that `serve` adds follow from other keys, or can be pulled. */
	if ((effect && effect->is_for_control_planes && is_worker) ||
		is_served_image(value))
		return 0;
	json_object_foreach(value, key, inner)
	{
		if (strcmp(key, "url") != 0 || !json_object_get(value, "sha256"))
			TRY(collect(*path && strcmp(path, "cluster") != 0
					    ? PATH("%s.%s", path, key)
					    : key,
				inner, is_worker, ret));
	}
	json_array_foreach(value, i, inner)
	{
		TRY(collect(PATH("%s.%zu", path, i), inner, is_worker, ret));
	}
	if (!effect || effect->kind != EFFECT_REBOOT || json_object_size(value) ||
		json_array_size(value))
		return 0;
	/* For kubelet, an empty list or map differs from the default. */
	if ((json_is_object(value) || json_is_array(value)) &&
		!str_has_prefix(path, "node.kubelet.config."))
		return 0;
	return json_object_set(ret, path, value);
}

int effect_revision(const struct buf *role, char ret[65], struct err *err)
{
	json_t *parsed CLEANUP(json_done) = NULL,
		       *parts CLEANUP(json_done) = json_object();
	char *text CLEANUP(str_free) = NULL;

	TRY(yaml_read(buf_text(role), role->len, "role", &parsed, err));
	/* Only a boot installs the timer. */
	if (json_find(parsed, "cluster.update"))
		TRY(OOM_IF(json_put(parts, "update", json_true()) < 0, err));
	if (collect("", parsed,
		    strcmp(json_find_text(parsed, "cluster.role"), "control-plane") != 0,
		    parts) == 0)
		text = json_dumps(parts, JSON_SORT_KEYS);
	return text ? verify_sha256_of(text, strlen(text), ret, err) : ERR_OOM(err);
}
