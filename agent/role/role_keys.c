/* SPDX-License-Identifier: MIT */
/* Generated from agent/role/keys.py by `make role-keys`; do not edit. */
/* clang-format off */
#include "role/cluster_keys.h"
#include "role/role_fields.h"

const unsigned int role_schema = 4;

static const struct field_section map_match = {.fields = (const struct field[]){
	{.key = "uuid", .type = FIELD_TEXT, .check = value_uuid, .lower = true, .offset = offsetof(struct role_match, uuid)},
	{.key = "serial", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct role_match, serial)},
	{.key = "mac", .type = FIELD_TEXT, .check = value_mac, .lower = true, .offset = offsetof(struct role_match, mac)},
	{.key = "cloud", .type = FIELD_BOOL, .since = 3, .offset = offsetof(struct role_match, cloud)},
	{.key = NULL}}, .has_present = true, .not_empty = true};

static const struct field_section map_checks_kernel = {.fields = (const struct field[]){
	{.key = "newerThan", .type = FIELD_TEXT, .check = value_version, .offset = offsetof(struct role_checks, kernel_newer_than)},
	{.key = "drivers", .type = FIELD_PAIRS, .check_key = value_driver, .check = value_version, .max = 16, .offset = offsetof(struct role_checks, kernel_drivers)},
	{.key = NULL}}};

static const struct field_section map_checks_nic = {.fields = (const struct field[]){
	{.key = "broadcom", .type = FIELD_CHOICE, .absent = ROLE_NIC_BY_MAKE, .choices = (const struct field_choice[]){{"require-healthy", ROLE_NIC_REQUIRE_HEALTHY}, {"warn", ROLE_NIC_WARN}, {"ignore", ROLE_NIC_IGNORE}, {NULL, 0}}, .offset = offsetof(struct role_checks, broadcom)},
	{.key = "boot", .type = FIELD_CHOICE, .absent = ROLE_NIC_BY_MAKE, .choices = (const struct field_choice[]){{"require-healthy", ROLE_NIC_REQUIRE_HEALTHY}, {"warn", ROLE_NIC_WARN}, {"ignore", ROLE_NIC_IGNORE}, {NULL, 0}}, .offset = offsetof(struct role_checks, boot)},
	{.key = "firmware", .type = FIELD_PAIRS, .check_key = value_driver, .check = value_firmware_rule, .max = 16, .offset = offsetof(struct role_checks, nic_firmware)},
	{.key = "denyFirmware", .type = FIELD_TEXTS, .check = value_denied_firmware, .max = 64, .offset = offsetof(struct role_checks, nic_deny_firmware)},
	{.key = "selfTest", .type = FIELD_BOOL, .offset = offsetof(struct role_checks, nic_self_test)},
	{.key = NULL}}};

static const struct field_section map_checks_memory = {.fields = (const struct field[]){
	{.key = "minMiB", .type = FIELD_NUMBER, .min = 0, .max = 16777216, .offset = offsetof(struct role_checks, memory_min_mib)},
	{.key = NULL}}};

static const struct field_section map_checks_cpu = {.fields = (const struct field[]){
	{.key = "min", .type = FIELD_NUMBER, .min = 0, .max = 8192, .offset = offsetof(struct role_checks, cpu_min)},
	{.key = NULL}}};

static const struct field_section map_checks_cgroup = {.fields = (const struct field[]){
	{.key = "version", .type = FIELD_NUMBER, .min = 2, .max = 2, .offset = offsetof(struct role_checks, cgroup)},
	{.key = NULL}}};

static const struct field_section map_checks = {.fields = (const struct field[]){
	{.key = "kernel", .type = FIELD_SECTION, .section = &map_checks_kernel},
	{.key = "nic", .type = FIELD_SECTION, .section = &map_checks_nic},
	{.key = "memory", .type = FIELD_SECTION, .section = &map_checks_memory},
	{.key = "cpu", .type = FIELD_SECTION, .section = &map_checks_cpu},
	{.key = "cgroup", .type = FIELD_SECTION, .section = &map_checks_cgroup},
	{.key = NULL}}};

static const struct field_section map_os_root_disk = {.fields = (const struct field[]){
	{.key = "wwn", .type = FIELD_TEXT, .check = value_disk_id, .offset = offsetof(struct role_root, disk_wwn)},
	{.key = "serial", .type = FIELD_TEXT, .check = value_disk_id, .offset = offsetof(struct role_root, disk_serial)},
	{.key = "byPath", .type = FIELD_TEXT, .check = value_by_path, .offset = offsetof(struct role_root, disk_by_path)},
	{.key = NULL}}};

static const struct field_section map_os_root = {.fields = (const struct field[]){
	{.key = "label", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct role_root, label)},
	{.key = "uuid", .type = FIELD_TEXT, .check = value_fs_id, .offset = offsetof(struct role_root, uuid)},
	{.key = "partuuid", .type = FIELD_TEXT, .check = value_fs_id, .offset = offsetof(struct role_root, partuuid)},
	{.key = "lv", .type = FIELD_TEXT, .check = value_lv, .offset = offsetof(struct role_root, lv)},
	{.key = "disk", .type = FIELD_SECTION, .section = &map_os_root_disk},
	{.key = "partition", .type = FIELD_NUMBER, .min = 1, .max = 128, .offset = offsetof(struct role_root, partition)},
	{.key = NULL}}};

static const struct field_section map_os_install_image = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_install, image.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_install, image.sha256)},
	{.key = NULL}}};

static const struct field_section map_os_install_disk = {.fields = (const struct field[]){
	{.key = "wwn", .type = FIELD_TEXT, .check = value_disk_id, .offset = offsetof(struct role_disk, wwn)},
	{.key = "serial", .type = FIELD_TEXT, .check = value_disk_id, .offset = offsetof(struct role_disk, serial)},
	{.key = "byPath", .type = FIELD_TEXT, .check = value_by_path, .offset = offsetof(struct role_disk, by_path)},
	{.key = "pick", .type = FIELD_CHOICE, .absent = ROLE_PICK_ONLY, .choices = (const struct field_choice[]){{"only", ROLE_PICK_ONLY}, {"smallest", ROLE_PICK_SMALLEST}, {"largest", ROLE_PICK_LARGEST}, {NULL, 0}}, .offset = offsetof(struct role_disk, pick)},
	{.key = "onTie", .type = FIELD_CHOICE, .absent = ROLE_TIE_WAIT, .since = 3, .choices = (const struct field_choice[]){{"wait", ROLE_TIE_WAIT}, {"first", ROLE_TIE_FIRST}, {NULL, 0}}, .offset = offsetof(struct role_disk, on_tie)},
	{.key = "model", .type = FIELD_TEXT, .check = value_text, .since = 3, .offset = offsetof(struct role_disk, model)},
	{.key = "kind", .type = FIELD_CHOICE, .absent = ROLE_DISK_ANY, .choices = (const struct field_choice[]){{"any", ROLE_DISK_ANY}, {"hdd", ROLE_DISK_HDD}, {"ssd", ROLE_DISK_SSD}, {"nvme", ROLE_DISK_NVME}, {NULL, 0}}, .offset = offsetof(struct role_disk, kind)},
	{.key = "minGiB", .type = FIELD_NUMBER, .min = 1, .max = 16777216, .offset = offsetof(struct role_disk, min_gib)},
	{.key = "maxGiB", .type = FIELD_NUMBER, .min = 1, .max = 16777216, .offset = offsetof(struct role_disk, max_gib)},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_os_install = {.fields = (const struct field[]){
	{.key = "image", .type = FIELD_SECTION, .required = true, .section = &map_os_install_image},
	{.key = "keepImage", .type = FIELD_BOOL, .since = 3, .offset = offsetof(struct role_install, keep_image)},
	{.key = "trialSeconds", .type = FIELD_NUMBER, .min = 10, .max = 86400, .absent = 900, .since = 3, .offset = offsetof(struct role_install, trial_seconds)},
	{.key = "generation", .type = FIELD_NUMBER, .min = 1, .max = 65535, .absent = 1, .offset = offsetof(struct role_install, generation)},
	{.key = "disk", .type = FIELD_SECTION, .section = &map_os_install_disk, .offset = offsetof(struct role_install, disk)},
	{.key = "mirror", .type = FIELD_SECTION, .takes_bool = true, .since = 3, .section = &map_os_install_disk, .offset = offsetof(struct role_install, mirror)},
	{.key = "keepPartitions", .type = FIELD_TEXTS, .check = value_text, .max = 16, .since = 3, .offset = offsetof(struct role_install, keep_partitions)},
	{.key = "destroy", .type = FIELD_TEXT, .check = value_disk_hash, .lower = true, .offset = offsetof(struct role_install, destroy)},
	{.key = "growToGiB", .type = FIELD_NUMBER, .min = 1, .max = 16777216, .offset = offsetof(struct role_install, grow_to_gib)},
	{.key = "sshKeys", .type = FIELD_TEXTS, .check = value_ssh_key, .hidden = true, .scope = ROLE_SLIP_LINE, .max = 64, .offset = offsetof(struct role_install, ssh_keys)},
	{.key = "userData", .type = FIELD_TEXT, .check = value_content, .hidden = true, .lines = true, .scope = ROLE_SLIP_FILE, .offset = offsetof(struct role_install, user_data)},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_os_disks = {.fields = (const struct field[]){
	{.key = "disk", .type = FIELD_SECTION, .section = &map_os_install_disk, .offset = offsetof(struct role_data_disk, disk)},
	{.key = "filesystem", .type = FIELD_CHOICE, .absent = ROLE_FILESYSTEM_EXT4, .choices = (const struct field_choice[]){{"ext4", ROLE_FILESYSTEM_EXT4}, {"xfs", ROLE_FILESYSTEM_XFS}, {"raw", ROLE_FILESYSTEM_RAW}, {NULL, 0}}, .offset = offsetof(struct role_data_disk, filesystem)},
	{.key = "mount", .type = FIELD_TEXT, .check = value_word_path, .offset = offsetof(struct role_data_disk, mount)},
	{.key = NULL}}, .item_size = sizeof(struct role_data_disk)};

static const struct field_section map_os_modules = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_os, modules.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_os, modules.sha256)},
	{.key = NULL}}};

