# SPDX-License-Identifier: MIT
"""Every key of a role and of a cluster document.

A row has the key's path, the kind of its value (values.py), the member of its C struct, and its
text. `make role-keys` makes of it

    role_keys.h, cluster_keys.h    the structs and enums
    role_keys.c                    the tables of the decoder
    role.schema.json, cluster.schema.json
    the lists of keys in promenade-role(5) and promenade-cluster(5), and agent/doc/role.md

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
import runpy

from values import *  # pylint: disable=wildcard-import,unused-wildcard-import

ARCH = runpy.run_path(str(pathlib.Path(__file__).resolve().parents[2] / "initramfs/architectures.py"))["DEFAULT"]
VERSIONS = dict(re.findall(r'VERSION_(\w+) "v(.*)"', (pathlib.Path(__file__).resolve().parents[1] / "kube/assets/versions.h").read_text()))
CNI_VERSION = "v" + VERSIONS["CNI_PLUGINS"]
SERIAL = number(1, 2**53 - 1)  # what every reader of JSON holds exactly

# BY_MAKE: the key is left out. It gives the same as the default, but for machines that ran before.
NIC_POLICY = choice("role_nic_policy", "ROLE_NIC", "require-healthy warn ignore", absent="BY_MAKE")
DEGRADED = choice("role_degraded", "ROLE_DEGRADED", "refuse allow")
PICK = choice("role_pick", "ROLE_PICK", "only smallest largest")
TIE = choice("role_tie", "ROLE_TIE", "wait first")
DISK_KIND = choice("role_disk_kind", "ROLE_DISK", "any hdd ssd nvme")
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
        Key(f"{path}.sha256", SHA256.required(), f"{name}.sha256", "The digest of that file."),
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
        The network configuration of the installed OS, with netplan's keys, whatever the OS configures its network
        with: systemd-networkd, NetworkManager, netplan or ifupdown. Default: the OS's own configuration stands.

        What the OS's own files say of the same links, and of the bonds, bridges and VLANs above them, is set
        aside, and given back when no role has this key any more. What they say of other links stays. The address
        of the link with the default route is the node's.

        Other keys of netplan go to an OS with netplan as they are, and it configures no link at all if its version does not
        know one of them. In another OS they have no effect. `promenade validate` names them in a warning. A key that
        netplan does not have is a mistake."""),
    Member("network", "char ignored[240]", "keys that are not known here, for people"),
    Key("network.version", netplan_number(2, 2), None, "Version of netplan's format."),
    Key("network.renderer", SETTING, None, "Without effect: the program that the OS runs gets the configuration."),
    Key("network.ethernets", named(LINK_NAME, 64), None, """
        The NICs, also each member of a bond or bridge: `eno2: {}`. A NIC is found by `match`, or by the name that the OS or
        this boot gives it; `boot` is the one that the machine boots from. ifupdown knows NICs by their names alone: with it each gets that of `set-name`, or its key.

        All kinds of links have these keys, but for those whose text names a kind."""),
    *settings(LINK, """
        dhcp4: Ask for an IPv4 address. The DHCP server gives the boot NIC the address that it has in this boot.
        dhcp6: Ask for an IPv6 address.
        accept-ra: Take addresses and routes from IPv6 routers.
        optional: The boot of the OS does not wait for this link.
        critical: Keep addresses when the program that configures the network stops.
        ignore-carrier: Configure the link also while it has no carrier.
        wakeonlan: Without effect but with netplan.""", SWITCH),
    Key(f"{LINK}.addresses", list_of(LINK_ADDRESS, 16), None, "Fixed addresses."),
    *settings(LINK, """
        gateway4: The router of IPv4, as `routes` to `default`.
        gateway6: The router of IPv6.""", ADDRESS),
    Key(f"{LINK}.nameservers", map_with(), None, "DNS."),
    Key(f"{LINK}.nameservers.addresses", list_of(ADDRESS, 8), None, "DNS servers."),
    Key(f"{LINK}.nameservers.search", list_of(SETTING, 16), None, "Domains in which short names are looked up."),
    Key(f"{LINK}.mtu", netplan_number(68, 65535), None, "The largest packet, in bytes. That of a VLAN cannot be above that of its `link`."),
    Key(f"{LINK}.macaddress", LINK_MAC, None, "The MAC address that the link gets. To find a NIC by its own, use `match`."),
    Key(f"{LINK}.match", map_with(), None, "Which NIC it is. Of `ethernets` alone."),
    Key(f"{LINK}.match.macaddress", LINK_MAC, None, "Its MAC address."),
    *settings(f"{LINK}.match", """
        name: Its name in the installed OS, also with `*`.
        driver: Its driver. With netplan and systemd-networkd."""),
    Key(f"{LINK}.set-name", LINK_NAME, None, "The name that the NIC gets. Of `ethernets` alone."),
    Key(f"{LINK}.dhcp-identifier", one_of("mac duid"), None,
        "What the DHCP client says who it is. Default: `mac`, as in this boot."),
    Key(f"{LINK}.networkmanager", map_with(), None, "What only NetworkManager knows."),
    Key(f"{LINK}.networkmanager.passthrough", map_of(SETTING, SETTING, 64), None,
        "Settings of the link's profile: *SECTION*`.`*KEY*."),
    Key(f"{LINK}.dhcp4-overrides", map_with(), None, "What is taken from a DHCP server."),
    *settings(f"{LINK}.dhcp4-overrides", """
        route-metric: Metric of its routes.
        hostname: The host name that the server is told."""),
    Key(f"{LINK}.dhcp4-overrides.use-domains", one_of("true false route", [*SWITCH.schema["enum"], "True", "False"]), None, "Its domains."),
    *settings(f"{LINK}.dhcp4-overrides", """
        use-dns: Its DNS servers.
        use-routes: Its routes.
        use-ntp: Its time servers.
        use-mtu: Its MTU.
        use-hostname: Its host name.
        send-hostname: Tell it the host name.""", SWITCH),
    Key(f"{LINK}.dhcp6-overrides", map_with(like=f"{LINK}.dhcp4-overrides"), None, "The same of DHCPv6."),
    Key(f"{LINK}.routes", maps("", 64), None, "Routes."),
    Key(f"{LINK}.routes[].to", DESTINATION, None, "Where the route leads."),
    Key(f"{LINK}.routes[].via", ADDRESS, None, "The router."),
    Key(f"{LINK}.routes[].from", ADDRESS, None, "The source address of packets that take the route."),
    *settings(f"{LINK}.routes[]", """
        metric: Of several routes that with the lowest metric counts.
        table: Routing table.
        mtu: The largest packet on this route."""),
    Key(f"{LINK}.routes[].type", one_of("unicast anycast blackhole broadcast local multicast nat prohibit throw unreachable "
                                        "xresolve"), None, "What becomes of the packets. With netplan and systemd-networkd."),
    Key(f"{LINK}.routes[].scope", one_of("global link host"), None,
        "How far the route leads. With netplan and systemd-networkd."),
    Key(f"{LINK}.routes[].on-link", SWITCH, None, "The router is on the link, though in no network of its addresses."),
    Key(f"{LINK}.interfaces", list_of(LINK_NAME, 32), None, "Members of a bond, ports of a bridge: names of other links."),
    Key(f"{LINK}.id", netplan_number(0, 4094), None, "Number of a VLAN."),
    Key(f"{LINK}.link", LINK_NAME, None, "The link that a VLAN is on."),
    Key(f"{LINK}.parameters", map_with(), None, "Of a bond or a bridge."),
    *settings(f"{LINK}.parameters", """
        mode: Of a bond: `802.3ad` (LACP), `active-backup`, ... . Without it Linux takes `balance-rr`, which speaks no LACP.
        primary: Of a bond: the member that is used when it can be."""),
    *settings(f"{LINK}.parameters", """
        mii-monitor-interval: Of a bond: how often the carrier is looked at.
        arp-interval: Of a bond: how often the targets are asked.
        up-delay: Of a bond: from carrier to use.
        down-delay: Of a bond: from no carrier to no use.""", LINK_MS),
    *settings(f"{LINK}.parameters", """
        gratuitous-arp: Of a bond: ARP packets after a change of member.
        gratuitious-arp: The same, as netplan misspells it.
        resend-igmp: Of a bond: IGMP reports after a change of member.""", netplan_number(0, 255)),
    *settings(f"{LINK}.parameters", """
        min-links: Of a bond: so many members must have a carrier.
        packets-per-slave: Of a bond with balance-rr.
        priority: Of a bridge.""", netplan_number(0, 65535)),
    *settings(f"{LINK}.parameters", """
        learn-packet-interval: Of a bond: the time between learning packets.
        forward-delay: Of a bridge.
        hello-time: Of a bridge.
        max-age: Of a bridge.
        ageing-time: Of a bridge.""", LINK_SECONDS),
    *settings(f"{LINK}.parameters", """
        all-slaves-active: Of a bond: take frames from inactive members.
        stp: Of a bridge: spanning tree.""", SWITCH),
    *[Key(f"{LINK}.parameters.{key}", one_of(words), None, f"Of a bond: {text}.") for key, words, text in [
        ("lacp-rate", "slow fast", "how often the switch speaks LACP"),
        ("transmit-hash-policy", "layer2 layer3+4 layer2+3 encap2+3 encap3+4", "what decides over which member a packet leaves"),
        ("ad-select", "stable bandwidth count", "which of several switches is used"),
        ("arp-validate", "none active backup all", "on which members ARP answers are looked at"),
        ("arp-all-targets", "any all", "how many targets must answer"),
        ("fail-over-mac-policy", "none active follow", "whose MAC address the members have"),
        ("primary-reselect-policy", "always better failure", "when `primary` is used again")]],
    Key(f"{LINK}.parameters.arp-ip-targets", list_of(ADDRESS, 16), None, "Of a bond: who is asked by ARP."),
    Key("network.bonds", named(LINK_NAME, 16, like=LINK), None, "Bonds, by the name that each gets."),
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
    Key(f"{API}.files[].file", TEXT, "file", "Only in a cluster file: a text file of at most 64 KiB, relative to it. It is delivered sealed."),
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
    Key("cluster.registries[].host", REGISTRY.required(), "host", "The registry, as image names or mirror URLs have it."),
    Key("cluster.registries[].mirrors", list_of(URL, 8), "mirrors", """
        They are tried in order, before the registry itself. A URL's path is put in front of the repository name."""),
    Key("cluster.registries[].ca", CONTENT, "ca", "The CAs of this host, in PEM."),
    Key("cluster.registries[].caFile", TEXT, "ca_file", "Only in a cluster file: a file with `ca`, relative to it."),
    Key("cluster.registries[].username", TEXT, "username", "The user to log in as."),
    Key("cluster.registries[].passwordFile", TEXT, "password_file", "Only in a cluster file: a file with the password, relative to it."),
    Key("cluster.registries[].sealed", SHA256, "sealed", "Only in a role: the ID of the sealed password."),
]

