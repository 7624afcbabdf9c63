#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A cluster of cloud VMs, from `promenade user-data` to scale-in. Each case continues from the one before. Needs root."""
import hashlib
import hmac
import http.client
import os
import pathlib
import ssl
import sys
import tempfile

from testrig import TOP, namespace, tally, x509

sys.path.append(str(TOP / "tests/cluster/images"))
from cloud_lab import CONTROL_PLANE, PRIVATE, SERVER, Cloud, Instance  # noqa: E402

UNINITIALIZED = "node.cloudprovider.kubernetes.io/uninitialized"
CERTIFICATE = "/var/lib/kubelet/pki/kubelet-client-current.pem"
GROUPS = {"workers": {"instances": {}, "node": {"kubelet": {
    "labels": {"topology.kubernetes.io/zone": "{zone}", "example.com/type": "{ds.meta_data.instance_type}"},
    "extraArgs": {"cloud-provider": "external", "provider-id": "rig:///{zone}/{instance-id}", "node-ip": f"{PRIVATE}.0/24",
                  "register-with-taints": "pool=a:PreferNoSchedule"}}}}, "spare": {"instances": {"name": "{hostname}"}}}
META = {"instance-type": "m1.small"}


def registered(node):
    """What was set at registration, without what the controllers add."""
    return {"labels": node["metadata"]["labels"], "providerID": node["spec"]["providerID"],
            "annotations": {key: value for key, value in node["metadata"]["annotations"].items() if not key.startswith(("promenade/", "node.alpha."))},
            "taints": sorted(str(one) for one in node["spec"]["taints"] if not one["key"].startswith("node.kubernetes.io/"))}


