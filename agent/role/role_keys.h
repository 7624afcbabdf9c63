/* SPDX-License-Identifier: MIT */
/* Generated from agent/role/keys.py by `make role-keys`; do not edit. */
/* clang-format off */
#ifndef PROMENADE_ROLE_ROLE_KEYS_H
#define PROMENADE_ROLE_ROLE_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/str.h"
#include "role/role_parts.h"

enum role_nic_policy { ROLE_NIC_REQUIRE_HEALTHY, ROLE_NIC_WARN, ROLE_NIC_IGNORE, ROLE_NIC_BY_MAKE /* no key */ };
enum role_pick { ROLE_PICK_ONLY, ROLE_PICK_SMALLEST, ROLE_PICK_LARGEST };
enum role_tie { ROLE_TIE_WAIT, ROLE_TIE_FIRST };
enum role_disk_kind { ROLE_DISK_ANY, ROLE_DISK_HDD, ROLE_DISK_SSD, ROLE_DISK_NVME };
enum role_filesystem { ROLE_FILESYSTEM_EXT4, ROLE_FILESYSTEM_XFS, ROLE_FILESYSTEM_RAW };
enum role_degraded { ROLE_DEGRADED_REFUSE, ROLE_DEGRADED_ALLOW };
enum role_pivot { ROLE_PIVOT_SWITCH_ROOT, ROLE_PIVOT_KEXEC, ROLE_PIVOT_REBOOT, ROLE_PIVOT_AUTOMATIC /* no key */ };
enum role_swap { ROLE_SWAP_DISABLED, ROLE_SWAP_KEEP };
enum role_engine { ROLE_ENGINE_NONE, ROLE_ENGINE_CONTAINERD, ROLE_ENGINE_DOCKER };
enum role_cluster_action { ROLE_CLUSTER_NONE, ROLE_CLUSTER_JOIN, ROLE_CLUSTER_BOOTSTRAP };
enum role_node_role { ROLE_NODE_WORKER, ROLE_NODE_CONTROL_PLANE };
enum role_keys { ROLE_KEYS_ECDSA_P256, ROLE_KEYS_RSA_2048 };

struct role_match {
	bool present;
	char *uuid; /* match.uuid */
	char *serial; /* match.serial */
	char *mac; /* match.mac */
	bool cloud; /* match.cloud */
};

struct role_checks {
	char *kernel_newer_than; /* checks.kernel.newerThan */
	struct role_map kernel_drivers; /* checks.kernel.drivers */
	enum role_nic_policy broadcom; /* checks.nic.broadcom */
	enum role_nic_policy boot; /* checks.nic.boot */
	struct role_map nic_firmware; /* checks.nic.firmware */
	struct strlist nic_deny_firmware; /* checks.nic.denyFirmware */
	bool nic_self_test; /* checks.nic.selfTest */
	unsigned int memory_min_mib; /* checks.memory.minMiB */
	unsigned int cpu_min; /* checks.cpu.min */
	unsigned int cgroup; /* checks.cgroup.version */
};

struct role_root {
	char *label; /* os.root.label */
	char *uuid; /* os.root.uuid */
	char *partuuid; /* os.root.partuuid */
	char *lv; /* os.root.lv */
	char *disk_wwn; /* os.root.disk.wwn */
	char *disk_serial; /* os.root.disk.serial */
	char *disk_by_path; /* os.root.disk.byPath */
	unsigned int partition; /* os.root.partition */
};

struct role_disk {
	bool present;
	char *wwn; /* os.install.disk.wwn */
	char *serial; /* os.install.disk.serial */
	char *by_path; /* os.install.disk.byPath */
	enum role_pick pick; /* os.install.disk.pick */
	enum role_tie on_tie; /* os.install.disk.onTie */
	char *model; /* os.install.disk.model */
	enum role_disk_kind kind; /* os.install.disk.kind */
	unsigned int min_gib; /* os.install.disk.minGiB */
	unsigned int max_gib; /* os.install.disk.maxGiB */
};

