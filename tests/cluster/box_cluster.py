# SPDX-License-Identifier: MIT
"""Two ways from the blank disks of boxes.py to a cluster: Promenade, and the usual way with dd and kubeadm.
Both use the same OS image, binaries, container images and pod network. One machine is set up after the other."""
import contextlib
import json
import os
import shutil

import yaml
from boxes import SERVER, Api, Box, address_of, cloud_lab
from testrig import TOP, os_tree
from testrig.commands import run

TOKEN = "abcdef.0123456789abcdef"
FLANNEL = ("namespace/kube-flannel", "clusterrole/flannel", "clusterrolebinding/flannel", "serviceaccount/flannel", "configmap/kube-flannel-cfg",
           "daemonset/kube-flannel-ds")
# What cloud-init's growpart does. The root partition cannot grow, so the binaries go to /var.
GROW = "sfdisk -q --relocate gpt-bak-std $0; echo ,+ | sfdisk -q -N5 $0; partx -a $0 2>/dev/null || partx -u $0"
PREPARE = """mkdir -p /var/opt/cni/bin /var/local/bin; ln -s /var/opt/cni /opt; rmdir /usr/local/bin; ln -s /var/local/bin /usr/local
echo 1 >/proc/sys/net/ipv4/ip_forward"""
CONTAINERD = """version = 3
[plugins."io.containerd.cri.v1.images".pinned_images]
sandbox = "{pause}"
[plugins."io.containerd.cri.v1.runtime".containerd.runtimes.runc.options]
SystemdCgroup = true
"""


@contextlib.contextmanager
def blank_boxes(site, *names):
    with contextlib.ExitStack() as stack:
        boxes = [stack.enter_context(contextlib.closing(Box(site, name))) for name in names]
        os.sync()
        yield boxes


def by_promenade(site, boxes):
    """The first machine is the control plane. Returns the administrator's kubeconfig."""
    site.serve()
    api = Api(site.lab / "admin.conf")
    for box in boxes:
        box.netboot()
        box.mount()
        box.start()
        box.until("OS and containerd", lambda box=box: box.has("run/containerd/containerd.sock"))
        box.until("container images", lambda box=box: box.has("sys/fs/cgroup/system.slice/kubelet.service"))
        if box.name == "cp":
            box.until("control plane", lambda: api.get("/api/v1/namespaces/default"))
        box.await_ready(api)
    return api.kubeconfig


def read_pod_network(control_plane):
    """The objects of flannel, ready for another cluster."""
    network = json.loads(control_plane.call(f"kubectl --kubeconfig /etc/kubernetes/admin.conf -nkube-flannel get -ojson {' '.join(FLANNEL)}"))
    for one in network["items"]:
        one["metadata"] = {key: value for key, value in one["metadata"].items() if key in ("name", "namespace", "labels")}
        one.pop("status", None)
    return network


def unit_text(name):
    text = (TOP / "agent/units/files" / name).read_text()
    return text.replace("@binary@", "/usr/local/bin/kubelet").replace("@extra_args_file@", "/etc/default/kubelet")


def kubeadm_config(site, name):
    node = {"name": name, "taints": [], "kubeletExtraArgs": [{"name": key, "value": value} for key, value in cloud_lab.KUBELET.items()]}
    kubeadm = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
    if name != "cp":
        return [{**kubeadm, "kind": "JoinConfiguration", "nodeRegistration": node, "discovery": {"bootstrapToken": {
            "token": TOKEN, "apiServerEndpoint": f"{address_of('cp')}:6443", "unsafeSkipCAVerification": True}}}]
    return [{**kubeadm, "kind": "InitConfiguration", "nodeRegistration": node, "bootstrapTokens": [{"token": TOKEN}]},
            {**kubeadm, "kind": "ClusterConfiguration", "kubernetesVersion": site.version, "encryptionAlgorithm": "ECDSA-P256",
             "networking": {"podSubnet": "10.244.0.0/16"}},
            {"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "conntrack": {"maxPerCore": 0}}]


def fetch_binaries(role):
    """A script that downloads the role's binaries and kubeadm in parallel. It verifies nothing."""
    runtime, tools = role["node"]["runtime"], "/usr/local/bin"
    files = {"kubelet": role["artifacts"][0]["url"], "runc": runtime["runc"]["url"], "kubeadm": f"http://{SERVER}:8480/kubeadm",
             **({"kubectl": runtime["kubectl"]["url"]} if "kubectl" in runtime else {})}
    archives = {f"{tools} --strip-components=1": runtime["containerd"]["url"], tools: runtime["crictl"]["url"], "/opt/cni/bin": role["cni"]["plugins"][0]["url"]}
    jobs = [*(f"busybox wget -qO {tools}/{name} {url}" for name, url in files.items()), *(f"busybox wget -qO- {url} | tar -xzC {path}" for path, url in archives.items())]
    return " & ".join(jobs) + f" & wait; chmod +x {tools}/*"


def install_by_hand(box, role, network):
    """The role only supplies the URLs."""
    box.power_on()  # a rescue system
    run("sh", "-ec", f"curl -sSf --noproxy '*' {role['os']['install']['image']['url']} | zstd -dc |"
                     f"dd of=$0 bs=4M iflag=fullblock conv=sparse,fsync status=none; {GROW}", box.disk.loop)
    box.grow()
    box.mount()
    os_tree.write(box.root, {
        "etc/hostname": box.name, "etc/hosts": f"127.0.0.1 localhost\n127.0.1.1 {box.name}\n",
        "etc/systemd/network/eth0.network": "[Match]\nName=eth0\n[Network]\nDHCP=ipv4\n",
        "etc/containerd/config.toml": CONTAINERD.format(pause=box.site.pause),
        **{f"etc/systemd/system/{name}": unit_text(name) for name in ("containerd.service", "kubelet.service")},
        "etc/systemd/system/kubelet.service.d/10-kubeadm.conf": unit_text("kubelet-kubeadm.conf"),
        "root/kubeadm.yaml": yaml.safe_dump_all(kubeadm_config(box.site, box.name)), "root/flannel.json": json.dumps(network)})
    box.power_on()
    box.start()
    box.until("OS and containerd", lambda: box.has("run/systemd/netif/leases/2"))
    box.call(f"{PREPARE}; {fetch_binaries(role)}; systemctl start containerd")
    box.mark("downloads")
    box.call("; ".join(f"busybox wget -qO- {archive['url']} | ctr -n k8s.io images import -" for archive in role["cluster"]["archives"]))
    box.mark("container images")


def by_kubeadm(site, boxes, network):
    """Like by_promenade(), whose server must still run."""
    shutil.copy(site.programs / "kubeadm", site.lab / "serve/www")
    os.sync()
    api = Api(boxes[0].root / "etc/kubernetes/admin.conf")
    for box in boxes:
        install_by_hand(box, yaml.safe_load((site.lab / f"roles/{box.name}.yaml").read_text()), network)
        # The preflight checks would reject the host's kernel.
        box.call(f"kubeadm {'init' if box.name == 'cp' else 'join'} --config /root/kubeadm.yaml --skip-phases=preflight")
        if box.name == "cp":
            box.call("kubectl --kubeconfig /etc/kubernetes/admin.conf apply -f /root/flannel.json")
        box.mark("control plane" if box.name == "cp" else "bootstrap or join")
        box.await_ready(api)
    return api.kubeconfig