static const struct field_section map_os = {.fields = (const struct field[]){
	{.key = "root", .type = FIELD_SECTION, .section = &map_os_root, .offset = offsetof(struct role_os, root)},
	{.key = "install", .type = FIELD_SECTION, .section = &map_os_install, .offset = offsetof(struct role_os, install)},
	{.key = "disks", .type = FIELD_ITEMS, .max = 64, .since = 3, .section = &map_os_disks, .offset = offsetof(struct role_os, disks)},
	{.key = "erase", .type = FIELD_TEXTS, .check = value_disk_hash, .lower = true, .max = 1024, .since = 3, .offset = offsetof(struct role_os, install.erase)},
	{.key = "degraded", .type = FIELD_CHOICE, .absent = ROLE_DEGRADED_REFUSE, .choices = (const struct field_choice[]){{"refuse", ROLE_DEGRADED_REFUSE}, {"allow", ROLE_DEGRADED_ALLOW}, {NULL, 0}}, .offset = offsetof(struct role_os, degraded)},
	{.key = "pivot", .type = FIELD_CHOICE, .absent = ROLE_PIVOT_AUTOMATIC, .choices = (const struct field_choice[]){{"switch-root", ROLE_PIVOT_SWITCH_ROOT}, {"kexec", ROLE_PIVOT_KEXEC}, {"reboot", ROLE_PIVOT_REBOOT}, {NULL, 0}}, .offset = offsetof(struct role_os, pivot)},
	{.key = "cmdline", .type = FIELD_TEXT, .check = value_cmdline, .scope = ROLE_SLIP_LINE, .offset = offsetof(struct role_os, cmdline)},
	{.key = "init", .type = FIELD_TEXT, .check = value_path, .absent_text = "/sbin/init", .offset = offsetof(struct role_os, init)},
	{.key = "modules", .type = FIELD_SECTION, .section = &map_os_modules},
	{.key = "fsck", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct role_os, fsck)},
	{.key = NULL}}};

static const struct field_section map_node_engine = {.fields = (const struct field[]){
	{.key = "name", .type = FIELD_CHOICE, .required = true, .choices = (const struct field_choice[]){{"none", ROLE_ENGINE_NONE}, {"containerd", ROLE_ENGINE_CONTAINERD}, {"docker", ROLE_ENGINE_DOCKER}, {NULL, 0}}, .offset = offsetof(struct role_node, engine)},
	{.key = "snapshotter", .type = FIELD_TEXT, .check = value_word, .offset = offsetof(struct role_node, snapshotter)},
	{.key = "storageDriver", .type = FIELD_TEXT, .check = value_word, .offset = offsetof(struct role_node, storage_driver)},
	{.key = "cgroupDriver", .type = FIELD_CHOICE, .flag = true, .absent = true, .choices = (const struct field_choice[]){{"systemd", true}, {"cgroupfs", false}, {NULL, 0}}, .offset = offsetof(struct role_node, systemd_cgroup)},
	{.key = "sandboxImage", .type = FIELD_TEXT, .check = value_image, .offset = offsetof(struct role_node, sandbox_image)},
	{.key = NULL}}};

static const struct field_section map_node_runtime_containerd = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_runtime, containerd.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_runtime, containerd.sha256)},
	{.key = NULL}}};

static const struct field_section map_node_runtime_runc = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_runtime, runc.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_runtime, runc.sha256)},
	{.key = NULL}}};

static const struct field_section map_node_runtime_crictl = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_runtime, crictl.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_runtime, crictl.sha256)},
	{.key = NULL}}};

static const struct field_section map_node_runtime_kubectl = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_runtime, kubectl.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_runtime, kubectl.sha256)},
	{.key = NULL}}};

static const struct field_section map_node_runtime = {.fields = (const struct field[]){
	{.key = "containerd", .type = FIELD_SECTION, .section = &map_node_runtime_containerd},
	{.key = "runc", .type = FIELD_SECTION, .section = &map_node_runtime_runc},
	{.key = "crictl", .type = FIELD_SECTION, .section = &map_node_runtime_crictl},
	{.key = "kubectl", .type = FIELD_SECTION, .section = &map_node_runtime_kubectl},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_node_files = {.fields = (const struct field[]){
	{.key = "path", .type = FIELD_TEXT, .check = value_path, .required = true, .offset = offsetof(struct role_file, path)},
	{.key = "content", .type = FIELD_TEXT, .check = value_content, .hidden = true, .lines = true, .scope = ROLE_SLIP_FILE, .required = true, .offset = offsetof(struct role_file, content)},
	{.key = "mode", .type = FIELD_MODE, .offset = offsetof(struct role_file, mode)},
	{.key = "restart", .type = FIELD_TEXTS, .check = value_unit, .max = 16, .since = 4, .offset = offsetof(struct role_file, restart)},
	{.key = NULL}}, .item_size = sizeof(struct role_file)};

static const struct field_section map_node_units = {.fields = (const struct field[]){
	{.key = "name", .type = FIELD_TEXT, .check = value_unit, .required = true, .offset = offsetof(struct role_unit, name)},
	{.key = "content", .type = FIELD_TEXT, .check = value_content, .hidden = true, .lines = true, .scope = ROLE_SLIP_FILE, .offset = offsetof(struct role_unit, content)},
	{.key = "enable", .type = FIELD_BOOL, .offset = offsetof(struct role_unit, enable)},
	{.key = "mask", .type = FIELD_BOOL, .offset = offsetof(struct role_unit, mask)},
	{.key = "restart", .type = FIELD_TEXTS, .check = value_unit, .max = 16, .since = 4, .offset = offsetof(struct role_unit, restart)},
	{.key = NULL}}, .item_size = sizeof(struct role_unit)};

static const struct field_section map_node_kubelet = {.fields = (const struct field[]){
	{.key = "binary", .type = FIELD_TEXT, .check = value_word_path, .required = true, .offset = offsetof(struct role_kubelet, binary)},
	{.key = "image", .type = FIELD_TEXT, .check = value_image, .offset = offsetof(struct role_kubelet, image)},
	{.key = "clusterDomain", .type = FIELD_TEXT, .check = value_dns_name, .absent_text = "cluster.local", .offset = offsetof(struct role_kubelet, cluster_domain)},
	{.key = "clusterDNS", .type = FIELD_TEXTS, .check = value_address, .max = 3, .offset = offsetof(struct role_kubelet, cluster_dns)},
	{.key = "extraArgs", .type = FIELD_PAIRS, .check_key = value_flag, .check = value_line, .scope = ROLE_SLIP_LINE, .max = 128, .takes_int = true, .takes_bool = true, .offset = offsetof(struct role_kubelet, extra_args)},
	{.key = "config", .type = FIELD_JSON, .lines = true, .since = 3, .offset = offsetof(struct role_kubelet, config)},
	{.key = "labels", .type = FIELD_PAIRS, .check_key = value_label_key, .check = value_label_template, .max = 128, .offset = offsetof(struct role_kubelet, labels)},
	{.key = "taints", .type = FIELD_TEXTS, .check = value_taint, .max = 32, .offset = offsetof(struct role_kubelet, taints)},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_node_kubeProxy = {.fields = (const struct field[]){
	{.key = "config", .type = FIELD_JSON, .lines = true, .offset = offsetof(struct role_node, kube_proxy_config)},
	{.key = NULL}}};

static const struct field_section map_node = {.fields = (const struct field[]){
	{.key = "swap", .type = FIELD_CHOICE, .absent = ROLE_SWAP_DISABLED, .choices = (const struct field_choice[]){{"disabled", ROLE_SWAP_DISABLED}, {"keep", ROLE_SWAP_KEEP}, {NULL, 0}}, .offset = offsetof(struct role_node, swap)},
	{.key = "engine", .type = FIELD_SECTION, .section = &map_node_engine},
	{.key = "runtime", .type = FIELD_SECTION, .since = 3, .section = &map_node_runtime, .offset = offsetof(struct role_node, runtime)},
	{.key = "pinAddress", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct role_node, pin_address)},
	{.key = "installAgent", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct role_node, install_agent)},
	{.key = "sysctl", .type = FIELD_PAIRS, .check_key = value_sysctl_key, .check = value_line, .scope = ROLE_SLIP_LINE, .max = 256, .takes_int = true, .offset = offsetof(struct role_node, sysctl)},
	{.key = "modulesLoad", .type = FIELD_TEXTS, .check = value_module, .max = 128, .offset = offsetof(struct role_node, modules_load)},
	{.key = "files", .type = FIELD_ITEMS, .max = 256, .section = &map_node_files, .offset = offsetof(struct role_node, files)},
	{.key = "units", .type = FIELD_ITEMS, .max = 256, .section = &map_node_units, .offset = offsetof(struct role_node, units)},
	{.key = "kubelet", .type = FIELD_SECTION, .section = &map_node_kubelet, .offset = offsetof(struct role_node, kubelet)},
	{.key = "kubeProxy", .type = FIELD_SECTION, .since = 3, .section = &map_node_kubeProxy},
	{.key = NULL}}};

static const struct field_section map_network_ethernets_nameservers = {.fields = (const struct field[]){
	{.key = "addresses", .type = FIELD_TEXTS, .check = value_address, .max = 8, .unkept = true},
	{.key = "search", .type = FIELD_TEXTS, .check = value_setting, .takes_int = true, .takes_bool = true, .max = 16, .unkept = true},
	{.key = NULL}}, .ignored = offsetof(struct role_network, ignored)};

static const struct field_section map_network_ethernets_match = {.fields = (const struct field[]){
	{.key = "macaddress", .type = FIELD_TEXT, .check = value_link_mac, .lower = true, .unkept = true},
	{.key = "name", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "driver", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = NULL}}, .ignored = offsetof(struct role_network, ignored)};

static const struct field_section map_network_ethernets_networkmanager = {.fields = (const struct field[]){
	{.key = "passthrough", .type = FIELD_PAIRS, .check_key = value_setting, .check = value_setting, .takes_int = true, .takes_bool = true, .max = 64, .unkept = true},
	{.key = NULL}}, .ignored = offsetof(struct role_network, ignored), .others = "device name stable-id uuid"};

static const struct field_section map_network_ethernets_dhcp4_overrides = {.fields = (const struct field[]){
	{.key = "route-metric", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "hostname", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "use-domains", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"true", 0}, {"false", 0}, {"route", 0}, {"yes", 0}, {"no", 0}, {"on", 0}, {"off", 0}, {"True", 0}, {"False", 0}, {NULL, 0}}},
	{.key = "use-dns", .type = FIELD_BOOL, .unkept = true},
	{.key = "use-routes", .type = FIELD_BOOL, .unkept = true},
	{.key = "use-ntp", .type = FIELD_BOOL, .unkept = true},
	{.key = "use-mtu", .type = FIELD_BOOL, .unkept = true},
	{.key = "use-hostname", .type = FIELD_BOOL, .unkept = true},
	{.key = "send-hostname", .type = FIELD_BOOL, .unkept = true},
	{.key = NULL}}, .ignored = offsetof(struct role_network, ignored)};

