# SPDX-License-Identifier: MIT
"""Everything that Promenade stores on a node or in a site directory.

The build turns each row into the macro RECORD_<NAME> and a row for record.c. `make records` writes the same rows to
agent/doc/files.md. A path that ends with a slash is a directory, and its mode is that of the files in it.

A scope names the event at which record_forget() deletes the record:

    MACHINE   the disk turns out to come from another machine
    ROLE      the same, unless the disk holds a control plane
    CLUSTER   the machine leaves its cluster

Records are deleted in the order of the table."""
from typing import NamedTuple


class Row(NamedTuple):
    name: str
    path: str
    mode: int
    format: str
    scopes: str
    text: str


ETC, LIB = "/etc/promenade", "/var/lib/promenade"
PUBLIC, PRIVATE, PROGRAM = 0o644, 0o600, 0o755

NODE = [
    Row("FORMAT", f"{ETC}/format", PUBLIC, "KEY=VALUE", "", "The format version, and the release that last changed the disk."),
    Row("SERIAL", f"{ETC}/serial", PRIVATE, "one value", "MACHINE", "The highest role serial that the machine has accepted."),
    Row("PROOF", f"{ETC}/proof", PRIVATE, "lines", "MACHINE",
        "Proof that this machine was given the last good role: its signature, and an HMAC by the TPM."),
    Row("ROLE", f"{ETC}/role.yaml", PRIVATE, "YAML", "ROLE", "The last good role. It marks the OS as prepared."),
    Row("ROLE_REVISION", f"{ETC}/site-revision", PUBLIC, "one value", "ROLE CLUSTER",
        "The [revision of the site](design.md#site-revisions) from which the last good role came."),
    Row("WORKER", f"{ETC}/cluster", PUBLIC, "KEY=VALUE", "CLUSTER", "The machine has joined as a worker, with these settings."),
    Row("CONTROL_PLANE", f"{ETC}/control-plane", PUBLIC, "KEY=VALUE", "CLUSTER", "The machine has joined as a control plane."),
    Row("BOOTSTRAP", f"{ETC}/bootstrap", PUBLIC, "KEY=VALUE", "CLUSTER", "The machine has bootstrapped the cluster."),
    Row("GENESIS", f"{ETC}/genesis", PUBLIC, "KEY=VALUE", "CLUSTER",
        "The name of `bootstrap` in format 1: either that record or a link to it."),
    Row("PROMOTE", f"{ETC}/promote", PUBLIC, "KEY=VALUE", "CLUSTER", "The etcd learner that is waiting to be promoted."),
    Row("MOVE", f"{ETC}/move", PUBLIC, "KEY=VALUE", "CLUSTER",
        "The previous addresses of a control plane, until its move to a new address is finished."),
    Row("UPGRADE", f"{ETC}/upgrade", PUBLIC, "KEY=VALUE", "ROLE CLUSTER", "The state of an [upgrade](upgrades.md#upgrades)."),
    Row("TURN", f"{ETC}/turn", PRIVATE, "JSON", "ROLE CLUSTER", "The state of the machine's [reboot lock](upgrades.md#updates)."),
    Row("RECOVERED", f"{ETC}/recovered", PUBLIC, "one value", "CLUSTER",
        "The last [recovery](etcd.md#recovery) that this control plane took part in."),
    Row("ROLE_OF_VERSION", f"{ETC}/role-of-version.yaml", PRIVATE, "YAML", "ROLE CLUSTER",
        "The role of the installed Kubernetes version, while the last good role asks for another version."),
    Row("ROLE_OF_BOOT", f"{ETC}/role-of-boot.yaml", PRIVATE, "YAML", "ROLE CLUSTER",
        "After a live change: the role of the last netboot, for the keys that only a netboot applies."),
    Row("LIVE", f"{ETC}/live-change", PRIVATE, "JSON", "ROLE CLUSTER", "The role of an unfinished [live change](upgrades.md#live-changes)."),
    Row("INTERRUPTIONS", f"{ETC}/interruptions", PUBLIC, "one value", "ROLE CLUSTER", "How often a live change has been interrupted."),
    Row("LEAVING", f"{ETC}/leaving", PUBLIC, "one value", "", "The CA pin of the cluster whose files are being deleted."),
    Row("LEFT", f"{ETC}/left", PUBLIC, "one value", "", "The CA pin of the cluster that the machine last left."),
    Row("INSTANCE", f"{ETC}/instance", PUBLIC, "one value", "", "On a cloud VM: the instance that was prepared."),
    Row("DISK_OWNER", f"{ETC}/disk-owner", PRIVATE, "KEY=VALUE", "",
        "On a cloud VM: the instance ID, system UUID and machine ID with which this disk last booted."),
    Row("CLONED", f"{ETC}/cloned-from", PRIVATE, "KEY=VALUE", "", "On a clone: the previous `disk-owner`, until the new instance is prepared."),
    Row("LEFT_KERNEL", f"{ETC}/left-kernel", PUBLIC, "one value", "", "On a cloud VM: the kernel that a reboot was meant to replace."),
    Row("INSTALL", f"{ETC}/install/", PUBLIC, "one value each", "",
        "The steps that have run once [after the OS was installed](install.md#what-is-written), with the disk's GUID, "
        "and the digest of the installed image."),
    Row("SLOT", f"{ETC}/slot", PRIVATE, "KEY=VALUE", "", "Which slot of the node OS this is, and the ID of its [slot state](node-os.md#slot-state)."),
    Row("OS_UPDATE", f"{ETC}/os-update", PUBLIC, "presence", "", "An OS update is in progress or has failed. It has one line if the machine was not in a cluster before."),
    Row("SLOT_STAMPS", f"{ETC}/artifacts/", PUBLIC, "lines", "", "After an OS update: the stamps of the artifacts in this slot."),
    Row("DISKS", f"{ETC}/disks", PUBLIC, "lines", "", "The data disks and raw disks, and where they are connected."),
    Row("MADE", f"{ETC}/made", PRIVATE, "lines", "",
        "The files that roles have created or changed, with their digests. The `leftovers` step reverts only these."),
    Row("MADE_COPY", f"{ETC}/made.v2", PRIVATE, "lines", "",
        "A copy of `made`. Earlier releases drop the lines about files that the OS already had, and do not revert those "
        "changes. This release restores the lines from the copy."),
    Row("WRITTEN", f"{ETC}/written/", PRIVATE, "copies", "", "The content written over OS files, to detect your later edits."),
    Row("NETWORK", f"{ETC}/network/", PRIVATE, "lines, copies", "",
        "The previous network configuration while a new one is on trial. `refused` and `tried` describe one that was rolled back."),
    Row("SOURCE", f"{ETC}/source/", PRIVATE, "lines, PEM", "", "The role's URLs, the boot loader's parameters and a copy of the policy, for `promenade update`."),
    Row("SECRETS", f"{ETC}/secrets/", PRIVATE, "copies", "CLUSTER", "The role's sealed files and registry passwords, by their IDs."),
    Row("EVENTS_CA", f"{ETC}/ca.pem", PUBLIC, "PEM", "", "The CAs of the server that receives events."),
    Row("IMPORT_IMAGES", f"{ETC}/import-images", PROGRAM, "shell", "", "The script of `promenade-images.service`."),
    Row("SET_SYSCTLS", f"{ETC}/set-sysctls", PROGRAM, "shell", "", "The script of `promenade-sysctl.service`."),
    Row("JOURNAL", f"{LIB}/journal", PRIVATE, "lines", "", "The journal of the boots that changed something."),
    Row("REASON", f"{LIB}/reason", PRIVATE, "one value", "", "On a cloud VM: why the instance is not prepared."),
    Row("STAMPS", f"{LIB}/artifacts/", PUBLIC, "lines", "", "A stamp for each artifact, so that it is not fetched again."),
    Row("KUBELET_IMAGE", f"{LIB}/kubelet-image", PUBLIC, "lines", "", "The image from which kubelet was extracted."),
    Row("IMAGES", f"{LIB}/images/", PUBLIC, "archives", "", "The role's container images, and a list of them."),
    Row("BOOTSTRAP_WORK", f"{LIB}/bootstrap/", PRIVATE, "binaries", "", "The working directory of a bootstrap."),
    Row("UPGRADE_COPY", f"{LIB}/upgrade/", PRIVATE, "copies", "ROLE CLUSTER", "The files that an upgrade replaced, for a rollback."),
    Row("NEXT_BOOT", f"{LIB}/next-boot/", PRIVATE, "downloads, GRUB script", "",
        "The netboot image, the OS image and GRUB's one-time entry for [a reboot](upgrades.md#reboots), until the update has ended."),
    Row("NO_KEXEC", f"{LIB}/no-kexec", PUBLIC, "one value", "MACHINE", "Why kexec has failed on this machine, which then uses its firmware."),
    Row("ETCD", f"{LIB}/etcd/", PRIVATE, "snapshots", "CLUSTER",
        "[Backups](etcd.md#backups) of etcd, and the binaries that restore them."),
    Row("LOGS", "/var/log/promenade/", PRIVATE, "text", "", "The output of the etcd and kube-apiserver processes that the agent ran."),
    Row("PARKED", "/etc/kubernetes/parked/", PRIVATE, "YAML", "", "etcd's static pod, while its member rejoins the cluster."),
    # vfat rejects a chmod that clears the execute bits.
    Row("KEXEC", "/boot/promenade-kexec", PROGRAM, "lines", "",
        "Which machine starts [the OS's own kernel](boot.md#the-oss-own-kernel), and whether that kernel failed to boot."),
]

