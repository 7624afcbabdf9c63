# SPDX-License-Identifier: MIT
"""Every key of a role and of a cluster document.

A row has the key's path, the kind of its value (values.py), the member of its C struct, and its
text. `make role-keys` makes of it

    role_keys.h, cluster_keys.h    the structs and enums
    role_keys.c                    the tables of the decoder
    role.schema.json, cluster.schema.json
    the lists of keys in promenade-role(5) and promenade-cluster(5), and role.md, keys.md and compatibility.md in agent/doc

The struct is that of the nearest map around the key that names one. In a text `word` is literal and
*word* stands for something. The text need not tell the kind, the default and whether the key is required:
the generated pages do. The first paragraph of a map's text says what the map is; the others are about the
keys in it.

A new key of a role needs `since=`: one more than the highest schema that has been released, which is 2 if no
key has it. Agents with an earlier schema are served roles without that key (design.md#mixed-releases), so a role
must be valid without it. For the same reason, a new value needs a new key.

What more than one key decides is in role_check.c for the agent and in rules.py for editors."""
import pathlib
import re

from values import *  # pylint: disable=wildcard-import,unused-wildcard-import

ARCH = ARCHITECTURES[0]
VERSIONS = dict(re.findall(r'VERSION_(\w+) "v(.*)"', (pathlib.Path(__file__).resolve().parents[1] / "kube/assets/versions.h").read_text()))
CNI_VERSION = "v" + VERSIONS["CNI_PLUGINS"]
SERIAL = number(1, 2**53 - 1)  # what every reader of JSON holds exactly

# BY_MAKE: the key is left out. It gives the same as the default, but for machines that ran before.
NIC_POLICY = choice("role_nic_policy", "ROLE_NIC", "require-healthy warn ignore", absent="BY_MAKE")
DEGRADED = choice("role_degraded", "ROLE_DEGRADED", "refuse allow")
PICK = choice("role_pick", "ROLE_PICK", "only smallest largest")
TIE = choice("role_tie", "ROLE_TIE", "wait first")
DISK_KIND = choice("role_disk_kind", "ROLE_DISK", "any hdd ssd nvme")
FILESYSTEM = choice("role_filesystem", "ROLE_FILESYSTEM", "ext4 xfs raw")
GIB = number(1, 2**24)
PIVOT = choice("role_pivot", "ROLE_PIVOT", "switch-root kexec reboot", absent="AUTOMATIC")
SWAP = choice("role_swap", "ROLE_SWAP", "disabled keep")
ENGINE = choice("role_engine", "ROLE_ENGINE", "none containerd docker")
CLUSTER_ACTION = choice("role_cluster_action", "ROLE_CLUSTER", "none join bootstrap")
NODE_ROLE = choice("role_node_role", "ROLE_NODE", "worker control-plane")
KEY_KIND = choice("role_keys", "ROLE_KEYS", "ecdsa-p256 rsa-2048")


def source(path, name, text):
    """The two keys by which a file is fetched, in a struct role_source."""
    return [
        Member(path, f"struct role_source {name}", "url and sha256"),
        Key(f"{path}.url", URLS.required(), f"{name}.url", text),
        Key(f"{path}.sha256", SHA256.required(), f"{name}.sha256", "The file's digest."),
    ]


def settings(path, names, value=SETTING):
    """Keys that the agent hands through; names: lines of KEY: TEXT."""
    pairs = [line.strip().split(": ", 1) for line in names.strip().splitlines()]
    return [Key(f"{path}.{key}", value, None, text) for key, text in pairs]


LINK = "network.ethernets[]"
# The keys that netplan has beside those below (its src/parse.c).
NETPLAN_ONLY = {
    "network": "dummy-devices modems nm-devices openvswitch tunnels virtual-ethernets vrfs wifis",
    LINK: "activation-mode auth delay-virtual-functions-rebind embedded-switch-mode emit-lldp generic-receive-offload "
          "generic-segmentation-offload hairpin infiniband-mode ipv6-address-generation ipv6-address-token ipv6-mtu "
          "ipv6-privacy large-receive-offload link-local neigh-suppress openvswitch optional-addresses port-mac-learning "
          "ra-overrides receive-checksum-offload renderer routing-policy tcp-segmentation-offload tcp6-segmentation-offload "
          "transmit-checksum-offload virtual-function-count wakeonwlan",
    f"{LINK}.networkmanager": "device name stable-id uuid",
    f"{LINK}.routes[]": "advertised-mss advertised-receive-window congestion-window",
    f"{LINK}.parameters": "aging-time all-members-active packets-per-member path-cost port-priority",
}
NETWORK = [
    Key("network", map_with("role_network", present=True), "network", """
        The installed OS's network configuration, in netplan's format. It works with systemd-networkd, NetworkManager,
        netplan and ifupdown. Default: the OS keeps its configuration.

        The OS's own settings for these links, and for the bonds, bridges and VLANs on them, are disabled until you
        remove this key. Other links are unchanged. The node's address is the address of the link with the default
        route.

        Netplan keys that are not listed here cause a warning in `promenade validate`. They are passed to an OS that
        uses netplan, and ignored otherwise. If the OS's netplan version does not know one of them, no link is
        configured. Any other key is an error."""),
    Member("network", "char ignored[240]", "keys that are not known here, for people"),
    Key("network.version", netplan_number(2, 2), None, "Version of netplan's format."),
    Key("network.renderer", SETTING, None, "Ignored: the OS's own network service is used."),
    Key("network.ethernets", named(LINK_NAME, 64), None, """
        The NICs, including every bond or bridge member: `eno2: {}`. A NIC is selected by `match`, or by its name in the
        OS or the netboot; `boot` is the boot NIC. With ifupdown, each NIC is renamed to its `set-name` or its key.

        These keys apply to every link type unless noted."""),
    *settings(LINK, """
        dhcp4: Enables DHCPv4. The boot NIC gets the same address as in the netboot.
        dhcp6: Enables DHCPv6.
        accept-ra: Accepts IPv6 router advertisements.
        optional: The OS does not wait for this link at boot.
        critical: Keeps the addresses when the network service stops.
        ignore-carrier: Configures the link even without a carrier.
        wakeonlan: Enables Wake-on-LAN. Only with netplan.""", SWITCH),
    Key(f"{LINK}.addresses", list_of(LINK_ADDRESS, 16), None, "Static addresses."),
    *settings(LINK, """
        gateway4: The default IPv4 gateway.
        gateway6: The default IPv6 gateway.""", ADDRESS),
    Key(f"{LINK}.nameservers", map_with(), None, "DNS."),
    Key(f"{LINK}.nameservers.addresses", list_of(ADDRESS, 8), None, "DNS servers."),
    Key(f"{LINK}.nameservers.search", list_of(SETTING, 16), None, "DNS search domains."),
    Key(f"{LINK}.mtu", netplan_number(68, 65535), None, "MTU in bytes. A VLAN's MTU cannot exceed the MTU of its `link`."),
    Key(f"{LINK}.macaddress", LINK_MAC, None, "The MAC address to set. To select a NIC, use `match`."),
    Key(f"{LINK}.match", map_with(), None, "Selects the NIC. Only in `ethernets`."),
    Key(f"{LINK}.match.macaddress", LINK_MAC, None, "The NIC's MAC address."),
    *settings(f"{LINK}.match", """
        name: The NIC's name in the installed OS; `*` is a wildcard.
        driver: The NIC's driver. Only with netplan or systemd-networkd."""),
    Key(f"{LINK}.set-name", LINK_NAME, None, "Renames the NIC. Only in `ethernets`."),
    Key(f"{LINK}.dhcp-identifier", one_of("mac duid"), None, "The DHCP client identifier. Default: `mac`, as in the netboot."),
    Key(f"{LINK}.networkmanager", map_with(), None, "Settings for NetworkManager only."),
    Key(f"{LINK}.networkmanager.passthrough", map_of(SETTING, SETTING, 64), None,
        "Settings of the link's profile: *SECTION*`.`*KEY*."),
    Key(f"{LINK}.dhcp4-overrides", map_with(), None, "DHCPv4 client options."),
    *settings(f"{LINK}.dhcp4-overrides", """
        route-metric: Metric of the offered routes.
        hostname: The host name to send."""),
    Key(f"{LINK}.dhcp4-overrides.use-domains", one_of("true false route", [*SWITCH.schema["enum"], "True", "False"]), None, """
        Use the offered domains."""),
    *settings(f"{LINK}.dhcp4-overrides", """
        use-dns: Use the offered DNS servers.
        use-routes: Use the offered routes.
        use-ntp: Use the offered NTP servers.
        use-mtu: Use the offered MTU.
        use-hostname: Use the offered host name.
        send-hostname: Send the host name.""", SWITCH),
    Key(f"{LINK}.dhcp6-overrides", map_with(like=f"{LINK}.dhcp4-overrides"), None, "The same options for DHCPv6."),
    Key(f"{LINK}.routes", maps("", 64), None, "Routes."),
    Key(f"{LINK}.routes[].to", DESTINATION, None, "The destination."),
    Key(f"{LINK}.routes[].via", ADDRESS, None, "The gateway."),
    Key(f"{LINK}.routes[].from", ADDRESS, None, "The source address."),
    *settings(f"{LINK}.routes[]", """
        metric: The route with the lowest metric is preferred.
        table: Routing table.
        mtu: The route's MTU."""),
    Key(f"{LINK}.routes[].type", one_of("unicast anycast blackhole broadcast local multicast nat prohibit throw unreachable "
                                        "xresolve"), None, "The route type. Only with netplan or systemd-networkd."),
    Key(f"{LINK}.routes[].scope", one_of("global link host"), None, "The route scope. Only with netplan or systemd-networkd."),
    Key(f"{LINK}.routes[].on-link", SWITCH, None, "The gateway is directly reachable, although outside the link's subnets."),
    Key(f"{LINK}.interfaces", list_of(LINK_NAME, 32), None, "Names of the bond members or bridge ports."),
    Key(f"{LINK}.id", netplan_number(0, 4094), None, "The VLAN ID."),
    Key(f"{LINK}.link", LINK_NAME, None, "The VLAN's parent link."),
    Key(f"{LINK}.parameters", map_with(), None, "Bond or bridge parameters."),
    *settings(f"{LINK}.parameters", """
        mode: Bond: the mode, such as `802.3ad` (LACP) or `active-backup`. Default: `balance-rr`, without LACP.
        primary: Bond: the preferred member."""),
    *settings(f"{LINK}.parameters", """
        mii-monitor-interval: Bond: the carrier check interval.
        arp-interval: Bond: the ARP monitoring interval.
        up-delay: Bond: the delay before enabling a member that gains carrier.
        down-delay: Bond: the delay before disabling a member that loses carrier.""", LINK_MS),
    *settings(f"{LINK}.parameters", """
        gratuitous-arp: Bond: ARP packets to send after a failover.
        gratuitious-arp: Netplan's alias of `gratuitous-arp`.
        resend-igmp: Bond: IGMP reports to send after a failover.""", netplan_number(0, 255)),
    *settings(f"{LINK}.parameters", """
        min-links: Bond: the minimum number of members with a carrier.
        packets-per-slave: Bond: packets per member with `balance-rr`.
        priority: Bridge: the STP priority.""", netplan_number(0, 65535)),
    *settings(f"{LINK}.parameters", """
        learn-packet-interval: Bond: the time between learning packets.
        forward-delay: Bridge: the STP forward delay.
        hello-time: Bridge: the STP hello interval.
        max-age: Bridge: the maximum STP message age.
        ageing-time: Bridge: how long a learned MAC address is kept.""", LINK_SECONDS),
    *settings(f"{LINK}.parameters", """
        all-slaves-active: Bond: accepts frames from inactive members.
        stp: Bridge: enables spanning tree (STP).""", SWITCH),
    *[Key(f"{LINK}.parameters.{key}", one_of(words), None, f"Bond: {text}.") for key, words, text in [
        ("lacp-rate", "slow fast", "how often the switch sends LACP packets"),
        ("transmit-hash-policy", "layer2 layer3+4 layer2+3 encap2+3 encap3+4", "the hash that selects the outgoing member"),
        ("ad-select", "stable bandwidth count", "how the active aggregator is selected"),
        ("arp-validate", "none active backup all", "which members validate ARP replies"),
        ("arp-all-targets", "any all", "how many targets must answer"),
        ("fail-over-mac-policy", "none active follow", "how members get their MAC addresses"),
        ("primary-reselect-policy", "always better failure", "when `primary` is used again")]],
    Key(f"{LINK}.parameters.arp-ip-targets", list_of(ADDRESS, 16), None, "Bond: ARP monitoring targets."),
    Key("network.bonds", named(LINK_NAME, 16, like=LINK), None, "Bonds, by name."),
    Key("network.bridges", named(LINK_NAME, 16, like=LINK), None, "Bridges."),
    Key("network.vlans", named(LINK_NAME, 64, like=LINK), None, "VLANs."),
]

