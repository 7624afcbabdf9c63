# SPDX-License-Identifier: MIT
"""Charts, with a script in the place of Helm for its faults. cluster/pruning.py has the real one."""
import json
import os
import pathlib

from background import awaits_state, metrics
from stage import HOME, LAB, WORK, Machine, Serve, has, pair, processes, save, sh, until, write
from testrig import upstream

# Like Helm, it needs its working directory. The values say what it does.
HELM = r"""#!/bin/sh
set -e
env pwd -P >/dev/null
echo "$1 $2" >>/run/helm.log
for word; do
	case $word in
	--destination=*) echo chart >"${word#*=}/chart.tgz"; exit ;;
	--values=*) values="$values $(cat "$(echo "${word#*=}" | tr -d '"')")" ;;
	esac
done
case $values in
*endless*) exec yes ;;
*broken*) echo "Error: nil pointer evaluating .Values.image" >&2; exit 1 ;;
*slow*) until [ -e /run/go ]; do sleep 0.05; done ;;
esac
echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $2}, data: {values: '$(echo "$values" | tr -cd a-z)'}}"
"""
LOG = pathlib.Path("/run/helm.log")


def start_upstream():
    (WORK / "linux-amd64").mkdir()
    (WORK / "linux-amd64/helm").write_text(HELM)
    sh("chmod +x linux-amd64/helm; tar -cf helm.tar linux-amd64")
    server = upstream.start(WORK)
    server.files = {"/helm-v": WORK / "helm.tar"}
    return server


def chart(name, word="plain", **keys):
    return {"chart": name, "repo": "https://mirror.example/charts", "version": "1.0.0", "values": {"word": word}, **keys}


def rendered(name, lab=LAB):
    return json.loads((lab / f"addons/rendered/default_{name}.json").read_text())["renderings"][0][0]["data"]["values"]


def case_any_site_directory():
    start_upstream()
    for name in ("work", "my lab", 'a:b, "100%" [é*]'):
        (HOME / name).mkdir(exist_ok=True)
        (HOME / name / "values.yaml").write_text("from: file\n")
        write(*pair(), manifests=[chart("web", valuesFiles=["values.yaml"])], path=HOME / name / "lab.yaml")
        with Serve(path=HOME / name / "lab.yaml"):
            assert rendered("web", HOME / name / "lab") == "fromfilewordplain"
            assert not (HOME / name / "lab/addons/work").exists()


def case_a_slow_chart_survives_an_edit():
    start_upstream()
    first, worker = pair()
    write(first, worker)
    with Serve() as serve:
        write(first, worker, manifests=[chart("one", "slow"), chart("two")])
        until(lambda: LOG.exists() and "template one" in LOG.read_text() and "pull" in LOG.read_text().replace("pull", "", 1))
        until(lambda: worker.secret(".pem"))
        write(first, worker, Machine("w2", 22), manifests=[chart("one", "slow"), chart("two", "other")])
        serve.says("takes effect when(.|\n)*takes effect when")
        pathlib.Path("/run/go").touch()
        serve.says("its roles are served")
        assert (rendered("one"), rendered("two")) == ("wordslow", "wordother")
        assert [line for line in LOG.read_text().splitlines() if "template" in line] == ["template one"] * 2 + ["template two"] * 2


def case_failures_are_shown_and_keep_the_previous_file():
    server = start_upstream()
    (WORK / "values.yaml").write_text("is: broken\n")
    write(*pair())
    with Serve() as serve:
        server.absent = "helm"
        write(*pair(), Machine("w2", 22), manifests=[chart("web", valuesFiles=["values.yaml"])])
        assert awaits_state("refused")["clusterFile"]["cause"] == "download"
        server.absent = "^$"
        os.utime(WORK / "lab.yaml")
        serve.says("error: .*nil pointer")
        until(lambda: "nil pointer" in awaits_state("refused")["clusterFile"]["text"])
        has(metrics(), r'refused{cause="chart"} 1', r'refused{cause="download"} 0')
        save("is: endless\n", WORK / "values.yaml")
        serve.says("error: .*Helm's output is larger than 32 MiB")
        assert "yes" not in processes().values() and not (LAB / "roles/w2.yaml").exists()
        save("is: fine\n", WORK / "values.yaml")
        serve.says("its roles are served")
        assert rendered("web") == "isfinewordplain"
