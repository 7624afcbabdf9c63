# SPDX-License-Identifier: MIT
"""What real kubeadm and real kubelet leave on a machine that joins: what the agent is compared with.

The joining machine is a folder that kubeadm and kubelet see as their root (kubeadm --rootfs, chroot), so
paths in the files are the ones of a real node. kubelet asks the container engine who it is before it asks
for a certificate: Debian 13's containerd answers. It runs no pods: hosts that have no cgroups to give
away are good enough."""
import contextlib
import json
import shutil
import subprocess

import debian
import lab
from testrig import commands, namespace, wait, x509
from testrig.x509 import openssl

# $1 root, then the command. The mounts end with the namespace. kubelet looks for the mount that its folder
# is on.
IN_ROOT = """
set -e
root=$1
shift
mount --bind "$root" "$root"
for name in proc sys dev; do mkdir -p "$root/$name"; mount --rbind "/$name" "$root/$name"; done
exec chroot "$root" "$@"
"""
CONF = "etc/kubernetes/kubelet.conf"
CURRENT = "var/lib/kubelet/pki/kubelet-client-current.pem"


def make_root(root, programs):
    """A root with the programs, and what kubelet reads besides."""
    for name in ("usr/bin", "etc", "var/lib/kubelet", "run", "tmp"):
        (root / name).mkdir(parents=True, exist_ok=True)
    for program in ("kubeadm", "kubelet"):
        shutil.copy(programs / program, root / "usr/bin" / program)
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (root / "etc/passwd").write_text("root:x:0:0:root:/root:/bin/sh\n")
    (root / "etc/machine-id").write_text("0123456789abcdef0123456789abcdef\n")


def kubeadm_join(cluster, root, name, watch=None):
    """kubeadm's phase kubelet-start in ROOT (make_root()): discovery, kubelet's configuration,
    bootstrap-kubelet.conf. watch is called with the process, which becomes kubeadm itself."""
    command = [*namespace.new("mount"), "sh", "-c", IN_ROOT, "sh", root, "/usr/bin/kubeadm", "join", "phase",
               "kubelet-start", cluster.local_endpoint.removeprefix("https://"), "--token", cluster.token,
               "--discovery-token-ca-cert-hash", x509.pin(cluster.pki / "ca.crt"), "--node-name", name,
               "--cri-socket", "unix:///run/containerd/containerd.sock"]
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, env=lab.KUBEADM_ENV)
    if watch:
        watch(process)
    said = process.communicate(timeout=120)[0]
    if process.returncode:
        raise lab.LabError(f"kubeadm join phase kubelet-start: {said[-4000:]}")


def kubelet_flags(root, name):
    """Flags of kubeadm's drop-in for kubelet.service."""
    written = (root / "var/lib/kubelet/kubeadm-flags.env").read_text()
    extra = written.partition('"')[2].rpartition('"')[0].split()
    return ["--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf", f"--kubeconfig=/{CONF}",
            "--config=/var/lib/kubelet/config.yaml", f"--hostname-override={name}", *extra]


# Everything that containerd touches, below $root; kubelet sees the socket in its usual place.
CONTAINERD = """version = 2
root = "{root}/var/lib/containerd"
state = "{root}/run/containerd"
[grpc]
address = "{root}/run/containerd/containerd.sock"
[plugins."io.containerd.internal.v1.opt"]
path = "{root}/opt/containerd"
[plugins."io.containerd.nri.v1.nri"]
disable = true
"""


@contextlib.contextmanager
def container_engine(root, limit=60):
    """containerd for the machine in ROOT."""
    program = debian.package("trixie", "containerd") / "usr/bin/containerd"
    config, log = root / "containerd.toml", root / "containerd.log"
    config.write_text(CONTAINERD.format(root=root))
    log.unlink(missing_ok=True)
    process = commands.start(program, "--config", config, log=log)
    try:
        wait.until(lambda: f"containerd starts: {lab.tail(log)}",
                   lambda: b"containerd successfully booted" in log.read_bytes(), limit, process=process)
        yield
    finally:
        process.kill()
        process.wait()


# kubelet would refuse a host with cgroup v1, and would make cgroups where we may not.
HERE_ONLY = "failCgroupV1: false\ncgroupsPerQOS: false\nenforceNodeAllocatable: []\n"


@contextlib.contextmanager
def kubelet(root, name):
    """Real kubelet in ROOT, by the files that are there. Gives a function that waits until something has
    happened."""
    config, log = root / "var/lib/kubelet/config.yaml", root / "kubelet.log"
    original = config.read_text()
    config.write_text(original + HERE_ONLY)
    with log.open("wb") as out:
        command = [*namespace.new("mount"), "--fork", "--kill-child", "sh", "-c", IN_ROOT, "sh", root,
                   "/usr/bin/kubelet", *kubelet_flags(root, name)]
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                                   preexec_fn=lab.die_with_parent)

    def until(what, happened, limit=180):
        wait.until(lambda: f"kubelet: {what}: {lab.tail(log, 30)}", happened, limit, process=process, pause=0.1)
    try:
        yield until
    finally:
        process.kill()
        process.wait()
        config.write_text(original)


def has_certificate(root):
    return (root / CONF).exists() and (root / CURRENT).is_symlink()


def kubelet_bootstrap(root, name):
    """Real kubelet in ROOT until it has its certificate: what tests/bench measures."""
    with kubelet(root, name) as until:
        until("certificate", lambda: has_certificate(root))


def join_worker(cluster, root, name):
    """All of it; returns the CertificateSigningRequest that kubelet made, and its Node, as the API server
    has them."""
    make_root(root, cluster.bin)
    kubeadm_join(cluster, root, name)
    with container_engine(root), kubelet(root, name) as until:
        until("certificate", lambda: has_certificate(root))
        until("Node", lambda: cluster.request(f"/api/v1/nodes/{name}")[0] == 200)
    node = cluster.objects("node", name)
    for row in cluster.objects("csr")["items"]:
        if subject_of_request(row["spec"]["request"]).endswith(f"CN = system:node:{name}"):
            return row, node
    raise lab.LabError(f"no request of {name} among {json.dumps(cluster.objects('csr'))[:2000]}")


# OpenSSL's view of what they made


def subject_of_request(encoded):
    """Subject of a CSR as the API has it (base64 of PEM): "O = system:nodes, CN = ..."."""
    pem = subprocess.run(["base64", "-d"], input=encoded, capture_output=True, text=True, check=True).stdout
    return openssl("req", "-noout", "-subject", text=pem).strip().removeprefix("subject=").strip()


def text_of_request(encoded):
    pem = subprocess.run(["base64", "-d"], input=encoded, capture_output=True, text=True, check=True).stdout
    return openssl("req", "-noout", "-text", text=pem)