static const struct field_section map_network_ethernets_routes = {.fields = (const struct field[]){
	{.key = "to", .type = FIELD_TEXT, .check = value_destination, .unkept = true},
	{.key = "via", .type = FIELD_TEXT, .check = value_address, .unkept = true},
	{.key = "from", .type = FIELD_TEXT, .check = value_address, .unkept = true},
	{.key = "metric", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "table", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "mtu", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "type", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"unicast", 0}, {"anycast", 0}, {"blackhole", 0}, {"broadcast", 0}, {"local", 0}, {"multicast", 0}, {"nat", 0}, {"prohibit", 0}, {"throw", 0}, {"unreachable", 0}, {"xresolve", 0}, {NULL, 0}}},
	{.key = "scope", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"global", 0}, {"link", 0}, {"host", 0}, {NULL, 0}}},
	{.key = "on-link", .type = FIELD_BOOL, .unkept = true},
	{.key = NULL}}, .ignored = offsetof(struct role_network, ignored), .others = "advertised-mss advertised-receive-window congestion-window"};

static const struct field_section map_network_ethernets_parameters = {.fields = (const struct field[]){
	{.key = "mode", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "primary", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "mii-monitor-interval", .type = FIELD_TEXT, .check = value_link_ms, .takes_int = true, .unkept = true},
	{.key = "arp-interval", .type = FIELD_TEXT, .check = value_link_ms, .takes_int = true, .unkept = true},
	{.key = "up-delay", .type = FIELD_TEXT, .check = value_link_ms, .takes_int = true, .unkept = true},
	{.key = "down-delay", .type = FIELD_TEXT, .check = value_link_ms, .takes_int = true, .unkept = true},
	{.key = "gratuitous-arp", .type = FIELD_NUMBER, .min = 0, .max = 255, .unkept = true},
	{.key = "gratuitious-arp", .type = FIELD_NUMBER, .min = 0, .max = 255, .unkept = true},
	{.key = "resend-igmp", .type = FIELD_NUMBER, .min = 0, .max = 255, .unkept = true},
	{.key = "min-links", .type = FIELD_NUMBER, .min = 0, .max = 65535, .unkept = true},
	{.key = "packets-per-slave", .type = FIELD_NUMBER, .min = 0, .max = 65535, .unkept = true},
	{.key = "priority", .type = FIELD_NUMBER, .min = 0, .max = 65535, .unkept = true},
	{.key = "learn-packet-interval", .type = FIELD_TEXT, .check = value_link_seconds, .takes_int = true, .unkept = true},
	{.key = "forward-delay", .type = FIELD_TEXT, .check = value_link_seconds, .takes_int = true, .unkept = true},
	{.key = "hello-time", .type = FIELD_TEXT, .check = value_link_seconds, .takes_int = true, .unkept = true},
	{.key = "max-age", .type = FIELD_TEXT, .check = value_link_seconds, .takes_int = true, .unkept = true},
	{.key = "ageing-time", .type = FIELD_TEXT, .check = value_link_seconds, .takes_int = true, .unkept = true},
	{.key = "all-slaves-active", .type = FIELD_BOOL, .unkept = true},
	{.key = "stp", .type = FIELD_BOOL, .unkept = true},
	{.key = "lacp-rate", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"slow", 0}, {"fast", 0}, {NULL, 0}}},
	{.key = "transmit-hash-policy", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"layer2", 0}, {"layer3+4", 0}, {"layer2+3", 0}, {"encap2+3", 0}, {"encap3+4", 0}, {NULL, 0}}},
	{.key = "ad-select", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"stable", 0}, {"bandwidth", 0}, {"count", 0}, {NULL, 0}}},
	{.key = "arp-validate", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"none", 0}, {"active", 0}, {"backup", 0}, {"all", 0}, {NULL, 0}}},
	{.key = "arp-all-targets", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"any", 0}, {"all", 0}, {NULL, 0}}},
	{.key = "fail-over-mac-policy", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"none", 0}, {"active", 0}, {"follow", 0}, {NULL, 0}}},
	{.key = "primary-reselect-policy", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"always", 0}, {"better", 0}, {"failure", 0}, {NULL, 0}}},
	{.key = "arp-ip-targets", .type = FIELD_TEXTS, .check = value_address, .max = 16, .unkept = true},
	{.key = NULL}}, .ignored = offsetof(struct role_network, ignored), .others = "aging-time all-members-active packets-per-member path-cost port-priority"};

static const struct field_section map_network_ethernets = {.fields = (const struct field[]){
	{.key = "dhcp4", .type = FIELD_BOOL, .unkept = true},
	{.key = "dhcp6", .type = FIELD_BOOL, .unkept = true},
	{.key = "accept-ra", .type = FIELD_BOOL, .unkept = true},
	{.key = "optional", .type = FIELD_BOOL, .unkept = true},
	{.key = "critical", .type = FIELD_BOOL, .unkept = true},
	{.key = "ignore-carrier", .type = FIELD_BOOL, .unkept = true},
	{.key = "wakeonlan", .type = FIELD_BOOL, .unkept = true},
	{.key = "addresses", .type = FIELD_TEXTS, .check = value_link_address, .takes_options = true, .max = 16, .unkept = true},
	{.key = "gateway4", .type = FIELD_TEXT, .check = value_address, .unkept = true},
	{.key = "gateway6", .type = FIELD_TEXT, .check = value_address, .unkept = true},
	{.key = "nameservers", .type = FIELD_SECTION, .section = &map_network_ethernets_nameservers},
	{.key = "mtu", .type = FIELD_NUMBER, .min = 68, .max = 65535, .unkept = true},
	{.key = "macaddress", .type = FIELD_TEXT, .check = value_link_mac, .lower = true, .unkept = true},
	{.key = "match", .type = FIELD_SECTION, .section = &map_network_ethernets_match},
	{.key = "set-name", .type = FIELD_TEXT, .check = value_link_name, .unkept = true},
	{.key = "dhcp-identifier", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"mac", 0}, {"duid", 0}, {NULL, 0}}},
	{.key = "networkmanager", .type = FIELD_SECTION, .section = &map_network_ethernets_networkmanager},
	{.key = "dhcp4-overrides", .type = FIELD_SECTION, .section = &map_network_ethernets_dhcp4_overrides},
	{.key = "dhcp6-overrides", .type = FIELD_SECTION, .section = &map_network_ethernets_dhcp4_overrides},
	{.key = "routes", .type = FIELD_ITEMS, .max = 64, .section = &map_network_ethernets_routes, .unkept = true},
	{.key = "interfaces", .type = FIELD_TEXTS, .check = value_link_name, .max = 32, .unkept = true},
	{.key = "id", .type = FIELD_NUMBER, .min = 0, .max = 4094, .unkept = true},
	{.key = "link", .type = FIELD_TEXT, .check = value_link_name, .unkept = true},
	{.key = "parameters", .type = FIELD_SECTION, .section = &map_network_ethernets_parameters},
	{.key = NULL}}, .ignored = offsetof(struct role_network, ignored), .others = "activation-mode auth delay-virtual-functions-rebind embedded-switch-mode emit-lldp generic-receive-offload generic-segmentation-offload hairpin infiniband-mode ipv6-address-generation ipv6-address-token ipv6-mtu ipv6-privacy large-receive-offload link-local neigh-suppress openvswitch optional-addresses port-mac-learning ra-overrides receive-checksum-offload renderer routing-policy tcp-segmentation-offload tcp6-segmentation-offload transmit-checksum-offload virtual-function-count wakeonwlan"};

