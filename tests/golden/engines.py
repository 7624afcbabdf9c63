#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What step engine writes, read by the engines themselves.

Every case tests/golden/steps/engine-*, but those of files that no engine reads (engine-*-broken-*), is
applied to a copy of its target; then containerd prints the configuration as it understands it (`config
dump`) and dockerd validates it. The programs are those of Debian 13 (containerd 1.7, docker 26) and of
testing (2.x, 28). As root both are also started: containerd's dump does not ask the CRI plugin, and dockerd
chooses its storage driver by the data that it finds. The loaders of later versions of
containerd merge the files too (containerd_load.go). What they import of archives of images is in
image_import.py.
usage: engines.py STEP_RUN"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib

import image_import
from testrig import namespace, tally, wait

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parent.parent
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
SUITES = ("trixie", "forky")
LOADERS = {"2.2.10": "3", "2.3.4": "4"}  # with the version of their own configuration
CRI_2 = "io.containerd.grpc.v1.cri"
RUNTIME_3, IMAGES_3 = "io.containerd.cri.v1.runtime", "io.containerd.cri.v1.images"


def fetch(suite, package):
    """Folder with the unpacked package, or None when the archive cannot be had."""
    dest = CACHE / "promenade" / "engines" / suite / package
    if dest.is_dir():
        return dest
    with tempfile.TemporaryDirectory() as tmp:
        got = subprocess.run([TOP / "agent/deps/apt.sh", "download", suite, package, tmp],
                             capture_output=True, text=True)
        debs = list(pathlib.Path(tmp).glob("*.deb"))
        if got.returncode or not debs:
            print(f"{suite}: no {package}: {got.stderr.strip()[-200:]}")
            return None
        dest.parent.mkdir(parents=True, exist_ok=True)
        part = pathlib.Path(tempfile.mkdtemp(dir=dest.parent))
        subprocess.run(["dpkg-deb", "-x", debs[0], part], check=True)
        try:
            part.rename(dest)
        except OSError:  # another run was quicker
            shutil.rmtree(part)
    return dest


def fetch_loader(version):
    """The program of containerd_load.go for a version, or None when it cannot be built."""
    dest = CACHE / "promenade" / "engines" / f"containerd_load-{version}"
    if dest.exists():
        return dest
    go = subprocess.run([TOP / "tests/cluster/kube/toolchain.sh"], stdout=subprocess.PIPE, text=True).stdout.strip()
    if not go:
        print(f"containerd {version}: no Go")
        return None
    dest.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=dest.parent) as tmp:
        shutil.copy(HERE / "containerd_load.go", tmp)
        pathlib.Path(tmp, "go.mod").write_text(
            "module load\n\ngo 1.24.3\n\nrequire (\n\tgithub.com/containerd/containerd/v2 "
            f"v{version}\n\tgithub.com/pelletier/go-toml/v2 v2.2.4\n)\n")
        got = subprocess.run([go, "build", "-mod=mod", "-o", "program", "containerd_load.go"], cwd=tmp,
                             env={**os.environ, "CGO_ENABLED": "0"}, capture_output=True, text=True)
        if got.returncode:
            print(f"containerd {version}: {got.stderr.strip()[-300:]}")
            return None
        pathlib.Path(tmp, "program").rename(dest)
    return dest


def apply(step_run, case, work, version=None):
    target, run_root = work / "target", work / "run"
    if (case / "target").exists():
        shutil.copytree(case / "target", target, symlinks=True)
    else:
        target.mkdir()
    if version:
        status = target / "var/lib/dpkg/status"
        status.write_text(re.sub("Version: .*", f"Version: {version}", status.read_text()))
    run_root.mkdir()
    (work / "facts").write_text("")
    done = subprocess.run([step_run, run_root, target, case / "role.yaml", work / "facts", "engine"],
                          capture_output=True, text=True)
    if done.returncode:
        raise AssertionError(done.stdout + done.stderr)
    return target


def wanted(case):
    """What the role asks for, by its own words."""
    role = (case / "role.yaml").read_text()
    own = re.findall(r"""snapshotter = ['"](\w+)""", "".join(
        file.read_text() for file in sorted((case / "target").rglob("*.toml"))))

    def word(key, default):
        found = re.search(key + r': "?([^,}"\n]+)', role)
        return found.group(1) if found else default

    return {"snapshotter": word("snapshotter", own[-1] if own else "overlayfs"), "sandbox": word("sandboxImage", None),
            "systemd": word("cgroupDriver", "systemd") == "systemd", "cni": "plugins:" in role,
            "runtimes": set((case / "runtimes").read_text().split() if (case / "runtimes").exists() else [])}


