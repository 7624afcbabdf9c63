# SPDX-License-Identifier: MIT
"""How the command ends, what it leaves, its unit, and a flood."""
import contextlib
import fcntl
import json
import os
import pathlib
import signal
import socket

from stage import AGENT, DOCUMENT, HOST, LAB, NOBODY, WORK, Serve, has, open_home, pair, processes, promenade, sh, until, write


def nothing_is_left():
    until(lambda: not processes(), processes)


def pid_of(name):
    return int((LAB / f"serve/{name}.pid").read_text())


def case_signals():
    write(*pair())
    for number, status in ((signal.SIGINT, 0), (signal.SIGTERM, 0), (signal.SIGHUP, -1), (signal.SIGKILL, -9)):
        serve = Serve(start_new_session=True, preexec_fn=lambda: (signal.signal(signal.SIGHUP, signal.SIG_DFL),
                                                                  signal.signal(signal.SIGCHLD, signal.SIG_IGN)))
        serve.says("0 of 2")
        assert {"nginx", "dnsmasq"} <= set(processes().values())
        os.killpg(serve.process.pid, number)
        serve.ends(status)
        assert status or not {"promenade", "serve-keeper", "dnsmasq"} & set(processes().values()), processes()
        nothing_is_left()


def waits_for_a_lease(pid):
    with open("/proc/locks") as locks:
        return any({"->", "LEASE", str(pid)} <= set(line.split()) for line in locks)


def case_signal_during_a_reload():
    """A lease on the cluster file holds the command in its open()."""
    write(*pair())
    serve = Serve()
    serve.says("0 of 2")
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with open(DOCUMENT, "rb") as file:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        os.utime(DOCUMENT)
        # The check for writers breaks the lease too, but does not wait for it.
        until(lambda: waits_for_a_lease(serve.process.pid))
        serve.process.terminate()
    serve.ends(0)
    assert "the cluster file has changed" in serve.said(), serve.said()


def case_killed_by_name():
    """With a server that is stopped."""
    write(*pair())
    Serve()
    os.kill(pid_of("dnsmasq"), signal.SIGSTOP)
    for pid in sorted((pid for pid, name in processes().items() if name == "promenade"), reverse=True):
        os.kill(pid, signal.SIGKILL)
    nothing_is_left()


def case_started_again_at_once():
    """While the children of a killed one are still there."""
    write(*pair())
    serve = Serve()
    os.kill(os.getpgid(pid_of("nginx")), signal.SIGSTOP)
    serve.process.kill()
    serve.ends(-9)
    promenade("serve", "--write", DOCUMENT)


def case_a_child_dies():
    write(*pair())
    for name in ("nginx", "dnsmasq"):
        for is_keeper, number, words in ((False, signal.SIGKILL, "signal 9"), (True, signal.SIGKILL, "signal 9"),
                                         (False, signal.SIGTERM, "a signal")):
            serve = Serve()
            os.kill(os.getpgid(pid_of(name)) if is_keeper else pid_of(name), number)
            serve.says(f"{name} has ended by {words}")
            serve.ends(1)
            nothing_is_left()


def case_the_folder_is_moved():
    write(*pair())
    serve = Serve()
    serve.says("0 of 2")
    sh("mv lab old")
    serve.says("was moved or removed")
    serve.ends(1)


def case_two_documents_on_one_link():
    write(*pair())
    write(*pair(), path=WORK / "other.yaml", serve={"httpPort": 81, "httpsPort": 82})
    with Serve() as first, Serve(path=WORK / "other.yaml") as second:
        assert ["boot from either" in serve.said() for serve in (first, second)] == [False, True]
        second.says("0 of 2")