# The descriptions of the two schemas.
ABOUT_ROLE = (
    "What a machine shall become. promenade-role(5) is the reference. The agent also refuses what a schema cannot "
    "see: keys and paths that are given twice, anchors, aliases, tags, more than one document, more than 256 KiB.")
ABOUT_CLUSTER = (
    "`promenade serve` and `render` make of this all that the machines of a cluster need; promenade-cluster(5) is the "
    "reference. The agent also refuses what a schema cannot see: names that are given twice, more than one "
    "bootstrap machine, and a role that lacks something once defaults and machine are put together.")

ROLE = [
    Key("apiVersion", constant("promenade/v1"), None, "Version of this format."),
    Key("kind", constant("Role"), None, "What the document is."),
    Key("name", NAME_TEMPLATE.required(), "name", """
        Host name of the machine, and name of its Node. On a cloud VM, this key and the values of `node.kubelet.labels` and
        `node.kubelet.extraArgs` can have variables: `{instance-id}`, `{hostname}`, `{region}`, `{zone}`, `{uuid}`,
        `{serial}`, `{asset}`, `{arch}`, and paths in cloud-init's instance data such as `{ds.meta_data.instance-type}`."""),
    Key("serial", SERIAL, "serial", """
        Counts the versions of this role. A machine refuses a role whose serial is lower than that of the
        last one that it accepted. A signed role must have it."""),
    Key("notAfter", TIME, "not_after", "The role is refused afterwards. A signed role must have it."),
    Key("match", map_with("role_match", present=True, not_empty=True), "match", """
        The machine that the role is for. A signed role must have it.

        At least one key. All that are given must fit, else the machine refuses the role."""),
    Key("match.uuid", UUID, "uuid", "System UUID (DMI), in upper or lower case."),
    Key("match.serial", SERIAL_NUMBER, "serial", "System serial number (DMI). Spaces around it are ignored; case and leading zeros count."),
    Key("match.mac", MAC, "mac", "MAC address of any NIC of the machine."),
    Key("match.cloud", BOOL, "cloud", """
        The machine is the cloud VM that is launched with this role's user-data. Use it instead of the other keys, whose values
        are not known before the launch.""", since=3),

    Key("checks", map_with("role_checks"), "checks", """
        What the machine must have.

        All checks run and are reported before the verdict. A machine that was prepared in an earlier boot
        is stopped only by rules that the role names, even where such a rule repeats the default; whatever
        else fails there is a warning."""),
    Key("checks.kernel", map_with(), None, "The running kernel."),
    Key("checks.kernel.newerThan", VERSION, "kernel_newer_than", """
        The running kernel must be newer, or with `>=` at least that. Default: "4.8" where a Broadcom NIC is
        present, else none; "4.8" written out means the same. A rule of two numbers compares only these. One of three is compared with the version
        of Linux that a kernel of Debian or Ubuntu is made of, one with a build, like "6.8.0-45" or
        "5.14.0-300.el9", with the name that `uname -r` prints. Kernels of RHEL, SLES, Amazon and openEuler have
        back-ported drivers: where these claim every Broadcom NIC, only a rule with a build can refuse them."""),
    Key("checks.kernel.drivers", map_of(DRIVER, VERSION, 16), "kernel_drivers", """
        The same rules for machines with a NIC of that driver."""),

    Key("checks.nic", map_with(), None, "The network cards."),
    Key("checks.nic.broadcom", NIC_POLICY.default("require-healthy"), "broadcom", """
        What follows from a Broadcom NIC that is not healthy: `require-healthy` refuses the machine, `warn`
        reports it, `ignore` does not look."""),
    Key("checks.nic.boot", NIC_POLICY, "boot", """
        The same for the link that the machine boots from, whatever its make. Default: as any NIC of its
        make; NICs of other makes than Broadcom only cause warnings."""),
    Key("checks.nic.firmware", map_of(DRIVER, FIRMWARE_RULE, 16), "nic_firmware", """
        The least firmware, like {bnxt_en: ">= 218.0"}. It is compared number by number with the first dotted
        number of what the driver tells ("5720-v1.39" is 1.39)."""),
    Key("checks.nic.denyFirmware", list_of(DENIED_FIRMWARE, 64), "nic_deny_firmware", """
        Firmware that is known to be bad."""),
    Key("checks.nic.selfTest", BOOL, "nic_self_test", """
        Run the online self-test of every NIC but that of the boot link. It takes seconds."""),
    Key("checks.memory", map_with(), None, "The main memory."),
    Key("checks.memory.minMiB", number(0, 2**24).default(0), "memory_min_mib", "Least memory in MiB. 0: no minimum."),
    Key("checks.cpu", map_with(), None, "The processors."),
    Key("checks.cpu.min", number(0, 8192).default(0), "cpu_min", "Least number of processors. 0: no minimum."),
    Key("checks.cgroup", map_with(), None, "Control groups."),
    Key("checks.cgroup.version", number(2, 2), "cgroup", "Version 2 must be available. Default: any version will do."),

    Key("os", map_with("role_os"), "os", "The installed OS. Not needed where the agent runs in that OS already."),
    Key("os.root", map_with("role_root"), "root", """
        The root file system. Required without `install`. With it, the root is looked for on the installed disk alone,
        and the default is the image's partition of the type "Linux root", else its ext4, xfs or btrfs with "root" in
        the label, else its ext4 or xfs with /etc and /usr, else its last one that may have these.

        Exactly one of `label`, `uuid`, `partuuid`, `lv` and `disk`.

        The root is an ext4, xfs or btrfs on a partition, a whole disk, an md array or a linear or striped logical
        volume. What is inside of something else (LUKS, ZFS, RAID by Intel's or another firmware, other kinds of
        logical volumes) is opened by the OS's own initramfs, where `/boot` is a partition of its own: the role is
        then applied in the running OS. Of a disk with two paths both are used where the OS runs multipathd for it,
        else the first, or the one that `byPath` names.

        Each half of a mirror shows the partitions of the array. A disk that left its array may still carry
        the array's superblock; it counts as a member unless its partition table reaches over that. Look with
        `mdadm --examine DISK`; if that array is gone, `wipefs -a -f -t TYPE DISK` takes the superblock off
        and leaves the partitions as they are."""),
    Key("os.root.label", TEXT, "label", "Label of the file system."),
    Key("os.root.uuid", FS_ID, "uuid", "UUID of the file system, not of what it is in: `findmnt -no UUID /`."),
    Key("os.root.partuuid", FS_ID, "partuuid", "UUID of the partition."),
    Key("os.root.lv", LV, "lv", "The logical volume, by the two names that `lvs` prints, like `ubuntu-vg/ubuntu-lv`."),
    Key("os.root.disk", map_with(), None, """
        The disk, which holds the root on its `partition`. For machines where no label or UUID of a file
        system is to be trusted.

        Exactly one key."""),
    Key("os.root.disk.wwn", DISK_ID, "disk_wwn", "World Wide Name of the disk, also as in /dev/disk/by-id."),
    Key("os.root.disk.serial", DISK_ID, "disk_serial", "Serial number of the disk, or its name in /dev/disk/by-id."),
    Key("os.root.disk.byPath", BY_PATH, "disk_by_path", "Where the disk is connected."),
    Key("os.root.partition", number(1, 128), "partition", """
        Number of the partition on the disk. Required with `disk`, and not allowed without it."""),
    Key("os.install", map_with("role_install", present=True), "install", """
        An OS image that a netboot writes to a disk, once. Default: no disk is written but for the files of the OS."""),
    Key("os.install.image", map_with().required(), None, """
        A whole disk with a GUID partition table: raw, or in gzip, xz, zstd or bzip2. `make image FROM=`*FILE* makes
        one of a cloud image. Another image has no effect on a machine until `generation` is raised."""),
    *source("os.install.image", "image", "Where the image is."),
    Key("os.install.generation", number(1, 65535).default(1), "generation", """
        The disk remembers this number. With a higher one the next netboot installs again, and all that is in the old
        OS is lost."""),
    Key("os.install.disk", map_with(), None, """
        Which disk is written. Default: the only blank one.

        One of `wwn`, `serial` and `byPath`; or a rule of the other keys, which chooses among the blank disks that are
        not on a SAN. A machine that has installed a disk keeps that one, whatever the rule says."""),
    Key("os.install.disk.wwn", DISK_ID, "wwn", "World Wide Name of the disk, also as in /dev/disk/by-id."),
    Key("os.install.disk.serial", DISK_ID, "serial", "Serial number of the disk, or its name in /dev/disk/by-id."),
    Key("os.install.disk.byPath", BY_PATH, "by_path", "Where the disk is connected."),
    Key("os.install.disk.pick", PICK.default("only"), "pick", """
        Which of the disks that fit is taken. Disks that are too small for the image do not fit."""),
    Key("os.install.disk.onTie", TIE.default("wait"), "on_tie", """
        What happens when several blank disks of the same size fit. With `wait` the machine lists them and waits. With
        `first` it takes the first one, ordered by `byPath` and then by serial number.""", since=3),
    Key("os.install.disk.model", TEXT, "model", """
        The model of the disk, as the machine lists it. Shell wildcards are allowed, and case is ignored. The kernel
        reports only the first 16 characters for SATA and SAS disks.""", since=3),
    Key("os.install.disk.kind", DISK_KIND.default("any"), "kind", "`hdd` rotates; `ssd` does not, and includes `nvme`. A RAID controller may call all its volumes `hdd`."),
    Key("os.install.disk.minGiB", GIB, "min_gib", "Least size in GiB. A disk that is sold as 480 GB has 447."),
    Key("os.install.disk.maxGiB", GIB, "max_gib", "Largest size in GiB."),
    Key("os.install.destroy", DISK_HASH, "destroy", """
        Gives up all that is on a disk that is not blank. The machine shows a list of it, and this hash of the list.
        The hash counts for that machine alone, and only while the list is the same."""),
    Member("os.install", "bool inherits", "the role is that of one control plane, whose disk may outlive its mainboard"),
    Key("os.install.growToGiB", GIB, "grow_to_gib", """
        The last partition grows to at most this size. Default: to the end of the disk."""),
    Key("os.install.sshKeys", list_of(SSH_KEY, 64), "ssh_keys", """
        Who may log in as root. Each netboot brings these keys up to date, and keeps the others that root has."""),
    Key("os.install.userData", CONTENT, "user_data", """
        User-data for the image's cloud-init, which reads it when the OS starts for the first time: users, packages,
        commands. Default: cloud-init gets no data source from the agent."""),
    Key("os.degraded", DEGRADED.default("refuse"), "degraded", """
        What becomes of an md array when a disk is missing that may have newer data than those that are here. `allow` starts
        it all the same. If the missing disk comes back, one side's changes are lost."""),
    Key("os.pivot", PIVOT, "pivot", """
        How the installed OS is entered: `switch-root` keeps the running kernel, `kexec` starts the installed
        one, `reboot` leaves that to firmware and boot loader. A machine is rebooted once for a serial: when
        it comes back from the network, prepared, it enters the OS from there, by kexec where `cmdline` is
        given, else as by `switch-root`. Default: `kexec` if the OS has a newer kernel than the netboot image,
        otherwise `switch-root`. Another `init`, or a `cmdline` without `root=`, also means `switch-root`."""),
    Key("os.cmdline", CMDLINE, "cmdline", """
        Command line of the installed kernel, `root=` included, for kexec. `installed`, the default, takes
        kernel, initramfs and words from the default entry of the OS's own boot loader, and adds the
        consoles of the netboot. With `switch-root` the installed OS sees other words in `/proc/cmdline`
        too, behind those of the netboot that it may see. Where the key is given, a machine whose netboot
        kernel is too old for its NICs enters the installed OS's newer one by kexec."""),
    Key("os.init", PATH.default("/sbin/init"), "init", "The program that switch-root starts."),
    Key("os.modules", map_with(), None, """
        An archive with the module tree of the running kernel, which `switch-root` needs where the installed
        OS does not have that tree. Without it such an OS is entered by kexec of its own kernel."""),
    *source("os.modules", "modules", "Where the archive is."),
    Key("os.fsck", BOOL.default(True), "fsck", "Check the root file system before it is mounted."),

    Key("node", map_with("role_node"), "node", "What is put onto the installed OS."),
    Key("node.swap", SWAP.default("disabled"), "swap", """
        `disabled`: no swap now and after any boot. `keep`: as it is; what an earlier role switched off stays
        off."""),
    Key("node.engine", map_with(), None, """
        The container engine, whose configuration is merged into what is there. Default: no engine is
        configured."""),
    Key("node.engine.name", ENGINE.required(), "engine", "The engine to configure."),
    Key("node.engine.snapshotter", WORD, "snapshotter", """
        Snapshotter of containerd. Default: the one that its configuration names, or `overlayfs`."""),
    Key("node.engine.storageDriver", WORD, "storage_driver", """
        Storage driver of docker. Default: the one that docker uses, because it shows images and containers of
        one driver alone; `overlay2` where it has not run yet."""),
    Key("node.engine.cgroupDriver", flag("systemd", "cgroupfs").default("systemd"), "systemd_cgroup", """
        Cgroup driver of the engine and of kubelet."""),
    Key("node.engine.sandboxImage", IMAGE, "sandbox_image", """
        The pause image. Default: `cluster.images.pause`. Without that it is the image of the cluster's version
        if the role has `cluster.archives`, so that it need not be pulled, and else the engine's own."""),
    Key("node.runtime", map_with("role_runtime", present=True), "runtime", """
        Binaries that are installed in */opt/promenade* and linked from */usr/local/bin*, each only if the OS has none of
        its own. `promenade serve` fills this in: see `serve.runtime` of the cluster file.""", since=3),
    *(row for name, text in (
        ("containerd", "The static release archive of containerd 2.1 or later, with the version in its file name. It also gets a unit."),
        ("runc", "The runc binary."), ("crictl", "The release archive of crictl."),
        ("kubectl", "The kubectl binary. On a control plane, root's kubeconfig becomes a link to *admin.conf*."))
      for row in (Key(f"node.runtime.{name}", map_with(), None, text), *source(f"node.runtime.{name}", name, "Where the file is."))),
    Key("node.pinAddress", BOOL.default(True), "pin_address", """
        Have the installed OS ask for the address of the boot NIC as this boot did, so that the DHCP server
        gives the same one. It concerns what the OS leaves to DHCP, and a NIC that its configuration does not
        name. Addresses, routes, DNS servers and an MTU that the OS gives to the NIC itself stay, and so do
        bonds, bridges and VLANs. Where the OS gives the NIC an address of its own, that is the node's, for
        kubelet and for a control plane. Where its configuration leaves open which address the node will have,
        kubelet finds it out; for a control plane see `cluster.advertiseAddress`."""),
    Key("node.installAgent", BOOL.default(True), "install_agent", "Install the agent and its units in the OS."),
    Key("node.sysctl", map_of(SYSCTL_KEY, LINE, 256, "integer"), "sysctl", """
        Kernel parameters, beside those that pods need. Whole numbers need no quotes."""),
    Key("node.modulesLoad", list_of(MODULE, 128), "modules_load", "Kernel modules that the OS loads at boot."),
    Key("node.files", maps("role_file", 256), "files", "Small files to write."),
    Key("node.files[].path", PATH.required(), "path", "Where the file is."),
    Key("node.files[].content", CONTENT.required(), "content", "What is in the file."),
    Key("node.files[].mode", MODE.default(None), "mode", """
        Permissions of the file, which then belongs to root. Default: those of the file that is there,
        with its owner, or `"0644"`."""),
    Key("node.units", maps("role_unit", 256), "units", """
        systemd units, each name once.

        At least one of `content`, `enable` and `mask`."""),
    Key("node.units[].name", UNIT.required(), "name", "Name of the unit, with its type."),
    Key("node.units[].content", CONTENT, "content", "The unit file. Default: the OS has the unit."),
    Key("node.units[].enable", BOOL, "enable", "Enable the unit, as `systemctl enable` does."),
    Key("node.units[].mask", BOOL, "mask", """
        Mask the unit, as `systemctl mask` does. Excludes `content` and `enable: true`."""),
    Key("node.kubelet", map_with("role_kubelet", present=True), "kubelet", """
        The unit and the configuration of kubelet. Default: neither is written."""),
    Key("node.kubelet.binary", WORD_PATH.required(), "binary", "Where kubelet is."),
    Key("node.kubelet.image", IMAGE, "image", """
        An image of `cluster.archives` whose program *kubelet* is put at `binary`, so that one archive brings all programs
        of a version. It is a regular file in */* or in a folder *bin* of the image, and runs on the OS, not in a container.
        `promenade serve` fetches the image unless the document has `archives`."""),
    Key("node.kubelet.clusterDomain", DNS_NAME.default("cluster.local"), "cluster_domain", """
        DNS domain of the cluster."""),
    Key("node.kubelet.clusterDNS", list_of(ADDRESS, 3), "cluster_dns", "Addresses of the cluster's DNS."),
    Key("node.kubelet.extraArgs", map_of(FLAG, LINE, 128, "integer boolean"), "extra_args", """
        Further options of kubelet. Whole numbers, true and false need no quotes. On a cloud VM, `node-ip` can be a subnet,
        which stands for the VM's address in it."""),
    Key("node.kubelet.config", ANY_MAP, "config", """
        Fields of a KubeletConfiguration, which override those of the cluster. Needs Kubernetes 1.30 or later.""", since=3),
    Key("node.kubelet.labels", map_of(LABEL_KEY, LABEL_VALUE, 128), "labels", """
        Labels of the Node. Of the kubernetes.io and k8s.io prefixes a kubelet may give its own Node only those
        beneath node.kubernetes.io and kubelet.kubernetes.io, and kubernetes.io/hostname, /os, /arch,
        topology.kubernetes.io/zone, /region and their older names. Others are refused, such as
        node-role.kubernetes.io/... ."""),
    Key("node.kubelet.taints", list_of(TAINT, 32), "taints", """
        Taints that the Node has from its registration on. The effect is NoSchedule, PreferNoSchedule or
        NoExecute."""),
    Key("node.kubeProxy", map_with(), None, "kube-proxy on this machine.", since=3),
    Key("node.kubeProxy.config", ANY_MAP, "kube_proxy_config", """
        Fields of a KubeProxyConfiguration. A bootstrap applies them to the whole cluster. `promenade serve` applies later
        changes, and differences between machines."""),

    *NETWORK,

    Key("artifacts", maps("role_artifact", 256), "artifacts", """
        Files and directories that are fetched. No two of `artifacts` and `node.files` may have the same path or
        one beneath the other. Both may be in the directory of `cni.plugins`."""),
    *source("artifacts[]", "source", "Where the file or the archive is."),
    Key("artifacts[].path", PATH.required(), "path", "Path of the file, or with `unpack` of the directory."),
    Key("artifacts[].mode", MODE, "mode", "Permissions of the file; a program needs \"0755\". Not with `unpack`."),
    Key("artifacts[].unpack", BOOL, "unpack", """
        The artifact is an archive (tar, plain or with gzip, bzip2, xz or zstd), and its tree becomes the
        directory, which is exchanged as a whole. Files belong to root and keep their permissions, but for setuid,
        setgid and writing by others. Links that lead out of the tree are left out, with a warning."""),

    Key("cni", map_with("role_cni"), "cni", "Network plugins of containers (CNI) and their configuration."),
    Key("cni.plugins", maps("role_plugins", 16, alone=True), "plugins", """
        Archives of plugins, as their projects pack them: those of the CNI project, and that of flannel or another
        network beside them. No two should have a plugin of the same name."""),
    *source("cni.plugins[]", "source", "Where the archive is."),
    Key("cni.plugins[].dir", WORD_PATH.default("/opt/cni/bin"), "dir", """
        The plugins' directory, the same for all archives. What else is in it stays."""),
    Key("cni.config", map_with(), None, "A network configuration of the operator's own."),
    Key("cni.config.name", CNI_NAME.required(), "config_name", "Name of the file in /etc/cni/net.d."),
    Key("cni.config.content", CONTENT.required(), "config_content", "What is in the file."),

    Key("cluster", map_with("role_cluster"), "cluster", """
        The cluster that the machine becomes a member of, before the installed OS has booted."""),
    Key("cluster.action", CLUSTER_ACTION.required(), "action", """
        `join`: become a member of a cluster. `bootstrap`: make a new cluster. `none`: neither."""),
    Key("cluster.role", NODE_ROLE.default("worker"), "role", """
        `bootstrap` needs `control-plane`. A control plane that joins begins as a learner of etcd; after the
        boot a unit of its own gives it the vote, so that `node.installAgent` must not be false. The role's
        networks and minor version must be those of the cluster (ConfigMap kubeadm-config)."""),
    Key("cluster.name", DNS_NAME.default("kubernetes"), "name", "Name of the cluster in kubeconfigs."),
    Key("cluster.version", KUBE_VERSION, "version", """
        A control plane must have it. A worker's, that of its kubelet, must not be of a newer minor than the
        API server. A member whose role names another version is upgraded at its next boot, where the rules allow
        that; else it keeps what it has, kubelet included, and says why (steps version and upgrade in promenade(8))."""),
    # These are set only in an effective role (member/upgrade/member_version.h).
    Member("cluster", "bool keeps_version", "kubelet and the images are the installed ones, whatever their URLs say"),
    Member("cluster", "char kept_networks[512]", "which networks of the role the machine does not apply, for people"),
    Member("cluster", "char kept_endpoint[512]", "the same for the endpoint"),
    Member("cluster", "char next_host[254]", "of the endpoint that is not applied; \"\": none"),
    Member("cluster", "char next_address[48]", "likewise the virtual address, which is held beside the running one"),
    Member("cluster", "bool resolves_next", "control_planes are the addresses of next_host"),
    Member("cluster", "bool resolves_next_only", "and not those of endpoint"),
    Key("cluster.endpoint", ENDPOINT, "endpoint", """
        The API server, as the node will use it. Required to join or bootstrap."""),
    Key("cluster.endpoints", list_of(ENDPOINT, 16), "endpoints", """
        Further API servers, which are asked where `endpoint` does not answer."""),
    Key("cluster.controlPlanes", list_of(ADDRESS, 16), "control_planes", """
        The addresses of all control planes, for a cluster without a load balancer. The machine resolves the name of
        `endpoint` to them by its */etc/hosts*, and its clients take the next one where one does not answer. `endpoint` must
        have a name that is no machine's, and port 6443."""),
    Key("cluster.virtualAddress", map_with("role_virtual_address"), "virtual_address", """
        One address of the API for people and tools outside. A control plane whose API server is ready has it, by the
        keepalived of the installed OS. Only for control planes with `advertiseAddress`, which are on one link, and speak
        VRRP there by multicast."""),
    Key("cluster.virtualAddress.address", ADDRESS.required(), "address", """
        A free address of that link, of the family of `advertiseAddress`. The API server's certificate gets it."""),
    Key("cluster.virtualAddress.routerId", number(1, 255).default(64), "router_id", """
        The number of VRRP, which nothing else on the link may use."""),
    Key("cluster.caCertHashes", list_of(CA_HASH, 8), "ca_cert_hashes", """
        Pins of the cluster's CA, as kubeadm prints them. At least one is required to join or bootstrap."""),
    Key("cluster.credential", map_with(), None, """
        What this machine may be, as `promenade render` makes it. For a worker PEM: its client certificate,
        the key of it and the cluster's CA; for a control plane a Secret in JSON with the keys of the cluster.
        Excludes `token`. Without either, the secret is one that was injected: the file
        */promenade/credential* or the systemd credential `promenade.credential`."""),
    Key("cluster.credential.url", URL_HTTPS.required(), "credential_url", "Where the credential is."),
    Key("cluster.credential.group", HOST_NAME, "credential_group", """
        The worker enrolls at `url` with this group's token, which is in its user-data. `promenade serve` sets this.""", since=3),
    Key("cluster.token", map_with(), None, "A bootstrap token, for clusters that kubeadm made."),
    Key("cluster.token.url", URL_HTTPS.required(), "token_url", """
        Delivers the token as text: *ID*`.`*SECRET*. Asked again when the API server no longer knows the one it
        gave."""),
    Key("cluster.certificateKey", map_with(), None, """
        The key of kubeadm's upload-certs, with which the Secret kubeadm-certs is decrypted. A control plane
        that joins by `token` must have it; a credential brings those keys itself and excludes it."""),
    Key("cluster.certificateKey.url", URL_HTTPS.required(), "certificate_key_url", "Delivers the key as 64 hex digits."),
    Key("cluster.exposeCAKeys", BOOL, "expose_ca_keys", """
        A control plane accepts a credential, token or certificateKey from a URL although it is not sealed to
        this machine. Whoever reaches that server can then take the CA keys of the cluster. See promenade(8),
        SEALED CREDENTIALS."""),
    Key("cluster.advertiseAddress", ADDRESS, "advertise_address", """
        Where others reach the API server and etcd of this control plane. The installed OS must have this
        address; kubelet gets it too, unless `node.kubelet.extraArgs` has `node-ip`. Default: that `node-ip`, else
        the node's address (see `node.pinAddress`). Where nothing tells it, a new control plane needs this key. It
        stays the same for the life of the control plane."""),
    Key("cluster.networking", map_with("role_networking"), "networking", "Networks of the cluster."),
    Key("cluster.networking.podCIDR", CIDRS.default("10.244.0.0/16"), "pod_cidr", """
        Subnet of the pods. Each node gets a /24 of it, or with IPv6 a /64. It must be /24 or larger, or with IPv6 from
        /48 to /64."""),
    Key("cluster.networking.serviceCIDR", CIDRS.default("10.96.0.0/12"), "service_cidr", """
        Subnet of the Services: /27 or larger, or with IPv6 from /64 to /123. Before Kubernetes 1.34 the largest is /12,
        or with IPv6 /108. With dual stack, the first one has the family of the control planes' addresses."""),
    Key("cluster.networking.dnsDomain", DNS_NAME.default("cluster.local"), "dns_domain", "DNS domain of the Services."),
    Key("cluster.images", map_with("role_images"), "images", """
        Container images of the control plane and the add-ons.

        Full names, but for `repository` and `mirror`. Defaults are those of the version."""),
    Key("cluster.images.repository", IMAGE.default("registry.k8s.io"), "repository", """
        Where the images of Kubernetes are, unless they are named here. It does not apply to flannel."""),
    Key("cluster.images.mirror", IMAGE, "mirror", """
        Replaces the registry host of every default image, including flannel's: *MIRROR*`/kube-proxy`,
        *MIRROR*`/flannel-io/flannel`. A `repository` other than the default takes precedence for its images.""", since=3),
    Key("cluster.images.etcd", IMAGE, "etcd", "Image of etcd. Its tag must name the version. Another one upgrades the etcd of a member."),
    Key("cluster.images.pause", IMAGE, "pause", "Image of the pod sandbox."),
    Key("cluster.images.coreDNS", IMAGE, "core_dns", "Image of CoreDNS."),
    Key("cluster.images.kubeProxy", IMAGE, "kube_proxy", "Image of kube-proxy."),
    Key("cluster.images.flannel", IMAGE, "flannel", "Image of flannel."),
    Key("cluster.images.flannelCNI", IMAGE, "flannel_cni", "Image of flannel's CNI plugin."),
    Key("cluster.archives", maps("role_archive", 64), "archives", """
        Archives of container images (OCI, or by `docker save`; compressed ones too), which containerd imports
        and pins before kubelet starts. Not with the engine docker."""),
    *source("cluster.archives[]", "source", "Where the archive is."),
    Key("cluster.manifests", maps("role_archive", 64), "manifests", """
        Files with further objects, which a bootstrap puts into the cluster."""),
    *source("cluster.manifests[]", "source", "Where the file is."),
    Key("cluster.addons", map_with("role_addons"), "addons", "What a bootstrap puts into the cluster."),
    Key("cluster.addons.coreDNS", BOOL.default(True), "core_dns", "CoreDNS, the DNS server of the cluster."),
    Key("cluster.addons.kubeProxy", BOOL.default(True), "kube_proxy", "kube-proxy, which forwards to Services."),
    Key("cluster.addons.flannel", BOOL.default(True), "flannel", "flannel, the network of the pods."),
    *CONFIGURATION,
    Key("cluster.keys", KEY_KIND.default("ecdsa-p256"), "keys", "Kind of the keys that are made."),
    Key("cluster.timeouts", map_with("role_timeouts"), "timeouts", "How long to wait for other machines."),
    Key("cluster.timeouts.api", SECONDS.default(600), "api", "Until the API server answers."),
    Key("cluster.timeouts.certificate", SECONDS.default(300), "certificate", "Until the certificate is issued."),
    Key("cluster.timeouts.etcd", SECONDS.default(600), "etcd", "Until etcd answers, or has taken this member."),
    Key("cluster.timeouts.ready", SECONDS.default(900), "ready", """
        Until the node works after an upgrade; then it goes back. Time in which the cluster is away does not count."""),
    Key("cluster.update", map_with("role_update", present=True), "update", """
        The machine asks for its role from time to time. Where that has another version or a higher `generation`, it
        waits for its turn, drains its node and reboots. `{}` is enough. See `update` in promenade(8)."""),
    Key("cluster.update.everyMinutes", number(1, 10080).default(30), "every_minutes", "How often it asks, on average."),
    Key("cluster.update.generation", number(0, 2**31 - 1).default(0), "generation", """
        Raise it to have any other change of the role applied, or to try again what has failed."""),
    Key("cluster.update.onChange", BOOL, "on_change", """
        The machine also reboots for every other change that needs a reboot, without a higher `generation`.""", since=3),
    Key("cluster.update.atOnce", number(1, 1000).default(1), "at_once", """
        How many workers may have a turn at the same time. A control plane always has it alone."""),
    Key("cluster.update.drainSeconds", number(0, 86400).default(300), "drain_seconds", """
        How long the pods may take to leave; then the machine stays as it runs. Before it evicts any pod, it waits up to
        the same time for PodDisruptionBudgets to allow all evictions. With 0 it reboots without a drain,
        whatever PodDisruptionBudgets say."""),
    Key("cluster.update.fleetLock", URL, "fleet_lock", """
        A FleetLock server that gives the turns, in the place of `atOnce`. Default: a ConfigMap of the cluster."""),
    Key("cluster.update.group", DNS_NAME, "group", "The machine's group at that server. Default: `default`."),
    Key("cluster.update.kured", BOOL, "kured", """
        In its turn the machine makes /run/reboot-required, and leaves drain and reboot to kured."""),
    Key("cluster.backup", map_with("role_backup"), "backup", """
        Snapshots of etcd. Each control plane makes its own, checks it by restoring it, and keeps it in
        */var/lib/promenade/etcd/backups*, also where the role does not have this key."""),
    Key("cluster.backup.url", URL_HTTPS, "url", """
        A folder on a server, into which each snapshot is uploaded by PUT as *CLUSTER*`-`*MACHINE*`-`*TIME*`.db`.
        A query is kept. A snapshot has every Secret of the cluster. Default: no upload."""),
    Key("cluster.backup.encrypt", BOOL, "encrypt", """
        Encrypts each snapshot with the site's *pki/backup.key* before the upload, and appends `.enc` to its name.""", since=3),
    Key("cluster.backup.everyHours", number(0, 8760).default(6), "every_hours", "Time between two snapshots; 0: none is made by itself."),
    Key("cluster.backup.keep", number(1, 1000).default(4), "keep", "How many snapshots stay on the machine."),
    Key("cluster.recover", map_with("role_recover"), "recover", """
        Makes etcd anew after it has lost its quorum or its data. All control planes get the same values, and are
        booted in any order. Without `url` and `file` the data are those that the machine `on` has."""),
    Key("cluster.recover.id", number(1, 1000000).required(), "id", """
        Each number works once: give the next recovery a higher one."""),
    Key("cluster.recover.on", HOST_NAME.required(), "on", """
        The control plane that becomes etcd's only member. All others set their data aside and join it."""),
    Key("cluster.recover.url", URL_HTTPS, "url", "Where a snapshot is. Needs `sha256`, and excludes `file`."),
    Key("cluster.recover.sha256", SHA256, "sha256", "The digest of that snapshot."),
    Key("cluster.recover.file", PATH, "file", "A snapshot on the machine `on`, or a copy of etcd's folder *member* there."),
    Key("cluster.recover.force", BOOL, "force", """
        Skips two checks of the restored data: that their CA matches `caCertHashes`, and, on a new disk, that
        their networks match the role's."""),
    Key("cluster.schedulableControlPlanes", BOOL, "schedulable", """
        A control plane registers without its NoSchedule taint, so ordinary pods run on it. For a Node that exists already, use
        `kubectl taint`. `promenade serve` defaults to `true` for a new cluster of one machine.""", since=3),
    Key("cluster.selfHosted", BOOL, "self_hosted", """
        API server, controller manager and scheduler of a control plane run as DaemonSets, which `kubectl` changes. The
        static pods run from each start of kubelet until those serve, and whenever they do not. For Kubernetes 1.22 and later."""),
    Key("cluster.leave", map_with("role_leave", present=True), "leave", """
        Takes the machine out of the cluster that it is in: its member of etcd, its Node, and all keys and data of that
        cluster on its disk. With the action `join` or `bootstrap` it goes on to the role's cluster in the same boot. A
        machine that may not leave boots as the member that it was."""),
    Key("cluster.leave.caCertHash", CA_HASH.required(), "ca_cert_hash", """
        The pin of the cluster that is given up. A machine of any other cluster refuses the role."""),
    Key("cluster.leave.force", BOOL, "force", """
        The machine leaves also where its cluster does not answer, loses its quorum or its endpoint, or ends with it."""),
    Key("cluster.probes", map_with(), None, "Probes of the static pods."),
    Key("cluster.probes.factor", number(1, 100).default(1), "probe_factor", """
        How many times slower the probes are, for slow machines."""),
    Key("cluster.leases", map_with("role_leases"), "leases", """
        Leader election of kube-controller-manager and kube-scheduler, for slow machines. The duration must
        exceed the renew deadline, and that 1.2 times the retry period."""),
    Key("cluster.leases.durationSeconds", SECONDS.default(15), "duration", """
        How long others wait for a leader that does not renew its lease."""),
    Key("cluster.leases.renewDeadlineSeconds", SECONDS.default(10), "renew_deadline", """
        How long the leader tries to renew its lease before it gives up."""),
    Key("cluster.leases.retryPeriodSeconds", SECONDS.default(2), "retry_period", "The pause between two tries."),

    Key("report", map_with("role_report"), "report", "Where events go."),
    Key("report.url", URL, "url", "Takes cloud-init's webhook events by POST."),
    Key("report.syslog", SYSLOG, "syslog", "Syslog server that gets the log of the agent (RFC 5424)."),
    Key("report.phoneHome", URL, "phone_home", """
        Gets the form that cloud-init's phone_home posts, once, when the node is prepared or, on a cloud
        instance, when that has failed: with promenade_result (SUCCESS, FAIL) and promenade_reason in it."""),
    Key("ntp", list_of(ADDRESS_OR_NAME, 8), "ntp", """
        Time servers, which are asked after those of the kernel command line and of DHCP. The time client of the
        installed OS gets them beside its own."""),
]