static const struct field_section map_network = {.fields = (const struct field[]){
	{.key = "version", .type = FIELD_NUMBER, .min = 2, .max = 2, .unkept = true},
	{.key = "renderer", .type = FIELD_TEXT, .check = value_setting, .takes_int = true, .takes_bool = true, .unkept = true},
	{.key = "ethernets", .type = FIELD_ITEMS, .check_key = value_link_name, .max = 64, .section = &map_network_ethernets, .unkept = true},
	{.key = "bonds", .type = FIELD_ITEMS, .check_key = value_link_name, .max = 16, .section = &map_network_ethernets, .unkept = true},
	{.key = "bridges", .type = FIELD_ITEMS, .check_key = value_link_name, .max = 16, .section = &map_network_ethernets, .unkept = true},
	{.key = "vlans", .type = FIELD_ITEMS, .check_key = value_link_name, .max = 64, .section = &map_network_ethernets, .unkept = true},
	{.key = NULL}}, .ignored = offsetof(struct role_network, ignored), .others = "dummy-devices modems nm-devices openvswitch tunnels virtual-ethernets vrfs wifis", .has_present = true};

static const struct field_section map_artifacts = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_artifact, source.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_artifact, source.sha256)},
	{.key = "path", .type = FIELD_TEXT, .check = value_path, .required = true, .offset = offsetof(struct role_artifact, path)},
	{.key = "mode", .type = FIELD_MODE, .absent = 0644, .offset = offsetof(struct role_artifact, mode)},
	{.key = "unpack", .type = FIELD_BOOL, .offset = offsetof(struct role_artifact, unpack)},
	{.key = NULL}}, .item_size = sizeof(struct role_artifact)};

static const struct field_section map_cni_plugins = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_plugins, source.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_plugins, source.sha256)},
	{.key = "dir", .type = FIELD_TEXT, .check = value_word_path, .absent_text = "/opt/cni/bin", .offset = offsetof(struct role_plugins, dir)},
	{.key = NULL}}, .item_size = sizeof(struct role_plugins)};

static const struct field_section map_cni_config = {.fields = (const struct field[]){
	{.key = "name", .type = FIELD_TEXT, .check = value_cni_name, .required = true, .offset = offsetof(struct role_cni, config_name)},
	{.key = "content", .type = FIELD_TEXT, .check = value_content, .hidden = true, .lines = true, .scope = ROLE_SLIP_FILE, .required = true, .offset = offsetof(struct role_cni, config_content)},
	{.key = NULL}}};

static const struct field_section map_cni = {.fields = (const struct field[]){
	{.key = "plugins", .type = FIELD_ITEMS, .max = 16, .alone = true, .section = &map_cni_plugins, .offset = offsetof(struct role_cni, plugins)},
	{.key = "config", .type = FIELD_SECTION, .section = &map_cni_config},
	{.key = NULL}}};

static const struct field_section map_cluster_virtualAddress = {.fields = (const struct field[]){
	{.key = "address", .type = FIELD_TEXT, .check = value_address, .required = true, .offset = offsetof(struct role_virtual_address, address)},
	{.key = "routerId", .type = FIELD_NUMBER, .min = 1, .max = 255, .absent = 64, .offset = offsetof(struct role_virtual_address, router_id)},
	{.key = NULL}}};

static const struct field_section map_cluster_credential = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .required = true, .offset = offsetof(struct role_cluster, credential_url)},
	{.key = "group", .type = FIELD_TEXT, .check = value_host_name, .since = 3, .offset = offsetof(struct role_cluster, credential_group)},
	{.key = NULL}}};

static const struct field_section map_cluster_token = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .required = true, .offset = offsetof(struct role_cluster, token_url)},
	{.key = NULL}}};

static const struct field_section map_cluster_certificateKey = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .required = true, .offset = offsetof(struct role_cluster, certificate_key_url)},
	{.key = NULL}}};

static const struct field_section map_cluster_networking = {.fields = (const struct field[]){
	{.key = "podCIDR", .type = FIELD_TEXT, .check = value_cidrs, .absent_text = "10.244.0.0/16", .offset = offsetof(struct role_networking, pod_cidr)},
	{.key = "serviceCIDR", .type = FIELD_TEXT, .check = value_cidrs, .absent_text = "10.96.0.0/12", .offset = offsetof(struct role_networking, service_cidr)},
	{.key = "dnsDomain", .type = FIELD_TEXT, .check = value_dns_name, .absent_text = "cluster.local", .offset = offsetof(struct role_networking, dns_domain)},
	{.key = NULL}}};

static const struct field_section map_cluster_images = {.fields = (const struct field[]){
	{.key = "repository", .type = FIELD_TEXT, .check = value_image, .absent_text = "registry.k8s.io", .offset = offsetof(struct role_images, repository)},
	{.key = "mirror", .type = FIELD_TEXT, .check = value_image, .since = 3, .offset = offsetof(struct role_images, mirror)},
	{.key = "etcd", .type = FIELD_TEXT, .check = value_image, .offset = offsetof(struct role_images, etcd)},
	{.key = "pause", .type = FIELD_TEXT, .check = value_image, .offset = offsetof(struct role_images, pause)},
	{.key = "coreDNS", .type = FIELD_TEXT, .check = value_image, .offset = offsetof(struct role_images, core_dns)},
	{.key = "kubeProxy", .type = FIELD_TEXT, .check = value_image, .offset = offsetof(struct role_images, kube_proxy)},
	{.key = "flannel", .type = FIELD_TEXT, .check = value_image, .offset = offsetof(struct role_images, flannel)},
	{.key = "flannelCNI", .type = FIELD_TEXT, .check = value_image, .offset = offsetof(struct role_images, flannel_cni)},
	{.key = NULL}}};

static const struct field_section map_cluster_archives = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_archive, source.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_archive, source.sha256)},
	{.key = NULL}}, .item_size = sizeof(struct role_archive)};

static const struct field_section map_cluster_manifests = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_archive, source.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_archive, source.sha256)},
	{.key = NULL}}, .item_size = sizeof(struct role_archive)};

static const struct field_section map_cluster_addons = {.fields = (const struct field[]){
	{.key = "coreDNS", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct role_addons, core_dns)},
	{.key = "kubeProxy", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct role_addons, kube_proxy)},
	{.key = "flannel", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct role_addons, flannel)},
	{.key = NULL}}};

static const struct field_section map_cluster_apiServer_extraVolumes = {.fields = (const struct field[]){
	{.key = "name", .type = FIELD_TEXT, .check = value_word, .required = true, .offset = offsetof(struct role_volume, name)},
	{.key = "hostPath", .type = FIELD_TEXT, .check = value_text, .required = true, .offset = offsetof(struct role_volume, host_path)},
	{.key = "mountPath", .type = FIELD_TEXT, .check = value_text, .required = true, .offset = offsetof(struct role_volume, mount_path)},
	{.key = "readOnly", .type = FIELD_BOOL, .offset = offsetof(struct role_volume, read_only)},
	{.key = "pathType", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct role_volume, path_type)},
	{.key = NULL}}, .item_size = sizeof(struct role_volume)};

static const struct field_section map_cluster_apiServer_extraEnvs = {.fields = (const struct field[]){
	{.key = "name", .type = FIELD_TEXT, .check = value_text, .required = true, .offset = offsetof(struct role_variable, name)},
	{.key = "value", .type = FIELD_TEXT, .check = value_argument, .scope = ROLE_SLIP_LINE, .offset = offsetof(struct role_variable, value)},
	{.key = "valueFrom", .type = FIELD_JSON, .lines = true, .offset = offsetof(struct role_variable, value_from)},
	{.key = NULL}}, .item_size = sizeof(struct role_variable)};

static const struct field_section map_cluster_apiServer_files = {.fields = (const struct field[]){
	{.key = "path", .type = FIELD_TEXT, .check = value_word_path, .required = true, .offset = offsetof(struct role_pod_file, path)},
	{.key = "content", .type = FIELD_TEXT, .check = value_content, .hidden = true, .lines = true, .scope = ROLE_SLIP_FILE, .offset = offsetof(struct role_pod_file, content)},
	{.key = "file", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct role_pod_file, file)},
	{.key = "sealed", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .offset = offsetof(struct role_pod_file, sealed)},
	{.key = NULL}}, .item_size = sizeof(struct role_pod_file)};

static const struct field_section map_cluster_apiServer = {.fields = (const struct field[]){
	{.key = "extraArgs", .type = FIELD_PAIRS, .check_key = value_flag, .check = value_argument, .scope = ROLE_SLIP_LINE, .max = 128, .takes_list = true, .offset = offsetof(struct role_component, args)},
	{.key = "extraVolumes", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_extraVolumes, .offset = offsetof(struct role_component, volumes)},
	{.key = "extraEnvs", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_extraEnvs, .offset = offsetof(struct role_component, variables)},
	{.key = "files", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_files, .offset = offsetof(struct role_component, files)},
	{.key = "certSANs", .type = FIELD_TEXTS, .check = value_certificate_name, .max = 32, .offset = offsetof(struct role_component, names)},
	{.key = NULL}}};

static const struct field_section map_cluster_controllerManager = {.fields = (const struct field[]){
	{.key = "extraArgs", .type = FIELD_PAIRS, .check_key = value_flag, .check = value_argument, .scope = ROLE_SLIP_LINE, .max = 128, .takes_list = true, .offset = offsetof(struct role_component, args)},
	{.key = "extraVolumes", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_extraVolumes, .offset = offsetof(struct role_component, volumes)},
	{.key = "extraEnvs", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_extraEnvs, .offset = offsetof(struct role_component, variables)},
	{.key = "files", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_files, .offset = offsetof(struct role_component, files)},
	{.key = NULL}}};

static const struct field_section map_cluster_scheduler = {.fields = (const struct field[]){
	{.key = "extraArgs", .type = FIELD_PAIRS, .check_key = value_flag, .check = value_argument, .scope = ROLE_SLIP_LINE, .max = 128, .takes_list = true, .offset = offsetof(struct role_component, args)},
	{.key = "extraVolumes", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_extraVolumes, .offset = offsetof(struct role_component, volumes)},
	{.key = "extraEnvs", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_extraEnvs, .offset = offsetof(struct role_component, variables)},
	{.key = "files", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_files, .offset = offsetof(struct role_component, files)},
	{.key = NULL}}};

