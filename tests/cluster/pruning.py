#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What `serve` prunes, and what `plan` says about it beforehand, with real etcd, kube-apiserver and Helm. Each case continues from the
one before. Needs root."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import ssl
import subprocess
import tempfile

import lab
import yaml
from testrig import TOP, commands, manual, namespace, os_tree, tally, upstream, wait, web, x509
from testrig.commands import run
from testrig.disk import Disk

SERVER, API = "192.0.2.1", "192.0.2.11"
PASSWORD = "correct-horse"
RECORD = ("-n", "kube-system", "configmap", "promenade-addons")
HELD = "is no longer in the cluster file, and its objects are kept because of its pre-delete hook"


def thing(name, kind="ConfigMap", version="v1", annotations=None, **more):
    return yaml.safe_dump({"apiVersion": version, "kind": kind, "metadata": {"name": name, "annotations": annotations or {}}, **more}, explicit_start=True)


def things(*names):
    return "".join(map(thing, names))


def job(name, hook, image="a"):
    return thing(name, "Job", "batch/v1", {"helm.sh/hook": hook},
                 spec={"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": image}]}}})


def chart(path, text):
    return {f"{path}/Chart.yaml": f"{{apiVersion: v2, name: {os.path.basename(path)}, version: 1.0.0}}", f"{path}/templates/all.yaml": text}


class Relay(web.Handler):
    """Passes requests on to the API server, and lets a case act between the check of an object and its deletion."""

    def forward(self):
        story, body = self.server.story, self.read_body()
        if "watch=1" in self.path:
            return self.reply(503)
        if self.command == "DELETE":
            story.deletions.append(json.loads(body or "{}"))
            story.before_deletion.pop(self.path.partition("?")[0].rpartition("/")[2], lambda: None)()
        with contextlib.closing(http.client.HTTPSConnection(story.lab.address, story.lab.port, context=story.context)) as server:
            server.request(self.command, self.path, body or None, {"Content-Type": self.headers.get("Content-Type", "")})
            answer = server.getresponse()
            return self.reply(answer.status, answer.read())

    do_GET = do_PATCH = do_DELETE = forward


