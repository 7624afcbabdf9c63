# SPDX-License-Identifier: MIT
"""What is fetched once: from an nginx with HTTPS, and by skopeo from Debian's registry."""
import hashlib
import json
import os
import shutil
import socket
import sys

import yaml

from stage import DOCUMENT, LAB, TOP, WORK, Machine, Serve, has, open_home, pair, processes, promenade, sh, tree, until, write
from testrig import commands, manual, nginx, web, x509

sys.path.append(str(TOP / "tests/golden"))
import image_import  # noqa: E402

ARTIFACTS, UP = LAB / "artifacts", WORK / "up"
SOURCES = {"kubernetes": "https://127.0.0.1/moved", "cni": "https://127.0.0.1/cni-1.tgz"}
CNI = f"cni-{hashlib.sha256(SOURCES['cni'].encode()).hexdigest()[:8]}-cni-1.tgz"
NGINX = f"""server {{
	listen 127.0.0.1:443 ssl; listen 127.0.0.1:80;
	ssl_certificate {WORK}/ca.crt; ssl_certificate_key {WORK}/ca.key;
	root {UP};
	rewrite ^/moved/(.*) https://127.0.0.1/$1 redirect;
	rewrite ^/plain/(.*) http://127.0.0.1/$1 redirect;
	location ~ ^/slow(/.*kubelet)$ {{ alias {UP}$1; limit_rate 20k; }}
	location /slow/ {{ alias {UP}/; }}
}}"""
REGISTRY = {"version": "0.1", "storage": {"filesystem": {"rootdirectory": f"{WORK}/registry"}},
            "http": {"addr": "127.0.0.1:5000", "tls": {"certificate": f"{WORK}/ca.crt", "key": f"{WORK}/ca.key"}}}


def make_certificate():
    if not os.path.exists("ca.crt"):
        x509.create("ca", names="IP:127.0.0.1")


def start_registry():
    make_certificate()
    commands.start("docker-registry", "serve", "registry.yaml", log=os.devnull)
    until(lambda: web.listens("127.0.0.1", 5000))


def publish(name, data):
    (UP / name).parent.mkdir(parents=True, exist_ok=True)
    (UP / name).write_bytes(data)
    (UP / f"{name}.sha256").write_text(f"{hashlib.sha256(data).hexdigest()}  {name}\n")


def upstream():
    publish("v1.34.2/bin/linux/amd64/kubelet", b"kubelet")
    publish("cni-1.tgz", b"plugins")
    make_certificate()
    return nginx.start(WORK / "upstream", f"access_log {UP}.log;\n{NGINX}")


def wants_programs(sources=None, **keys):
    write(*pair(), defaults=None, serve={"sources": {**SOURCES, **(sources or {})}}, **keys)


def fetch(status=0):
    return promenade("serve", "--write", "--ca", "ca.crt", DOCUMENT, status=status)


def role_of(name):
    return yaml.safe_load((LAB / f"roles/{name}.yaml").read_text())


def is_served(source):
    status, data = Machine("any", 99).request(source["url"].split(":8480")[1], port=8480)
    return status == 200 and hashlib.sha256(data).hexdigest() == source["sha256"]


def case_lock():
    server = upstream()
    wants_programs()
    has(promenade("serve", "--write", DOCUMENT, status=1), "name its CA by --ca")
    fetch()
    sh("cd lab/artifacts; sha256sum -c SHA256SUMS")
    assert sorted(os.listdir(ARTIFACTS)) == ["SHA256SUMS", CNI, "kubelet-v1.34.2"]
    publish("v1.34.2/bin/linux/amd64/kubelet", b"another")
    before = tree()
    assert "fetching" not in fetch() and tree() == before
    sh(r"cd lab/artifacts; sha256sum ./[ck]* | sed 's/^[0-9a-f]*/\U&/' >SHA256SUMS")
    fetch()
    (ARTIFACTS / "kubelet-v1.34.2").write_bytes(b"damaged")
    has(fetch(1), "the file 'kubelet-v1.34.2' has another digest .* rename the file")
    (ARTIFACTS / "kubelet-v1.34.2").rename(ARTIFACTS / "kubelet.old")
    has(fetch(1), "what was fetched as 'kubelet-v1.34.2' has another digest .* remove its line")
    assert sorted(os.listdir(ARTIFACTS)) == ["SHA256SUMS", CNI, "kubelet.old"]
    sh("sed -i /kubelet/d lab/artifacts/SHA256SUMS")
    fetch()
    server.kill()
    with Serve():
        role = role_of("w1")
        assert role["artifacts"][0]["sha256"] == hashlib.sha256(b"another").hexdigest()
        assert is_served(role["artifacts"][0]) and is_served(role["cni"]["plugins"][0])
    wants_programs(version="1.34.3")
    has(fetch(3), "no '.*/kubelet-v1.34.3'")
    assert role_of("w1") == role


