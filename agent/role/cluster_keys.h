/* SPDX-License-Identifier: MIT */
/* Generated from agent/role/keys.py by `make role-keys`; do not edit. */
/* clang-format off */
#ifndef PROMENADE_ROLE_CLUSTER_KEYS_H
#define PROMENADE_ROLE_CLUSTER_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "role/role.h"
#include "role/role_tree.h"

enum cluster_console { CLUSTER_CONSOLE_AUTO, CLUSTER_CONSOLE_IPMI, CLUSTER_CONSOLE_SSH, CLUSTER_CONSOLE_NONE };

struct cluster_addon {
	bool present; /* addons.cilium or addons.calico is on */
	char *file; /* manifests[].file */
	char *url; /* manifests[].url */
	char sha256[65]; /* manifests[].sha256 */
	char *chart; /* manifests[].chart */
	char *repo; /* manifests[].repo */
	char *version; /* manifests[].version */
	struct strlist values_files; /* manifests[].valuesFiles */
	char *values; /* manifests[].values */
	bool mirror_images; /* manifests[].mirrorImages */
	char *name; /* manifests[].name */
	char *namespace; /* manifests[].namespace */
};

struct cluster_serve {
	char *link; /* serve.link */
	char *address; /* serve.address */
	char *listen; /* serve.listen */
	unsigned int http_port; /* serve.httpPort */
	unsigned int https_port; /* serve.httpsPort */
	struct strlist mirrors; /* serve.mirrors */
	bool netboot; /* serve.netboot */
	char *bmc_credentials; /* serve.bmc.credentials */
	char *range; /* serve.dhcp.range */
	char *router; /* serve.dhcp.router */
	struct strlist dns; /* serve.dhcp.dns */
	struct strlist relayed; /* serve.dhcp.relayed */
	char *cmdline; /* serve.cmdline */
	bool secure_boot; /* serve.secureBoot */
	bool ipxe_drivers; /* serve.ipxeDrivers */
	char *kernel; /* serve.kernel */
	char *initramfs; /* serve.initramfs */
	char *image; /* serve.image */
	bool node_os; /* serve.nodeOS */
	bool runtime; /* serve.runtime */
	char *kubernetes_url; /* serve.sources.kubernetes */
	char *helm_url; /* serve.sources.helm */
	char *cni_url; /* serve.sources.cni */
	char *containerd_url; /* serve.sources.containerd */
	char *runc_url; /* serve.sources.runc */
	char *crictl_url; /* serve.sources.crictl */
};

struct cluster_bmc {
	char *url; /* defaults.bmc.url */
	char *pin; /* defaults.bmc.pin */
	bool may_start; /* defaults.bmc.power */
	bool boots_by_http; /* defaults.bmc.boot */
	bool is_uefi; /* defaults.bmc.firmware */
	enum cluster_console console; /* defaults.bmc.console */
	unsigned int console_port; /* defaults.bmc.consolePort */
	char *console_command; /* defaults.bmc.consoleCommand */
	bool erases_once; /* defaults.bmc.eraseOnce */
	char approved[17]; /* the hash that eraseOnce has approved, from the site directory */
	bool is_identified, is_duplicate; /* whether the machine's match is usable, and if not, why */
};

struct cluster_instances {
	bool present;
	char *name; /* groups[].instances.name */
};

struct cluster_group {
	enum role_node_role role; /* groups[].role */
	struct cluster_instances instances; /* groups[].instances */
	struct cluster_bmc bmc; /* groups[].bmc */
	struct role own; /* only the keys of defaults */
};

struct cluster_machine {
	char *name; /* machines[].name */
	enum role_node_role role; /* machines[].role */
	struct strlist groups; /* machines[].groups */
	bool bootstrap; /* machines[].bootstrap */
	struct role_match match; /* machines[].match */
	struct cluster_bmc bmc; /* machines[].bmc */
	char *advertise_address; /* machines[].advertiseAddress */
	struct role own; /* with what it inherits */
};

struct cluster_document {
	char *name; /* name */
	char *version; /* version */
	char *endpoint; /* endpoint */
	struct strlist endpoints; /* endpoints */
	struct role_cluster shared; /* what all machines have in section cluster of their roles */
	bool encryption; /* encryption */
	bool audit; /* audit */
	struct cluster_addon cilium; /* addons.cilium */
	struct cluster_addon calico; /* addons.calico */
	bool follow; /* addons.follow */
	struct cluster_addon *manifests; /* manifests */
	size_t manifest_count;
	bool resolve_endpoint; /* resolveEndpoint */
	char *credentials_url; /* credentials.url */
	unsigned int credential_hours; /* validity.credentialHours */
	unsigned int role_days; /* validity.roleDays */
	uint64_t serial; /* serial */
	struct cluster_serve serve; /* serve */
	struct cluster_bmc bmc; /* defaults.bmc */
	struct role defaults; /* only those keys */
	struct cluster_group *groups; /* groups */
	size_t group_count;
	char *inventory; /* inventory */
	struct cluster_machine *machines; /* machines */
	size_t machine_count;
	struct tree tree; /* of the whole file; each machine has its merged settings */
	struct json_t *positions; /* of the machines in their array, by name */
	struct strlist warnings; /* about the merge and the inventory */
	struct strlist file_names, file_texts; /* of the components' and the registries' files */
};

#endif