class Story:
    def __init__(self, work, cluster):
        self.work, self.lab, self.helm, self.serve = work, cluster, lab.binaries("helm") / "helm", None
        self.deletions, self.before_deletion, self.rounds = [], {}, 0
        self.log, self.seen = work / "serve.log", 0
        cluster.make_files()
        cluster.spawn("etcd")
        cluster.spawn("kube-apiserver")
        for words in ("link add br0 up type bridge", f"address add {SERVER}/24 dev br0", f"address add {API}/32 dev lo"):
            run("ip", *words.split())
        run("tar", "-C", self.helm.parent, "--transform=s,^,linux-amd64/,", "-cf", work / "helm.tar", "helm")
        self.upstream = upstream.start(work)
        self.upstream.files = {"/helm-v": work / "helm.tar", "/v1.yaml": work / "v1.yaml", "/v2.yaml": work / "v2.yaml"}
        self.file = {"version": cluster.version()[1:], "archives": [], "addons": {"follow": True},
                     "serve": {"link": "br0", "kernel": "image", "initramfs": "image"},
                     "defaults": {"cni": {"plugins": []}, "node": {"kubelet": {"binary": "/usr/bin/kubelet"}}},
                     "machines": [{"name": "cp", "role": "control-plane", "advertiseAddress": API, "match": {"serial": "cp"}}]}
        self.write([], {"image": "never booted"})
        run(Disk.agent, "serve", "--write", work / "lab.yaml")
        (work / "lab/cluster-exists").touch()
        self.context = ssl.create_default_context(cafile=cluster.pki / "ca.crt")
        self.context.load_cert_chain(cluster.folder / "admin.pem")
        pem = x509.create(work / "relay", x509.Certificate(work / "lab/pki/ca"), f"IP:{API}").pem
        cluster.wait("kube-apiserver", "/readyz")
        web.Server(Relay, API, 6443, pem=pem).story = self
        self.change([])

    def kubectl(self, *words, **more):
        return self.lab.kubectl(*words, conf=self.lab.folder / "super-admin.conf", **more)

    def uids(self):
        found = json.loads(self.kubectl("get", "-A", "-ojson", "configmap,secret,job,deployment,service,serviceaccount"))["items"]
        return {one["metadata"]["name"]: one["metadata"]["uid"] for one in found}

    def exist(self, *names):
        return sorted(set(names) & set(self.uids()))

    def write(self, entries, files):
        """The ConfigMap `round` changes each time, so that the report of the round can be recognized. A file that is None is deleted."""
        self.rounds += 1
        self.file["manifests"] = [{"file": "round.yaml"}, *entries]
        for name in [name for name, text in files.items() if text is None]:
            (self.work / name).unlink()
            del files[name]
        os_tree.write(self.work, {**files, "round.yaml": thing(f"round-{self.rounds}"), "lab.yaml": json.dumps(self.file)})

    def plan(self):
        asked = len(self.upstream.asked)
        said = run(Disk.agent, "plan", self.work / "lab.yaml")
        assert len(self.upstream.asked) == asked and PASSWORD not in said, said
        return [line for line in said.splitlines() if re.match("live|not applied|The cluster", line) and "round" not in line]

    def stop(self):
        self.serve.terminate()
        assert self.serve.wait() == 0
        self.serve = None

    def read(self, text):
        """Waits for that text, and returns all that `serve` has said since the last change."""
        wait.until(lambda: commands.tail(self.log, 30), lambda: text in self.log.read_text()[self.seen:], process=self.serve)
        return self.log.read_text()[self.seen:]

    def change(self, entries, files=None):
        """Saves these manifests and waits for their round. Sets `planned` to the lines of `plan`, and `said` to those of `serve`."""
        if self.serve:
            self.serve.send_signal(signal.SIGSTOP)
        self.write(entries, files or {})
        self.planned = self.plan()
        if self.serve:
            self.serve.send_signal(signal.SIGCONT)
        else:
            self.serve = commands.start(Disk.agent, "serve", "--watch", self.work / "lab.yaml", stdin=subprocess.PIPE, bufsize=0, log=self.log)
        self.read(f"created ConfigMap round-{self.rounds}\n")
        self.serve.stdin.write(b"0\n")  # the answer follows the rest of the report
        self.said = self.read("a code has eight digits")
        self.seen += len(self.said)
        assert PASSWORD not in self.said
        assert all(line in self.said for line in self.planned if "cannot tell" not in line), (self.planned, self.said)

    def assert_foretold(self, *keys):
        """Exactly these objects are named by `plan`, and pruned by `serve`."""
        foretold = re.findall(r"(?m)^live +prunes (\S+ \S+)", "\n".join(self.planned))
        pruned = [key for key in re.findall(r"add-ons: pruned (.*)", self.said) if "round" not in key]
        assert sorted(foretold) == sorted(pruned) == sorted(keys), (self.planned, self.said)

    def assert_planned(self, *patterns):
        for pattern in patterns:
            assert re.search(pattern, "\n".join(self.planned)), (pattern, self.planned)

    def make_older(self):
        """Stops `serve`, and takes out of its records what earlier releases did not write."""
        self.stop()
        record = json.loads(json.loads(self.kubectl("get", "-ojson", *RECORD))["data"]["objects"])
        assert any([entry.pop("hook", None) for entry in record.values()])
        self.kubectl("patch", *RECORD, "-p", json.dumps({"data": {"objects": json.dumps(record)}}))
        served = json.loads((self.work / "lab/served.json").read_text())
        del served["objects"]
        (self.work / "lab/served.json").write_text(json.dumps(served))
        run("rm", "-r", self.work / "lab/addons/hooks")

    def confirm(self, source):
        self.kubectl("annotate", *RECORD, f"promenade/prune={source}")

    def case_plan_names_what_a_removed_entry_prunes(self):
        self.kubectl("create", "namespace", "team")
        self.kubectl("-n", "team", "create", "configmap", "older")
        other = {"file": "other.yaml", "namespace": "team"}
        self.change([other, {"file": "team.yaml", "namespace": "team"}], {"other.yaml": things("shared"), "team.yaml": "".join([
            things("plain", "shared", "older", "claimed"), thing("login", "Secret", stringData={"password": PASSWORD}),
            thing("policy", annotations={"helm.sh/resource-policy": "keep"})])})
        assert PASSWORD not in (self.work / "lab/served.json").read_text()
        self.kubectl("-n", "team", "annotate", "configmap", "claimed", "promenade/keep=yes")
        self.change([other])
        self.assert_foretold("ConfigMap team/plain", "Secret team/login")
        self.assert_planned("keeps ConfigMap team/older .*existed before", "keeps ConfigMap team/claimed .*promenade/keep", "keeps ConfigMap team/policy")
        assert "shared" not in str(self.planned) and len(self.exist("shared", "older", "claimed", "policy")) == 4

    def case_plan_names_what_a_built_in_add_on_takes_along(self):
        self.file["addons"]["coreDNS"] = False
        self.change([{"file": "other.yaml", "namespace": "team"}])
        self.assert_foretold("Deployment.apps kube-system/coredns", "Service kube-system/kube-dns", "ConfigMap kube-system/coredns",
                             "ServiceAccount kube-system/coredns", *(f"{kind}.rbac.authorization.k8s.io system:coredns" for kind in ("ClusterRole", "ClusterRoleBinding")))

    def case_a_removed_chart_with_a_hook_is_kept(self):
        self.charts = [{"chart": "storage", "namespace": "storage"}, {"chart": "parent"}]
        self.change([*self.charts, {"chart": "plain"}, {"file": "patch.yaml", "namespace": "storage"}], {
            **chart("storage", things("manager", "settings", "legacy") + job("setup", "post-install") + job("uninstall", "pre-delete")),
            **chart("parent", things("parent")), **chart("parent/charts/child", things("child") + job("tidy", "post-delete, pre-delete")),
            **chart("plain", things("hookless") + job("after", "post-delete")), "patch.yaml": thing("settings", data={"a": "b"})})
        self.installed = self.uids()
        assert not self.exist("uninstall", "tidy", "after")
        self.change([])
        self.assert_foretold("ConfigMap hookless")
        self.assert_planned("keeps all objects of chart storage/storage: it has a pre-delete hook", "keeps all objects of chart default/parent")
        warnings = re.findall(f"warning: add-ons: (.*) {HELD}", self.said)
        assert sorted(warnings) == ["chart default/parent", "chart storage/storage"] and self.said.count("warning: add-ons") == 2, self.said

    def case_the_entry_comes_back(self):
        self.change([*self.charts, {"file": "patch.yaml", "namespace": "storage"}])
        now = self.uids()
        assert all(now[name] == self.installed[name] for name in ("manager", "settings", "setup", "parent", "child")), self.said
        wait.until("the report ends", lambda: HELD not in (self.work / "lab/serve/page/rack/rack.json").read_text())

    def case_an_upgrade_still_prunes(self):
        self.change(self.charts, chart("storage", things("manager", "settings") + job("setup", "post-install", "b") + job("uninstall", "pre-delete")))
        self.assert_planned("cannot tell which objects of chart storage/storage are pruned")
        assert "default/parent" not in str(self.planned) and "prunes ConfigMap storage/legacy" in self.said, self.said
        assert not self.exist("legacy") and self.uids()["setup"] != self.installed["setup"]

    def case_an_earlier_release_has_installed_the_chart(self):
        self.make_older()
        self.change(self.charts)
        self.stop()
        run("rm", "-r", self.work / "lab/addons/rendered")
        self.change([])
        assert self.said.count(HELD) == 2, self.said
        self.change(self.charts)
        self.make_older()
        self.change([])
        self.assert_planned("cannot tell which objects are pruned")
        assert self.said.count(HELD) == 2 and len(self.exist("manager", "settings", "setup", "parent", "child")) == 5, self.said

    def case_the_manual_finishes_the_removal(self):
        steps = "".join(text for text in manual.blocks(TOP / "agent/doc/how-to/add-ons.md", languages=["console"]) if "longhorn" in text)
        self.confirm("chart storage/misspelled")
        self.change([])
        assert "promenade/prune has no effect" in self.said and self.exist("manager")
        run("sh", "-ec", steps.replace("$ sudo lab/kubectl", f"{self.lab.bin}/kubectl --kubeconfig {self.lab.folder}/super-admin.conf").replace("longhorn", "storage"), cwd=self.work)
        assert self.kubectl("-n", "storage", "get", "job", "uninstall")
        self.change([])
        assert self.exist("manager", "settings", "setup", "parent") == ["parent"] and re.search("Namespace storage .* data could be lost", self.said), self.said
        self.change(self.charts)
        self.change([])
        assert self.exist("manager"), "a confirmation counts only once"

    def case_the_output_of_helm_template_is_kept(self):
        def template(name, *names):
            os_tree.write(self.work, chart(name, things(*names) + job(f"{name}-hook", "pre-delete,post-delete")))
            return run(self.helm, "template", name, cwd=self.work, env={"HOME": str(self.work)})
        self.change([{"file": "all"}, {"url": "https://mirror.example/v1.yaml"}], {
            "all/a.yaml": template("a", "a1", "a2"), "all/b.yaml": template("b", "b1"), "all/c.yaml": things("c1"),
            "v1.yaml": template("u", "u1", "u2"), "v2.yaml": template("u", "u1")})
        assert not self.exist("a-hook", "b-hook", "u-hook")
        self.change([{"file": "all"}, {"url": "https://mirror.example/v1.yaml"}], {"all/a.yaml": template("a", "a1"), "all/c.yaml": None})
        self.assert_foretold("ConfigMap a2", "ConfigMap c1")
        self.change([{"file": "all"}, {"url": "https://mirror.example/v1.yaml"}], {"all/b.yaml": None})
        self.assert_foretold()
        assert f"all/b.yaml {HELD}" in self.said, self.said

    def case_a_new_url_is_an_upgrade(self):
        self.change([{"file": "all"}, {"url": "https://mirror.example/v2.yaml"}])
        self.assert_planned("may prune ConfigMap u2 .*cannot tell whether https://mirror.example/v2.yaml defines it")
        assert "prunes ConfigMap u2" in self.said and self.exist("u1", "u2") == ["u1"], self.said
        self.confirm("all/b.yaml")
        self.change([])
        assert self.exist("a1", "b1", "u1") == ["a1", "u1"] and self.said.count(HELD) == 2, self.said

    def case_a_replaced_object_survives(self):
        def replace(kind, name, text):
            self.kubectl("delete", kind, name)
            self.kubectl("create", "-f", "-", text=text)
            replaced[name] = self.uids()[name]
        replaced = {}
        self.change([{"chart": "race"}], chart("race", things("victim") + job("migrate", "pre-install")))
        self.before_deletion = {"migrate": lambda: replace("job", "migrate", job("migrate", "pre-install", "b")), "victim": lambda: replace("configmap", "victim", things("victim"))}
        self.change([{"chart": "race"}], chart("race", job("migrate", "pre-install", "b")))
        self.change([{"chart": "race"}])
        self.change([{"chart": "race"}])
        now = self.uids()
        assert replaced == {name: now.get(name) for name in ("migrate", "victim")}, self.said
        assert all(options["preconditions"]["uid"] for options in self.deletions)

    def case_charts_in_a_private_home(self):
        """The whole `serve`, which needs a mount namespace there, with a chart from a repository and a local one."""
        home = self.work / "home"
        home.mkdir(mode=0o700)
        os_tree.write(self.work, chart("remote", thing("remote", data={"word": "{{ .Values.word }}"})))
        for words in ("package remote -d repository", "repo index repository"):
            run(self.helm, *words.split(), cwd=self.work, env={"HOME": str(self.work)})
        self.upstream.files |= {"/index.yaml": self.work / "repository/index.yaml", "/remote-1": self.work / "repository/remote-1.0.0.tgz"}
        manifests = [{"chart": "remote", "repo": "https://mirror.example/charts", "version": "1.0.0", "valuesFiles": ["values.yaml"]}, {"chart": "local"}]
        for name in ("my lab", 'a:b, "100%" [é*]'):
            os_tree.write(home / name, {**chart("local", things("local")), "values.yaml": "word: private", "lab.yaml": json.dumps(
                {**self.file, "serve": {"link": "br0", "netboot": False}, "machines": [], "manifests": manifests})})
            serve = commands.start(Disk.agent, "serve", home / name / "lab.yaml", log=home / f"{name}.log")
            wait.until(lambda name=name: commands.tail(home / f"{name}.log"), lambda name=name: "serving: " in (home / f"{name}.log").read_text(), process=serve)
            serve.terminate()
            assert serve.wait() == 0 and '"word":"private"' in (home / name / "lab/addons/rendered/default_remote.json").read_text()
            assert (home / name / "lab/addons/rendered/default_local.json").exists()


def main():
    cases = [name for name in vars(Story) if name.startswith("case_")]
    tally.require(os.geteuid() == 0, "the mounts need root", len(cases))
    programs = lab.binaries()
    lab.binaries("helm")
    namespace.enter("net", "mount", "proc")
    with tempfile.TemporaryDirectory(prefix="pruning-") as name:
        work = pathlib.Path(name)
        work.chmod(0o755)
        cluster = lab.Lab(work / "cluster", programs, keys="ECDSA-P256")
        try:
            tally.call_in_order(Story(work, cluster), cases)
        finally:
            cluster.stop()
    tally.finish()


if __name__ == "__main__":
    main()