static const struct field_section map_cluster_etcd = {.fields = (const struct field[]){
	{.key = "extraArgs", .type = FIELD_PAIRS, .check_key = value_flag, .check = value_argument, .scope = ROLE_SLIP_LINE, .max = 128, .takes_list = true, .offset = offsetof(struct role_component, args)},
	{.key = "extraVolumes", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_extraVolumes, .offset = offsetof(struct role_component, volumes)},
	{.key = "extraEnvs", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_extraEnvs, .offset = offsetof(struct role_component, variables)},
	{.key = "files", .type = FIELD_ITEMS, .max = 32, .section = &map_cluster_apiServer_files, .offset = offsetof(struct role_component, files)},
	{.key = "serverCertSANs", .type = FIELD_TEXTS, .check = value_certificate_name, .max = 32, .offset = offsetof(struct role_component, names)},
	{.key = "peerCertSANs", .type = FIELD_TEXTS, .check = value_certificate_name, .max = 32, .offset = offsetof(struct role_component, peer_names)},
	{.key = NULL}}};

static const struct field_section map_cluster_secrets = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .offset = offsetof(struct role_secrets, url)},
	{.key = "encryptionKey", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .offset = offsetof(struct role_secrets, encryption_key)},
	{.key = "backupKey", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .offset = offsetof(struct role_secrets, backup_key)},
	{.key = NULL}}};

static const struct field_section map_cluster_registries = {.fields = (const struct field[]){
	{.key = "host", .type = FIELD_TEXT, .check = value_registry, .required = true, .offset = offsetof(struct role_registry, host)},
	{.key = "mirrors", .type = FIELD_TEXTS, .check = value_url, .hidden = true, .max = 8, .offset = offsetof(struct role_registry, mirrors)},
	{.key = "ca", .type = FIELD_TEXT, .check = value_content, .hidden = true, .lines = true, .scope = ROLE_SLIP_FILE, .offset = offsetof(struct role_registry, ca)},
	{.key = "caFile", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct role_registry, ca_file)},
	{.key = "username", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct role_registry, username)},
	{.key = "passwordFile", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct role_registry, password_file)},
	{.key = "sealed", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .offset = offsetof(struct role_registry, sealed)},
	{.key = NULL}}, .item_size = sizeof(struct role_registry)};

static const struct field_section map_cluster_timeouts = {.fields = (const struct field[]){
	{.key = "api", .type = FIELD_NUMBER, .min = 1, .max = 86400, .absent = 600, .offset = offsetof(struct role_timeouts, api)},
	{.key = "certificate", .type = FIELD_NUMBER, .min = 1, .max = 86400, .absent = 300, .offset = offsetof(struct role_timeouts, certificate)},
	{.key = "etcd", .type = FIELD_NUMBER, .min = 1, .max = 86400, .absent = 600, .offset = offsetof(struct role_timeouts, etcd)},
	{.key = "ready", .type = FIELD_NUMBER, .min = 1, .max = 86400, .absent = 900, .offset = offsetof(struct role_timeouts, ready)},
	{.key = NULL}}};

static const struct field_section map_cluster_update = {.fields = (const struct field[]){
	{.key = "everyMinutes", .type = FIELD_NUMBER, .min = 1, .max = 10080, .absent = 30, .offset = offsetof(struct role_update, every_minutes)},
	{.key = "generation", .type = FIELD_NUMBER, .min = 0, .max = 2147483647, .offset = offsetof(struct role_update, generation)},
	{.key = "onChange", .type = FIELD_BOOL, .since = 3, .offset = offsetof(struct role_update, on_change)},
	{.key = "atOnce", .type = FIELD_NUMBER, .min = 1, .max = 1000, .absent = 1, .offset = offsetof(struct role_update, at_once)},
	{.key = "drainSeconds", .type = FIELD_NUMBER, .min = 0, .max = 86400, .absent = 300, .offset = offsetof(struct role_update, drain_seconds)},
	{.key = "fleetLock", .type = FIELD_TEXT, .check = value_url, .hidden = true, .offset = offsetof(struct role_update, fleet_lock)},
	{.key = "group", .type = FIELD_TEXT, .check = value_dns_name, .offset = offsetof(struct role_update, group)},
	{.key = "kured", .type = FIELD_BOOL, .offset = offsetof(struct role_update, kured)},
	{.key = "kexec", .type = FIELD_BOOL, .absent = true, .since = 4, .offset = offsetof(struct role_update, kexec)},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_cluster_netboot_kernel = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_netboot, kernel.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_netboot, kernel.sha256)},
	{.key = NULL}}};

static const struct field_section map_cluster_netboot_initramfs = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_netboot, initramfs.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_netboot, initramfs.sha256)},
	{.key = NULL}}};

static const struct field_section map_cluster_netboot = {.fields = (const struct field[]){
	{.key = "kernel", .type = FIELD_SECTION, .required = true, .section = &map_cluster_netboot_kernel},
	{.key = "initramfs", .type = FIELD_SECTION, .required = true, .section = &map_cluster_netboot_initramfs},
	{.key = "cmdline", .type = FIELD_TEXT, .check = value_cmdline, .scope = ROLE_SLIP_LINE, .required = true, .offset = offsetof(struct role_netboot, cmdline)},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_cluster_policy = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .required = true, .offset = offsetof(struct role_cluster, policy.url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .required = true, .offset = offsetof(struct role_cluster, policy.sha256)},
	{.key = NULL}}};

static const struct field_section map_cluster_backup = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .offset = offsetof(struct role_backup, url)},
	{.key = "encrypt", .type = FIELD_BOOL, .since = 3, .offset = offsetof(struct role_backup, encrypt)},
	{.key = "everyHours", .type = FIELD_NUMBER, .min = 0, .max = 8760, .absent = 6, .offset = offsetof(struct role_backup, every_hours)},
	{.key = "keep", .type = FIELD_NUMBER, .min = 1, .max = 1000, .absent = 4, .offset = offsetof(struct role_backup, keep)},
	{.key = NULL}}};