API = "cluster.apiServer"


def component(key, member, program):
    """The keys that all four control plane components have. Only the API server's lists are described."""
    path = f"cluster.{key}"

    def items(name, struct):
        return maps(struct, 32, like="" if path == API else f"{API}.{name}[]")
    return [
        Key(path, map_with("role_component"), member, f"Settings of {program} on every control plane, with kubeadm's names.", since=3),
        Key(f"{path}.extraArgs", ARGUMENTS, "args", "Flags, which replace the default flags of the same name. In a list, a name can be repeated."),
        Key(f"{path}.extraVolumes", items("extraVolumes", "role_volume"), "volumes", "Host paths to mount."),
        Key(f"{path}.extraEnvs", items("extraEnvs", "role_variable"), "variables", "Environment variables."),
        Key(f"{path}.files", items("files", "role_pod_file"), "files", "Files to write on the host and to mount at the same path."),
    ]


CONFIGURATION = [
    *component("apiServer", "api_server", "kube-apiserver"),
    Key(f"{API}.extraVolumes[].name", WORD.required(), "name", "Name of the volume."),
    Key(f"{API}.extraVolumes[].hostPath", TEXT.required(), "host_path", "The path on the host."),
    Key(f"{API}.extraVolumes[].mountPath", TEXT.required(), "mount_path", "The path in the container."),
    Key(f"{API}.extraVolumes[].readOnly", BOOL, "read_only", "Mounts it read-only."),
    Key(f"{API}.extraVolumes[].pathType", TEXT, "path_type", "The `type` of the hostPath volume, such as `DirectoryOrCreate`."),
    Key(f"{API}.extraEnvs[].name", TEXT.required(), "name", "Name of the variable."),
    Key(f"{API}.extraEnvs[].value", ARGUMENT, "value", "Its value, which is not secret."),
    Key(f"{API}.extraEnvs[].valueFrom", ANY_MAP, "value_from", "A `fieldRef` or `resourceFieldRef`, instead of `value`."),
    Key(f"{API}.files[].path", WORD_PATH.required(), "path", "A path in */etc/kubernetes*."),
    Key(f"{API}.files[].content", CONTENT, "content", "The text of a file that is not secret."),
    Key(f"{API}.files[].file", TEXT, "file", """
        Only in a cluster file: a text file of at most 64 KiB, relative to the cluster file. It is delivered sealed."""),
    Key(f"{API}.files[].sealed", SHA256, "sealed", "Only in a role: the ID of the sealed `file`."),
    Key(f"{API}.certSANs", list_of(CERTIFICATE_NAME, 32), "names", "Additional names for the serving certificate."),
    *component("controllerManager", "controller_manager", "kube-controller-manager"),
    *component("scheduler", "scheduler", "kube-scheduler"),
    *component("etcd", "etcd", "etcd"),  # last, because it has every member of struct role_component
    Key("cluster.etcd.serverCertSANs", list_of(CERTIFICATE_NAME, 32), "names", "Additional names for the serving certificate."),
    Key("cluster.etcd.peerCertSANs", list_of(CERTIFICATE_NAME, 32), "peer_names", "Additional names for the peer certificate."),
    Key("cluster.audit", BOOL, "audit", "The API server writes a rotated audit log to */var/log/kubernetes/audit*.", since=3),
    Key("cluster.secrets", map_with("role_secrets"), "secrets", "Sealed files. `promenade serve` and `render` fill this in.", since=3),
    Key("cluster.secrets.url", URL_HTTPS, "url", "A control plane appends a file's ID to this URL, unless the file came with its credential."),
    Key("cluster.secrets.encryptionKey", SHA256, "encryption_key", "The ID of *pki/encryption.key*. It turns on encryption at rest."),
    Key("cluster.secrets.backupKey", SHA256, "backup_key", "The ID of *pki/backup.key*."),
    Key("cluster.registries", maps("role_registry", 32), "registries", """
        Mirrors, CAs and credentials of container registries. A mirror that needs a CA or a password has an entry of its own.""", since=3),
    Key("cluster.registries[].host", REGISTRY.required(), "host", "The registry, as written in image names or mirror URLs."),
    Key("cluster.registries[].mirrors", list_of(URL, 8), "mirrors", """
        Mirrors to try in order, before the registry itself. A URL's path is prepended to the repository name."""),
    Key("cluster.registries[].ca", CONTENT, "ca", "The CAs of this host, in PEM."),
    Key("cluster.registries[].caFile", TEXT, "ca_file", """
        Only in a cluster file: a file that contains `ca`, relative to the cluster file."""),
    Key("cluster.registries[].username", TEXT, "username", "The user to log in as."),
    Key("cluster.registries[].passwordFile", TEXT, "password_file", """
        Only in a cluster file: the password file, relative to the cluster file."""),
    Key("cluster.registries[].sealed", SHA256, "sealed", "Only in a role: the ID of the sealed password."),
]

# The descriptions of the two schemas.
ABOUT_ROLE = (
    "The desired state of a machine. See promenade-role(5). The agent also rejects what a schema cannot "
    "detect: duplicate keys and paths, anchors, aliases, tags, more than one document, more than 256 KiB.")
ABOUT_CLUSTER = (
    "A cluster and its machines, for `promenade serve` and `render`. See promenade-cluster(5). "
    "The agent also rejects what a schema cannot detect: duplicate names, more than one "
    "bootstrap machine, and a role that is incomplete after its settings are merged.")