def part_of_role(path, name):
    """The keys of a role that "defaults" and each machine may have; name is a struct role."""
    return [
        LikeRole(f"{path}.{key}", f"{name}.{key}", key, partial=key not in ("artifacts", "ntp"), listed=False)
        for key in ("checks", "os", "node", "network", "artifacts", "cni", "report", "ntp")
    ]


PORT = number(1, 65535)
SERVE = [
    Key("serve", map_with("cluster_serve"), "serve", """
        Settings of `promenade serve`. A relative *file* is beside the document."""),
    Key("serve.link", LINK_NAME, "link", """
        The link of this host that leads to the machines. Default: the one in whose subnet `address`, `dhcp.range` or a
        control plane is; else the only one that has an IPv4 address and a carrier; else that of the default route."""),
    Key("serve.address", IPV4, "address", "Where the machines reach this host. Default: the link's address."),
    Key("serve.listen", IPV4, "listen", "Where nginx listens, on a host behind address translation. Default: `address`."),
    Key("serve.httpPort", PORT.default(8480), "http_port", "For kernel, initramfs, boot scripts and artifacts."),
    Key("serve.httpsPort", PORT.default(8443), "https_port", "For roles, sealed credentials and events."),
    Key("serve.netboot", BOOL.default(True), "netboot", "With `false`, there is no DHCP, TFTP or netboot image, and only cloud VMs can be provisioned."),
    Key("serve.dhcp", map_with(), None, """
        DHCP. Default: the site's server gives the addresses, and this host adds where to boot from (proxy DHCP)."""),
    Key("serve.dhcp.range", IPV4_RANGE, "range", """
        Addresses that this host gives, for a network without a DHCP server. A machine keeps its address for good."""),
    Key("serve.dhcp.router", IPV4, "router", "The router that goes with `range`. Default: this host."),
    Key("serve.dhcp.dns", list_of(IPV4, 3), "dns", "The name servers that go with `range`. Default: none."),
    Key("serve.dhcp.relayed", list_of(CIDR, 64), "relayed", """
        Further IPv4 subnets, whose routers relay DHCP both to the site's server and to this host."""),
    Key("serve.cmdline", BOOT_WORDS.default("console=tty0 console=ttyS0,115200"), "cmdline", """
        Further words for the netboot kernel."""),
    Key("serve.secureBoot", BOOL, "secure_boot", """
        UEFI machines get Debian's signed shim and GRUB in the place of iPXE, so that they boot with Secure Boot on."""),
    Key("serve.ipxeDrivers", BOOL, "ipxe_drivers", """
        UEFI machines get `ipxe.efi`, which has iPXE's own NIC drivers, instead of `snponly.efi`, which uses the
        firmware's. Try it if a machine hangs or is slow in iPXE."""),
    Key("serve.kernel", TEXT, "kernel", "The *file* of the netboot kernel. Default: the one that came with the program."),
    Key("serve.initramfs", TEXT, "initramfs", "The *file* of its initramfs, from `make initramfs`. Default: likewise."),
    Key("serve.image", TEXT, "image", """
        The image of an OS for blank disks: a *file* or an https URL, in any format that `make image` takes. It becomes
        `os.install.image` of each machine that names neither that nor `os.root` alone. Default: such a machine has
        its OS on a file system with the label `root`."""),
    Key("serve.nodeOS", BOOL, "node_os", "Installs the OS of the package `promenade-node-os`. Excludes `image`."),
    Key("serve.runtime", BOOL.default(None), "runtime", """
        Fetches containerd, runc, crictl and kubectl for the machines that lack them, and kubectl for this host. Default: `true`
        from the time that the site has cloud VMs, uses `nodeOS` or converts an `image` that has no container runtime."""),
    Key("serve.sources", map_with(), None, """
        Where binaries are fetched. Each file has its digest beside it, as *NAME*`.sha256` unless noted."""),
    Key("serve.sources.kubernetes", URL_HTTPS.default("https://dl.k8s.io/release"), "kubernetes_url", f"""
        Has `v`*VERSION*`/bin/linux/{ARCH.go}/kubelet` and `kubectl`."""),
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

CLUSTER = [
    Key("apiVersion", one_of("promenade/v1"), None, "Version of this format."),
    Key("kind", one_of("Cluster"), None, "What the document is."),
    Key("name", DNS_NAME.default("kubernetes"), "name", "Name of the cluster."),
    Key("version", KUBE_VERSION, "version", """
        Flags, files and objects are those of that version. Default: the machines are prepared, and there is no
        cluster."""),
    Key("endpoint", ENDPOINT, "endpoint", """
        Where everybody reaches the API. `promenade render` needs it. Default of `promenade serve`: port 6443 of the
        machine that makes the cluster."""),
    Key("endpoints", list_of(ENDPOINT, 16), "endpoints", """
        Further API servers, which are tried in turn. Default, for control planes: the others that have an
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
        All machines resolve the name of `endpoint` to the `advertiseAddress` of all control planes, so that the cluster needs
        no load balancer: `cluster.controlPlanes` of their roles."""),
    LikeRole("virtualAddress", "shared.virtual_address", "cluster.virtualAddress"),
    LikeRole("selfHosted", "shared.self_hosted", "cluster.selfHosted"),
    LikeRole("schedulableControlPlanes", "shared.schedulable", "cluster.schedulableControlPlanes"),
    LikeRole("probes", "shared", "cluster.probes"),
    LikeRole("leases", "shared.leases", "cluster.leases"),
    LikeRole("exposeCAKeys", "shared.expose_ca_keys", "cluster.exposeCAKeys"),
    Key("credentials", map_with(), None, """
        Where machines get their credentials. Default of `promenade serve`: from there. With `promenade render` they
        are injected without it: as a systemd credential, or as a file by iPXE."""),
    Key("credentials.url", URL_HTTPS.required(), "credentials_url", """
        Where the files that `promenade seal` makes are served. Each role then names its machine's file there."""),
    Key("validity", map_with(), None, "How long what is made stays valid."),
    Key("validity.credentialHours", number(1, 8760).default(24), "credential_hours", """
        How long a worker's credential is valid. The worker must have joined by then; afterwards kubelet
        renews its certificate."""),
    Key("validity.roleDays", number(1, 3650).default(30), "role_days", "How long a signed role is valid."),
    Key("serial", SERIAL, "serial", """
        Serial of all roles. Default: of signed roles the time of rendering, of others none."""),
    *SERVE,
    Key("defaults", map_with(), None, """
        Keys of a role for all machines: `checks`, `os`, `node`, `network`, `artifacts`, `cni`, `report` and
        `ntp`."""),
    Member("", "struct role defaults", "only those keys"),
    *part_of_role("defaults", "defaults"),
    Key("groups", named(WORD, 256, struct="cluster_group"), "groups", """
        Settings that several machines share, by the name of the group.

        A group can also have the keys of `defaults`."""),
    Key("groups[].role", NODE_ROLE, "role", "The `role` of the group's machines."),
    Key("groups[].instances", map_with("cluster_instances", present=True), "instances", """
        Any number of cloud VMs can join as workers of this group, without being listed in `machines`. `{}` is enough.
        `promenade user-data` writes their user-data."""),
    Key("groups[].instances.name", NAME_TEMPLATE, "name", """
        The name of each instance, with a variable that differs between them. Default: *GROUP*`-{instance-id}`."""),
    Member("groups[]", "struct role own", "only the keys of defaults"),
    *part_of_role("groups[]", "own"),
    Key("inventory", TEXT, "inventory", """
        A CSV *file* with more machines, relative to the cluster file. Its columns are `name`, at least one of `mac`, `serial` and
        `uuid`, and optionally `role`, `groups`, `advertiseAddress` and `destroy`."""),
    Key("machines", maps("cluster_machine", 1024), "machines", """
        The machines. One of them creates the cluster: see `bootstrap`. Required without `inventory`.

        A machine can also have the keys of `defaults`. Its settings are merged in this order: `defaults`, its `groups`,
        its own keys. Maps are merged key by key. A list replaces the inherited list, and *KEY*`+` appends to it.
        `null` removes an inherited key. A `disk` is replaced as a whole. `os.root` without `os.install` removes the inherited
        `os.install`, so that the machine keeps its OS."""),
    Key("machines[].name", HOST_NAME.required(), "name", "Host name and Node name; each only once."),
    Key("machines[].role", NODE_ROLE.default("worker"), "role", "What the machine is in the cluster."),
    Key("machines[].groups", list_of(WORD, 16), "groups", "The groups whose settings the machine inherits. A later group wins."),
    Key("machines[].bootstrap", BOOL, "bootstrap", """
        This control plane makes the cluster; the others join it. `promenade render` needs one such machine. Where there
        is none, `promenade serve` takes the first control plane, else the first machine without `role`, and
        remembers it."""),
    LikeRole("machines[].match", "match", "match", "Which machine this is.", required=True),
    Key("machines[].advertiseAddress", ADDRESS, "advertise_address", """
        Where the others reach this control plane. Default: the node's own address."""),
    Member("machines[]", "struct role own", "with what it inherits"),
    LikeRole("machines[].archives", "own.cluster.archives", "cluster.archives", """
        The container images of this machine, instead of those of the whole document."""),
    LikeRole("machines[].leave", "own.cluster.leave", "cluster.leave", """
        With `{}` the machine leaves this cluster. With the `caCertHash` of another one it leaves that, and joins this one.""",
             partial=True),
    *part_of_role("machines[]", "own"),
    Member("", "struct tree tree", "of the whole file; each machine has its merged settings"),
    Member("", "struct strlist warnings", "about the merge and the inventory"),
    Member("", "struct strlist file_names, file_texts", "of the components' and the registries' files"),
]