def case_another_version():
    """A machine that goes back, or has not had its turn, still finds the files of the version before."""
    upstream()
    publish("v1.34.3/bin/linux/amd64/kubelet", b"newer")
    (WORK / "registry.yaml").write_text(json.dumps(REGISTRY))
    start_registry()
    push("etcd:3.6.5-0", "any:1", *(f"kube-{name}:v1.34.{patch}" for patch in (2, 3)
                                    for name in ("apiserver", "controller-manager", "scheduler", "proxy")))
    images = {"repository": "127.0.0.1:5000", **dict.fromkeys(("pause", "coreDNS", "flannel", "flannelCNI"), "127.0.0.1:5000/any:1")}
    roles = []
    for version in ("1.34.2", "1.34.3"):
        wants_programs(version=version, archives=None, images=images, update={"atOnce": 2})
        fetch()
        roles += [role_of("cp"), role_of("w1")]
    with Serve():
        for role, version, images in zip(roles, ("1.34.2", "1.34.2", "1.34.3", "1.34.3"), (4, 1, 4, 1)):
            sources = role["artifacts"] + role["cluster"]["archives"]
            assert (role["cluster"]["version"], role["cluster"]["update"]) == (version, {"atOnce": 2}), role
            assert sum(f"v{version}" in source["url"] for source in sources) == 1 + images, sources
            assert all(map(is_served, sources)), sources


def case_plugins_of_the_same_name():
    upstream()
    for version in ("v1", "v2"):
        publish(f"{version}/cni.tgz", version.encode())
        wants_programs({"cni": f"https://127.0.0.1/{version}/cni.tgz?token=a/secret"})
        fetch()
        assert "secret" not in (ARTIFACTS / "SHA256SUMS").read_text(), "everybody can fetch it"
        assert role_of("w1")["cni"]["plugins"][0]["sha256"] == hashlib.sha256(version.encode()).hexdigest()


def case_upstream_that_is_not_believed():
    upstream()
    wants_programs({"kubernetes": "https://127.0.0.1/plain"})
    has(fetch(1), "http://")
    wants_programs()
    (UP / "v1.34.2/bin/linux/amd64/kubelet").write_bytes(b"cut")
    has(fetch(1), "has not the digest that is published")
    assert set(os.listdir(ARTIFACTS)) <= {CNI, "SHA256SUMS"}
    with socket.create_server(("127.0.0.1", 3128)) as proxy:
        serve = Serve("--write", first=None, env={**os.environ, "https_proxy": "http://127.0.0.1:3128"})
        client = proxy.accept()[0]
        has(client.recv(4096).decode(), "^CONNECT 127.0.0.1:443")
        client.sendall(b"HTTP/1.1 407 No\r\nContent-Length: 0\r\n\r\n")
        serve.says("does https_proxy need a user .* into no_proxy")
        serve.ends(1)


def case_killed_in_a_download():
    upstream()
    publish("v1.34.2/bin/linux/amd64/kubelet", bytes(8 << 20))
    wants_programs({"kubernetes": "https://127.0.0.1/slow"})
    serve = Serve("--ca", "ca.crt", first="fetching")
    until(lambda: any(path.is_file() and path.stat().st_size for path in ARTIFACTS.rglob("*")))
    serve.says(r"\d MiB written after 3 s")
    serve.process.kill()
    serve.ends(-9)
    wants_programs()
    fetch()
    assert sorted(os.listdir(ARTIFACTS)) == ["SHA256SUMS", CNI, "kubelet-v1.34.2"]
    assert (ARTIFACTS / "kubelet-v1.34.2").stat().st_size == 8 << 20


def case_signal_ends_the_download_of_a_reload():
    upstream()
    publish("v1.34.2/bin/linux/amd64/kubelet", bytes(8 << 20))
    write(*pair())
    serve = Serve("--ca", "ca.crt")
    serve.says("0 of 2")
    wants_programs({"kubernetes": "https://127.0.0.1/slow"})
    serve.says("fetching https://127.0.0.1/slow")
    serve.process.terminate()
    serve.ends(0)
    assert not list(ARTIFACTS.glob("[ku]*")), "neither kubelet nor a part of it"