def case_a_port_is_in_use():
    write(*pair())
    for kind, port, words in ((socket.SOCK_STREAM, 8443, "nginx has ended: .*8443.* name free ports"),
                              (socket.SOCK_DGRAM, 69, "dnsmasq has ended: .*in use.* stop this host's other")):
        with socket.socket(type=kind) as taken:
            taken.bind((HOST, port))
            if kind == socket.SOCK_STREAM:
                taken.listen()
            has(promenade("serve", DOCUMENT, status=1), words)
        nothing_is_left()


def case_the_servers_have_a_user_of_their_own():
    open_home()
    def within_reach():
        servers = " ".join(str(pid) for pid, name in processes().items() if name in ("nginx", "dnsmasq"))
        return sh(f"for pid in {servers}; do ! kill -0 $pid || echo signal; ! true </proc/$pid/mem || echo memory; done", **NOBODY)
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        assert worker.role() and within_reach() == "" and "nobody" not in serve.said()
    sh("grep -v ^_promenade: /etc/passwd >users; cat users >/run/passwd")
    with Serve() as serve:
        assert worker.role() and "signal" in within_reach()
        has(serve.said(), "warning: the servers run as nobody.*useradd")


def case_install():
    write(*pair())
    sh("mount -t tmpfs none /etc/systemd/system; openssl ecparam -name prime256v1 -genkey -noout -out key")
    unit = pathlib.Path("/etc/systemd/system/promenade-serve-lab.service")
    for _ in range(2):
        has(promenade("serve", "--install", "--key", "key", "lab.yaml", env={**os.environ, "https_proxy": "http://u:secret@proxy:1"}),
            "starts with the next boot")
    has(unit.read_text(), f"ExecStart={AGENT} serve {DOCUMENT} --key {WORK}/key\n")
    assert "secret" not in unit.read_text() and (unit.parent / "multi-user.target.wants" / unit.name).is_symlink()
    assert unit.name not in sh(f"systemd-analyze verify --man=no {unit} 2>&1")
    nothing_is_left()
    sh("mkdir other; cp lab.yaml other")
    has(promenade("serve", "--install", "other/lab.yaml", status=1), "is for another document")


def bytes_read(pid, path):
    """How far a process is in a file."""
    for link in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(OSError):
            if link.readlink() == path:
                return int(pathlib.Path(f"/proc/{pid}/fdinfo/{link.name}").read_text().split()[1])
    return 0


def case_flood():
    """A log that grows faster than it is read, from the start, and has what is no JSON; then one that is rotated."""
    first, worker = pair()
    write(first, worker)
    promenade("serve", "--write", DOCUMENT)
    log = LAB / "serve/machines.jsonl"
    line = json.dumps({"time": 1, "from": "10.9.0.99", "method": "GET", "uri": "/" + "x" * 400, "status": 404})
    lines = ((line + "\n") * 100 + "\0" * 2000000 + "\n{\n").encode()
    log.write_bytes(lines * 8)
    with Serve() as serve:
        def has_begun():
            while log.stat().st_size - bytes_read(serve.process.pid, log) < 24 << 20 and "0 of 2" not in serve.said():
                assert log.stat().st_size < 60 << 20, "it does not begin"
                with log.open("ab") as file:
                    file.write(lines)
            return "0 of 2" in serve.said()
        until(lambda: bytes_read(serve.process.pid, log))
        until(has_begun)
        os.truncate(log, 65 << 20)
        until(lambda: log.with_suffix(".jsonl.1").exists() and log.exists())
        # What nginx writes while the log changes is lost, and a machine asks again.
        until(lambda: first.secret(".json") or "asks for the control plane's keys" in serve.said())
        first.is_released(serve)
    assert len(serve.said()) < 4000, serve.said()


def case_the_package_is_upgraded():
    sh("cp -a /run/bin /run/own; mount --bind /run/own /run/bin")
    write(*pair())
    with Serve() as serve:
        sh("cd /run/bin; cp promenade new; mv new promenade; echo a newer kernel >vmlinuz")
        serve.takes(*pair())
        assert (LAB / "serve/www/vmlinuz").read_text() == "a newer kernel\n"