def equal(what, got, want):
    if got != want:
        raise AssertionError(f"{what} is {got!r}, want {want!r}")


def check_dump(text, want):
    dump = tomllib.loads(text)
    plugins = dump["plugins"]
    three = IMAGES_3 in plugins
    runtime = plugins[RUNTIME_3 if three else CRI_2]
    images = plugins[IMAGES_3] if three else runtime
    snapshotter = images["snapshotter"] if three else runtime["containerd"]["snapshotter"]
    runtimes = runtime["containerd"]["runtimes"]
    equal("snapshotter", snapshotter, want["snapshotter"])
    equal("runtime_type", runtimes["runc"]["runtime_type"], "io.containerd.runc.v2")
    for name, one in runtimes.items():
        if re.match(r"io\.containerd\.(runc|spin|wasm\w+|wamr)\.", one["runtime_type"]):
            equal(f"SystemdCgroup of {name}", one["options"].get("SystemdCgroup", False), want["systemd"])
    equal("runtimes", want["runtimes"] - runtimes.keys(), set())
    equal("CRI disabled", [p for p in dump["disabled_plugins"] if "cri" in p], [])
    cni = runtime["cni"]
    if want["cni"]:
        equal("CNI directories", cni.get("bin_dirs") or [cni["bin_dir"]], ["/opt/cni/bin"])
        equal("CNI configuration", cni["conf_dir"], "/etc/cni/net.d")
    if want["sandbox"]:
        equal("sandbox", images["pinned_images"]["sandbox"] if three else images["sandbox_image"],
              want["sandbox"])


def configuration(target):
    names = ("etc/ctd.toml", "ctd.toml", "etc/containerd/config.toml")
    return next(target / name for name in names if (target / name).exists())


def is_for(suite, target):
    """Whether that suite's containerd may find this target. 1.7 does not know version 3 and 2.1 not 4;
    a file in version 2 is what an upgrade leaves to 2.x, and one in version 1 loses its CRI keys there."""
    status = target / "var/lib/dpkg/status"
    is_2 = status.exists() and "\nVersion: 2." in status.read_text()
    version = tomllib.loads(configuration(target).read_text()).get("version", 1)
    if suite == "trixie":
        return version <= 2 and not is_2
    return version <= 3 and (is_2 or version > 1)


def move_imports(target):
    """They are absolute."""
    for file in (target / "etc/containerd").rglob("*.toml"):
        if not file.is_symlink():
            file.write_text(re.sub("^imports.*", lambda line: line[0].replace('"/', f'"{target}/'),
                                   file.read_text(), flags=re.MULTILINE))


def containerd_case(program, suite, case, target):
    path = configuration(target)
    if not is_for(suite, target):
        return
    move_imports(target)
    dump = subprocess.run([program, "--config", path, "config", "dump"], capture_output=True, text=True)
    if dump.returncode:
        raise AssertionError(dump.stderr)
    check_dump(dump.stdout, wanted(case))


def docker_case(program, suite, case, target):
    # dockerd looks for its docker-proxy, which lies beside it.
    env = {**os.environ, "PATH": f"{program.parent}:{os.environ['PATH']}"}
    for path in (target / "etc/docker/daemon.json", target / "srv/daemon.json"):
        if path.is_file() and not path.is_symlink():
            done = subprocess.run([program, "--validate", "--config-file", path], env=env,
                                  capture_output=True, text=True)
            if done.returncode or "configuration OK" not in done.stderr + done.stdout:
                raise AssertionError(f"{path}: {done.stderr}{done.stdout}")


def start_docker(tree, containerd, case, target, work):
    """The storage driver that dockerd takes, by the data that it finds, is the one in the case's `driver`."""
    log = work / "dockerd.log"
    path = f"{containerd / 'usr/bin'}:{tree / 'usr/sbin'}:{tree / 'usr/bin'}:{os.environ['PATH']}"
    script = ("mount -t tmpfs none /run && exec dockerd --exec-root /run/docker --pidfile /run/docker.pid "
              f"--config-file {target}/etc/docker/daemon.json --data-root {target}/var/lib/docker "
              "--host unix:///run/docker.sock --iptables=false --ip6tables=false --bridge=none")
    with log.open("w") as out:
        process = subprocess.Popen([*namespace.new("mount", "net", "proc"), "sh", "-c", script], stdout=out, stderr=out,
                                   env={**os.environ, "PATH": path})
    try:
        wait.within(30, lambda: "Docker daemon" in log.read_text(), process)
    finally:
        process.kill()
        process.wait()
    found = re.search(r'msg="Docker daemon".* storage-driver=(\S+)', log.read_text())
    if not found:
        raise AssertionError(log.read_text()[-2000:])
    equal("storage driver", found.group(1), (case / "driver").read_text().strip())