ROLE = [
    Key("apiVersion", constant("promenade/v1"), None, "Version of this format."),
    Key("kind", constant("Role"), None, "The file type."),
    Key("name", NAME_TEMPLATE.required(), "name", """
        The host name and Node name. On a cloud VM, this key and the values of `node.kubelet.labels` and
        `node.kubelet.extraArgs` can contain variables: `{instance-id}`, `{hostname}`, `{region}`, `{zone}`, `{uuid}`,
        `{serial}`, `{asset}`, `{arch}`, and paths in cloud-init's instance data such as `{ds.meta_data.instance-type}`."""),
    Key("serial", SERIAL, "serial", """
        The role's version number. A machine rejects a serial lower than the last one it accepted. Required in a signed
        role."""),
    Key("notAfter", TIME, "not_after", "When the role expires. Required in a signed role."),
    Key("match", map_with("role_match", present=True, not_empty=True), "match", """
        Identifies the machine. Required in a signed role.

        Set at least one key. The machine rejects the role unless all the keys match."""),
    Key("match.uuid", UUID, "uuid", "System UUID (DMI), in upper or lower case."),
    Key("match.serial", SERIAL_NUMBER, "serial", """
        System serial number (DMI). Surrounding spaces are ignored; case and leading zeros matter."""),
    Key("match.mac", MAC, "mac", "MAC address of any NIC of the machine."),
    Key("match.cloud", BOOL, "cloud", """
        Matches the cloud VM launched with this role's user-data. Use it instead of the other keys, whose values are
        unknown before the launch.""", since=3),
    Key("arch", ARCHITECTURE, "arch", """
        The CPU architecture of the role's downloads. A machine of another architecture rejects the role. `x86_64` and
        `aarch64` are also accepted. Without this key, `promenade serve` learns the architecture from the machine.""", since=3),

    Key("checks", map_with("role_checks"), "checks", """
        Hardware and kernel requirements.

        All checks run and are reported, even if one fails. An already prepared machine is held only by rules that the
        role sets explicitly, even to their default value. Its other failures are warnings."""),
    Key("checks.kernel", map_with(), None, "The running kernel."),
    Key("checks.kernel.newerThan", VERSION, "kernel_newer_than", """
        The kernel must be newer than this version, or with `>=` at least this version. Default: "4.8", which applies
        only to machines with a Broadcom NIC, even when set explicitly. A two-part version compares only major and
        minor. A three-part version is compared with the upstream version of a Debian or Ubuntu kernel. A version with a
        build, such as "6.8.0-45" or "5.14.0-300.el9", is compared with `uname -r`. If the backported drivers of a RHEL,
        SLES, Amazon or openEuler kernel claim every Broadcom NIC, only a version with a build can reject that kernel."""),
    Key("checks.kernel.drivers", map_of(DRIVER, VERSION, 16), "kernel_drivers", """
        Like `newerThan`, for machines with a NIC that uses the driver."""),

    Key("checks.nic", map_with(), None, "The NICs."),
    Key("checks.nic.broadcom", NIC_POLICY.default("require-healthy"), "broadcom", """
        The policy for an unhealthy Broadcom NIC: `require-healthy` holds the machine, `warn` reports the fault,
        `ignore` skips the check."""),
    Key("checks.nic.boot", NIC_POLICY, "boot", """
        The policy for the boot NIC, from any vendor. Default: the `broadcom` policy for a Broadcom NIC, otherwise
        `warn`."""),
    Key("checks.nic.firmware", map_of(DRIVER, FIRMWARE_RULE, 16), "nic_firmware", """
        Minimum firmware versions, such as {bnxt_en: ">= 218.0"}. Each is compared numerically with the first dotted
        number that the driver reports ("5720-v1.39" is 1.39)."""),
    Key("checks.nic.denyFirmware", list_of(DENIED_FIRMWARE, 64), "nic_deny_firmware", "Firmware versions to reject."),
    Key("checks.nic.selfTest", BOOL, "nic_self_test", """
        Runs the online self-test of every NIC except the boot NIC. It takes seconds."""),
    Key("checks.memory", map_with(), None, "The main memory."),
    Key("checks.memory.minMiB", number(0, 2**24).default(0), "memory_min_mib", "Minimum memory in MiB."),
    Key("checks.cpu", map_with(), None, "The processors."),
    Key("checks.cpu.min", number(0, 8192).default(0), "cpu_min", "Minimum number of CPUs."),
    Key("checks.cgroup", map_with(), None, "Control groups."),
    Key("checks.cgroup.version", number(2, 2), "cgroup", "Requires cgroup v2. Default: any version."),

    Key("os", map_with("role_os"), "os", "The installed OS. Not needed if the agent already runs in that OS."),
    Key("os.root", map_with("role_root"), "root", """
        The root file system. Required without `install`. With `install`, only the installed disk is searched, and the
        default is the first of: the partition of type "Linux root"; an ext4, xfs or btrfs with "root" in its label; an
        ext4 or xfs with /etc and /usr; the last partition that might contain them.

        Set exactly one of `label`, `uuid`, `partuuid`, `lv` and `disk`.

        The root can be ext4, xfs or btrfs on a partition, a whole disk, an md array, or a linear or striped logical
        volume. Other roots (LUKS, ZFS, firmware RAID, other logical volume types) need a separate `/boot` partition.
        The OS's own initramfs opens them, and the role is applied in the running OS. A multipath disk uses both paths
        if the OS runs multipathd for it, otherwise the first path or `byPath`.

        Each member of a mirror shows the array's partitions. A disk with a stale md superblock counts as a member
        unless its partition table covers the superblock. Check with `mdadm --examine DISK`. If the array no longer
        exists, `wipefs -a -f -t TYPE DISK` removes the superblock and keeps the partitions."""),
    Key("os.root.label", TEXT, "label", "Label of the file system."),
    Key("os.root.uuid", FS_ID, "uuid", "UUID of the file system itself: `findmnt -no UUID /`."),
    Key("os.root.partuuid", FS_ID, "partuuid", "UUID of the partition."),
    Key("os.root.lv", LV, "lv", "The volume group and logical volume, such as `ubuntu-vg/ubuntu-lv`."),
    Key("os.root.disk", map_with(), None, """
        The disk that holds the root `partition`. Use it if file system labels and UUIDs are unreliable.

        Set exactly one key."""),
    Key("os.root.disk.wwn", DISK_ID, "disk_wwn", "The disk's World Wide Name, plain or as in /dev/disk/by-id."),
    Key("os.root.disk.serial", DISK_ID, "disk_serial", "Serial number of the disk, or its name in /dev/disk/by-id."),
    Key("os.root.disk.byPath", BY_PATH, "disk_by_path", "Where the disk is connected."),
    Key("os.root.partition", number(1, 128), "partition", """
        The partition number. Required with `disk`, and invalid without it."""),
    Key("os.install", map_with("role_install", present=True), "install", """
        An OS image that a netboot writes to a disk once. Default: no OS is installed."""),
    Key("os.install.image", map_with().required(), None, """
        A GPT disk image, raw or compressed with gzip, xz, zstd or bzip2. `make image FROM=`*FILE* converts a cloud
        image. If it changes, a machine with the node OS is updated; any other ignores it until you raise `generation`."""),
    *source("os.install.image", "image", "The image's URL."),
    Key("os.install.keepImage", BOOL, "keep_image", """
        A machine with the node OS keeps its installed image when `image` changes.""", since=3),
    Key("os.install.trialSeconds", number(10, 86400).default(900), "trial_seconds", """
        How long a node has to become Ready with a new OS before it rolls back. A hanging OS is restarted after twice
        this time.""", since=3),
    Key("os.install.generation", number(1, 65535).default(1), "generation", """
        Recorded on the disk. If you raise it, the next netboot reinstalls the OS, and all data in the old OS is lost."""),
    Key("os.install.disk", map_with("role_disk", present=True), "disk", """
        The target disk. Default: the only blank disk.

        Set one of `wwn`, `serial` and `byPath`, or use the other keys as a rule that selects a blank disk not on a SAN.
        An installed machine keeps its disk regardless of the rule."""),
    Key("os.install.disk.wwn", DISK_ID, "wwn", "The disk's World Wide Name, plain or as in /dev/disk/by-id."),
    Key("os.install.disk.serial", DISK_ID, "serial", "Serial number of the disk, or its name in /dev/disk/by-id."),
    Key("os.install.disk.byPath", BY_PATH, "by_path", "Where the disk is connected."),
    Key("os.install.disk.pick", PICK.default("only"), "pick", """
        Which matching disk to use. Disks too small for the image never match."""),
    Key("os.install.disk.onTie", TIE.default("wait"), "on_tie", """
        What to do if several blank disks of the same size match. `wait` lists them and waits. `first` uses the first,
        ordered by `byPath` and then by serial number.""", since=3),
    Key("os.install.disk.model", TEXT, "model", """
        The model of the disk, as the machine lists it. Shell wildcards are allowed, and case is ignored. The kernel
        reports only the first 16 characters for SATA and SAS disks.""", since=3),
    Key("os.install.disk.kind", DISK_KIND.default("any"), "kind", """
        The disk type. `ssd` includes `nvme`. A RAID controller may report all its volumes as `hdd`."""),
    Key("os.install.disk.minGiB", GIB, "min_gib", "Minimum size in GiB. A 480 GB disk has 447 GiB."),
    Key("os.install.disk.maxGiB", GIB, "max_gib", "Maximum size in GiB."),
    Key("os.install.mirror", switch_with("role_disk", like="os.install.disk"), "mirror", """
        Mirrors the node OS, including */var*, to a second disk. `true` selects a blank disk that matches the rule in
        `disk`, is of the same kind as the first, and is at most 10% larger. A map with the keys of `disk` names the
        second disk or gives it its own rule.""", since=3),
    Key("os.install.keepPartitions", list_of(TEXT, 16), "keep_partitions", """
        The partitions that an installation keeps, by GPT name or file system label. Shell wildcards are allowed.""", since=3),
    Member("os.install", "struct strlist erase", "os.erase"),
    Member("os.install", "const struct role_data_disk *data_disks", "os.disks, borrowed"),
    Member("os.install", "size_t data_disk_count", "their number"),
    Key("os.install.destroy", DISK_HASH, "destroy", """
        Allows a disk that is not blank to be erased. The machine lists the disk's contents and prints this hash. The
        hash is valid only for that machine and that list."""),
    Member("os.install", "bool inherits", "the role is that of one control plane, whose disk may outlive its mainboard"),
    Key("os.install.growToGiB", GIB, "grow_to_gib", """
        The last partition grows to at most this size. Default: to the end of the disk."""),
    Key("os.install.sshKeys", list_of(SSH_KEY, 64), "ssh_keys", """
        SSH public keys for root. Each netboot updates these keys, and with
        `update.onChange` each save does. Root's other keys stay."""),
    Key("os.install.userData", CONTENT, "user_data", """
        User-data that the image's cloud-init reads on first boot. Default: the agent gives cloud-init no data source."""),
    Key("os.disks", maps("role_data_disk", 64), "disks", """
        Data disks, which a netboot sets up. They survive OS updates and reinstallations.""", since=3),
    Key("os.disks[].disk", map_with("role_disk", present=True, like="os.install.disk"), "disk", """
        Names or selects the disk, with the keys of `os.install.disk`. Default: any disk that has no other use."""),
    Key("os.disks[].filesystem", FILESYSTEM.default("ext4"), "filesystem", """
        The OS must have the `mkfs` for it. `raw` reserves all remaining disks that match, and leaves them unformatted."""),
    Key("os.disks[].mount", WORD_PATH, "mount", """
        The mount point. Required unless the disk is raw. Files that are already there move to the new disk."""),
    Key("os.erase", list_of(DISK_HASH, 1024), "install.erase", """
        Hashes of used disks that may be erased, as the machine prints them. Such a disk counts as blank for
        `install.disk`, `install.mirror` and `disks`. A hash is valid only for one machine and one list of contents.""", since=3),
    Key("os.degraded", DEGRADED.default("refuse"), "degraded", """
        Whether to start an md array whose missing disk may have newer data. With `allow`, one side's changes are lost
        if that disk returns. The arrays of `install.mirror` always start."""),
    Key("os.pivot", PIVOT, "pivot", """
        How the installed OS is started. `switch-root` keeps the running kernel, `kexec` starts the installed kernel,
        and `reboot` uses the firmware and boot loader. `reboot` happens once per serial: if the prepared machine
        netboots again, it uses `kexec` if `cmdline` is set, otherwise `switch-root`. Default: `kexec` if the OS has a
        newer kernel than the netboot image or `cmdline` adds parameters to the node OS, otherwise `switch-root`.
        A custom `init`, or a `cmdline` without `root=` on another OS than the node OS, also implies `switch-root`."""),
    Key("os.cmdline", CMDLINE, "cmdline", """
        Kernel parameters. On the node OS, give only those to add, without `root=`; node-os.md has the details. On another
        OS, they are the whole command line for kexec, including `root=`. The default, `installed`, takes the kernel, initramfs and
        parameters from the OS's default boot entry, and adds the netboot's consoles. With `switch-root`, custom
        parameters follow the visible netboot parameters in `/proc/cmdline`. If this key is set and the netboot kernel
        is too old for the NICs, the machine starts the OS's newer kernel with kexec."""),
    Key("os.init", PATH.default("/sbin/init"), "init", "The binary that `switch-root` starts."),
    Key("os.modules", map_with(), None, """
        An archive of the netboot kernel's modules, for `switch-root` into an OS that lacks them. Default: such an OS
        starts its own kernel with kexec."""),
    *source("os.modules", "modules", "The archive's URL."),
    Key("os.fsck", BOOL.default(True), "fsck", "Checks the root file system before mounting it."),

    Key("node", map_with("role_node"), "node", "Configuration of the installed OS."),
    Key("node.swap", SWAP.default("disabled"), "swap", """
        `disabled` turns swap off permanently. `keep` changes nothing, so swap that an earlier role disabled stays off."""),
    Key("node.engine", map_with(), None, """
        The container runtime. These settings are merged into its configuration. Default: no runtime is configured."""),
    Key("node.engine.name", ENGINE.required(), "engine", "The runtime to configure."),
    Key("node.engine.snapshotter", WORD, "snapshotter", """
        containerd's snapshotter. Default: the configured snapshotter, or `overlayfs`."""),
    Key("node.engine.storageDriver", WORD, "storage_driver", """
        Docker's storage driver. Changing it hides existing images and containers. Default: the current driver, or
        `overlay2` if Docker has never run."""),
    Key("node.engine.cgroupDriver", flag("systemd", "cgroupfs").default("systemd"), "systemd_cgroup", """
        The cgroup driver of the runtime and kubelet."""),
    Key("node.engine.sandboxImage", IMAGE, "sandbox_image", """
        The pause image. Default: `cluster.images.pause` if set; with `cluster.archives`, the Kubernetes version's
        image, which avoids a pull; otherwise the runtime's default."""),
    Key("node.runtime", map_with("role_runtime", present=True), "runtime", """
        Binaries to install in */opt/promenade* and link from */usr/local/bin*, each only if the OS lacks it. `promenade
        serve` sets this: see `serve.runtime` in the cluster file.""", since=3),
    *(row for name, text in (
        ("containerd", "The static release archive of containerd, with the version in its file name. It also gets a unit."),
        ("runc", "The runc binary."), ("crictl", "The release archive of crictl."),
        ("kubectl", "The kubectl binary. On a control plane, root's kubeconfig becomes a link to *admin.conf*."))
      for row in (Key(f"node.runtime.{name}", map_with(), None, text), *source(f"node.runtime.{name}", name, "The file's URL."))),
    Key("node.pinAddress", BOOL.default(True), "pin_address", """
        Makes the installed OS send the same DHCP request as the netboot, so that the boot NIC keeps its address. It
        applies if the OS uses DHCP for the NIC or does not configure it. The OS's static addresses, routes, DNS
        servers, MTU, bonds, bridges and VLANs are kept. A static address on the NIC becomes the address of kubelet and
        the control plane. If the configuration does not determine the address, kubelet detects it; for a control plane,
        see `cluster.advertiseAddress`. If that is the address of the lease, and the OS has plain DHCP from systemd-networkd
        or netplan, the address becomes static. The lease is then not renewed, so reserve the address."""),
    Key("node.installAgent", BOOL.default(True), "install_agent", "Installs the agent and its units in the OS."),
    Key("node.sysctl", map_of(SYSCTL_KEY, LINE, 256, "integer"), "sysctl", """
        Sysctls in addition to those that pods need. Integers need no quotes."""),
    Key("node.modulesLoad", list_of(MODULE, 128), "modules_load", "Kernel modules that the OS loads at boot."),
    Key("node.files", maps("role_file", 256), "files", "Small files to write."),
    Key("node.files[].path", PATH.required(), "path", "The file's path."),
    Key("node.files[].content", CONTENT.required(), "content", "The file's content."),
    Key("node.files[].mode", MODE.default(None), "mode", """
        The file's permissions. Setting them makes root the owner. Default: an existing file's mode and owner, or
        `"0644"`."""),
    Key("node.files[].restart", list_of(UNIT, 16), "restart", """
        With `update.onChange`, a running machine restarts these units when the entry is added, changed or removed.
        Default: the machine reboots.""", since=4),
    Key("node.units", maps("role_unit", 256), "units", """
        systemd units, with unique names.

        Set at least one of `content`, `enable` and `mask`."""),
    Key("node.units[].name", UNIT.required(), "name", "Name of the unit, with its type."),
    Key("node.units[].content", CONTENT, "content", "The unit file. Default: the OS's own unit."),
    Key("node.units[].enable", BOOL, "enable", "Enables the unit, like `systemctl enable`."),
    Key("node.units[].mask", BOOL, "mask", "Masks the unit, like `systemctl mask`. Excludes `content` and `enable: true`."),
    Key("node.units[].restart", list_of(UNIT, 16), "restart", """
        As for `node.files`; usually the unit itself. A unit that no longer exists, or is no longer enabled, is stopped.""", since=4),
    Key("node.kubelet", map_with("role_kubelet", present=True), "kubelet", """
        kubelet's unit and configuration. Default: neither is written."""),
    Key("node.kubelet.binary", WORD_PATH.required(), "binary", "The path of kubelet."),
    Key("node.kubelet.image", IMAGE, "image", """
        An image in `cluster.archives` from which kubelet is extracted to `binary`, so that one archive can supply a
        whole version. *kubelet* must be a regular file in */* or a *bin* directory. It runs on the host, not in a
        container. `promenade serve` fetches the image unless the cluster file sets `archives`."""),
    Key("node.kubelet.clusterDomain", DNS_NAME.default("cluster.local"), "cluster_domain", """
        DNS domain of the cluster."""),
    Key("node.kubelet.clusterDNS", list_of(ADDRESS, 3), "cluster_dns", "Addresses of the cluster's DNS."),
    Key("node.kubelet.extraArgs", map_of(FLAG, LINE, 128, "integer boolean"), "extra_args", """
        Additional kubelet flags. Integers and booleans need no quotes. On a cloud VM, `node-ip` can be a subnet, which
        selects the VM's address in that subnet."""),
    Key("node.kubelet.config", ANY_MAP, "config", """
        Fields of a KubeletConfiguration, which override those of the cluster. Needs Kubernetes 1.30 or later.""", since=3),
    Key("node.kubelet.labels", map_of(LABEL_KEY, LABEL_VALUE, 128), "labels", """
        Node labels. Under kubernetes.io and k8s.io, kubelet may set only the prefixes node.kubernetes.io and
        kubelet.kubernetes.io, and kubernetes.io/hostname, /os, /arch, topology.kubernetes.io/zone, /region and their
        older names. Others, such as node-role.kubernetes.io, are rejected."""),
    Key("node.kubelet.taints", list_of(TAINT, 32), "taints", """
        The Node's taints. The effect is NoSchedule, PreferNoSchedule or NoExecute."""),
    Key("node.kubeProxy", map_with(), None, "kube-proxy on this machine.", since=3),
    Key("node.kubeProxy.config", ANY_MAP, "kube_proxy_config", """
        Fields of a KubeProxyConfiguration. A bootstrap applies them to the whole cluster. `promenade serve` applies later
        changes, and differences between machines."""),

    *NETWORK,

    Key("artifacts", maps("role_artifact", 256), "artifacts", """
        Files and directories to download. Paths in `artifacts` and `node.files` must not be equal or nested. They may
        be in the `cni.plugins` directory."""),
    *source("artifacts[]", "source", "The URL of the file or archive."),
    Key("artifacts[].path", PATH.required(), "path", "The destination file, or directory with `unpack`."),
    Key("artifacts[].mode", MODE, "mode", """
        The file's permissions; a binary needs "0755". Excludes `unpack`."""),
    Key("artifacts[].unpack", BOOL, "unpack", """
        Extracts a tar archive (plain, gzip, bzip2, xz or zstd), replacing the whole directory. Files belong to root and
        keep their permissions, except setuid, setgid and write access for others. Links that point outside the
        directory are skipped with a warning."""),

    Key("cni", map_with("role_cni"), "cni", "CNI plugins and their configuration."),
    Key("cni.plugins", maps("role_plugins", 16, alone=True), "plugins", """
        Release archives of plugins, such as the CNI project's and flannel's. Plugin names should be unique across
        archives."""),
    *source("cni.plugins[]", "source", "The archive's URL."),
    Key("cni.plugins[].dir", WORD_PATH.default("/opt/cni/bin"), "dir", """
        The plugin directory, the same for all archives. Other files in it are kept."""),
    Key("cni.config", map_with(), None, "A custom CNI configuration."),
    Key("cni.config.name", CNI_NAME.required(), "config_name", "Name of the file in /etc/cni/net.d."),
    Key("cni.config.content", CONTENT.required(), "config_content", "The file's content."),

    Key("cluster", map_with("role_cluster"), "cluster", "The cluster that the machine joins before the installed OS boots."),
    Key("cluster.action", CLUSTER_ACTION.required(), "action", """
        `join` joins a cluster, `bootstrap` creates one, and `none` does neither."""),
    Key("cluster.role", NODE_ROLE.default("worker"), "role", """
        `bootstrap` requires `control-plane`. A joining control plane starts as an etcd learner and is promoted after
        the boot, which requires `node.installAgent`. Its networks and minor version must match the cluster's
        kubeadm-config ConfigMap."""),
    Key("cluster.name", DNS_NAME.default("kubernetes"), "name", "Name of the cluster in kubeconfigs."),
    Key("cluster.version", KUBE_VERSION, "version", """
        The Kubernetes version. Required for a control plane. A worker's minor version must not be newer than the API
        server's. After a change, the next boot upgrades the node if the upgrade rules allow it. Otherwise the node
        keeps its version, including kubelet, and reports why."""),
    # These are set only in an effective role (member/upgrade/member_version.h).
    Member("cluster", "bool keeps_version", "kubelet and the images are the installed ones, whatever their URLs say"),
    Member("cluster", "char kept_networks[512]", "which networks of the role the machine does not apply, for people"),
    Member("cluster", "char kept_endpoint[512]", "the same for the endpoint"),
    Member("cluster", "char next_host[254]", "of the endpoint that is not applied; \"\": none"),
    Member("cluster", "char next_address[48]", "likewise the virtual address, which is held beside the running one"),
    Member("cluster", "bool resolves_next", "control_planes are the addresses of next_host"),
    Member("cluster", "bool resolves_next_only", "and not those of endpoint"),
    Key("cluster.endpoint", ENDPOINT, "endpoint", "The API server URL that the node uses. Required to join or bootstrap."),
    Key("cluster.endpoints", list_of(ENDPOINT, 16), "endpoints", """
        Fallback API servers, tried if `endpoint` does not respond."""),
    Key("cluster.controlPlanes", list_of(ADDRESS, 16), "control_planes", """
        The addresses of all control planes, for a cluster without a load balancer. */etc/hosts* resolves the `endpoint`
        name to these addresses, and clients fail over between them. `endpoint` must use port 6443 and a name that no
        machine has. A running node keeps the list up to date from the cluster."""),
    Key("cluster.virtualAddress", map_with("role_virtual_address"), "virtual_address", """
        A virtual API address for external clients. The installed OS's keepalived assigns it to a control plane whose
        API server is ready. The control planes need `advertiseAddress` and a shared link that allows VRRP multicast."""),
    Key("cluster.virtualAddress.address", ADDRESS.required(), "address", """
        An unused address on that link, in the IP family of `advertiseAddress`. It is added to the API server's
        certificate."""),
    Key("cluster.virtualAddress.routerId", number(1, 255).default(64), "router_id", """
        The VRRP router ID. It must be unique on the link."""),
    Key("cluster.caCertHashes", list_of(CA_HASH, 8), "ca_cert_hashes", """
        Pins of the cluster's CA, as kubeadm prints them. At least one is required to join or bootstrap."""),
    Key("cluster.credential", map_with(), None, """
        The machine's credential from `promenade render`. A worker's is a PEM file with its client certificate, its key
        and the cluster's CA. A control plane's is a JSON Secret with the cluster's keys. Excludes `token`. If neither
        is set, the agent reads */promenade/credential* or the systemd credential `promenade.credential`."""),
    Key("cluster.credential.url", URL_HTTPS.required(), "credential_url", "The credential's URL."),
    Key("cluster.credential.group", HOST_NAME, "credential_group", """
        The worker enrolls at `url` with this group's token, which is in its user-data. `promenade serve` sets this.""", since=3),
    Key("cluster.token", map_with(), None, "A bootstrap token, for kubeadm clusters."),
    Key("cluster.token.url", URL_HTTPS.required(), "token_url", """
        Returns the token as text: *ID*`.`*SECRET*. It is fetched again if the API server rejects the token."""),
    Key("cluster.certificateKey", map_with(), None, """
        The key from kubeadm's upload-certs, which decrypts the kubeadm-certs Secret. Required for a control plane that
        joins with `token`. Excludes `credential`."""),
    Key("cluster.certificateKey.url", URL_HTTPS.required(), "certificate_key_url", "Returns the key as 64 hex digits."),
    Key("cluster.exposeCAKeys", BOOL, "expose_ca_keys", """
        Lets a control plane accept an unsealed credential, token or certificateKey from a URL. Anyone who can reach
        that server can then obtain the cluster's CA keys. See promenade(8), SEALED CREDENTIALS."""),
    Key("cluster.advertiseAddress", ADDRESS, "advertise_address", """
        The address of this control plane's API server and etcd. The installed OS must have this address. kubelet also
        uses it, unless `node.kubelet.extraArgs` sets `node-ip`. Default: that `node-ip`, otherwise the node's address
        (see `node.pinAddress`). A new control plane requires this key if neither is known."""),
    Key("cluster.networking", map_with("role_networking"), "networking", "Networks of the cluster."),
    Key("cluster.networking.podCIDR", CIDRS.default("10.244.0.0/16"), "pod_cidr", """
        The pod subnet: /24 or larger, or /48 to /64 for IPv6. Each node gets a /24, or a /64 for IPv6."""),
    Key("cluster.networking.serviceCIDR", CIDRS.default("10.96.0.0/12"), "service_cidr", """
        The Service subnet: /27 or larger, or /64 to /123 for IPv6. Before Kubernetes 1.34 the largest is /12, or /108
        for IPv6. With dual stack, list the control planes' IP family first."""),
    Key("cluster.networking.dnsDomain", DNS_NAME.default("cluster.local"), "dns_domain", "DNS domain of the Services."),
    Key("cluster.images", map_with("role_images"), "images", """
        Container images of the control plane and the add-ons.

        Use full image references, except in `repository` and `mirror`. The defaults depend on the Kubernetes version."""),
    Key("cluster.images.repository", IMAGE.default("registry.k8s.io"), "repository", """
        The repository of the default Kubernetes images. It does not apply to flannel."""),
    Key("cluster.images.mirror", IMAGE, "mirror", """
        Replaces the registry host of every default image, including flannel's: *MIRROR*`/kube-proxy`,
        *MIRROR*`/flannel-io/flannel`. A `repository` other than the default takes precedence for its images.""", since=3),
    Key("cluster.images.etcd", IMAGE, "etcd", "Image of etcd. The tag must contain the version. Changing it upgrades etcd."),
    Key("cluster.images.pause", IMAGE, "pause", "Image of the pod sandbox."),
    Key("cluster.images.coreDNS", IMAGE, "core_dns", "Image of CoreDNS."),
    Key("cluster.images.kubeProxy", IMAGE, "kube_proxy", "Image of kube-proxy."),
    Key("cluster.images.flannel", IMAGE, "flannel", "Image of flannel."),
    Key("cluster.images.flannelCNI", IMAGE, "flannel_cni", "Image of flannel's CNI plugin."),
    Key("cluster.archives", maps("role_archive", 64), "archives", """
        Container image archives (OCI or `docker save`, optionally compressed) that containerd imports and pins before
        kubelet starts. Not supported with Docker."""),
    *source("cluster.archives[]", "source", "The archive's URL."),
    Key("cluster.manifests", maps("role_archive", 64), "manifests", "Additional manifests that the bootstrap applies."),
    *source("cluster.manifests[]", "source", "The manifest's URL."),
    Key("cluster.addons", map_with("role_addons"), "addons", "Add-ons that the bootstrap installs."),
    Key("cluster.addons.coreDNS", BOOL.default(True), "core_dns", "CoreDNS, the cluster's DNS server."),
    Key("cluster.addons.kubeProxy", BOOL.default(True), "kube_proxy", "kube-proxy, which forwards to Services."),
    Key("cluster.addons.flannel", BOOL.default(True), "flannel", "flannel, the pod network."),
    *CONFIGURATION,
    Key("cluster.keys", KEY_KIND.default("ecdsa-p256"), "keys", "The algorithm of generated keys."),
    Key("cluster.timeouts", map_with("role_timeouts"), "timeouts", "How long to wait for other machines."),
    Key("cluster.timeouts.api", SECONDS.default(600), "api", "For the API server to respond."),
    Key("cluster.timeouts.certificate", SECONDS.default(300), "certificate", "For the certificate to be issued."),
    Key("cluster.timeouts.etcd", SECONDS.default(600), "etcd", "For etcd to respond, or to add this member."),
    Key("cluster.timeouts.ready", SECONDS.default(900), "ready", """
        For the node to become healthy after an upgrade, before it rolls back. Time while the cluster is unreachable
        does not count."""),
    Key("cluster.update", map_with("role_update", present=True), "update", """
        Enables automatic updates; `{}` is enough. The machine polls for its role. If the version or the node OS differs, or
        `generation` is higher, the machine takes the reboot lock, drains its node and reboots. With `onChange`, it follows other
        changes too, and upgrades Kubernetes without a reboot."""),
    Key("cluster.update.everyMinutes", number(1, 10080).default(30), "every_minutes", "The average polling interval. With `onChange`, polling is only a fallback."),
    Key("cluster.update.generation", number(0, 2**31 - 1).default(0), "generation", """
        Raise it to reboot with the current role, or to retry a failed update. Some changes are never applied;
        `promenade plan` says which."""),
    Key("cluster.update.onChange", BOOL, "on_change", """
        The machine follows every change within seconds, without a higher `generation`. It reboots only if the change
        needs that.""", since=3),
    Key("cluster.update.atOnce", number(1, 1000).default(1), "at_once", """
        How many workers may reboot or restart a component at once. A control plane does so alone. A live change without a
        restart has no such limit."""),
    Key("cluster.update.drainSeconds", number(0, 86400).default(300), "drain_seconds", """
        The drain timeout, after which the machine keeps running without a reboot. Before evicting any pod, it waits up
        to the same time for PodDisruptionBudgets to allow all evictions. 0 reboots without a drain and ignores
        PodDisruptionBudgets."""),
    Key("cluster.update.fleetLock", URL, "fleet_lock", """
        A FleetLock server that grants the reboot lock, instead of `atOnce`. Default: a ConfigMap in the cluster, which live
        changes always use."""),
    Key("cluster.update.group", DNS_NAME, "group", "The machine's FleetLock group. Default: `default`."),
    Key("cluster.update.kured", BOOL, "kured", """
        Once it holds the lock, the machine creates /run/reboot-required, and kured drains and reboots it."""),
    Key("cluster.update.kexec", BOOL.default(True), "kexec", """
        With `false`, machines reboot through their firmware instead of using kexec, even with `os.pivot: kexec`. A netboot still
        ends with kexec if the OS can be started in no other way.""", since=4),
    Key("cluster.netboot", map_with("role_netboot", present=True), "netboot", """
        The netboot image. With `update.onChange`, a running machine downloads and starts it instead of netbooting. `promenade
        serve` sets this.""", since=4),
    Key("cluster.netboot.kernel", map_with().required(), None, "The image's kernel."),
    *source("cluster.netboot.kernel", "kernel", "The file's URL."),
    Key("cluster.netboot.initramfs", map_with().required(), None, "The image's initramfs."),
    *source("cluster.netboot.initramfs", "initramfs", "The file's URL."),
    Key("cluster.netboot.cmdline", CMDLINE.required(), "cmdline", """
        The image's kernel parameters, including `promenade.role=`. The machine adds `BOOTIF=`, and an `ip=` with its `advertiseAddress`, from its last netboot."""),
    Key("cluster.policy", map_with(), None, """
        With `update.onChange`, a running machine replaces its copy of the policy with this file. `promenade serve` sets this.""", since=4),
    *source("cluster.policy", "policy", "The file's URL."),
    Key("cluster.backup", map_with("role_backup"), "backup", """
        etcd snapshots. Even without this key, each control plane takes snapshots, verifies them with a test restore,
        and keeps them in */var/lib/promenade/etcd/backups*."""),
    Key("cluster.backup.url", URL_HTTPS, "url", """
        A directory URL to which each snapshot is uploaded with PUT, as *CLUSTER*`-`*MACHINE*`-`*TIME*`.db`. The query
        string is kept. A snapshot contains all Secrets. Default: no upload."""),
    Key("cluster.backup.encrypt", BOOL, "encrypt", """
        Encrypts each snapshot with the site's *pki/backup.key* before the upload, and appends `.enc` to its name.""", since=3),
    Key("cluster.backup.everyHours", number(0, 8760).default(6), "every_hours", """
        The snapshot interval. 0 disables scheduled snapshots."""),
    Key("cluster.backup.keep", number(1, 1000).default(4), "keep", "How many snapshots the machine keeps."),
    Key("cluster.recover", map_with("role_recover"), "recover", """
        Restores etcd after a loss of quorum or data. Give all control planes the same values, and boot them in any
        order. Without `url` or `file`, the data of the `on` machine is used."""),
    Key("cluster.recover.id", number(1, 1000000).required(), "id", "Each ID is used once. Raise it for the next recovery."),
    Key("cluster.recover.on", HOST_NAME.required(), "on", """
        The control plane that becomes etcd's only member. The others move their data to a backup directory and join it."""),
    Key("cluster.recover.url", URL_HTTPS, "url", "A snapshot's URL. Requires `sha256`, and excludes `file`."),
    Key("cluster.recover.sha256", SHA256, "sha256", "The digest of that snapshot."),
    Key("cluster.recover.file", PATH, "file", "A snapshot, or a copy of etcd's *member* directory, on the `on` machine."),
    Key("cluster.recover.force", BOOL, "force", """
        Skips two checks of the restored data: that the CA matches `caCertHashes`, and, on a new disk, that the networks
        match the role."""),
    Key("cluster.schedulableControlPlanes", BOOL, "schedulable", """
        A control plane has no NoSchedule taint, so ordinary pods run on it. Without `update.onChange`, this applies only when
        its Node registers. `promenade serve` defaults to `true` for a new cluster of one machine.""", since=3),
    Key("cluster.selfHosted", BOOL, "self_hosted", """
        Runs the API server, controller manager and scheduler as DaemonSets that you can edit with `kubectl`. Static
        pods stand in after kubelet starts and whenever the DaemonSets are not serving. Needs Kubernetes 1.22 or later."""),
    Key("cluster.leave", map_with("role_leave", present=True), "leave", """
        Removes the machine from its cluster: deletes its etcd member, its Node, and the cluster's keys and data on its
        disk. A `join` or `bootstrap` action then runs in the same boot. A machine that cannot leave remains a member."""),
    Key("cluster.leave.caCertHash", CA_HASH.required(), "ca_cert_hash", """
        The CA pin of the cluster to leave. A member of any other cluster rejects the role."""),
    Key("cluster.leave.force", BOOL, "force", """
        Leaves even if the cluster is unreachable, would lose its quorum or endpoint, or would cease to exist."""),
    Key("cluster.probes", map_with(), None, "Probes of the static pods."),
    Key("cluster.probes.factor", number(1, 100).default(1), "probe_factor", """
        Multiplies the probes' timings, for slow machines."""),
    Key("cluster.leases", map_with("role_leases"), "leases", """
        Leader election of kube-controller-manager and kube-scheduler, for slow machines. The duration must exceed the
        renew deadline, which must exceed 1.2 times the retry period."""),
    Key("cluster.leases.durationSeconds", SECONDS.default(15), "duration", "How long a lease lasts without renewal."),
    Key("cluster.leases.renewDeadlineSeconds", SECONDS.default(10), "renew_deadline", """
        How long the leader tries to renew its lease before it gives up."""),
    Key("cluster.leases.retryPeriodSeconds", SECONDS.default(2), "retry_period", "The interval between attempts."),

    Key("report", map_with("role_report"), "report", "Where events are sent."),
    Key("report.url", URL, "url", "Receives events by POST, in cloud-init's webhook format."),
    Key("report.syslog", SYSLOG, "syslog", "A syslog server for the agent's log (RFC 5424)."),
    Key("report.phoneHome", URL, "phone_home", """
        Receives cloud-init's phone_home form once, when the node is prepared or a cloud VM has failed. The form
        includes promenade_result (SUCCESS or FAIL) and promenade_reason."""),
    Key("ntp", list_of(ADDRESS_OR_NAME, 8), "ntp", """
        NTP servers, tried after those from kernel parameters and DHCP. They are also added to the installed OS's NTP
        client."""),
]


