# SPDX-License-Identifier: MIT
"""Ten kubeadm configurations go through `promenade convert` and `render`, and must give kubeadm's static pods."""
import pathlib
import re
import tempfile
import unittest

import images
import lab
import yaml
from fleet import AGENT
from testrig.commands import run


def args(*pairs):
    return [dict(zip(("name", "value"), pair.split("=", 1), strict=True)) for pair in pairs]


def volume(name, host, inside, **more):
    return {"name": name, "hostPath": host, "mountPath": inside, **more}


CONFIGURATIONS = {
    "oidc": {"apiServer": {"certSANs": ["a.example"], "extraArgs": args(
        "oidc-issuer-url=https://a.example", "oidc-username-prefix=oidc:", "oidc-required-claim=a=1", "oidc-required-claim=b=2")}},
    "audit": {"apiServer": {"extraArgs": args("audit-log-path=/log/a", "audit-log-maxage=007", "audit-policy-file=/policy"), "extraVolumes": [
        volume("log", "/var/log/api", "/log", pathType="DirectoryOrCreate"), volume("policy", "/etc/policy", "/policy", readOnly=True, pathType="File")]}},
    "replaced defaults": {"apiServer": {"extraArgs": args("enable-admission-plugins=NodeRestriction,AlwaysPullImages", "authorization-mode=Node,RBAC,Webhook",
                                                          "service-account-issuer=https://a.example", "service-account-issuer=https://b.example")}},
    "structured authorization": {"apiServer": {"extraArgs": args("authorization-config=/etc/kubernetes/pki/authz.yaml", "goaway-chance=0.001")}},
    "metrics": {"controllerManager": {"extraArgs": args("bind-address=0.0.0.0")}, "scheduler": {"extraArgs": args("bind-address=0.0.0.0", "profiling=false")},
                "etcd": {"local": {"extraArgs": args("listen-metrics-urls=http://0.0.0.0:2381")}}},
    "etcd": {"etcd": {"local": {"imageRepository": "mirror.example", "imageTag": "3.7.1-0", "extraEnvs": args("GOGC=50"),
                                "extraArgs": args("quota-backend-bytes=8589934592", "snapshot-count=5000")}}},
    "variables": {"apiServer": {"extraEnvs": [*args("HTTPS_PROXY=http://a.example:3128", "A=on"),
                                              {"name": "IP", "valueFrom": {"fieldRef": {"apiVersion": "v1", "fieldPath": "status.podIP"}}}]}},
    "dual stack": {"networking": {"podSubnet": "10.32.0.0/16,fd00:2::/104", "serviceSubnet": "10.64.0.0/16,fd00:1::/108", "dnsDomain": "lab.local"},
                   "controllerManager": {"extraArgs": args("node-cidr-mask-size-ipv4=26", "node-cidr-mask-size-ipv6=120")}},
    "IPv6": {"networking": {"podSubnet": "fd00:2::/56", "serviceSubnet": "fd00:1::/108"}, "apiServer": {"extraArgs": args("bind-address=::")}},
    "cloud": {"clusterName": "lab", "imageRepository": "mirror.example/k8s", "scheduler": {"extraVolumes": [volume("own", "/a", "/b")]},
              "controllerManager": {"extraArgs": args("cloud-provider=external", "controllers=*,-ttl", "cluster-signing-key-file="),
                                    "extraVolumes": [volume("ca-certs", "/opt/certs", "/etc/ssl/certs", readOnly=True)]}},
}


def comparable(path):
    """Without the order of different flags, the CA directories of this host, and the probes' host, which kubeadm sets to a wildcard."""
    spec = yaml.safe_load(path.read_text())["spec"]
    container = spec["containers"][0]
    container["command"].sort(key=lambda word: word.partition("=")[0])
    for holder, key in ((spec, "volumes"), (container, "volumeMounts"), (container, "env")):
        holder[key] = {one["name"]: one for one in holder.get(key, []) if not re.match("etc-|usr-", one["name"])}
    for key in container:
        if key.endswith("Probe") and re.search(r"0\.0\.0\.0|=::'", str(container["command"])):
            container[key]["httpGet"].pop("host", None)
    return spec


class Conversion(unittest.TestCase):
    maxDiff = None

    def test_static_pods_equal_kubeadms(self):
        programs, api = lab.binaries(), {"apiVersion": "kubeadm.k8s.io/v1beta4"}
        for name, keys in CONFIGURATIONS.items():
            with self.subTest(name), tempfile.TemporaryDirectory() as folder:
                work, address = pathlib.Path(folder), "2001:db8::10" if name == "IPv6" else "192.0.2.10"
                (work / "kubeadm.yaml").write_text(yaml.safe_dump_all([
                    {**api, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": address}, "nodeRegistration": {"name": "cp1"}},
                    {**api, "kind": "ClusterConfiguration", "kubernetesVersion": images.kubeadm_version(programs), "controlPlaneEndpoint": "api.example",
                     "networking": {"podSubnet": "10.244.0.0/16"}, **keys}]))
                for phase in (("control-plane", "all"), ("etcd", "local")):
                    run(programs / "kubeadm", "init", "phase", *phase, "--config", work / "kubeadm.yaml", "--dry-run",
                        env={**lab.KUBEADM_ENV, "KUBEADM_INIT_DRYRUN_DIR": folder})
                (work / "lab.yaml").write_text(run(AGENT, "convert", work / "kubeadm.yaml").replace("machines: []", (
                    f"encryption: false\naudit: false\nmachines: [{{name: cp1, role: control-plane, bootstrap: true, match: {{serial: a}}, advertiseAddress: '{address}'}}]")))
                run(AGENT, "render", "--cluster", work / "lab.yaml", "--out", work / "out")
                for pod in lab.COMPONENTS:
                    self.assertEqual(comparable(work / f"out/review/cp1/etc/kubernetes/manifests/{pod}.yaml"), comparable(work / f"{pod}.yaml"))
                shown = next(one for one in yaml.safe_load_all((work / "out/review/objects.yaml").read_text()) if one["metadata"]["name"] == "kubeadm-config")
                (work / "shown.yaml").write_text(shown["data"]["ClusterConfiguration"])
                run(programs / "kubeadm", "config", "validate", "--config", work / "shown.yaml", env=lab.KUBEADM_ENV)