static const struct field_section map_cluster_recover = {.fields = (const struct field[]){
	{.key = "id", .type = FIELD_NUMBER, .min = 1, .max = 1000000, .required = true, .offset = offsetof(struct role_recover, id)},
	{.key = "on", .type = FIELD_TEXT, .check = value_host_name, .required = true, .offset = offsetof(struct role_recover, on)},
	{.key = "url", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .offset = offsetof(struct role_recover, url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .offset = offsetof(struct role_recover, sha256)},
	{.key = "file", .type = FIELD_TEXT, .check = value_path, .offset = offsetof(struct role_recover, file)},
	{.key = "force", .type = FIELD_BOOL, .offset = offsetof(struct role_recover, force)},
	{.key = NULL}}};

static const struct field_section map_cluster_leave = {.fields = (const struct field[]){
	{.key = "caCertHash", .type = FIELD_TEXT, .check = value_ca_hash, .lower = true, .required = true, .offset = offsetof(struct role_leave, ca_cert_hash)},
	{.key = "force", .type = FIELD_BOOL, .offset = offsetof(struct role_leave, force)},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_cluster_probes = {.fields = (const struct field[]){
	{.key = "factor", .type = FIELD_NUMBER, .min = 1, .max = 100, .absent = 1, .offset = offsetof(struct role_cluster, probe_factor)},
	{.key = NULL}}};

static const struct field_section map_cluster_leases = {.fields = (const struct field[]){
	{.key = "durationSeconds", .type = FIELD_NUMBER, .min = 1, .max = 86400, .absent = 15, .offset = offsetof(struct role_leases, duration)},
	{.key = "renewDeadlineSeconds", .type = FIELD_NUMBER, .min = 1, .max = 86400, .absent = 10, .offset = offsetof(struct role_leases, renew_deadline)},
	{.key = "retryPeriodSeconds", .type = FIELD_NUMBER, .min = 1, .max = 86400, .absent = 2, .offset = offsetof(struct role_leases, retry_period)},
	{.key = NULL}}};

static const struct field_section map_cluster = {.fields = (const struct field[]){
	{.key = "action", .type = FIELD_CHOICE, .required = true, .choices = (const struct field_choice[]){{"none", ROLE_CLUSTER_NONE}, {"join", ROLE_CLUSTER_JOIN}, {"bootstrap", ROLE_CLUSTER_BOOTSTRAP}, {NULL, 0}}, .offset = offsetof(struct role_cluster, action)},
	{.key = "role", .type = FIELD_CHOICE, .absent = ROLE_NODE_WORKER, .choices = (const struct field_choice[]){{"worker", ROLE_NODE_WORKER}, {"control-plane", ROLE_NODE_CONTROL_PLANE}, {NULL, 0}}, .offset = offsetof(struct role_cluster, role)},
	{.key = "name", .type = FIELD_TEXT, .check = value_dns_name, .absent_text = "kubernetes", .offset = offsetof(struct role_cluster, name)},
	{.key = "version", .type = FIELD_TEXT, .check = value_kube_version, .offset = offsetof(struct role_cluster, version)},
	{.key = "endpoint", .type = FIELD_TEXT, .check = value_endpoint, .offset = offsetof(struct role_cluster, endpoint)},
	{.key = "endpoints", .type = FIELD_TEXTS, .check = value_endpoint, .max = 16, .offset = offsetof(struct role_cluster, endpoints)},
	{.key = "controlPlanes", .type = FIELD_TEXTS, .check = value_address, .max = 16, .offset = offsetof(struct role_cluster, control_planes)},
	{.key = "virtualAddress", .type = FIELD_SECTION, .section = &map_cluster_virtualAddress, .offset = offsetof(struct role_cluster, virtual_address)},
	{.key = "caCertHashes", .type = FIELD_TEXTS, .check = value_ca_hash, .lower = true, .max = 8, .offset = offsetof(struct role_cluster, ca_cert_hashes)},
	{.key = "credential", .type = FIELD_SECTION, .section = &map_cluster_credential},
	{.key = "token", .type = FIELD_SECTION, .section = &map_cluster_token},
	{.key = "certificateKey", .type = FIELD_SECTION, .section = &map_cluster_certificateKey},
	{.key = "exposeCAKeys", .type = FIELD_BOOL, .offset = offsetof(struct role_cluster, expose_ca_keys)},
	{.key = "advertiseAddress", .type = FIELD_TEXT, .check = value_address, .offset = offsetof(struct role_cluster, advertise_address)},
	{.key = "networking", .type = FIELD_SECTION, .section = &map_cluster_networking, .offset = offsetof(struct role_cluster, networking)},
	{.key = "images", .type = FIELD_SECTION, .section = &map_cluster_images, .offset = offsetof(struct role_cluster, images)},
	{.key = "archives", .type = FIELD_ITEMS, .max = 64, .section = &map_cluster_archives, .offset = offsetof(struct role_cluster, archives)},
	{.key = "manifests", .type = FIELD_ITEMS, .max = 64, .section = &map_cluster_manifests, .offset = offsetof(struct role_cluster, manifests)},
	{.key = "addons", .type = FIELD_SECTION, .section = &map_cluster_addons, .offset = offsetof(struct role_cluster, addons)},
	{.key = "apiServer", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_apiServer, .offset = offsetof(struct role_cluster, api_server)},
	{.key = "controllerManager", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_controllerManager, .offset = offsetof(struct role_cluster, controller_manager)},
	{.key = "scheduler", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_scheduler, .offset = offsetof(struct role_cluster, scheduler)},
	{.key = "etcd", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_etcd, .offset = offsetof(struct role_cluster, etcd)},
	{.key = "audit", .type = FIELD_BOOL, .since = 3, .offset = offsetof(struct role_cluster, audit)},
	{.key = "secrets", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_secrets, .offset = offsetof(struct role_cluster, secrets)},
	{.key = "registries", .type = FIELD_ITEMS, .max = 32, .since = 3, .section = &map_cluster_registries, .offset = offsetof(struct role_cluster, registries)},
	{.key = "keys", .type = FIELD_CHOICE, .absent = ROLE_KEYS_ECDSA_P256, .choices = (const struct field_choice[]){{"ecdsa-p256", ROLE_KEYS_ECDSA_P256}, {"rsa-2048", ROLE_KEYS_RSA_2048}, {NULL, 0}}, .offset = offsetof(struct role_cluster, keys)},
	{.key = "timeouts", .type = FIELD_SECTION, .section = &map_cluster_timeouts, .offset = offsetof(struct role_cluster, timeouts)},
	{.key = "update", .type = FIELD_SECTION, .section = &map_cluster_update, .offset = offsetof(struct role_cluster, update)},
	{.key = "netboot", .type = FIELD_SECTION, .since = 4, .section = &map_cluster_netboot, .offset = offsetof(struct role_cluster, netboot)},
	{.key = "policy", .type = FIELD_SECTION, .since = 4, .section = &map_cluster_policy},
	{.key = "backup", .type = FIELD_SECTION, .section = &map_cluster_backup, .offset = offsetof(struct role_cluster, backup)},
	{.key = "recover", .type = FIELD_SECTION, .section = &map_cluster_recover, .offset = offsetof(struct role_cluster, recover)},
	{.key = "schedulableControlPlanes", .type = FIELD_BOOL, .since = 3, .offset = offsetof(struct role_cluster, schedulable)},
	{.key = "selfHosted", .type = FIELD_BOOL, .offset = offsetof(struct role_cluster, self_hosted)},
	{.key = "leave", .type = FIELD_SECTION, .section = &map_cluster_leave, .offset = offsetof(struct role_cluster, leave)},
	{.key = "probes", .type = FIELD_SECTION, .section = &map_cluster_probes},
	{.key = "leases", .type = FIELD_SECTION, .section = &map_cluster_leases, .offset = offsetof(struct role_cluster, leases)},
	{.key = NULL}}};

static const struct field_section map_report = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .offset = offsetof(struct role_report, url)},
	{.key = "syslog", .type = FIELD_TEXT, .check = value_syslog, .offset = offsetof(struct role_report, syslog)},
	{.key = "phoneHome", .type = FIELD_TEXT, .check = value_url, .hidden = true, .offset = offsetof(struct role_report, phone_home)},
	{.key = NULL}}};

const struct field_section role_fields = {.fields = (const struct field[]){
	{.key = "apiVersion", .type = FIELD_CONSTANT, .required = true, .choices = (const struct field_choice[]){{"promenade/v1", 0}, {NULL, 0}}},
	{.key = "kind", .type = FIELD_CONSTANT, .required = true, .choices = (const struct field_choice[]){{"Role", 0}, {NULL, 0}}},
	{.key = "name", .type = FIELD_TEXT, .check = value_name_template, .required = true, .offset = offsetof(struct role, name)},
	{.key = "serial", .type = FIELD_NUMBER, .min = 1, .max = 9007199254740991, .wide = true, .offset = offsetof(struct role, serial)},
	{.key = "notAfter", .type = FIELD_TIME, .offset = offsetof(struct role, not_after)},
	{.key = "match", .type = FIELD_SECTION, .section = &map_match, .offset = offsetof(struct role, match)},
	{.key = "arch", .type = FIELD_TEXT, .check = value_architecture, .since = 3, .offset = offsetof(struct role, arch)},
	{.key = "checks", .type = FIELD_SECTION, .section = &map_checks, .offset = offsetof(struct role, checks)},
	{.key = "os", .type = FIELD_SECTION, .section = &map_os, .offset = offsetof(struct role, os)},
	{.key = "node", .type = FIELD_SECTION, .section = &map_node, .offset = offsetof(struct role, node)},
	{.key = "network", .type = FIELD_SECTION, .section = &map_network, .offset = offsetof(struct role, network)},
	{.key = "artifacts", .type = FIELD_ITEMS, .max = 256, .section = &map_artifacts, .offset = offsetof(struct role, artifacts)},
	{.key = "cni", .type = FIELD_SECTION, .section = &map_cni, .offset = offsetof(struct role, cni)},
	{.key = "cluster", .type = FIELD_SECTION, .section = &map_cluster, .offset = offsetof(struct role, cluster)},
	{.key = "report", .type = FIELD_SECTION, .section = &map_report, .offset = offsetof(struct role, report)},
	{.key = "ntp", .type = FIELD_TEXTS, .check = value_address_or_name, .max = 8, .offset = offsetof(struct role, ntp)},
	{.key = NULL}}};

static const struct field_section map_addons_cilium = {.fields = (const struct field[]){
	{.key = "chart", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_addon, chart)},
	{.key = "repo", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .offset = offsetof(struct cluster_addon, repo)},
	{.key = "version", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_addon, version)},
	{.key = "valuesFiles", .type = FIELD_TEXTS, .check = value_text, .max = 16, .offset = offsetof(struct cluster_addon, values_files)},
	{.key = "values", .type = FIELD_JSON, .lines = true, .offset = offsetof(struct cluster_addon, values)},
	{.key = "mirrorImages", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct cluster_addon, mirror_images)},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_addons = {.fields = (const struct field[]){
	{.key = "coreDNS", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct cluster_document, shared.addons.core_dns)},
	{.key = "kubeProxy", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct cluster_document, shared.addons.kube_proxy)},
	{.key = "flannel", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct cluster_document, shared.addons.flannel)},
	{.key = "cilium", .type = FIELD_SECTION, .takes_bool = true, .section = &map_addons_cilium, .offset = offsetof(struct cluster_document, cilium)},
	{.key = "calico", .type = FIELD_SECTION, .takes_bool = true, .section = &map_addons_cilium, .offset = offsetof(struct cluster_document, calico)},
	{.key = "follow", .type = FIELD_BOOL, .offset = offsetof(struct cluster_document, follow)},
	{.key = NULL}}};

static const struct field_section map_manifests = {.fields = (const struct field[]){
	{.key = "file", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_addon, file)},
	{.key = "url", .type = FIELD_TEXT, .check = value_url, .hidden = true, .max = 8, .offset = offsetof(struct cluster_addon, url)},
	{.key = "sha256", .type = FIELD_SHA256, .check = value_sha256, .lower = true, .offset = offsetof(struct cluster_addon, sha256)},
	{.key = "chart", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_addon, chart)},
	{.key = "repo", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .offset = offsetof(struct cluster_addon, repo)},
	{.key = "version", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_addon, version)},
	{.key = "valuesFiles", .type = FIELD_TEXTS, .check = value_text, .max = 16, .offset = offsetof(struct cluster_addon, values_files)},
	{.key = "values", .type = FIELD_JSON, .lines = true, .offset = offsetof(struct cluster_addon, values)},
	{.key = "mirrorImages", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct cluster_addon, mirror_images)},
	{.key = "name", .type = FIELD_TEXT, .check = value_word, .offset = offsetof(struct cluster_addon, name)},
	{.key = "namespace", .type = FIELD_TEXT, .check = value_word, .offset = offsetof(struct cluster_addon, namespace)},
	{.key = NULL}}, .item_size = sizeof(struct cluster_addon)};

static const struct field_section map_credentials = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .required = true, .offset = offsetof(struct cluster_document, credentials_url)},
	{.key = NULL}}};

