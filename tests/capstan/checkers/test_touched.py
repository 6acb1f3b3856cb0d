"""An answer says whether the faults reached the pods of an application, only their nodes, or neither."""

import json
import re

import pytest

from capstan.report.explanation import explain
from capstan.report.verdict import setting
from tests.capstan.checkers.runs import detail_keys
from tests.capstan.controls.playing import load, play

pytestmark = pytest.mark.slow


def workload(kind, name, **spec):
    container = {"name": "c", "image": "nginx:1.27", "ports": [{"containerPort": 80}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container], **spec}}
    own = {"selector": {"matchLabels": {"app": name}}, "template": template}
    own |= {"replicas": 3} if kind == "Deployment" else {}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": own}


def scenario(objects, timeline, checks, cluster=(), **more):
    steady = [
        f"{each['kind'].lower()} {each['metadata']['name']} ready >= 1" for each in objects if "/" in each["apiVersion"]
    ]
    cluster = {"masters": 1, "workers": 3, "dns": False, "objects": objects, **dict(cluster)}
    document = {"capstan": 1, "cluster": {"profile": "fast", **cluster}, "steadyState": steady, "duration": 1, **more}
    return load(json.dumps({**document, "timeline": [{"wait": "1s"}, *timeline], "checks": checks}, indent=1))


AGENT, WEB = workload("DaemonSet", "agent"), workload("Deployment", "web")
SPEC = {"selector": {"app": "agent"}, "internalTrafficPolicy": "Local", "ports": [{"port": 80}]}
LOCAL = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "agent"}, "spec": SPEC}
CLIENTS = {"type": "http", "at": "workers", "rate": 5, "options": {"service": "agent"}}


@pytest.mark.parametrize(
    ("fault", "said"),
    [
        ({"isolate": "worker-1", "for": "4s"}, ""),
        ({"kill": "kubelet-1", "for": "4s"}, ""),
        ({"partition": "worker-1 | masters", "for": "4s"}, ""),
        ({"isolate": "master-0", "for": "4s"}, "No pod of the application was touched."),
        (
            {"isolate": "worker-1", "for": "500ms"},
            "No pod of the application was touched: the faults struck worker-1, but made no pod there unready.",
        ),
    ],
)
def test_a_pod_that_a_fault_made_unready_was_touched(fault, said):
    checks = [{"availability": {"atLeast": "10%"}}]
    given = scenario([AGENT, LOCAL], [fault, {"wait": "4s"}], checks, {"masters": 3}, workload=CLIENTS)
    run, verdict = play(given, 0)
    assert (verdict.outcome, " ".join(setting(verdict))) == ("holds", said)
    assert not (said and "It struck pod" in str(explain(run, verdict)))


PINNED = workload("DaemonSet", "pinned", nodeSelector={"kubernetes.io/hostname": "worker-0"})


@pytest.mark.parametrize(
    ("objects", "step", "outcome", "spared"),
    [
        ([PINNED], {"poweroff": "worker-0"}, "holds", ""),
        ([PINNED], {"delete": "pods:app=pinned"}, "holds", ""),
        ([PINNED], {"poweroff": "worker-1"}, "unknown", "default/pinned"),
        ([PINNED], {"partition": "worker-1 | rest"}, "holds", "default/pinned"),
        ([PINNED, AGENT], {"poweroff": "worker-1"}, "holds", "default/pinned"),
        ([AGENT], {"poweroff": "master-0"}, "holds", "default/agent"),
    ],
)
def test_a_check_of_daemonsets_says_that_no_fault_touched_their_nodes(objects, step, outcome, spared):
    _, verdict = play(scenario(objects, [step, {"wait": "1s"}], ["daemonset-coverage", "pods-bounded"]), 0)
    assert verdict.outcome == outcome, verdict.reason
    assert ("daemonset-untouched" in detail_keys(verdict)) == (bool(spared) and outcome == "holds")
    for result in verdict.results:
        assert ("no fault touched a node" in result.finding.summary) == bool(spared)
        assert spared in result.finding.summary


@pytest.mark.parametrize("target", ["pods-on:worker-1", "pods:app=web"])
def test_a_fault_that_comes_before_the_pods_names_the_await_that_mends_it(target):
    def verdict_after(*steps):
        cluster = {"profile": "fast", "masters": 1, "workers": 3, "objects": [WEB]}
        document = {"capstan": 1, "cluster": cluster, "timeline": [*steps, {"kill": target}], "checks": ["faults-hit"]}
        return play(load(json.dumps(document, indent=1)), 0)[1]

    early = verdict_after()
    assert early.outcome == "unknown"
    [condition] = re.findall(r"`await: (.+?)`", early.reason)
    assert verdict_after({"await": condition}).outcome == "holds"
