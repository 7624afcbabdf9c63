# SPDX-License-Identifier: MIT
"""Substitutes for the images of the conformance specs, from the programs of kube/build.sh and from Debian's packages.
Upstream's are based on Alpine. Here, every tag of an image has the same programs."""
import hashlib
import pathlib
import sys
import tempfile

from testrig import TOP
from testrig.commands import run

sys.path.append(str(TOP / "tests/cluster/images"))
import images  # noqa: E402

PREFIX = "registry.k8s.io/e2e-test-images/"
NETWORK_TOOLS = ("busybox", "bash", "bind9-dnsutils", "curl", "dash", "iproute2", "libc-bin", "netcat-openbsd", "socat")
NGINX = "user nobody nobody; pid /tmp/nginx.pid; events {} http { server { listen 80; root /usr/share/nginx/html; } }\n"


def with_busybox(packages, files, entrypoint, links=None, **more):
    """BusyBox provides the commands that the packages lack."""
    tree = images.debian_tree(packages)
    applets = run("unshare", "--map-root-user", f"--root={tree}", "/usr/bin/busybox", "--list").split()
    missing = {f"usr/bin/{name}": "busybox" for name in applets if not any((tree / "usr" / folder / name).exists() for folder in ("bin", "sbin"))}
    return images.Image(files, entrypoint, tree=packages, links={**missing, **(links or {})}, **more)


def agnhost(command="pause", files=None):
    own = {"agnhost": "agnhost", **{name: f"agnhost-{name}" for name in ("localhost.crt", "localhost.key")}}
    return with_busybox(NETWORK_TOOLS, {**own, **(files or {})}, ["/agnhost"], {"agnhost-2": "agnhost", "usr/bin/nc": "nc.openbsd"}, command=[command])


def web_server(animal):
    return agnhost("test-webserver", {name: f"{animal}-{name}" for name in ("data.json", f"{animal}.jpg")})


RECIPES = {
    "agnhost": agnhost,
    # Unlike upstream's, Debian's BusyBox shell drops environment variables with names such as data-1.
    "busybox": lambda: with_busybox(("busybox", "bash"), {}, [], {"usr/bin/sh": "bash"}, command=["sh"]),
    "glibc-dns-testing": lambda: with_busybox(NETWORK_TOOLS, {}, [], command=["bash"]),
    "kitten": lambda: web_server("kitten"),
    "nautilus": lambda: web_server("nautilus"),
    "nginx": lambda: with_busybox(("busybox", "nginx"), {"etc/e2e.conf": "nginx.conf"}, [], command=["nginx", "-c", "/etc/e2e.conf", "-g", "daemon off;"]),
    "nonewprivs": lambda: with_busybox(("busybox",), {"usr/bin/nnp": "nonewprivs"}, [], command=["nnp"], setuid=["usr/bin/nnp"]),
    "sample-apiserver": lambda: images.Image({"sample-apiserver": "sample-apiserver"}, ["/sample-apiserver"]),
}


def recipe_of(name):
    """The function that describes the image, or None."""
    return RECIPES.get(name.removeprefix(PREFIX).partition(":")[0])


def build(name, programs):
    """Returns the path of an OCI archive in the cache."""
    key = hashlib.sha256(f"{name} {programs}".encode() + b"".join(pathlib.Path(path).read_bytes() for path in (__file__, images.__file__)))
    path = images.CACHE / f"kube/e2e-{key.hexdigest()[:12]}/image.tar"
    if not path.exists():
        print(f"conformance: building a substitute for {name}", flush=True)
        path.parent.mkdir(exist_ok=True)
        image = recipe_of(name)()
        image.files["etc/image-name"] = "name"  # different tags must be different images
        with tempfile.TemporaryDirectory() as folder:
            texts = {"name": name, "nginx.conf": NGINX}
            for file, text in texts.items():
                pathlib.Path(folder, file).write_text(text)
            images.archive(path, name, image, images.layer(image, lambda file: pathlib.Path(folder if file in texts else programs, file)), "none")
    path.parent.touch()  # kube/build.sh deletes what has been unused for a month
    return path