static const struct field_section map_validity = {.fields = (const struct field[]){
	{.key = "credentialHours", .type = FIELD_NUMBER, .min = 1, .max = 8760, .absent = 24, .offset = offsetof(struct cluster_document, credential_hours)},
	{.key = "roleDays", .type = FIELD_NUMBER, .min = 1, .max = 3650, .absent = 30, .offset = offsetof(struct cluster_document, role_days)},
	{.key = NULL}}};

static const struct field_section map_serve_bmc = {.fields = (const struct field[]){
	{.key = "credentials", .type = FIELD_TEXT, .check = value_text, .absent_text = "bmc.secrets", .offset = offsetof(struct cluster_serve, bmc_credentials)},
	{.key = NULL}}};

static const struct field_section map_serve_dhcp = {.fields = (const struct field[]){
	{.key = "range", .type = FIELD_TEXT, .check = value_ipv4_range, .offset = offsetof(struct cluster_serve, range)},
	{.key = "router", .type = FIELD_TEXT, .check = value_ipv4, .offset = offsetof(struct cluster_serve, router)},
	{.key = "dns", .type = FIELD_TEXTS, .check = value_ipv4, .max = 3, .offset = offsetof(struct cluster_serve, dns)},
	{.key = "relayed", .type = FIELD_TEXTS, .check = value_cidr, .max = 64, .offset = offsetof(struct cluster_serve, relayed)},
	{.key = NULL}}};

static const struct field_section map_serve_sources = {.fields = (const struct field[]){
	{.key = "kubernetes", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .absent_text = "https://dl.k8s.io/release", .offset = offsetof(struct cluster_serve, kubernetes_url)},
	{.key = "helm", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .absent_text = "https://get.helm.sh/helm-v4.3.3-linux-amd64.tar.gz", .offset = offsetof(struct cluster_serve, helm_url)},
	{.key = "cni", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .absent_text = "https://github.com/containernetworking/plugins/releases/download/v1.9.1/cni-plugins-linux-amd64-v1.9.1.tgz", .offset = offsetof(struct cluster_serve, cni_url)},
	{.key = "containerd", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .absent_text = "https://github.com/containerd/containerd/releases/download/v2.4.3/containerd-static-2.4.3-linux-amd64.tar.gz", .offset = offsetof(struct cluster_serve, containerd_url)},
	{.key = "runc", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .absent_text = "https://github.com/opencontainers/runc/releases/download/v1.5.4/runc.amd64", .offset = offsetof(struct cluster_serve, runc_url)},
	{.key = "crictl", .type = FIELD_TEXT, .check = value_url_https, .hidden = true, .absent_text = "https://github.com/kubernetes-sigs/cri-tools/releases/download/v1.37.0/crictl-v1.37.0-linux-amd64.tar.gz", .offset = offsetof(struct cluster_serve, crictl_url)},
	{.key = NULL}}};

static const struct field_section map_serve = {.fields = (const struct field[]){
	{.key = "link", .type = FIELD_TEXT, .check = value_link_name, .offset = offsetof(struct cluster_serve, link)},
	{.key = "address", .type = FIELD_TEXT, .check = value_ipv4, .offset = offsetof(struct cluster_serve, address)},
	{.key = "listen", .type = FIELD_TEXT, .check = value_ipv4, .offset = offsetof(struct cluster_serve, listen)},
	{.key = "httpPort", .type = FIELD_NUMBER, .min = 1, .max = 65535, .absent = 8480, .offset = offsetof(struct cluster_serve, http_port)},
	{.key = "httpsPort", .type = FIELD_NUMBER, .min = 1, .max = 65535, .absent = 8443, .offset = offsetof(struct cluster_serve, https_port)},
	{.key = "mirrors", .type = FIELD_TEXTS, .check = value_url, .hidden = true, .max = 7, .offset = offsetof(struct cluster_serve, mirrors)},
	{.key = "netboot", .type = FIELD_BOOL, .absent = true, .offset = offsetof(struct cluster_serve, netboot)},
	{.key = "bmc", .type = FIELD_SECTION, .section = &map_serve_bmc},
	{.key = "dhcp", .type = FIELD_SECTION, .section = &map_serve_dhcp},
	{.key = "cmdline", .type = FIELD_TEXT, .check = value_boot_words, .absent_text = "console=tty0 console=ttyS0,115200", .offset = offsetof(struct cluster_serve, cmdline)},
	{.key = "secureBoot", .type = FIELD_BOOL, .offset = offsetof(struct cluster_serve, secure_boot)},
	{.key = "ipxeDrivers", .type = FIELD_BOOL, .offset = offsetof(struct cluster_serve, ipxe_drivers)},
	{.key = "kernel", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_serve, kernel)},
	{.key = "initramfs", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_serve, initramfs)},
	{.key = "image", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_serve, image)},
	{.key = "nodeOS", .type = FIELD_BOOL, .offset = offsetof(struct cluster_serve, node_os)},
	{.key = "runtime", .type = FIELD_BOOL, .offset = offsetof(struct cluster_serve, runtime)},
	{.key = "sources", .type = FIELD_SECTION, .section = &map_serve_sources},
	{.key = NULL}}};

static const struct field_section map_defaults_bmc = {.fields = (const struct field[]){
	{.key = "url", .type = FIELD_TEXT, .check = value_bmc_url, .hidden = true, .offset = offsetof(struct cluster_bmc, url)},
	{.key = "pin", .type = FIELD_TEXT, .check = value_ca_hash, .lower = true, .offset = offsetof(struct cluster_bmc, pin)},
	{.key = "power", .type = FIELD_CHOICE, .flag = true, .absent = true, .choices = (const struct field_choice[]){{"once", true}, {"never", false}, {NULL, 0}}, .offset = offsetof(struct cluster_bmc, may_start)},
	{.key = "boot", .type = FIELD_CHOICE, .flag = true, .absent = false, .choices = (const struct field_choice[]){{"http", true}, {"pxe", false}, {NULL, 0}}, .offset = offsetof(struct cluster_bmc, boots_by_http)},
	{.key = "firmware", .type = FIELD_CHOICE, .flag = true, .absent = true, .choices = (const struct field_choice[]){{"uefi", true}, {"bios", false}, {NULL, 0}}, .offset = offsetof(struct cluster_bmc, is_uefi)},
	{.key = "console", .type = FIELD_CHOICE, .absent = CLUSTER_CONSOLE_AUTO, .choices = (const struct field_choice[]){{"auto", CLUSTER_CONSOLE_AUTO}, {"ipmi", CLUSTER_CONSOLE_IPMI}, {"ssh", CLUSTER_CONSOLE_SSH}, {"none", CLUSTER_CONSOLE_NONE}, {NULL, 0}}, .offset = offsetof(struct cluster_bmc, console)},
	{.key = "consolePort", .type = FIELD_NUMBER, .min = 1, .max = 65535, .offset = offsetof(struct cluster_bmc, console_port)},
	{.key = "consoleCommand", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_bmc, console_command)},
	{.key = "eraseOnce", .type = FIELD_BOOL, .offset = offsetof(struct cluster_bmc, erases_once)},
	{.key = NULL}}};

static const struct field_section map_defaults = {.fields = (const struct field[]){
	{.key = "arch", .type = FIELD_TEXT, .check = value_architecture, .since = 3, .offset = offsetof(struct cluster_document, defaults.arch)},
	{.key = "checks", .type = FIELD_SECTION, .partial = true, .section = &map_checks, .offset = offsetof(struct cluster_document, defaults.checks)},
	{.key = "os", .type = FIELD_SECTION, .partial = true, .section = &map_os, .offset = offsetof(struct cluster_document, defaults.os)},
	{.key = "node", .type = FIELD_SECTION, .partial = true, .section = &map_node, .offset = offsetof(struct cluster_document, defaults.node)},
	{.key = "network", .type = FIELD_SECTION, .partial = true, .section = &map_network, .offset = offsetof(struct cluster_document, defaults.network)},
	{.key = "artifacts", .type = FIELD_ITEMS, .max = 256, .section = &map_artifacts, .offset = offsetof(struct cluster_document, defaults.artifacts)},
	{.key = "cni", .type = FIELD_SECTION, .partial = true, .section = &map_cni, .offset = offsetof(struct cluster_document, defaults.cni)},
	{.key = "report", .type = FIELD_SECTION, .partial = true, .section = &map_report, .offset = offsetof(struct cluster_document, defaults.report)},
	{.key = "ntp", .type = FIELD_TEXTS, .check = value_address_or_name, .max = 8, .offset = offsetof(struct cluster_document, defaults.ntp)},
	{.key = "bmc", .type = FIELD_SECTION, .section = &map_defaults_bmc, .offset = offsetof(struct cluster_document, bmc)},
	{.key = NULL}}};

static const struct field_section map_groups_instances = {.fields = (const struct field[]){
	{.key = "name", .type = FIELD_TEXT, .check = value_name_template, .offset = offsetof(struct cluster_instances, name)},
	{.key = NULL}}, .has_present = true};

