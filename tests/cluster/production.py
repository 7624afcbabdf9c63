#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A dual-stack cluster that follows its cluster file, with the real flannel, kube-proxy, Helm and a registry. Each case continues
from the one before. Needs root. With --long, it also rolls bad settings back.
With --ipv6, the cluster has only IPv6, and only the first two cases run."""
import base64
import functools
import json
import os
import pathlib
import re
import sys
import tempfile

import yaml
from testrig import TOP, namespace, os_tree, tally, web
from testrig.addon_keys import ADDON_KEYS
from testrig.commands import run
from testrig.registry import PASSWORD, USER, Registry

sys.path.append(str(TOP / "tests/cluster/images"))
import debian  # noqa: E402
import images  # noqa: E402
import lab  # noqa: E402
from cloud_lab import CONTROL_PLANE, SERVER, Cloud, Instance  # noqa: E402
from system import AGENT  # noqa: E402

ONLY_IPV6 = "--ipv6" in sys.argv
PRIVATE_IMAGE = "images.example/team/busybox:1"
WEB = """apiVersion: v1
kind: Pod
metadata: {name: %(name)s, labels: {app: %(name)s}}
spec:
  nodeName: %(node)s
  terminationGracePeriodSeconds: 0
  containers: [{name: web, image: "%(image)s", command: [httpd, -f, -h, /etc]}]
---
apiVersion: v1
kind: Service
metadata: {name: %(name)s}
spec: {ipFamilyPolicy: PreferDualStack, selector: {app: %(name)s}, ports: [{port: 80}]}
"""
DATA = """{apiVersion: example.com/v1, kind: Widget, metadata: {name: one}, spec: {ratio: 0.5, mode: 0644, enabled: yes}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: one}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: one}}
"""
CHART = {"Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}\n", "values.yaml": "{size: 1, extra: default}\n", "templates/all.yaml": """
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
  annotations: {checksum: {{ randAlpha 20 }}, budgets: "{{ .Capabilities.APIVersions.Has "policy/v1/PodDisruptionBudget" }}"}