struct role_install {
	bool present;
	struct role_source image; /* url and sha256 */
	bool keep_image; /* os.install.keepImage */
	unsigned int trial_seconds; /* os.install.trialSeconds */
	unsigned int generation; /* os.install.generation */
	struct role_disk disk; /* os.install.disk */
	struct role_disk mirror; /* os.install.mirror */
	struct strlist keep_partitions; /* os.install.keepPartitions */
	struct strlist erase; /* os.erase */
	const struct role_data_disk *data_disks; /* os.disks, borrowed */
	size_t data_disk_count; /* their number */
	char *destroy; /* os.install.destroy */
	bool inherits; /* the role is that of one control plane, whose disk may outlive its mainboard */
	unsigned int grow_to_gib; /* os.install.growToGiB */
	struct strlist ssh_keys; /* os.install.sshKeys */
	char *user_data; /* os.install.userData */
};

struct role_data_disk {
	struct role_disk disk; /* os.disks[].disk */
	enum role_filesystem filesystem; /* os.disks[].filesystem */
	char *mount; /* os.disks[].mount */
};

struct role_os {
	struct role_root root; /* os.root */
	struct role_install install; /* os.install */
	struct role_data_disk *disks; /* os.disks */
	size_t disk_count;
	enum role_degraded degraded; /* os.degraded */
	enum role_pivot pivot; /* os.pivot */
	char *cmdline; /* os.cmdline */
	char *init; /* os.init */
	struct role_source modules; /* url and sha256 */
	bool fsck; /* os.fsck */
};

struct role_runtime {
	bool present;
	struct role_source containerd; /* url and sha256 */
	struct role_source runc; /* url and sha256 */
	struct role_source crictl; /* url and sha256 */
	struct role_source kubectl; /* url and sha256 */
};

struct role_file {
	char *path; /* node.files[].path */
	char *content; /* node.files[].content */
	unsigned int mode; /* node.files[].mode */
	struct strlist restart; /* node.files[].restart */
};

struct role_unit {
	char *name; /* node.units[].name */
	char *content; /* node.units[].content */
	bool enable; /* node.units[].enable */
	bool mask; /* node.units[].mask */
	struct strlist restart; /* node.units[].restart */
};

struct role_kubelet {
	bool present;
	char *binary; /* node.kubelet.binary */
	char *image; /* node.kubelet.image */
	char *cluster_domain; /* node.kubelet.clusterDomain */
	struct strlist cluster_dns; /* node.kubelet.clusterDNS */
	struct role_map extra_args; /* node.kubelet.extraArgs */
	char *config; /* node.kubelet.config */
	struct role_map labels; /* node.kubelet.labels */
	struct strlist taints; /* node.kubelet.taints */
};

struct role_node {
	enum role_swap swap; /* node.swap */
	enum role_engine engine; /* node.engine.name */
	char *snapshotter; /* node.engine.snapshotter */
	char *storage_driver; /* node.engine.storageDriver */
	bool systemd_cgroup; /* node.engine.cgroupDriver */
	char *sandbox_image; /* node.engine.sandboxImage */
	struct role_runtime runtime; /* node.runtime */
	bool pin_address; /* node.pinAddress */
	bool install_agent; /* node.installAgent */
	struct role_map sysctl; /* node.sysctl */
	struct strlist modules_load; /* node.modulesLoad */
	struct role_file *files; /* node.files */
	size_t file_count;
	struct role_unit *units; /* node.units */
	size_t unit_count;
	struct role_kubelet kubelet; /* node.kubelet */
	char *kube_proxy_config; /* node.kubeProxy.config */
};

struct role_network {
	bool present;
	char ignored[240]; /* keys that are not known here, for people */
};

struct role_artifact {
	struct role_source source; /* url and sha256 */
	char *path; /* artifacts[].path */
	unsigned int mode; /* artifacts[].mode */
	bool unpack; /* artifacts[].unpack */
};

struct role_plugins {
	struct role_source source; /* url and sha256 */
	char *dir; /* cni.plugins[].dir */
};

struct role_cni {
	struct role_plugins *plugins; /* cni.plugins */
	size_t plugin_count;
	char *config_name; /* cni.config.name */
	char *config_content; /* cni.config.content */
};

struct role_virtual_address {
	char *address; /* cluster.virtualAddress.address */
	unsigned int router_id; /* cluster.virtualAddress.routerId */
};

