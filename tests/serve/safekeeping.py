# SPDX-License-Identifier: MIT
"""The keys stay out of git, and advice that moves a file loses nothing."""
import os
import re

from bootstrap import render, write_for_render
from stage import DOCUMENT, LAB, WORK, Serve, has, pair, promenade, sh, until, write

SECRET = re.compile(rb'PRIVATE KEY-----|client-key-data|"ca.key"')


def added():
    """The files that `git add -A` takes in a new repository beside the document. None of them may hold a key."""
    env = {"PATH": os.environ["PATH"], "HOME": "/nonexistent"}  # no global ignore file
    names = sh("rm -rf .git; git init -q; git add -A; git ls-files", env=env).split()
    assert not [name for name in names if SECRET.search((WORK / name).read_bytes())], names
    return {name for name in names if not name.startswith("said")}


def contents(folder):
    return {path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def case_git_beside_serve():
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        first.is_released(serve)
        until(lambda: worker.secret(".pem"))
        assert added() == {"lab.yaml"}
    (LAB / ".gitignore").unlink()
    promenade("serve", "--write", DOCUMENT)
    assert added() == {"lab.yaml"}
    (LAB / ".gitignore").write_text("artifacts/\n!bootstrap")
    for _ in range(2):
        promenade("serve", "--write", DOCUMENT)
    assert added() == {"lab.yaml", "lab/bootstrap"} and (LAB / ".gitignore").read_text().count("*") == 1


def case_git_beside_render():
    """Also with the top of the repository as the output directory, and with what a killed run leaves."""
    write_for_render()
    (WORK / ".gitignore").write_text("*.swp\n")
    for out in (LAB, WORK):
        render(out)
        sh("cp -r pki pki.new; cp admin.conf .admin.conf.promenade", cwd=out)
        assert {"lab.yaml", "lab/roles/cp.yaml", "lab/review/objects.yaml"} <= added()
    assert (WORK / ".gitignore").read_text().endswith("\n*.swp\n")


def case_damaged_ca_of_the_boot_server():
    first, worker = pair()
    write(first, worker)
    promenade("serve", "--write", DOCUMENT)
    path = LAB / "serve/tls/ca.pem"
    path.write_text(path.read_text().split("-----END CERTIFICATE-----")[1])
    before = contents(LAB / "serve/tls") | contents(LAB / "pki")
    has(promenade("serve", "--write", DOCUMENT, status=1),
        "restore it from your backup; or rename .* 'serve/tls' .* netboot on")
    path.parent.rename(LAB / "serve/tls.old")
    with Serve():
        assert worker.role() and before <= contents(LAB) and added() == {"lab.yaml"}


def case_missing_key_of_the_cluster():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    (LAB / "pki/ca.key").rename("backup")
    before = contents(LAB)
    said = promenade("serve", "--write", DOCUMENT, status=1)
    has(said, "back from your backup")
    assert not re.search("remove|delete|empty", said) and contents(LAB) == before
    (WORK / "backup").rename(LAB / "pki/ca.key")
    promenade("serve", "--write", DOCUMENT)
    assert before <= contents(LAB)
