# SPDX-License-Identifier: MIT
"""The default download hosts and mirrors of them, when they fail or have another layout."""
import json
import re
import socket
import tarfile

from artifacts import ARTIFACTS, role_of
from stage import DOCUMENT, LAB, WORK, Machine, Serve, has, pair, promenade, write
from testrig import upstream, versions
from testrig.commands import run


def fetch(status=0, **keys):
    write(*pair(), defaults=None, archives=None, **keys)
    return promenade("serve", "--write", DOCUMENT, status=status)


def case_transient_faults():
    server = upstream.start(WORK)
    server.faults = {"cdn.*kubelet$": 3, "cdn.*tgz$": "cut", "cdn.*kube-apiserver": "cut", "flannel/manifests": 1}
    said = fetch()
    assert not server.faults and "trying again in 3 s" in said, said
    first, second = (when for when, url in server.asked if url.startswith("cdn") and url.endswith("kubelet"))
    assert second - first >= 3
    role = role_of("cp")
    assert [len(part) for part in (role["artifacts"], role["cni"]["plugins"], role["cluster"]["archives"])] == [1, 1, 9], role


def case_no_incomplete_role_is_served():
    server = upstream.start(WORK)
    server.absent = r"v1\.34\.22|kube-proxy"
    has(fetch(1, version="1.34.22"), "Kubernetes has no release 1.34.22", "1.34 is past its end of life")
    server.faults = {"kubelet": 1200}
    has(fetch(3), "try again in 20 minutes")
    said = fetch(1)
    has(said, "kube-proxy.*manifest unknown")
    assert "trying again" not in said and not list(LAB.rglob("roles/**/*.yaml"))


def serve_without_downloads():
    """Leaves the roles that a site has when it could fetch nothing."""
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    (LAB / "cluster-exists").touch()


def case_an_existing_site_goes_on_without_what_it_lacked():
    serve_without_downloads()
    server = upstream.start(WORK)
    server.absent = "."
    keys = {"defaults": None, "archives": None, "images": {"repository": "mirror.example/k8s"},
            "serve": {"runtime": True, "image": "https://mirror.example/os.qcow2"}}
    write(*pair(), **keys)
    with Serve() as serve:
        has(serve.said(), *(f"warning: the roles still lack '{name}" for name in ("kubelet", "cni-", "runtime-", "original-", "image-.*etcd")))
        server.absent, server.faults, keys["serve"] = "flannel|crictl|kubectl", {"kube-proxy/manifests": 200}, {"runtime": True}
        bare = role_of("w1")
        assert bare["node"]["kubelet"]["binary"] == "/usr/bin/kubelet" and bare["os"] == {"root": {"label": "root"}}
        assert "/artifacts/" not in json.dumps(bare) and "coreDNS" not in bare["cluster"]["images"], bare
        serve.takes(*pair(), Machine("w2", 22), **keys)
        assert "trying again" not in serve.said()
    role = role_of("w2")
    assert set(role["node"]["runtime"]) == set(role_of("cp")["node"]["runtime"]) == {"containerd", "runc"}
    assert role["artifacts"] and role["cni"]["plugins"] and not re.search("flannel|kube-proxy", json.dumps(role["cluster"]["archives"])), role


def case_what_the_last_roles_had_is_never_dropped():
    serve_without_downloads()
    server = upstream.start(WORK)
    server.absent = "flannel"
    has(fetch(serve={"runtime": True}), "still lack .*flannel")
    before = role_of("cp"), role_of("w1")
    for absent, keys in (("kubelet", {"version": "1.34.3"}), ("kube-proxy", {"version": "1.34.3"}), ("kubectl", {"version": "1.34.4"}),
                         ("sandbox", {"images": {"pause": "mirror.example/sandbox:1"}}),
                         ("other", {"serve": {"sources": {"cni": "https://mirror.example/other.tgz"}}}),
                         ("other", {"serve": {"sources": {"runc": "https://mirror.example/other/runc.amd64"}}})):
        server.absent = f"flannel|{absent}"
        has(fetch(1, **keys), f"promenade: .*{absent}")
        assert (role_of("cp"), role_of("w1")) == before
    write(*pair(), archives=[{"url": "https://mirror.example/all.tar", "sha256": "a" * 64}])
    promenade("serve", "--write", DOCUMENT)
    server.absent = "flannel"
    has(fetch(1), "promenade: .*flannel")


def case_a_silent_host_is_asked_once():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    with socket.create_server(("127.0.0.1", 5000)):
        write(*pair(), archives=None, images={"mirror": "127.0.0.1:5000"})
        said = promenade("serve", "--write", DOCUMENT)
    assert said.count("skopeo: ") == 1 and "trying again" not in said and "archives" not in role_of("cp")["cluster"], said
    has(said, "kube-proxy.*unreachable", "cp cannot create the cluster")


def case_mirror_for_kubeadm():
    server = upstream.start(WORK)
    server.absent = "coredns/coredns"
    fetch(images={"repository": "mirror.example/k8s"})
    server.close()
    assert "fetching" not in fetch(images={"repository": "mirror.example/k8s"})
    for name in ("cp", "w1"):
        assert role_of(name)["cluster"]["images"]["coreDNS"] == "mirror.example/k8s/coredns:v1.12.1"
    assert "coredns/coredns" not in (LAB / "review/objects.yaml").read_text()