struct role_networking {
	char *pod_cidr; /* cluster.networking.podCIDR */
	char *service_cidr; /* cluster.networking.serviceCIDR */
	char *dns_domain; /* cluster.networking.dnsDomain */
};

struct role_images {
	char *repository; /* cluster.images.repository */
	char *mirror; /* cluster.images.mirror */
	char *etcd; /* cluster.images.etcd */
	char *pause; /* cluster.images.pause */
	char *core_dns; /* cluster.images.coreDNS */
	char *kube_proxy; /* cluster.images.kubeProxy */
	char *flannel; /* cluster.images.flannel */
	char *flannel_cni; /* cluster.images.flannelCNI */
};

struct role_archive {
	struct role_source source; /* url and sha256 */
};

struct role_addons {
	bool core_dns; /* cluster.addons.coreDNS */
	bool kube_proxy; /* cluster.addons.kubeProxy */
	bool flannel; /* cluster.addons.flannel */
};

struct role_volume {
	char *name; /* cluster.apiServer.extraVolumes[].name */
	char *host_path; /* cluster.apiServer.extraVolumes[].hostPath */
	char *mount_path; /* cluster.apiServer.extraVolumes[].mountPath */
	bool read_only; /* cluster.apiServer.extraVolumes[].readOnly */
	char *path_type; /* cluster.apiServer.extraVolumes[].pathType */
};

struct role_variable {
	char *name; /* cluster.apiServer.extraEnvs[].name */
	char *value; /* cluster.apiServer.extraEnvs[].value */
	char *value_from; /* cluster.apiServer.extraEnvs[].valueFrom */
};

struct role_pod_file {
	char *path; /* cluster.apiServer.files[].path */
	char *content; /* cluster.apiServer.files[].content */
	char *file; /* cluster.apiServer.files[].file */
	char sealed[65]; /* cluster.apiServer.files[].sealed */
};

struct role_component {
	struct role_map args; /* cluster.etcd.extraArgs */
	struct role_volume *volumes; /* cluster.etcd.extraVolumes */
	size_t volume_count;
	struct role_variable *variables; /* cluster.etcd.extraEnvs */
	size_t variable_count;
	struct role_pod_file *files; /* cluster.etcd.files */
	size_t file_count;
	struct strlist names; /* cluster.etcd.serverCertSANs */
	struct strlist peer_names; /* cluster.etcd.peerCertSANs */
};

struct role_secrets {
	char *url; /* cluster.secrets.url */
	char encryption_key[65]; /* cluster.secrets.encryptionKey */
	char backup_key[65]; /* cluster.secrets.backupKey */
};

struct role_registry {
	char *host; /* cluster.registries[].host */
	struct strlist mirrors; /* cluster.registries[].mirrors */
	char *ca; /* cluster.registries[].ca */
	char *ca_file; /* cluster.registries[].caFile */
	char *username; /* cluster.registries[].username */
	char *password_file; /* cluster.registries[].passwordFile */
	char sealed[65]; /* cluster.registries[].sealed */
};

struct role_timeouts {
	unsigned int api; /* cluster.timeouts.api */
	unsigned int certificate; /* cluster.timeouts.certificate */
	unsigned int etcd; /* cluster.timeouts.etcd */
	unsigned int ready; /* cluster.timeouts.ready */
};

struct role_update {
	bool present;
	unsigned int every_minutes; /* cluster.update.everyMinutes */
	unsigned int generation; /* cluster.update.generation */
	bool on_change; /* cluster.update.onChange */
	unsigned int at_once; /* cluster.update.atOnce */
	unsigned int drain_seconds; /* cluster.update.drainSeconds */
	char *fleet_lock; /* cluster.update.fleetLock */
	char *group; /* cluster.update.group */
	bool kured; /* cluster.update.kured */
	bool kexec; /* cluster.update.kexec */
};

struct role_netboot {
	bool present;
	struct role_source kernel; /* url and sha256 */
	struct role_source initramfs; /* url and sha256 */
	char *cmdline; /* cluster.netboot.cmdline */
};

struct role_backup {
	char *url; /* cluster.backup.url */
	bool encrypt; /* cluster.backup.encrypt */
	unsigned int every_hours; /* cluster.backup.everyHours */
	unsigned int keep; /* cluster.backup.keep */
};