def part_of_role(path, name):
    """The keys of a role that "defaults" and each machine may have; name is a struct role."""
    return [
        LikeRole(f"{path}.{key}", f"{name}.{key}", key, partial=key not in ("arch", "artifacts", "ntp"), listed=False)
        for key in ("arch", "checks", "os", "node", "network", "artifacts", "cni", "report", "ntp")
    ]


PORT = number(1, 65535)
SERVE = [
    Key("serve", map_with("cluster_serve"), "serve", """
        Settings of `promenade serve`. Each *file* is relative to the cluster file."""),
    Key("serve.link", LINK_NAME, "link", """
        The boot server's interface to the machines. Default: the interface whose subnet contains `address`,
        `dhcp.range` or a control plane; otherwise the only one with an IPv4 address and a carrier; otherwise the
        default route's interface."""),
    Key("serve.address", IPV4, "address", "The boot server's address as the machines see it. Default: the address of `link`."),
    Key("serve.listen", IPV4, "listen", """
        The address that nginx listens on, for a boot server behind NAT. Default: `address`."""),
    Key("serve.httpPort", PORT.default(8480), "http_port", "For kernel, initramfs, boot scripts and artifacts."),
    Key("serve.httpsPort", PORT.default(8443), "https_port", "For roles, sealed credentials and events."),
    Key("serve.mirrors", list_of(URL, 7), "mirrors", """
        HTTP caches or copies of the boot server's */artifacts/*. Machines spread their downloads over them, and use the
        boot server only if all of them fail. A machine appends `/artifacts/`*FILE* to each URL."""),
    Key("serve.netboot", BOOL.default(True), "netboot", "With `false`, there is no DHCP, TFTP or netboot image, and only cloud VMs can be provisioned."),
    Key("serve.bmc", map_with(), None, "Access to the machines' BMCs."),
    Key("serve.bmc.credentials", TEXT.default("bmc.secrets"), "bmc_credentials", """
        The *file* with the BMCs' passwords, which only its owner may read. Each line is *NAME USER PASSWORD*. The systemd
        credential `promenade.bmc` takes precedence."""),
    Key("serve.dhcp", map_with(), None, """
        DHCP settings. Default: proxy DHCP, where your DHCP server assigns addresses and the boot server adds the boot
        options."""),
    Key("serve.dhcp.range", IPV4_RANGE, "range", """
        Addresses to assign on a network without a DHCP server. A machine keeps its address permanently."""),
    Key("serve.dhcp.router", IPV4, "router", "The gateway for `range`. Default: the boot server."),
    Key("serve.dhcp.dns", list_of(IPV4, 3), "dns", "The DNS servers for `range`. Default: none."),
    Key("serve.dhcp.relayed", list_of(CIDR, 64), "relayed", """
        Additional IPv4 subnets whose routers relay DHCP to both your DHCP server and the boot server."""),
    Key("serve.cmdline", BOOT_WORDS.default("console=tty0 console=ttyS0,115200"), "cmdline", """
        Additional netboot kernel parameters. arm64 machines have no default, and use the firmware's console."""),
    Key("serve.secureBoot", BOOL, "secure_boot", """
        UEFI machines get Debian's signed shim and GRUB instead of iPXE, so that they can use Secure Boot."""),
    Key("serve.ipxeDrivers", BOOL, "ipxe_drivers", """
        UEFI machines get `ipxe.efi`, which has iPXE's own NIC drivers, instead of `snponly.efi`, which uses the
        firmware's. Try it if a machine hangs or is slow in iPXE."""),
    Key("serve.kernel", TEXT, "kernel", "The netboot kernel *file*. Default: the bundled kernel."),
    Key("serve.initramfs", TEXT, "initramfs", "A *file* from `make initramfs`. Default: the bundled initramfs."),
    Key("serve.image", TEXT, "image", """
        The OS image for blank disks: a *file* or an https URL, in any format that `make image` accepts. It is the
        default `os.install.image`, except for machines that set `os.root` without `os.install`. Default: machines boot
        an existing OS from the file system labelled `root`. For an arm64 machine, `amd64` in the name is replaced with `arm64`."""),
    Key("serve.nodeOS", BOOL, "node_os", "Installs the OS of the package `promenade-node-os`. Excludes `image`."),
    Key("serve.runtime", BOOL.default(None), "runtime", """
        Fetches containerd, runc, crictl and kubectl for machines that lack them, and kubectl for the boot server.
        Default: `true` once the site has cloud VMs, uses `nodeOS` or converts an `image` without a container runtime."""),
    Key("serve.sources", map_with(), None, """
        Download URLs of binaries. Each file's digest must be next to it, in *NAME*`.sha256` unless noted. For an arm64
        machine, `amd64` in a URL is replaced with `arm64`."""),
    Key("serve.sources.kubernetes", URL_HTTPS.default("https://dl.k8s.io/release"), "kubernetes_url", f"""
        The base URL of `v`*VERSION*`/bin/linux/{ARCH.go}/kubelet` and `kubectl`."""),
    Key("serve.sources.helm", URL_HTTPS.default(f"https://get.helm.sh/helm-v{VERSIONS['HELM']}-linux-{ARCH.go}.tar.gz"), "helm_url",
        "Helm's release archive, which is fetched for the first chart. Its digest is in *NAME*`.sha256sum`."),
    Key("serve.sources.cni", URL_HTTPS.default(
        f"https://github.com/containernetworking/plugins/releases/download/{CNI_VERSION}/cni-plugins-linux-{ARCH.go}-{CNI_VERSION}.tgz"),
        "cni_url", "The archive of the CNI plugins. Without this key, a site keeps the version that it has fetched."),
    *(Key(f"serve.sources.{name}", URL_HTTPS.default(
        f"https://github.com/{project}/releases/download/v{{0}}/{file}".format(VERSIONS[name.upper()], ARCH.go)), f"{name}_url",
        f"{text} Without this key, a site keeps the version that it has fetched.") for name, project, file, text in (
            ("containerd", "containerd/containerd", "containerd-static-{0}-linux-{1}.tar.gz", "Its digest is in *NAME*`.sha256sum`."),
            ("runc", "opencontainers/runc", "runc.{1}", "Its digest is in `runc.sha256sum`."),
            ("crictl", "kubernetes-sigs/cri-tools", "crictl-v{0}-linux-{1}.tar.gz", "The release archive."))),
]