# Relative to etcd's data directory, which etcd's static pod names.
ETCD_DATA = [
    Row("JOIN_MARKER", "promenade-join", PUBLIC, "KEY=VALUE", "", "The data belongs to a join that is not finished."),
    Row("BOOTSTRAP_MARKER", "promenade-bootstrap", PUBLIC, "KEY=VALUE", "", "The data belongs to a bootstrap that is not finished."),
    Row("RECOVERED_MARKER", "promenade-recovered", PUBLIC, "one value", "", "In `member/`: the recovery that produced the data."),
    Row("ETCD_ASIDE", "promenade/", PRIVATE, "copies", "", "In `aside/`: the last three sets of data that the agent has replaced."),
]

SITE = [
    Row("SITE_FORMAT", "promenade-format", PUBLIC, "KEY=VALUE", "", "The format version, and the release that last wrote the directory."),
    Row("SITE_IGNORE", ".gitignore", PUBLIC, "lines", "", "Keeps the secrets out of Git."),
    Row("SITE_PKI", "pki/", PRIVATE, "PEM", "", "The cluster's CAs and its service account key. They are never generated again."),
    Row("SITE_DEFAULTS", "pki/defaults", PRIVATE, "presence", "", "`encryption`, `audit` and `addons.follow` default to `true`."),
    Row("SITE_ENCRYPTION_KEY", "pki/encryption.key", PRIVATE, "lines", "", "The keys that encrypt Secrets in etcd. The first is the current one."),
    Row("SITE_BACKUP_KEY", "pki/backup.key", PRIVATE, "lines", "", "The keys that encrypt uploaded backups. The first is the current one."),
    Row("SITE_KEYS_ISSUED", "keys-issued", PUBLIC, "lines", "", "The digests of the keys that roles have used, so that a lost key is noticed."),
    Row("SITE_SECRETS", "secrets/", PUBLIC, "sealed", "", "From `promenade render`: the files that are sealed to the control planes."),
    Row("SITE_BMC", "bmc/", PRIVATE, "JSON", "", "For each BMC: its keys, its machine's identity and power state, and short digests of logins. `reported.json` has the identity that each machine has reported."),
    Row("SITE_BMC_NOTES", "bmc/machines.json", PRIVATE, "JSON", "", "Which machines with a BMC are prepared, and which disk `bmc.eraseOnce` has approved."),
    Row("SITE_ERASE", "erase.json", PRIVATE, "JSON", "", "For each machine, the disk hashes that were approved with `erase` in the terminal."),
    Row("SITE_ARCHITECTURES", "architectures.json", PRIVATE, "JSON", "", "The CPU architectures with which each machine or group has asked for its role."),
    Row("SITE_ADDONS", "addons/", PRIVATE, "various", "", "Downloaded manifests and charts, the rendered charts, and Helm."),
    Row("SITE_REGISTRIES", "registries/", PRIVATE, "various", "", "`registries`, in the formats of skopeo and Helm."),
    Row("SITE_SNAPSHOT", "served.json", PRIVATE, "JSON", "", "The cluster file as it was last served, for `promenade plan`."),
    Row("SITE_SUBNET", "cluster-subnet", PUBLIC, "one value", "", "The boot server's address and prefix length when a control plane was last in its subnet."),
    Row("SITE_VERSION", "cluster-version", PUBLIC, "one value", "", "The minor version of Kubernetes that all control planes were last known to run."),
    Row("SITE_REVISIONS", "revisions.json", PRIVATE, "JSON", "", "The recent revisions of each role."),
    Row("SITE_ROLLOUTS", "rollouts.json", PRIVATE, "JSON", "", "The recent rollouts, for the status page."),
    Row("SITE_NODE_CHANGES", "node-changes.json", PRIVATE, "JSON", "", "Changed labels and taints that the Nodes do not have yet."),
    Row("SITE_APPLIED", "applied.json", PRIVATE, "JSON", "", "The revision that each machine last applied."),
    Row("SITE_PKI_STAGE", "pki.new/", PRIVATE, "PEM", "", "New CAs, until all of them are written."),
    Row("SITE_ADMIN", "admin.conf", PRIVATE, "kubeconfig", "", "The administrator's kubeconfig."),
    Row("SITE_CREDENTIALS", "credentials/", PRIVATE, "PEM, JSON", "",
        "Each machine's credential. `serve` renews a worker's credential before it expires."),
    Row("SITE_ROLES", "roles/", PUBLIC, "YAML", "", "Each machine's role, and its signature."),
    Row("SITE_SCHEMA", "schema/", PUBLIC, "YAML", "",
        "In `N/roles/`: the roles for running agents [of earlier releases](how-to/upgrade-promenade.md)."),
    Row("SITE_REVIEW", "review/", PUBLIC, "YAML", "", "The static pods and objects that the machines will create."),
    Row("SITE_CLUSTER", "cluster-exists", PUBLIC, "presence", "", "[The cluster exists](serve.md#no-second-cluster), so no role bootstraps it."),
    Row("SITE_OTHER_CLUSTER", "other-cluster", PUBLIC, "line, PEM", "",
        "The URL at which a cluster with another CA has answered, and the site's own CA at that time."),
    Row("SITE_NEW_CLUSTER", "new-cluster", PUBLIC, "presence", "", "`serve --new-cluster` has allowed the site to create its cluster regardless."),
    Row("SITE_FIRST", "bootstrap", PUBLIC, "one line", "", "The machine that bootstraps the cluster, and its address."),
    Row("SITE_RELEASED", "released/", PRIVATE, "one line each", "", "The key of each machine that has received its credential."),
    Row("SITE_TOKENS", "enrollment/tokens/", PRIVATE, "one value each", "", "The token in the user-data of each group or cloud worker."),
    Row("SITE_INSTANCES", "enrollment/instances/", PRIVATE, "KEY=VALUE", "", "For each enrolled name: its group, its key and the time."),
    Row("SITE_SEAL_OUT", "sealed/", PUBLIC, "sealed", "", "The default output of `promenade seal`."),
    Row("SITE_ARTIFACTS", "artifacts/", PUBLIC, "downloads", "", "kubelet, CNI plugins and images, pinned by `SHA256SUMS`."),
    Row("SITE_RUNTIME", "artifacts/runtime", PUBLIC, "lines", "",
        "The site serves the container runtime. Each line is the default URL of one component, pinned when the site first served it."),
    Row("SITE_KUBECTL", "kubectl", PROGRAM, "shell", "", "Runs kubectl with `admin.conf`."),
    Row("SITE_POLICY", "policy/", PUBLIC, "PEM, lines", "", "The machines' trust policy."),
    Row("SITE_PASSWORD", "page-password", PRIVATE, "one value", "", "The password of [the status page](page.md)."),
    Row("SITE_SERVE", "serve/", PUBLIC, "various", "",
        "The configuration and logs of nginx and dnsmasq. They serve `tftp`, `www`, `https` and `page`."),
    Row("SITE_TLS", "serve/tls/", PRIVATE, "PEM", "", "The boot server's CA and certificate."),
    Row("SITE_SEALED", "serve/https/sealed/", PUBLIC, "sealed", "", "The credentials, each sealed to its machine."),
    Row("SITE_SERVED_SECRETS", "serve/https/secrets/", PUBLIC, "sealed", "", "The files that are sealed to the control planes."),
    Row("SITE_HISTORY", "serve/https/history", PUBLIC, "KEY=VALUE", "", "The [revisions of the site](design.md#site-revisions)."),
    Row("SITE_LIVE_POLICY", "serve/https/policy.json", PUBLIC, "JSON", "", "The policy, for running machines."),
    Row("SITE_OUTDATED", "serve/https/outdated", PUBLIC, "presence", "", "The site is older than its cluster, so running machines get no role."),
    Row("SITE_ANSWERS", "serve/https/enroll/", PUBLIC, "sealed, text", "", "Responses to enrollment requests, until they are fetched."),
    Row("SITE_AGENTS", "serve/www/agent/", PUBLIC, "binaries", "", "Every agent binary that user-data has referred to, by its SHA-256."),
    Row("SITE_VIEW", "serve/page/rack/rack.json", PUBLIC, "JSON", "", "The status page's data."),
    Row("SITE_CHECKPOINT", "serve/checkpoint.jsonl", PRIVATE, "JSON lines", "",
        "The state of the machines at a position in the log, from which a restart continues. It is ignored if it is damaged."),
    Row("SITE_LOCK", "serve/lock", PRIVATE, "empty", "", "Locked by the process that serves the directory."),
    Row("SITE_LOG", "serve/machines.jsonl", PRIVATE, "JSON lines", "",
        "Every request and event of a machine; lines with `dhcp` are requests to dnsmasq. The terminal and the status page are built from it."),
]