stringData: {password: {{ randAlpha 20 }}, values: {{ toJson .Values | quote }} }
---
apiVersion: v1
kind: ConfigMap
metadata: {name: uninstall, annotations: {helm.sh/hook: pre-delete}}
"""}


def maps(**data):
    return yaml.safe_dump_all({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"key": value}} for name, value in data.items())


class Story:
    def __init__(self, cloud):
        self.cloud, self.file, self.work, self.nodes, self.seen = cloud, cloud.file, cloud.work, {}, 0
        self.helm, self.registry = lab.binaries("helm") / "helm", Registry(self.work, SERVER)
        made = images.make(cloud.programs, ("busybox", "kube-proxy", "flannel", "flannel-cni-plugin", "coredns"))
        for name in ("cache/team/busybox:1", "cache/team/busybox:2"):
            self.registry.push(made[0]["path"], name)
        run("tar", "-C", lab.binaries("cni"), "-cf", self.work / "cni.tar", ".")
        run("tar", "-C", self.helm.parent, "--transform=s,^,linux-amd64/,", "-cf", self.work / "helm.tar", "helm")
        cloud.upstream.publish({"/cni-plugins": self.work / "cni.tar", "/helm-v": self.work / "helm.tar", **cloud.upstream.files},
                               {one["image"]: one["path"] for one in made[1:]})
        # Without any device rule, a privileged container cannot open /dev/null.
        (self.work / "runc").write_text((self.work / "runc").read_text().replace("-e 's|(", """-e 's/"linux":./&"resources":{"devices":[{"allow":true,"access":"rwm"}]},/' -e 's|("""))
        # These settings belong to the instance's own network namespace.
        cloud.init = cloud.init.replace("mount -t sysfs", "mount --bind /proc/sys/net proc/sys/net\nmount -t sysfs")
        run("ip", "address", "add", "fd00:88::1/64", "dev", "br0", "nodad")
        del self.file["defaults"]["cni"]
        # Without this, kube-proxy would resize the host's connection table.
        self.file["defaults"]["node"]["kubeProxy"] = {"config": {"conntrack": {"maxPerCore": 0}}}
        self.file["defaults"]["node"]["kubelet"]["config"] = {"maxPods": 50, "memoryThrottlingFactor": 0.75}
        self.file.update(
            addons={"coreDNS": False}, update={"drainSeconds": 0}, timeouts={"ready": 100},
            networking={"podCIDR": ["10.244.0.0/16", "fd00:10:244::/56"], "serviceCIDR": "10.96.0.0/16, fd00:10:96::/112"},
            registries=[{"host": "images.example", "mirrors": [f"https://{self.registry.host}/cache"]}, self.registry.entry],
            manifests=[{"file": "pulled.yaml", "mirrorImages": False}, {"file": "mirrored.yaml"}],
            groups={"big": {"node": {"units": [{"name": "removed.service", "mask": True}], "kubelet": {"config": {"maxPods": 70}}}}},
            machines=[{"name": name, "match": {"cloud": True}, "node": {"kubelet": {"extraArgs": {"node-ip": f"10.88.0.{number},fd00:88::{number}"}}}, **more}
                      for name, number, more in (("cp", 11, {"role": "control-plane", "advertiseAddress": CONTROL_PLANE}), ("w1", 21, {"groups": ["big"]}))])
        if ONLY_IPV6:
            self.file["networking"] = {"podCIDR": "fd00:10:244::/56", "serviceCIDR": "fd00:10:96::/112"}
            self.file["machines"][0]["advertiseAddress"] = "fd00:88::11"
            for machine in self.file["machines"]:
                del machine["node"]
        os_tree.write(self.work, {"pulled.yaml": WEB % {"name": "pulled", "node": "w1", "image": PRIVATE_IMAGE},
                                  "mirrored.yaml": WEB % {"name": "mirrored", "node": "cp", "image": PRIVATE_IMAGE[:-1] + "2"}})
        cloud.save()

    def said(self):
        return (self.work / "serve.log").read_text()[self.seen:]

    def change(self, *patterns, **files):
        """Writes those manifests, or else saves the cluster file, and waits for what `serve` says about it."""
        self.seen += len(self.said())
        os_tree.write(self.work, {f"{name}.yaml": text for name, text in files.items()})
        if not files:
            self.cloud.save()
        for pattern in patterns:
            self.cloud.until(pattern, lambda pattern=pattern: re.search(pattern, self.said()))

    def get(self, *words):
        return json.loads(self.cloud.kubectl("get", "--ignore-not-found", "-ojson", *words) or "{}")

    def kubelet(self, name):
        return json.loads(self.cloud.kubectl("get", "--raw", f"/api/v1/nodes/{name}/proxy/configz"))["kubeletconfig"]

    def restart(self, name):
        """The instance has asked for a reboot."""
        self.nodes[name].os.process.wait(400)
        self.nodes[name].stop()
        return self.nodes[name].start()

    def follow(self, name):
        assert "it reboots" in (said := self.nodes[name].call("promenade", "update")), said
        one = self.restart(name)
        self.cloud.until("the trial ends", lambda: not any((one.root / "etc/promenade" / record).exists() for record in ("turn", "upgrade")))

    def case_a_new_cluster_is_encrypted_and_audited(self):
        for name, number in (("cp", 11), ("w1", 21)):
            one = self.nodes[name] = Instance(self.cloud, number, self.cloud.user_data(name))
            one.host.run("sh", "-ec", f"ip address add fd00:88::{number}/64 dev eth0 nodad; ip route add default via fd00:88::1")
        run("cp", "-a", f"{debian.package('trixie', 'containerd')}/.", self.nodes["w1"].root)
        run("systemctl", "--root", self.nodes["w1"].root, "enable", "containerd")
        self.cloud.serve()
        for one in self.nodes.values():
            one.start()
        self.cloud.release(self.nodes["cp"])
        for name, version in (("cp", "2."), ("w1", "1.7")):
            status = self.nodes[name].await_ready(name)["status"]
            assert f"://{version}" in status["nodeInfo"]["containerRuntimeVersion"] and "fd00:88::" in str(status["addresses"]), status
        data = (self.nodes["cp"].root / "var/lib/etcd/member/snap/db").read_bytes()
        assert b"k8s:enc:secretbox:v1:promenade-" in data and PASSWORD.encode() not in data
        assert "system:node:w1" in (self.nodes["cp"].root / "var/log/kubernetes/audit/audit.log").read_text()
        assert [self.kubelet(name)["maxPods"] for name in self.nodes] == [50, 70] and self.kubelet("w1")["memoryThrottlingFactor"] == 0.75

    def case_a_service_answers_in_both_families(self):
        """The pod on w1 runs only if containerd has pulled its image through the mirror."""
        for client, server in (("mirrored", "pulled"), ("pulled", "mirrored")):
            addresses = self.cloud.until(server, lambda server=server: self.get("service", server))["spec"]["clusterIPs"]
            assert [":" in one for one in addresses] == ([True] if ONLY_IPV6 else [False, True]), addresses
            for url in (f"http://{lab.host_port(one, 80)}/passwd" for one in addresses):
                self.cloud.until(url, lambda client=client, url=url: "nobody" in self.cloud.kubectl(
                    "exec", client, "--", "busybox", "timeout", "5", "wget", "-qO-", url, status=None))
        pulls = re.findall(r'manifests/(\d)\S* HTTP/\S+ 200 .*"(containerd|skopeo|containers)', self.registry.log.read_text())
        assert ("1", "containerd") in pulls and ("2", "containerd") not in pulls, pulls

    def case_both_containerds_pull_with_a_password(self):
        direct = f"{self.registry.host}/cache/team/busybox:1"
        for number, (node, image) in enumerate((("cp", PRIVATE_IMAGE), ("cp", direct), ("w1", direct))):
            self.cloud.kubectl("apply", "-f", "-", input=WEB % {"name": f"p{number}", "node": node, "image": image})
        self.cloud.kubectl("wait", "--for=condition=Ready", "--timeout=100s", "pod", "p0", "p1", "p2")

    def case_an_edited_manifest_is_updated_and_a_removed_one_is_pruned(self):
        self.cloud.kubectl("create", "configmap", "older", "--from-literal=key=0")
        os_tree.write(self.work, {"maps.yaml": maps(a="1", b="1", c="1", d="1", older="1")})
        self.file["manifests"].append({"file": "maps.yaml"})
        self.change("live +manifests: maps.yaml", "created ConfigMap d", "ConfigMap older is not applied")
        take_over = ("apply", "--server-side", "--force-conflicts", "--field-manager=promenade", "-f", self.work / "maps.yaml")
        self.cloud.kubectl(*take_over)
        self.cloud.kubectl("patch", "configmap", "c", "-p", '{"data": {"key": "mine"}}')
        self.cloud.kubectl("delete", "configmap", "d")
        self.cloud.kubectl("create", "configmap", "d")
        self.change("ConfigMap b is not pruned", "ConfigMap c is not applied, because somebody else", maps=maps(a="2", c="2"))
        assert [self.get("configmap", name)["data"]["key"] for name in ("a", "b", "c")] == ["2", "1", "mine"]
        self.cloud.until("the page", lambda: "somebody else" in (self.work / "lab/serve/page/rack/rack.json").read_text())
        self.cloud.kubectl(*take_over)
        self.cloud.until("the next round", lambda: "pruned ConfigMap b" in self.said() and "existed before" in self.said())
        assert [bool(self.get("configmap", name)) for name in ("b", "d", "older")] == [False, True, True]

    def case_nothing_is_pruned_after_a_failure(self):
        self.change("maps.yaml.* line 2", maps="a: [\n")
        self.change("'maps.yaml' is empty", maps="")
        self.change("ConfigMap e is not applied", maps=maps(e=1))
        self.file["manifests"].append({"url": f"http://{SERVER}/absent.yaml", "sha256": "a" * 64})
        self.change("could not be downloaded")
        self.change("created ConfigMap e", maps=maps(c="3", e="1"))
        assert self.get("configmap", "a") and self.get("configmap", "c")["data"]["key"] == "2"
        self.file["manifests"].pop()
        self.change("pruned ConfigMap a", "updated ConfigMap c")

    def case_objects_with_data_are_kept(self):
        os_tree.write(self.work, {"data.yaml": DATA})
        self.file["manifests"].append({"file": "data.yaml", "namespace": "team"})
        self.change("created Widget")
        self.file["manifests"].pop()
        self.change("pruned ConfigMap team/one", *(f"{kind}.* is kept" for kind in ("Widget", "CustomResourceDefinition", "Namespace", "PersistentVolumeClaim")))
        assert self.get("-n", "team", "widget", "one")["spec"] == {"ratio": 0.5, "mode": 0o644, "enabled": True}
        assert "deletionTimestamp" not in self.get("-n", "team", "pvc", "one")["metadata"]

    def case_a_chart_keeps_its_generated_password(self):
        def secret():
            return {key: base64.b64decode(value) for key, value in self.get("-n", "data", "secret", "db")["data"].items()}
        os_tree.write(self.work / "db", CHART)
        os_tree.write(self.work, {"values.yaml": "size: 3\n"})
        helm = {"cwd": self.work, "env": {"HOME": str(self.work)}}
        run(self.helm, "package", "db", "-d", "charts", **helm)
        run(self.helm, "repo", "index", "charts", **helm)
        run(self.helm, "push", "charts/db-1.0.0.tgz", f"oci://{self.registry.host}/cache", "--insecure-skip-tls-verify", "--username", USER, "--password", PASSWORD, **helm)
        web.Server(web.Files, SERVER, 9443, directory=self.work / "charts", pem=self.work / "registry.pem")
        self.file["manifests"].append({"chart": "db", "namespace": "data", "values": {"size": 2.5, "extra": None}})
        self.change("created Secret data/db")
        first = secret()
        assert json.loads(first["values"]) == {"size": 2.5} and not self.get("-n", "data", "configmap", "uninstall"), first
        before = self.get("-n", "data", "secret", "db")
        self.file["manifests"].insert(0, {"file": "data.yaml", "namespace": "team"})  # its CRD makes Helm run again
        self.change("created ConfigMap team/one")
        assert self.get("-n", "data", "secret", "db") == before and before["metadata"]["annotations"]["budgets"] == "true"
        for size, entry in ((3, {"chart": "db", "repo": f"https://{SERVER}:9443"}), (4, {"chart": "oci://images.example/db", "values": {"size": 4}})):
            self.file["manifests"][-1] = {"namespace": "data", "version": "1.0.0", "valuesFiles": ["values.yaml"], **entry}
            self.change("updated Secret data/db", "the chart generates them: password")
            assert secret()["password"] == first["password"] and json.loads(secret()["values"])["size"] == size, secret()
        self.change("error: manifests: chart data/db: helm: ", values="a: [\n")
        self.file["manifests"].pop()
        self.change("chart data/db .* kept because of its pre-delete hook")
        self.cloud.kubectl("-n", "kube-system", "annotate", "configmap", "promenade-addons", "promenade/prune=chart data/db")
        self.change("Secret data/db .* generated values")

    def case_a_group_gets_its_own_kube_proxy(self):
        def metrics(port):
            return [name for name, one in self.nodes.items() if web.listens(f"10.88.0.{one.number}", port)]
        self.file["groups"]["big"]["node"]["kubeProxy"] = {"config": {"metricsBindAddress": "0.0.0.0:10301"}}
        self.file["defaults"]["node"]["kubeProxy"]["config"]["metricsBindAddress"] = "0.0.0.0:10300"
        self.change("created DaemonSet.apps kube-system/kube-proxy-w1")
        self.cloud.until("each has its port", lambda: (metrics(10300), metrics(10301)) == (["cp"], ["w1"]))
        del self.file["groups"]["big"]["node"]["kubeProxy"]
        self.change("pruned DaemonSet.apps kube-system/kube-proxy-w1")
        self.cloud.until("both have one port", lambda: metrics(10300) == ["cp", "w1"])

    def case_a_user_logs_in(self):
        name = "dev, O=system:masters"
        (self.work / "user.conf").write_text(run(AGENT, "kubeconfig", self.work / "lab.yaml", name, "--group", "developers"))
        user = json.loads(self.cloud.kubectl("--kubeconfig", self.work / "user.conf", "auth", "whoami", "-ojson"))["status"]["userInfo"]
        assert (user["username"], user["groups"]) == (name, ["developers", "system:authenticated"]), user

    def case_a_change_rolls_out_only_with_the_key(self):
        self.file["groups"]["big"]["node"]["kubelet"]["config"] = {"podsPerCore": 30}
        del self.file["groups"]["big"]["node"]["units"]
        mask = self.nodes["w1"].root / "etc/systemd/system/removed.service"
        assert mask.is_symlink()
        self.change(r"reboot +node.kubelet.config.maxPods \(w1\)", "w1 .*behind the cluster file")
        assert "asks for no reboot" in self.nodes["w1"].call("promenade", "update")
        assert "until they reboot: w1." in run(AGENT, "plan", self.work / "lab.yaml")
        self.file["update"]["onChange"] = True
        self.change("the cluster file has changed")
        assert "asks for no reboot" in self.nodes["cp"].call("promenade", "update")
        self.follow("w1")
        assert (self.kubelet("w1")["maxPods"], self.kubelet("w1")["podsPerCore"]) == (50, 30) and not mask.is_symlink()
        assert "asks for no reboot" in self.nodes["w1"].call("promenade", "update") and not any("behind" in one for one in self.cloud.page().values())

    def case_a_missed_password_is_fetched_without_a_reboot(self):
        for one in self.nodes.values():
            logins = one.root / "var/lib/kubelet/config.json"
            before = logins.read_text()
            for path in (logins, *one.root.glob("etc/promenade/secrets/*")):
                path.unlink()
            assert "missing at boot" in (said := one.call("promenade", "update")) and logins.read_text() == before, said

    def long_a_bad_flag_rolls_back_and_stops_the_rollout(self):
        """By reboots. test_live_system.py has the same with onChange."""
        for one in self.nodes.values():
            one.call("systemctl", "stop", "promenade-update.timer", "promenade-update.service")
        self.file["update"].update(onChange=False, generation=1)
        self.file["apiServer"] = {"extraArgs": {"no-such-flag": True}}
        self.file["groups"]["big"]["node"]["kubelet"]["config"] = {"maxPods": "many"}
        self.change("These need a reboot: ")
        assert "it reboots" in self.nodes["cp"].call("promenade", "update")
        self.restart("cp")
        self.restart("cp").await_ready("cp")
        self.cloud.until("it keeps the lock", lambda: '"kept"' in (self.nodes["cp"].root / "etc/promenade/turn").read_text())
        assert "the update waits" in self.nodes["w1"].call("timeout", "10", "promenade", "update")
        assert self.cloud.page()["cp"]["behind"] and "new settings" in self.said(), self.said()

    def long_a_corrected_file_continues(self):
        os_tree.write(self.work, {"tokens.csv": "sesame,tester,1\n"})
        self.file["apiServer"] = {"extraArgs": {"token-auth-file": "/etc/kubernetes/tokens.csv"}, "files": [{"path": "/etc/kubernetes/tokens.csv", "file": "tokens.csv"}]}
        self.change("the cluster file has changed")
        self.follow("cp")
        assert "tester" in self.cloud.kubectl("--kubeconfig=/dev/null", f"--server=https://{CONTROL_PLANE}:6443", "--insecure-skip-tls-verify", "--token=sesame", "auth", "whoami")

    def long_a_bad_kubelet_configuration_rolls_back(self):
        assert "it reboots" in self.nodes["w1"].call("promenade", "update")
        self.restart("w1")
        self.restart("w1").await_ready("w1")
        assert self.kubelet("w1")["podsPerCore"] == 30

    def case_every_key_of_the_add_ons_is_applied(self):
        self.file["update"]["onChange"] = False
        for key, (value, name, text) in ADDON_KEYS.items():
            def is_applied(name=name, text=text):
                found = self.get(*name.split())
                return text in str(found) if text else not found
            assert not is_applied(), key
            *parents, last = key.split(".")
            functools.reduce(lambda place, part: place.setdefault(part, {}), parents, self.file)[last] = value
            self.change(f"live +{key.removeprefix('defaults.')}")
            self.cloud.until(key, is_applied)


def main():
    cases = [name for name in vars(Story) if name.startswith("case_") or (name.startswith("long_") and "--long" in sys.argv)][:2 if ONLY_IPV6 else None]
    tally.require(os.geteuid() == 0, "systemd needs root", len(cases))
    for name in ("helm", "cni"):
        lab.binaries(name)
    namespace.enter("net", "mount", "proc")
    with tempfile.TemporaryDirectory(prefix="production-", dir="/var/tmp") as work:
        cloud = Cloud(pathlib.Path(work))
        try:
            tally.call_in_order(Story(cloud), cases)
        finally:
            cloud.close()
    tally.finish()


if __name__ == "__main__":
    main()