def case_folder_on_a_disk():
    """With the document that how-to/offline.md has for the host with internet."""
    open_home()
    server = upstream()
    block = manual.blocks("how-to/offline.md")[0]
    write(*yaml.safe_load(block)["machines"], defaults=None, serve={"sources": SOURCES})
    fetch()
    server.kill()
    sh("mkdir disk; mount -t tmpfs none disk; cp -r lab/artifacts disk; rm -r lab; mkdir lab; ln -s $PWD/disk/artifacts lab\n"
       "chmod 600 disk/artifacts/cni*")
    wants_programs()
    has(fetch(), "warning: nginx runs as another user, .* chmod -R a\\+rX")
    sh("chmod -R a+rX lab/artifacts; sed -i /cni/d disk/artifacts/SHA256SUMS; mount -o remount,ro disk")
    with Serve() as serve:
        role = role_of("w1")
        assert is_served(role["artifacts"][0]) and is_served(role["cni"]["plugins"][0])
        has(serve.said(), "served unchecked: Read-only")
        assert "chmod" not in serve.said() and "fetching" not in serve.said()
    sh("umount disk")
    has(fetch(1), "no '.*/kubelet-v1.34.2'")
    assert role_of("w1") == role, "the machine would remove its kubelet"


def push(*names):
    layout = image_import.Layout()
    layout.index.append(layout.manifest("a program"))
    for name, data in layout.members().items():
        (WORK / "image" / name).parent.mkdir(parents=True, exist_ok=True)
        (WORK / "image" / name).write_bytes(data)
    for name in names:
        sh(f"skopeo copy -q --format v2s2 --dest-tls-verify=false oci:image docker://127.0.0.1:5000/{name}")


def case_images():
    """One registry is away, and the other one lacks an image at first."""
    (WORK / "registry.yaml").write_text(json.dumps(REGISTRY))
    start_registry()
    names = ["etcd:3.6.5-0", "kube-controller-manager:v1.34.2", "kube-scheduler:v1.34.2", "pause:1"]
    push(*names)
    images = {"repository": "127.0.0.1:5000", "pause": "127.0.0.1:5000/pause:1", "kubeProxy": "127.0.0.1:1/proxy:1",
              "coreDNS": "127.0.0.1:1/dns:1", "flannel": "127.0.0.1:1/flannel:1", "flannelCNI": "127.0.0.1:5000/pause:1"}
    write(*pair(), archives=None, images=images)
    has(fetch(1), "skopeo: .*kube-apiserver")
    push("kube-apiserver:v1.34.2")
    has(fetch(3), "trying again in 2 s", "no '.*proxy_1.tar'")
    assert not (LAB / "roles").exists()
    write(*pair(), archives=None, images={**images, **dict.fromkeys(("kubeProxy", "coreDNS", "flannel"), images["pause"])})
    assert "fetching" not in fetch()
    with Serve():
        node = WORK / "node"
        sh("mkdir -p node/etc/containerd node/usr/bin; echo ID=debian >node/etc/os-release")
        (node / "role.yaml").write_text(image_import.ROLE.format(
            archives="\n".join(f"    - {json.dumps(one)}" for one in role_of("cp")["cluster"]["archives"])))
        promenade("apply", "--root", node, node / "role.yaml")
    imported = {line.split()[2] for line in (node / "var/lib/promenade/images/list").read_text().splitlines()}
    assert imported == {f"127.0.0.1:5000/{name}" for name in (*names, "kube-apiserver:v1.34.2")}, imported
    assert len(os.listdir(ARTIFACTS)) == 6 and "skopeo" not in processes().values(), os.listdir(ARTIFACTS)


def case_install_without_an_image():
    write(*pair(), defaults={"os": {"install": {}}})
    has(promenade("validate", DOCUMENT, status=2), "'cp' has 'os.install', .* 'serve: {image: FILE}'")


def case_os_image():
    server = upstream()
    sh("truncate -s 8M raw; echo 'start=1MiB, size=6MiB' | sfdisk -q --label gpt raw\n"
       "mkdir -p os/usr/bin; mkfs.ext4 -q -d os -L root -E offset=1048576 raw 6M; qemu-img convert -O qcow2 raw os.qcow2; cp os.qcow2 up")
    for image in ("os.qcow2", "https://127.0.0.1/moved/os.qcow2?token=secret"):
        shutil.rmtree(LAB, ignore_errors=True)
        write(*pair(), Machine("kept", 22, os={"root": {"label": "old"}}), serve={"image": image})
        has(fetch(), "converting ", "get no container runtime")
        assert "secret" not in (ARTIFACTS / "SHA256SUMS").read_text(), "everybody can fetch it"
        assert role_of("kept")["os"] == {"root": {"label": "old"}}
        source = role_of("w1")["os"]["install"]["image"]
        sh(f"zstd -dc {ARTIFACTS}/{source['url'].split('/')[-1]} | cmp - raw")
    server.kill()
    with Serve() as serve:
        assert is_served(source) and "converting" not in serve.said()
        for image, words in (("none.qcow2", "serve.image: open"), ("ca.crt", "python3: "), ("https://127.0.0.1/new", "no connection")):
            write(*pair(), serve={"image": image})
            serve.says(f"error: .*{words}")
        assert role_of("w1")["os"]["install"]["image"] == source and len(os.listdir(ARTIFACTS)) == 4
