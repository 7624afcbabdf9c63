# SPDX-License-Identifier: MIT
"""Warnings about unknown flags in extraArgs. tests/cluster/test_flags.py compares them with the real binaries."""
import re

from stage import BARE, DOCUMENT, LAB, WORK, Machine, Serve, has, pair, promenade, tree, write

TYPO = {"apiServer": {"extraArgs": {"oidc-group-claim": "groups"}}}
WARNING = ("warning: apiServer.extraArgs has the unknown flag 'oidc-group-claim', with which kube-apiserver 1.34.2 does not start: "
           r"did you mean 'oidc-groups-claim'\?")


def flags(*names):
    return {"extraArgs": dict.fromkeys(names, "1")}


def kubelet(*names, **keys):
    return {"node": {"kubelet": {**flags(*names), **keys}}}


def warned(*machines, **keys):
    """{flag: remedy}, by `validate`."""
    write(*pair(), *machines, **keys)
    found = re.findall(r"unknown flag '(.*?)', .* does not start: (.*)", promenade("validate", DOCUMENT))
    assert len(found) == len(dict(found)), found
    return dict(found)


def case_plan_warns_and_writes_nothing():
    write(*pair())
    promenade("serve", "--write", DOCUMENT)
    (LAB / "cluster-exists").touch()
    before = tree()
    write(*pair(), path=WORK / "lab.draft", **TYPO)
    has(promenade("plan", "lab.draft"), WARNING, "reboot +apiServer")
    assert tree() == before


def case_serve_warns_at_each_save_and_serves_the_flag():
    write(*pair())
    with Serve() as server:
        assert "unknown flag" not in server.said()
        for _ in range(2):
            write(*pair(), **TYPO)
            server.says(WARNING)
            server.says("the cluster file has changed")
            assert "oidc-group-claim" in (LAB / "roles/cp.yaml").read_text()
            server.takes(*pair())


def case_each_component_has_its_own_flags():
    long = "horizontal-pod-autoscaler-cpu-initialization-period"
    assert warned(
        apiServer=flags("audit-log-max", "event-tt", "event-ttl", "node-monitor-period", "v", "default-watch-cache-size"),
        controllerManager=flags(long, long[1:], long[:-1], "concurrent-rc-syncs", "node-monitor-period"),
        scheduler={"extraArgs": [{"name": name, "value": "1"} for name in ("profilling", "profilling", "no-such-thing")]},
        etcd=flags("quota-backend-byte", "snapshot-count"),
    ) == {"audit-log-max": "did you mean 'audit-log-maxage'?", "event-tt": "did you mean 'event-ttl'?", "node-monitor-period": "correct or remove it",
          long[1:]: f"did you mean '{long}'?", long[:-1]: f"did you mean '{long}'?", "profilling": "did you mean 'profiling'?",
          "no-such-thing": "correct or remove it", "quota-backend-byte": "did you mean 'quota-backend-bytes'?"}


def case_kubelet_flags_at_each_level_are_reported_once():
    machines = [Machine(f"m{i}", 30 + i, groups=["big"], **kubelet("node-ipp", "v")) for i in range(3)]
    assert set(warned(*machines, defaults=kubelet("max-pod", "max-pods"), groups={
        "big": kubelet("kube-reserve"), "pool": {"instances": {}, **kubelet("cloud-providr")}})) == {"node-ipp", "max-pod", "kube-reserve", "cloud-providr"}


def case_the_version_decides():
    removed, added = {"apiServer": flags("cloud-provider")}, {"apiServer": flags("aggregator-reject-forwarding-redirect")}
    assert not warned(version="1.32.3", **removed)
    has(warned(version="1.33.9", **removed)["cloud-provider"], "only earlier versions")
    has(warned(version="1.22.4", **added)["aggregator-reject-forwarding-redirect"], "only later versions")
    assert not warned(version="1.22.17", **added)  # backported


def case_the_etcd_image_decides():
    def of_tag(tag):
        return set(warned(images={"etcd": f"registry.example:5000/etcd{tag}"}, etcd=flags("enable-v2", "feature-gates", "a-new-feature", "snapshot-cuont")))
    assert of_tag(":3.5.24-0") == {"feature-gates", "a-new-feature", "snapshot-cuont"}
    assert of_tag(":v3.7.0") == {"enable-v2", "a-new-feature", "snapshot-cuont"}
    assert of_tag(":3.90.0") == {"enable-v2", "snapshot-cuont"}
    assert of_tag(":custom") == of_tag(":1.2.3") == {"snapshot-cuont"}


def case_a_kubelet_of_the_os_may_be_older():
    names = ("keep-terminated-pod-volumes", "max-pod", "no-such-thing")
    assert set(warned(version="1.32.3", defaults=kubelet(*names))) == set(names)
    own = kubelet(*names, **BARE["defaults"]["node"]["kubelet"])
    assert set(warned(version="1.32.3", defaults=own)) == set(names[1:])
    assert set(warned(Machine("old", 30, groups=["old"], node={"kubelet": {"binary": "/usr/bin/kubelet"}}), version="1.32.3", defaults={},
                      groups={"old": kubelet(*names)})) == set(names[1:])
    write(Machine("alone", 30), version=None, archives=None, defaults=own)
    assert re.findall("unknown flag '(.*?)'", promenade("validate", DOCUMENT)) == ["max-pod"]