def chart(path):
    return [
        Key(f"{path}.chart", TEXT, "chart", "A Helm chart: its name in `repo`, an `oci://` reference, or a local directory or archive."),
        Key(f"{path}.repo", URL_HTTPS, "repo", "The chart repository."),
        Key(f"{path}.version", TEXT, "version", "The version of a chart that is downloaded."),
        Key(f"{path}.valuesFiles", list_of(TEXT, 16), "values_files", "Files with the chart's values, relative to the cluster file."),
        Key(f"{path}.values", ANY_MAP, "values", "The chart's values. They override `valuesFiles`."),
        Key(f"{path}.mirrorImages", BOOL.default(True), "mirror_images", """
            `promenade serve` fetches the images for the machines. Anyone on the boot network can then download them."""),
    ]


ADDONS = [
    Key("addons", map_with(), None, "The built-in add-ons."),
    *(LikeRole(f"addons.{key}", f"shared.addons.{member}", f"cluster.addons.{key}")
      for key, member in (("coreDNS", "core_dns"), ("kubeProxy", "kube_proxy"), ("flannel", "flannel"))),
    Key("addons.cilium", switch_with("cluster_addon"), "cilium", f"""
        Cilium {VERSIONS["CILIUM"]} replaces flannel, and also kube-proxy unless `kubeProxy` is set to `true`."""),
    *chart("addons.cilium"),
    Key("addons.calico", switch_with("cluster_addon", like="addons.cilium"), "calico", f"""
        Calico {VERSIONS["CALICO"]} replaces flannel. With `kubeProxy: false` it uses its eBPF data plane. It has the keys of `cilium`."""),
    Key("addons.follow", BOOL.default(None), "follow", """
        `promenade serve` applies changes of `addons`, `manifests` and `node.kubeProxy` to the running cluster. Default: `true` for a new site."""),
    Key("manifests", maps("cluster_addon", 64), "manifests", "More objects for the cluster. Each entry has one of `file`, `url` and `chart`."),
    Member("manifests[]", "bool present", "addons.cilium or addons.calico is on"),
    Key("manifests[].file", TEXT, "file", "A manifest or a directory of manifests, relative to the cluster file."),
    Key("manifests[].url", URLS, "url", "A manifest to download once. Without `sha256` it must be an https URL."),
    Key("manifests[].sha256", SHA256, "sha256", "The digest of that file."),
    *chart("manifests[]"),
    Key("manifests[].name", WORD, "name", "The chart's release name. Default: the name of the chart."),
    Key("manifests[].namespace", WORD, "namespace", "The namespace of objects that name none. It is created if necessary. Default: `default`."),
]

