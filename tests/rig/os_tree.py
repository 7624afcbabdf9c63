# SPDX-License-Identifier: MIT
"""Directory trees that stand for an installed OS. A tree is described as {path: text}; a directory has the text None."""
import hashlib
import io
import os
import pathlib
import tarfile

# The least that the agent accepts as an OS with systemd and with modules for the running kernel.
MINIMAL = {"etc/os-release": "ID=debian\nVERSION_ID=13\n", f"lib/modules/{os.uname().release}/modules.dep": "",
           **dict.fromkeys(["var/lib", "usr/bin", "usr/local/bin", "usr/lib/systemd/system", "usr/share/ca-certificates"])}
# A Debian with swap and Docker, which gives most steps something to do.
DEBIAN = {
    "etc/os-release": 'ID=debian\nVERSION_ID="13"\nPRETTY_NAME="Debian 13"\n',
    "etc/fstab": "LABEL=root / ext4 defaults 0 1\nUUID=2 none swap sw 0 0\n",
    "etc/hosts": "127.0.0.1 localhost\n127.0.1.1 debian\n",
    "etc/hostname": "debian\n",
    "etc/docker/daemon.json": '{\n  "log-driver": "json-file",\n  "storage-driver": "aufs"\n}\n',
    "etc/systemd/zram-generator.conf": "[zram0]\nzram-size = ram / 2\n",
    "usr/lib/systemd/system/docker.service": "[Service]\nExecStart=/usr/sbin/dockerd -H fd://\n",
    "usr/sbin/dockerd": "#!/bin/true\n",
    "opt/cni/bin/operators-own": "kept\n",
    "var/lib/dpkg/status": "Package: docker.io\nStatus: install ok installed\nVersion: 26.1.5\n\n",
    **dict.fromkeys(["etc/systemd/network", "etc/systemd/system", "proc", "sys", "dev", "run", "tmp", "root", "sbin", "var/log"])}
# These contain times.
VOLATILE = ("var/lib/promenade/journal", "var/lib/promenade/artifacts/")


def write(root, tree=MINIMAL):
    """Adds a tree to a directory. Scripts are executable."""
    for name, text in tree.items():
        path = pathlib.Path(root, name)
        (path if text is None else path.parent).mkdir(parents=True, exist_ok=True)
        if isinstance(text, bytes):
            path.write_bytes(text)
        elif text is not None:
            path.write_text(text)
            if text.startswith("#!"):
                path.chmod(0o755)


def snapshot(root, ignored=VOLATILE):
    """{path: (kind, mode, digest)} of everything whose path does not start with one of `ignored`."""
    found = {}
    for folder, names, files in os.walk(root):
        for name in names + files:
            path = os.path.join(folder, name)
            key = os.path.relpath(path, root)
            if key.startswith(ignored):
                continue
            if os.path.islink(path):
                found[key] = ("link", os.readlink(path))
            elif os.path.isdir(path):
                found[key] = ("dir", oct(os.stat(path).st_mode))
            else:
                with open(path, "rb") as file:
                    found[key] = ("file", oct(os.stat(path).st_mode), hashlib.sha256(file.read()).hexdigest())
    return found


def difference(one, other):
    """Describes how two snapshots differ; empty if they are equal."""
    return "; ".join(f"{key}: {one.get(key)} and {other.get(key)}"
                     for key in sorted(one.keys() | other.keys()) if one.get(key) != other.get(key))


def plugins_archive():
    """A small archive in the form of a CNI plugins release."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w:gz", format=tarfile.PAX_FORMAT) as tar:
        for name in ("bridge", "loopback"):
            data = f"#!/bin/true {name}\n".encode() * 400
            info = tarfile.TarInfo("./" + name)
            info.size, info.mode = len(data), 0o755
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()