static const struct field_section map_groups = {.fields = (const struct field[]){
	{.key = "role", .type = FIELD_CHOICE, .choices = (const struct field_choice[]){{"worker", ROLE_NODE_WORKER}, {"control-plane", ROLE_NODE_CONTROL_PLANE}, {NULL, 0}}, .offset = offsetof(struct cluster_group, role)},
	{.key = "instances", .type = FIELD_SECTION, .section = &map_groups_instances, .offset = offsetof(struct cluster_group, instances)},
	{.key = "bmc", .type = FIELD_SECTION, .section = &map_defaults_bmc, .offset = offsetof(struct cluster_group, bmc)},
	{.key = "arch", .type = FIELD_TEXT, .check = value_architecture, .since = 3, .offset = offsetof(struct cluster_group, own.arch)},
	{.key = "checks", .type = FIELD_SECTION, .partial = true, .section = &map_checks, .offset = offsetof(struct cluster_group, own.checks)},
	{.key = "os", .type = FIELD_SECTION, .partial = true, .section = &map_os, .offset = offsetof(struct cluster_group, own.os)},
	{.key = "node", .type = FIELD_SECTION, .partial = true, .section = &map_node, .offset = offsetof(struct cluster_group, own.node)},
	{.key = "network", .type = FIELD_SECTION, .partial = true, .section = &map_network, .offset = offsetof(struct cluster_group, own.network)},
	{.key = "artifacts", .type = FIELD_ITEMS, .max = 256, .section = &map_artifacts, .offset = offsetof(struct cluster_group, own.artifacts)},
	{.key = "cni", .type = FIELD_SECTION, .partial = true, .section = &map_cni, .offset = offsetof(struct cluster_group, own.cni)},
	{.key = "report", .type = FIELD_SECTION, .partial = true, .section = &map_report, .offset = offsetof(struct cluster_group, own.report)},
	{.key = "ntp", .type = FIELD_TEXTS, .check = value_address_or_name, .max = 8, .offset = offsetof(struct cluster_group, own.ntp)},
	{.key = NULL}}, .item_size = sizeof(struct cluster_group)};

static const struct field_section map_machines = {.fields = (const struct field[]){
	{.key = "name", .type = FIELD_TEXT, .check = value_host_name, .required = true, .offset = offsetof(struct cluster_machine, name)},
	{.key = "role", .type = FIELD_CHOICE, .absent = ROLE_NODE_WORKER, .choices = (const struct field_choice[]){{"worker", ROLE_NODE_WORKER}, {"control-plane", ROLE_NODE_CONTROL_PLANE}, {NULL, 0}}, .offset = offsetof(struct cluster_machine, role)},
	{.key = "groups", .type = FIELD_TEXTS, .check = value_word, .max = 16, .offset = offsetof(struct cluster_machine, groups)},
	{.key = "bootstrap", .type = FIELD_BOOL, .offset = offsetof(struct cluster_machine, bootstrap)},
	{.key = "match", .type = FIELD_SECTION, .section = &map_match, .offset = offsetof(struct cluster_machine, match)},
	{.key = "bmc", .type = FIELD_SECTION, .section = &map_defaults_bmc, .offset = offsetof(struct cluster_machine, bmc)},
	{.key = "advertiseAddress", .type = FIELD_TEXT, .check = value_address, .offset = offsetof(struct cluster_machine, advertise_address)},
	{.key = "archives", .type = FIELD_ITEMS, .max = 64, .section = &map_cluster_archives, .offset = offsetof(struct cluster_machine, own.cluster.archives)},
	{.key = "leave", .type = FIELD_SECTION, .partial = true, .section = &map_cluster_leave, .offset = offsetof(struct cluster_machine, own.cluster.leave)},
	{.key = "arch", .type = FIELD_TEXT, .check = value_architecture, .since = 3, .offset = offsetof(struct cluster_machine, own.arch)},
	{.key = "checks", .type = FIELD_SECTION, .partial = true, .section = &map_checks, .offset = offsetof(struct cluster_machine, own.checks)},
	{.key = "os", .type = FIELD_SECTION, .partial = true, .section = &map_os, .offset = offsetof(struct cluster_machine, own.os)},
	{.key = "node", .type = FIELD_SECTION, .partial = true, .section = &map_node, .offset = offsetof(struct cluster_machine, own.node)},
	{.key = "network", .type = FIELD_SECTION, .partial = true, .section = &map_network, .offset = offsetof(struct cluster_machine, own.network)},
	{.key = "artifacts", .type = FIELD_ITEMS, .max = 256, .section = &map_artifacts, .offset = offsetof(struct cluster_machine, own.artifacts)},
	{.key = "cni", .type = FIELD_SECTION, .partial = true, .section = &map_cni, .offset = offsetof(struct cluster_machine, own.cni)},
	{.key = "report", .type = FIELD_SECTION, .partial = true, .section = &map_report, .offset = offsetof(struct cluster_machine, own.report)},
	{.key = "ntp", .type = FIELD_TEXTS, .check = value_address_or_name, .max = 8, .offset = offsetof(struct cluster_machine, own.ntp)},
	{.key = NULL}}, .item_size = sizeof(struct cluster_machine)};

const struct field_section cluster_fields = {.fields = (const struct field[]){
	{.key = "apiVersion", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"promenade/v1", 0}, {NULL, 0}}},
	{.key = "kind", .type = FIELD_CONSTANT, .choices = (const struct field_choice[]){{"Cluster", 0}, {NULL, 0}}},
	{.key = "name", .type = FIELD_TEXT, .check = value_dns_name, .absent_text = "kubernetes", .offset = offsetof(struct cluster_document, name)},
	{.key = "version", .type = FIELD_TEXT, .check = value_kube_version, .offset = offsetof(struct cluster_document, version)},
	{.key = "endpoint", .type = FIELD_TEXT, .check = value_endpoint, .offset = offsetof(struct cluster_document, endpoint)},
	{.key = "endpoints", .type = FIELD_TEXTS, .check = value_endpoint, .max = 16, .offset = offsetof(struct cluster_document, endpoints)},
	{.key = "networking", .type = FIELD_SECTION, .section = &map_cluster_networking, .offset = offsetof(struct cluster_document, shared.networking)},
	{.key = "images", .type = FIELD_SECTION, .section = &map_cluster_images, .offset = offsetof(struct cluster_document, shared.images)},
	{.key = "archives", .type = FIELD_ITEMS, .max = 64, .section = &map_cluster_archives, .offset = offsetof(struct cluster_document, shared.archives)},
	{.key = "keys", .type = FIELD_CHOICE, .absent = ROLE_KEYS_ECDSA_P256, .choices = (const struct field_choice[]){{"ecdsa-p256", ROLE_KEYS_ECDSA_P256}, {"rsa-2048", ROLE_KEYS_RSA_2048}, {NULL, 0}}, .offset = offsetof(struct cluster_document, shared.keys)},
	{.key = "timeouts", .type = FIELD_SECTION, .section = &map_cluster_timeouts, .offset = offsetof(struct cluster_document, shared.timeouts)},
	{.key = "update", .type = FIELD_SECTION, .section = &map_cluster_update, .offset = offsetof(struct cluster_document, shared.update)},
	{.key = "registries", .type = FIELD_ITEMS, .max = 32, .since = 3, .section = &map_cluster_registries, .offset = offsetof(struct cluster_document, shared.registries)},
	{.key = "scheduler", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_scheduler, .offset = offsetof(struct cluster_document, shared.scheduler)},
	{.key = "etcd", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_etcd, .offset = offsetof(struct cluster_document, shared.etcd)},
	{.key = "apiServer", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_apiServer, .offset = offsetof(struct cluster_document, shared.api_server)},
	{.key = "controllerManager", .type = FIELD_SECTION, .since = 3, .section = &map_cluster_controllerManager, .offset = offsetof(struct cluster_document, shared.controller_manager)},
	{.key = "encryption", .type = FIELD_BOOL, .offset = offsetof(struct cluster_document, encryption)},
	{.key = "audit", .type = FIELD_BOOL, .offset = offsetof(struct cluster_document, audit)},
	{.key = "addons", .type = FIELD_SECTION, .section = &map_addons},
	{.key = "manifests", .type = FIELD_ITEMS, .max = 64, .section = &map_manifests, .offset = offsetof(struct cluster_document, manifests)},
	{.key = "backup", .type = FIELD_SECTION, .section = &map_cluster_backup, .offset = offsetof(struct cluster_document, shared.backup)},
	{.key = "recover", .type = FIELD_SECTION, .section = &map_cluster_recover, .offset = offsetof(struct cluster_document, shared.recover)},
	{.key = "resolveEndpoint", .type = FIELD_BOOL, .offset = offsetof(struct cluster_document, resolve_endpoint)},
	{.key = "virtualAddress", .type = FIELD_SECTION, .section = &map_cluster_virtualAddress, .offset = offsetof(struct cluster_document, shared.virtual_address)},
	{.key = "selfHosted", .type = FIELD_BOOL, .offset = offsetof(struct cluster_document, shared.self_hosted)},
	{.key = "schedulableControlPlanes", .type = FIELD_BOOL, .since = 3, .offset = offsetof(struct cluster_document, shared.schedulable)},
	{.key = "probes", .type = FIELD_SECTION, .section = &map_cluster_probes, .offset = offsetof(struct cluster_document, shared)},
	{.key = "leases", .type = FIELD_SECTION, .section = &map_cluster_leases, .offset = offsetof(struct cluster_document, shared.leases)},
	{.key = "exposeCAKeys", .type = FIELD_BOOL, .offset = offsetof(struct cluster_document, shared.expose_ca_keys)},
	{.key = "credentials", .type = FIELD_SECTION, .section = &map_credentials},
	{.key = "validity", .type = FIELD_SECTION, .section = &map_validity},
	{.key = "serial", .type = FIELD_NUMBER, .min = 1, .max = 9007199254740991, .wide = true, .offset = offsetof(struct cluster_document, serial)},
	{.key = "serve", .type = FIELD_SECTION, .section = &map_serve, .offset = offsetof(struct cluster_document, serve)},
	{.key = "defaults", .type = FIELD_SECTION, .section = &map_defaults},
	{.key = "groups", .type = FIELD_ITEMS, .check_key = value_word, .max = 256, .section = &map_groups, .offset = offsetof(struct cluster_document, groups)},
	{.key = "inventory", .type = FIELD_TEXT, .check = value_text, .offset = offsetof(struct cluster_document, inventory)},
	{.key = "machines", .type = FIELD_ITEMS, .max = 5000, .section = &map_machines, .offset = offsetof(struct cluster_document, machines)},
	{.key = NULL}}};