BMC = [
    Key("defaults.bmc", map_with("cluster_bmc"), "bmc", "How `promenade serve` controls the machines that have a `bmc.url`."),
    Key("defaults.bmc.url", BMC_URL, "url", """
        The BMC of one machine, by Redfish or by IPMI. If a Redfish service has several systems, add the system's path."""),
    Key("defaults.bmc.pin", CA_HASH, "pin", "The public key of the Redfish service. Default: the key that it shows at the first contact."),
    Key("defaults.bmc.power", flag("once", "never").default("once"), "may_start", """
        With `once`, `serve` powers on a machine that has never been seen running, and keeps selecting the network for the
        next boot. With `never`, it changes nothing."""),
    Key("defaults.bmc.boot", flag("http", "pxe").default("pxe"), "boots_by_http", "The boot method. `http` needs Redfish."),
    Key("defaults.bmc.firmware", flag("uefi", "bios").default("uefi"), "is_uefi", "The boot mode that IPMI requests. Redfish keeps the machine's mode."),
    Key("defaults.bmc.console", choice("cluster_console", "CLUSTER_CONSOLE", "auto ipmi ssh none").default("auto"), "console", """
        How to read the serial console, which proves the machine's key. `auto` uses SSH with the Redfish services of Dell, HPE,
        Lenovo and OpenBMC, and otherwise IPMI. With `none`, the machine gets its credential as if it had no BMC."""),
    Key("defaults.bmc.consolePort", PORT, "console_port", "The port of the console. Default: the vendor's usual port."),
    Key("defaults.bmc.consoleCommand", TEXT, "console_command", """
        What to type after an SSH login to reach the console. A semicolon separates lines. Default: the vendor's usual command."""),
    Key("defaults.bmc.eraseOnce", BOOL, "erases_once", """
        Approves erasing one used disk for the machine's first installation, without `os.install.destroy`."""),
    Member("defaults.bmc", "char approved[17]", "the hash that eraseOnce has approved, from the site directory"),
    Member("defaults.bmc", "bool is_identified, is_duplicate", "whether the machine's match is usable, and if not, why"),
]