def case_unhelpful_answers():
    server = upstream.start(WORK)
    server.faults = {"kubelet.sha256": (200, b"<html>Please log in</html>")}
    has(fetch(1), "is a web page")
    server.faults = {"cdn.*kubelet$": (200, b"damaged"), "coredns/coredns/manifests": (403, b"")}
    fetch(images={"mirror": "mirror.example"})
    assert not server.faults and role_of("w1")["cluster"]["images"]["coreDNS"].startswith("mirror.example/coredns:")


def case_mirror_of_everything():
    server = upstream.start(WORK)
    fetch(images={"mirror": "mirror.example/all"})
    assert {url.split("/all/")[0] for _, url in server.asked if "/manifests/" in url} == {"mirror.example/v2"}
    has((LAB / "review/objects.yaml").read_text(), "mirror.example/all/flannel-io/flannel:",
        "imageRepository: .?mirror.example/all/coredns")


def case_references():
    upstream.start(WORK)
    pin = "@" + upstream.digest(upstream.MANIFEST)
    fetch(images={"etcd": f"mirror.example/etcd:3.6.5-0{pin}", "pause": f"mirror.example/pause{pin}", "coreDNS": "mirror.example:443/dns"})
    names = set()
    for path in ARTIFACTS.glob("image-mirror*"):
        with tarfile.open(path) as archive:
            names.update(json.load(archive.extractfile("index.json"))["manifests"][0]["annotations"].values())
    assert names == {f"mirror.example/etcd{pin}", f"mirror.example/pause{pin}", "mirror.example:443/dns:latest"}, names


def case_a_site_keeps_the_defaults_of_an_earlier_release():
    plugins = "https://github.com/containernetworking/plugins/releases/download/{0}/cni-plugins-linux-amd64-{0}.tgz"
    images = {"flannel": versions.FLANNEL.partition(":")[0] + ":v0.28.4",
              "flannelCNI": versions.FLANNEL_CNI.partition(":")[0] + ":v1.9.1-flannel1"}
    upstream.start(WORK)
    fetch(images=images, serve={"sources": {"cni": plugins.format("v1.8.0")}})
    before = role_of("cp"), role_of("w1")
    said = fetch()
    assert "fetching" not in said and (role_of("cp"), role_of("w1")) == before, said
    has(said, "set serve.sources.cni to " + plugins.format(versions.CNI_PLUGINS))
    has(fetch(images={"mirror": "mirror.example/new"}), "keeps flannel:v0.28.4")
    assert role_of("w1")["cluster"]["images"]["flannel"] == "mirror.example/new/flannel-io/flannel:v0.28.4"
    fetch()
    (LAB / "cluster-exists").touch()
    (ARTIFACTS / "SHA256SUMS").unlink()
    has(fetch(images={"mirror": "mirror.example"}), "the running cluster keeps " + images["flannel"])
    assert role_of("w1")["cluster"]["images"] == {**images, "mirror": "mirror.example"}
    fetch(serve={"sources": {"cni": plugins.format(versions.CNI_PLUGINS)}})
    assert versions.CNI_PLUGINS in role_of("w1")["cni"]["plugins"][0]["url"]


def case_the_runtime_is_served_on_request_and_then_kept():
    server = upstream.start(WORK)
    (WORK / "kubectl").write_text('#!/bin/sh\necho "$KUBECONFIG" "$@"\n[ "$1" != --server=https://10.9.0.11:6443 ]\n')
    server.publish({"/kubectl": WORK / "kubectl"}, {})
    fetch()
    assert "runtime" not in role_of("cp")["node"] and "install" not in role_of("cp")["os"]
    assert not [url for _, url in server.asked if re.search("containerd|runc|crictl|kubectl", url)]
    has(fetch(serve={"nodeOS": True}), "nobody can log in")
    runtime = role_of("cp")["node"]["runtime"]
    assert set(runtime) == {"kubectl", *role_of("w1")["node"]["runtime"]} == {"containerd", "runc", "crictl", "kubectl"}
    assert run(LAB / "kubectl", "get", "nodes") == f"{LAB}/admin.conf get nodes\n"
    assert "fetching" not in fetch() and role_of("cp")["node"]["runtime"] == runtime
    record = ARTIFACTS / "runtime"
    record.unlink()
    assert "fetching" not in fetch() and role_of("cp")["node"]["runtime"] == runtime
    record.write_text(record.read_text().replace(versions.CONTAINERD[1:], "2.1.0"))
    has(fetch(), "this site keeps")
    assert "-2.1.0-" in role_of("w1")["node"]["runtime"]["containerd"]["url"]
    write(pair()[0], Machine("cp2", 12, role="control-plane", advertiseAddress="10.9.0.12"), endpoint="https://api.internal:6443", resolveEndpoint=True)
    promenade("serve", "--write", DOCUMENT)
    has(run(LAB / "kubectl"), "--server=https://10.9.0.12:6443")
    fetch(serve={"runtime": False})
    assert "runtime" not in role_of("cp")["node"]


def case_missing_packages_have_the_hosts_names():
    write(*pair())
    run("mount", "--bind", "/dev/null", "/usr/sbin/dnsmasq")
    (WORK / "os-release").touch()
    run("mount", "--bind", WORK / "os-release", "/etc/os-release")
    for text, advice in (("ID=ubuntu", "apt install dnsmasq-base"), ('ID="rocky"\nID_LIKE="rhel centos"', "dnf install dnsmasq\n"),
                         ("ID=arch", "pacman -S dnsmasq\n"), ("ID=other", ": install dnsmasq\n")):
        (WORK / "os-release").write_text(text)
        has(promenade("serve", DOCUMENT, status=1), advice)