class Story:
    def __init__(self, cloud):
        self.cloud, self.workers, self.created = cloud, {}, None
        cloud.file.update(groups=GROUPS, endpoint="https://api.lab.test:6443", resolveEndpoint=True, update={})
        cloud.file["machines"][0]["advertiseAddress"] = CONTROL_PLANE
        cloud.file["machines"].append({"name": "db", "match": {"cloud": True}})
        cloud.save()
        (cloud.work / "own.yaml").write_text("#cloud-config\nmanage_etc_hosts: true\npreserve_hostname: false\n")
        self.data = cloud.user_data("workers", "--with", "own.yaml")

    def enroll(self, group, name):
        """As somebody who has read the group's user-data. Returns the answer."""
        site = self.cloud.work / "lab"
        self.cloud.user_data(group)
        query = f"group={group}&name={name}&key={x509.new_public_point()}"
        proof = hmac.new((site / "enrollment/tokens" / group).read_bytes(), query.encode(), hashlib.sha256).hexdigest()
        trust = ssl.create_default_context(cafile=site / "policy/ca/serve.pem")
        trust.verify_flags &= ~ssl.VERIFY_X509_STRICT

        def ask():
            server = http.client.HTTPSConnection(SERVER, 8443, context=trust)
            server.request("GET", f"/enroll/{proof}?{query}")
            answer = server.getresponse()
            return answer.status == 200 and answer.read()
        return self.cloud.until(f"an answer for {name}", ask)

    def case_a_control_plane_and_three_workers_start_together(self):
        cloud = self.cloud
        first = Instance(cloud, 11, cloud.user_data("cp-01"))
        self.workers = {f"workers-i-{number}": Instance(cloud, number, self.data, **META) for number in (21, 22, 23)}
        (self.workers["workers-i-21"].root / "etc/systemd/system/kubelet.service.d").mkdir()
        (self.workers["workers-i-21"].root / "etc/systemd/system/kubelet.service.d/hold.conf").write_text("[Unit]\nConditionPathExists=/go\n")
        cloud.serve()
        for one in cloud.instances:
            one.start()
        cloud.release(first)
        first.await_ready("cp-01")
        for one in cloud.instances:
            assert "status: done" in one.status(), one.status()
        self.created = cloud.node("workers-i-21")
        self.workers["workers-i-21"].call("sh", "-c", "touch /go; systemctl start kubelet")
        for name, one in self.workers.items():
            node = one.await_ready(name)
            assert node["spec"]["providerID"] == f"rig:///r1-a/i-{one.number}", node
            assert node["metadata"]["labels"]["example.com/type"] == "m1.small", node
            assert {"type": "InternalIP", "address": f"{PRIVATE}.{one.number}"} in node["status"]["addresses"], node
            assert node["status"]["nodeInfo"]["containerRuntimeVersion"].startswith("containerd://2"), node
        cloud.says("4 of 5 machines are Ready")

    def case_a_token_is_limited_to_its_group(self):
        for group, name, reason in (("spare", "cp-01", b"is reserved"), ("spare", "db", b"is reserved"), ("spare", "workers-i-9", b"another group"),
                                    ("workers", "other", b"does not fit"), ("workers", "workers-i-21", b"already has a node"),
                                    ("db", "workers-i-9", b"does not let")):
            assert reason in self.enroll(group, name), (group, name)
        for group, name in (("db", "db"), ("spare", "cp-02")):
            assert self.enroll(group, name).startswith(b"\x04"), "not a sealed credential"
        self.cloud.file["machines"].append({"name": "cp-02", "match": {"cloud": True}})
        self.cloud.save()
        self.cloud.says("machine 'cp-02': the token of 'spare' has enrolled")
        self.cloud.file["machines"].pop()
        self.cloud.save()

    def case_the_node_is_the_one_that_kubelet_registers(self):
        one = self.workers["workers-i-21"]
        assert not self.created["status"]["nodeInfo"]["kubeletVersion"] and UNINITIALIZED in str(self.created["spec"]), self.created
        one.call("systemctl", "stop", "kubelet")
        self.cloud.kubectl("delete", "node", "workers-i-21")
        one.call("systemctl", "start", "kubelet")
        theirs = registered(one.await_ready("workers-i-21"))
        assert registered(self.created) == theirs, (registered(self.created), theirs)

    def case_they_are_ready_after_a_reboot_without_serve(self):
        self.cloud.kubectl("taint", "node", "workers-i-22", f"{UNINITIALIZED}-")
        self.cloud.stop_serving()
        for one in self.workers.values():
            one.stop()
            one.start()
        for name, one in self.workers.items():
            one.await_ready(name)
            assert one.call("hostname") == name
        assert UNINITIALIZED not in str(self.cloud.node("workers-i-22")["spec"])
        (self.cloud.work / "lab/serve/machines.jsonl").unlink()
        self.cloud.serve()
        self.cloud.says("4 of 5 machines are Ready")

    def case_instances_follow_an_update(self):
        cloud = self.cloud
        for one in cloud.instances:
            one.call("systemctl", "stop", "promenade-update.timer", "promenade-update.service")
        cloud.file["update"] = {"generation": 1, "onChange": True}
        cloud.file["defaults"]["node"]["files"] = [{"path": "/etc/motd", "content": "updated\n"}]
        cloud.save()
        cloud.says("the cluster file has changed")
        for name, one in (("cp-01", cloud.instances[0]), ("workers-i-22", self.workers["workers-i-22"])):
            assert "it reboots" in (said := one.call("promenade", "update")), said
            one.os.process.wait(300)
            one.stop()
            one.start().await_ready(name)
            assert one.call("cat", "/etc/motd") == "updated"
            cloud.until("it releases the reboot lock", lambda one=one: not (one.root / "etc/promenade/turn").exists())

    def case_instances_follow_a_saved_change_without_a_reboot(self):
        """The worker shares its role with the group, and must keep the values of its own variables."""
        cloud, worker = self.cloud, self.workers["workers-i-22"]
        instances = {"cp-01": cloud.instances[0], "workers-i-22": worker}
        containerd = [one.call("pidof", "containerd") for one in instances.values()]
        cloud.file["registries"] = [{"host": "images.example", "mirrors": ["https://mirror.example"]}]
        cloud.file["groups"]["workers"]["node"]["kubelet"]["labels"]["example.com/tier"] = "web"
        cloud.file["groups"]["workers"]["node"]["kubelet"]["config"] = {"maxPods": 200}
        cloud.save()
        cloud.says(r"restart +node.kubelet.config.maxPods")
        for name, one in instances.items():
            cloud.until(f"{name} has the change", lambda one=one: "without a reboot" in one.call("journalctl", "-u", "promenade-update"))
            assert "mirror.example" in one.call("cat", "/etc/containerd/certs.d/images.example/hosts.toml")
            one.await_ready(name)
        assert [one.call("pidof", "containerd") for one in instances.values()] == containerd
        node = cloud.node("workers-i-22")
        assert node["status"]["capacity"]["pods"] == "200", node
        assert {"example.com/tier": "web", "topology.kubernetes.io/zone": "r1-a"}.items() <= node["metadata"]["labels"].items(), node
        assert "--provider-id=rig:///r1-a/i-22" in worker.call("sh", "-c", "cat /proc/$(pidof kubelet)/cmdline")

    def case_a_clone_is_a_new_node(self):
        original = self.workers["workers-i-23"]
        before = [original.call("cat", path) for path in (CERTIFICATE, "/etc/machine-id")]
        original.stop()
        clone = Instance(self.cloud, 24, self.data, original, **META).start()
        assert clone.await_ready("workers-i-24")["spec"]["providerID"] == "rig:///r1-a/i-24"
        assert not {clone.call("cat", path) for path in (CERTIFICATE, "/etc/machine-id")} & set(before)
        clone.stop()

    def case_a_name_is_reused_only_after_its_node_is_deleted(self):
        cloud, name = self.cloud, "workers-i-23"
        twin = Instance(cloud, 25, self.data, **META, **{"instance-id": "I-23"}).start()
        assert "status: error" in twin.status() and "if that machine is gone, back up its Node and run" in twin.status(), twin.status()
        assert twin.call("systemctl", "is-active", "kubelet") != "active"
        cloud.kubectl("delete", "node", name)
        cloud.until("it leaves the page", lambda: name not in cloud.page())
        twin.call("systemctl", "restart", "promenade")
        twin.await_ready(name)
        original = self.workers[name].start()
        assert "belongs to instance" in original.status() and "if that instance is gone, back up its Node" in original.status(), original.status()
        assert original.call("systemctl", "is-active", "kubelet") != "active"
        assert "credentials of another instance" in original.call("promenade", "update")

    def case_a_missing_value_and_a_revoked_token_are_shown(self):
        cloud = self.cloud
        assert cloud.user_data("workers", "--with", "own.yaml") == self.data
        assert cloud.user_data("workers", "--with", "own.yaml", "--renew") != self.data
        Instance(cloud, 26, self.data).start()
        Instance(cloud, 27, self.data, **META).start()
        cloud.says(r"i-26 .*HELD: .*no value for \{ds.meta_data.instance_type\}")
        cloud.says("REFUSED an instance of 'workers': its token is wrong or revoked")
        assert not cloud.node("workers-i-27")

    def case_a_clone_of_the_control_plane_needs_consent(self):
        self.cloud.close()
        original = self.cloud.instances[0]
        clone = Instance(self.cloud, 12, self.cloud.user_data("cp-01"), original)
        original.host.run("ip", "link", "set", "eth0", "down")
        clone.host.run("ip", "address", "add", f"{CONTROL_PLANE}/24", "dev", "eth0")
        assert "has the cluster credentials of instance" in clone.start().status(), clone.status()
        assert clone.call("systemctl", "is-active", "kubelet") != "active"
        assert "credentials of another instance" in clone.call("promenade", "update")
        clone.call("sh", "-c", "mv /etc/promenade/cloned-from /root; systemctl restart promenade")
        clone.await_ready("cp-01")


def main():
    cases = [name for name in vars(Story) if name.startswith("case_")]
    tally.require(os.geteuid() == 0, "systemd needs root", len(cases))
    namespace.enter("net", "mount", "proc")
    with tempfile.TemporaryDirectory(prefix="cloud-", dir="/var/tmp") as work:
        cloud = Cloud(pathlib.Path(work))
        try:
            tally.call_in_order(Story(cloud), cases)
        finally:
            cloud.close()
    tally.finish()


if __name__ == "__main__":
    main()