struct role_recover {
	unsigned int id; /* cluster.recover.id */
	char *on; /* cluster.recover.on */
	char *url; /* cluster.recover.url */
	char sha256[65]; /* cluster.recover.sha256 */
	char *file; /* cluster.recover.file */
	bool force; /* cluster.recover.force */
};

struct role_leave {
	bool present;
	char *ca_cert_hash; /* cluster.leave.caCertHash */
	bool force; /* cluster.leave.force */
};

struct role_leases {
	unsigned int duration; /* cluster.leases.durationSeconds */
	unsigned int renew_deadline; /* cluster.leases.renewDeadlineSeconds */
	unsigned int retry_period; /* cluster.leases.retryPeriodSeconds */
};

struct role_cluster {
	enum role_cluster_action action; /* cluster.action */
	enum role_node_role role; /* cluster.role */
	char *name; /* cluster.name */
	char *version; /* cluster.version */
	bool keeps_version; /* kubelet and the images are the installed ones, whatever their URLs say */
	char kept_networks[512]; /* which networks of the role the machine does not apply, for people */
	char kept_endpoint[512]; /* the same for the endpoint */
	char next_host[254]; /* of the endpoint that is not applied; "": none */
	char next_address[48]; /* likewise the virtual address, which is held beside the running one */
	bool resolves_next; /* control_planes are the addresses of next_host */
	bool resolves_next_only; /* and not those of endpoint */
	char *endpoint; /* cluster.endpoint */
	struct strlist endpoints; /* cluster.endpoints */
	struct strlist control_planes; /* cluster.controlPlanes */
	struct role_virtual_address virtual_address; /* cluster.virtualAddress */
	struct strlist ca_cert_hashes; /* cluster.caCertHashes */
	char *credential_url; /* cluster.credential.url */
	char *credential_group; /* cluster.credential.group */
	char *token_url; /* cluster.token.url */
	char *certificate_key_url; /* cluster.certificateKey.url */
	bool expose_ca_keys; /* cluster.exposeCAKeys */
	char *advertise_address; /* cluster.advertiseAddress */
	struct role_networking networking; /* cluster.networking */
	struct role_images images; /* cluster.images */
	struct role_archive *archives; /* cluster.archives */
	size_t archive_count;
	struct role_archive *manifests; /* cluster.manifests */
	size_t manifest_count;
	struct role_addons addons; /* cluster.addons */
	struct role_component api_server; /* cluster.apiServer */
	struct role_component controller_manager; /* cluster.controllerManager */
	struct role_component scheduler; /* cluster.scheduler */
	struct role_component etcd; /* cluster.etcd */
	bool audit; /* cluster.audit */
	struct role_secrets secrets; /* cluster.secrets */
	struct role_registry *registries; /* cluster.registries */
	size_t registry_count;
	enum role_keys keys; /* cluster.keys */
	struct role_timeouts timeouts; /* cluster.timeouts */
	struct role_update update; /* cluster.update */
	struct role_netboot netboot; /* cluster.netboot */
	struct role_source policy; /* url and sha256 */
	struct role_backup backup; /* cluster.backup */
	struct role_recover recover; /* cluster.recover */
	bool schedulable; /* cluster.schedulableControlPlanes */
	bool self_hosted; /* cluster.selfHosted */
	struct role_leave leave; /* cluster.leave */
	unsigned int probe_factor; /* cluster.probes.factor */
	struct role_leases leases; /* cluster.leases */
};

struct role_report {
	char *url; /* report.url */
	char *syslog; /* report.syslog */
	char *phone_home; /* report.phoneHome */
};

struct role {
	char *name; /* name */
	uint64_t serial; /* serial */
	int64_t not_after; /* notAfter */
	struct role_match match; /* match */
	char *arch; /* arch */
	struct role_checks checks; /* checks */
	struct role_os os; /* os */
	struct role_node node; /* node */
	struct role_network network; /* network */
	struct role_artifact *artifacts; /* artifacts */
	size_t artifact_count;
	struct role_cni cni; /* cni */
	struct role_cluster cluster; /* cluster */
	struct role_report report; /* report */
	struct strlist ntp; /* ntp */
};

#endif