CLUSTER = [
    Key("apiVersion", one_of("promenade/v1"), None, "Version of this format."),
    Key("kind", one_of("Cluster"), None, "The file type."),
    Key("name", DNS_NAME.default("kubernetes"), "name", "Name of the cluster."),
    Key("version", KUBE_VERSION, "version", """
        The Kubernetes version. Default: the machines are prepared, but no cluster is created."""),
    Key("endpoint", ENDPOINT, "endpoint", """
        The cluster's API URL. Required for `promenade render`. `promenade serve` defaults to port 6443 of the bootstrap
        machine."""),
    Key("endpoints", list_of(ENDPOINT, 16), "endpoints", """
        Fallback API servers, tried in order. Default for a control plane: the other control planes with an
        `advertiseAddress`."""),
    Member("", "struct role_cluster shared", "what all machines have in section cluster of their roles"),
    # site/render/render_role.c copies these keys to each role.
    *(LikeRole(key, f"shared.{key}", f"cluster.{key}")
      for key in ("networking", "images", "archives", "keys", "timeouts", "update", "registries", "scheduler", "etcd")),
    LikeRole("apiServer", "shared.api_server", API),
    LikeRole("controllerManager", "shared.controller_manager", "cluster.controllerManager"),
    Key("encryption", BOOL.default(None), "encryption", """
        Encrypts Secrets in etcd with the site's *pki/encryption.key*. Default: `true` for a new site, and once that key exists."""),
    Key("audit", BOOL.default(None), "audit", """
        Each API server writes a rotated audit log to */var/log/kubernetes/audit*. Default: `true` for a new site."""),
    *ADDONS,
    *(LikeRole(key, f"shared.{key}", f"cluster.{key}") for key in ("backup", "recover")),
    Key("resolveEndpoint", BOOL, "resolve_endpoint", """
        Machines resolve the `endpoint` name to every control plane's `advertiseAddress`, so no load balancer is needed.
        Sets `cluster.controlPlanes` in the roles."""),
    LikeRole("virtualAddress", "shared.virtual_address", "cluster.virtualAddress"),
    LikeRole("selfHosted", "shared.self_hosted", "cluster.selfHosted"),
    LikeRole("schedulableControlPlanes", "shared.schedulable", "cluster.schedulableControlPlanes"),
    LikeRole("probes", "shared", "cluster.probes"),
    LikeRole("leases", "shared.leases", "cluster.leases"),
    LikeRole("exposeCAKeys", "shared.expose_ca_keys", "cluster.exposeCAKeys"),
    Key("credentials", map_with(), None, """
        Where machines fetch their credentials. Default: the boot server. With `promenade render`, set this key, or
        inject each credential as a systemd credential or an iPXE file."""),
    Key("credentials.url", URL_HTTPS.required(), "credentials_url", """
        The URL that serves the output of `promenade seal`. Each role points to its machine's file there."""),
    Key("validity", map_with(), None, "Lifetimes of credentials and roles."),
    Key("validity.credentialHours", number(1, 8760).default(24), "credential_hours", """
        How long a worker's credential is valid. The worker must join within this time; kubelet then renews its own
        certificate."""),
    Key("validity.roleDays", number(1, 3650).default(30), "role_days", "How long a signed role is valid."),
    Key("serial", SERIAL, "serial", """
        The serial of all roles. Default: the time of rendering for signed roles, otherwise none."""),
    *SERVE,
    Key("defaults", map_with(), None, """
        Role keys for all machines: `arch`, `checks`, `os`, `node`, `network`, `artifacts`, `cni`, `report` and `ntp`."""),
    Member("", "struct role defaults", "only those keys"),
    *part_of_role("defaults", "defaults"),
    *BMC,
    Key("groups", named(WORD, 256, struct="cluster_group"), "groups", """
        Settings that several machines share, by the name of the group.

        A group can also have the keys of `defaults`."""),
    Key("groups[].role", NODE_ROLE, "role", "The `role` of the group's machines."),
    Key("groups[].instances", map_with("cluster_instances", present=True), "instances", """
        Any number of cloud VMs can join as workers of this group, without being listed in `machines`. `{}` is enough.
        `promenade user-data` writes their user-data."""),
    Key("groups[].instances.name", NAME_TEMPLATE, "name", """
        The name of each instance, with a variable that differs between them. Default: *GROUP*`-{instance-id}`."""),
    Key("groups[].bmc", map_with("cluster_bmc", like="defaults.bmc"), "bmc", "It has the keys of `defaults.bmc`."),
    Member("groups[]", "struct role own", "only the keys of defaults"),
    *part_of_role("groups[]", "own"),
    Key("inventory", TEXT, "inventory", """
        A CSV *file* with more machines, relative to the cluster file. Its columns are `name`, at least one of `mac`, `serial`,
        `uuid` and `bmc`, and optionally `role`, `groups`, `advertiseAddress` and `destroy`."""),
    Key("machines", maps("cluster_machine", 5000), "machines", """
        The machines. One of them creates the cluster: see `bootstrap`. Required without `inventory`.

        A machine can also have the keys of `defaults`. Its settings are merged in this order: `defaults`, its `groups`,
        its own keys. Maps are merged key by key. A list replaces the inherited list, and *KEY*`+` appends to it.
        `null` removes an inherited key. A `disk` is replaced as a whole. `os.root` without `os.install` removes the inherited
        `os.install`, so that the machine keeps its OS."""),
    Key("machines[].name", HOST_NAME.required(), "name", "A unique host name and Node name."),
    Key("machines[].role", NODE_ROLE.default("worker"), "role", "The node type."),
    Key("machines[].groups", list_of(WORD, 16), "groups", "The groups whose settings the machine inherits. A later group wins."),
    Key("machines[].bootstrap", BOOL, "bootstrap", """
        This control plane creates the cluster; the others join it. `promenade render` requires one such machine.
        `promenade serve` defaults to the first control plane, or else the first machine without `role`, and remembers
        the choice."""),
    LikeRole("machines[].match", "match", "match", "Identifies the machine. Required without `bmc.url`."),
    Key("machines[].bmc", map_with("cluster_bmc", like="defaults.bmc"), "bmc", "The machine's BMC. It has the keys of `defaults.bmc`."),
    Key("machines[].advertiseAddress", ADDRESS, "advertise_address", """
        The address of this control plane. Default: the node's address."""),
    Member("machines[]", "struct role own", "with what it inherits"),
    LikeRole("machines[].archives", "own.cluster.archives", "cluster.archives", """
        Replaces the top-level `archives` for this machine."""),
    LikeRole("machines[].leave", "own.cluster.leave", "cluster.leave", """
        With `{}`, the machine leaves this cluster. With another cluster's `caCertHash`, it moves from that cluster to
        this one.""",
             partial=True),
    *part_of_role("machines[]", "own"),
    Member("", "struct tree tree", "of the whole file; each machine has its merged settings"),
    Member("", "struct json_t *positions", "of the machines in their array, by name"),
    Member("", "struct strlist warnings", "about the merge and the inventory"),
    Member("", "struct strlist file_names, file_texts", "of the components' and the registries' files"),
]