def start_containerd(program, text, work):
    """The CRI plugin's own word, with everything that containerd writes in tmpfs of a namespace."""
    config = work / "started.toml"
    config.write_text(text)
    log = work / "log"
    script = ("set -e; for d in /opt /var/lib /run /etc/cni; do mkdir -p $d; mount -t tmpfs none $d; done;"
              f"exec {program} --config {config}")
    with log.open("w") as out:
        process = subprocess.Popen([*namespace.new("mount"), "sh", "-c", script], stdout=out, stderr=out)
    try:
        wait.within(10, lambda: "containerd successfully booted" in log.read_text(), process)
    finally:
        process.kill()
        process.wait()
    words = log.read_text()
    bad = [line for line in words.splitlines() if "failed to load plugin" in line and ".cri" in line]
    if bad or "containerd successfully booted" not in words:
        raise AssertionError("\n".join(bad) or words[-2000:])
    if not re.search("start(ing)? cri plugin", words, re.IGNORECASE):
        raise AssertionError("the CRI plugin was not started")


def suite_cases(suite, step_run):
    containerd, docker = fetch(suite, "containerd"), fetch(suite, "docker.io")
    for case in sorted(HERE.glob("steps/engine-*")):
        kind = case.name.split("-")[1]
        tree = {"containerd": containerd, "docker": docker}.get(kind)
        if kind == "none" or case.name.split("-")[2] == "broken":
            continue
        if tree is None:
            tally.count(skipped=1)
            continue
        with tempfile.TemporaryDirectory() as tmp:
            target = apply(step_run, case, pathlib.Path(tmp))
            if kind == "docker":
                tally.call(f"{suite} {case.name}", docker_case, tree / "usr/sbin/dockerd", suite, case,
                           target)
                if os.geteuid() == 0 and containerd and (case / "driver").exists():
                    tally.call(f"{suite} {case.name} started", start_docker, tree, containerd, case, target,
                               pathlib.Path(tmp))
                continue
            program = tree / "usr/bin/containerd"
            tally.call(f"{suite} {case.name}", containerd_case, program, suite, case, target)
            starts = {"trixie": "engine-containerd-absent", "forky": "engine-containerd-v3"}
            if os.geteuid() == 0 and case.name in (starts[suite], "engine-containerd-dotted",
                                                  "engine-containerd-old-cgroup"):
                tally.call(f"{suite} {case.name} started", start_containerd, program,
                           configuration(target).read_text(), pathlib.Path(tmp))


def loader_case(program, version, case, target):
    """Every runtime that runc's shim starts has the cgroup driver."""
    move_imports(target)
    done = subprocess.run([program, LOADERS[version], configuration(target)], capture_output=True, text=True)
    if "higher than root config version" in done.stderr:
        return  # this containerd has not started with these files before either
    if done.returncode:
        raise AssertionError(done.stderr)
    plugins = tomllib.loads(done.stdout)
    runtimes = (plugins.get(RUNTIME_3) or plugins[CRI_2])["containerd"]["runtimes"]
    want = wanted(case)
    equal("runtimes", want["runtimes"] - runtimes.keys(), set())
    for name, one in runtimes.items():
        if one["runtime_type"].startswith("io.containerd.runc."):
            equal(f"SystemdCgroup of {name}", one["options"].get("SystemdCgroup", False), want["systemd"])


def loader_cases(version, step_run):
    program = fetch_loader(version)
    for case in sorted(HERE.glob("steps/engine-containerd-*")):
        status = case / "target/var/lib/dpkg/status"
        if (not status.exists() or "\nVersion: 2." not in status.read_text() or
                "-broken-" in case.name or case.name.endswith("-2.3") and version < "2.3"):
            continue
        if program is None:
            tally.count(skipped=1)
            continue
        with tempfile.TemporaryDirectory() as tmp:
            target = apply(step_run, case, pathlib.Path(tmp), version)
            tally.call(f"{version} {case.name}", loader_case, program, version, case, target)


def main():
    if len(sys.argv) != 2:
        sys.exit("usage: engines.py STEP_RUN")
    for suite in SUITES:
        suite_cases(suite, pathlib.Path(sys.argv[1]).resolve())
    image_import.run({suite: fetch(suite, "containerd") for suite in ("bookworm", *SUITES)})
    for version in LOADERS:
        loader_cases(version, pathlib.Path(sys.argv[1]).resolve())
    tally.finish()


if __name__ == "__main__":
    main()
