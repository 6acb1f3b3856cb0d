"""A verdict says if a fault ended before its mechanism could act."""

import pytest
import yaml

from capstan.report.controls import control_lines
from tests.capstan.checkers.test_touched import AGENT, WEB, scenario
from tests.capstan.controls.playing import naming, play, with_controls
from tests.capstan.controls.test_of_controllers import BUSY, IDLE, experiment

pytestmark = pytest.mark.slow
NEVER_EVICTED = {"await": "pods app=agent terminating > 0", "expect": "never", "within": "5s"}


def cut(seconds, target="worker-1"):
    return {"isolate": target, "for": seconds, "blocking": True}


def too_short(verdict):
    assert verdict.outcome == "holds", verdict.reason
    return [each.key for each in verdict.details].count("short-fault")


@pytest.mark.parametrize(
    ("application", "mechanism", "short", "long"),
    [(AGENT, "toleration-time", 5, 19), (WEB, "toleration-time", 5, 19), (WEB, "node-grace", 1, 3)],
)
def test_a_wait_that_has_only_begun_is_named(application, mechanism, short, long):
    for seconds, expected in ((short, 1), (long, 0)):
        given = scenario([application], [cut(seconds)], ["steady-state"], tests=[mechanism])
        assert too_short(play(given, 0)[1]) == expected


def test_a_quorum_has_to_be_missed_for_an_election_timeout():
    for seconds, expected in ((0.1, 1), (3, 0)):
        timeline = [{"partition": "master-0 | master-1 | master-2", "for": seconds, "blocking": True}]
        given = scenario([WEB], timeline, ["steady-state"], {"masters": 3}, tests=["quorums"])
        assert too_short(play(given, 0)[1]) == expected


@pytest.mark.parametrize("named", [{"tests": ["toleration-time"]}, {}])
def test_a_control_claims_no_more_than_the_fault_has_shown(named):
    timeline = [{"isolate": "worker-1", "for": "5s"}, NEVER_EVICTED]
    verdict = with_controls(scenario([AGENT], timeline, ["daemonset-coverage"], **named))
    assert too_short(verdict) == 1
    assert "tests only that pods are not evicted at once" in control_lines(verdict)[0]


@pytest.mark.parametrize(
    ("fault", "mechanism", "said"),
    [
        (
            cut(5),
            "pod-creation",
            "a node was lost for 5 s, but its pods are evicted only after the grace period of 2 s and the default "
            "toleration of 15 s (21 s are enough, with a margin)",
        ),
        (cut(0.5), "node-grace", "that is noticed only after the grace period of 2 s (4 s are enough"),
        (cut(0.1, "machine of leader:store"), "elections", "a fault lasted 0.1 s, and it takes up to"),
        (
            {"pause": "leader:controller-manager", "for": 0.2, "blocking": True},
            "lease-takeover",
            "to replace a silent leader",
        ),
    ],
)
def test_a_mechanism_without_work_names_its_timer(fault, mechanism, said):
    _, verdict = play(scenario([WEB], [fault], ["steady-state"], {"masters": 3}, tests=[mechanism]), 0)
    assert (verdict.outcome, verdict.missing) == ("unknown", "work")
    assert said in verdict.reason
    if mechanism == "pod-creation":
        assert "node-grace, toleration-time" in verdict.reason.partition("that had work: ")[2]


def test_an_autoscalers_window_has_to_run_out():
    patches = [{"patch": {"object": "hpa/web", "patch": yaml.safe_load(each)}} for each in (BUSY, IDLE)]
    for seconds, expected in ((4, 1), (20, 0)):
        timeline = [{"apply": "autoscaler-web.yaml"}, patches[0], {"await": "pods app=web ready >= 5"}, patches[1]]
        text = yaml.safe_dump([*timeline, {"wait": seconds}])
        given = experiment(["deployment-idle.yaml"], "deployment web is rolled out", text, "autoscaler-in-bounds")
        assert too_short(play(naming(given, "autoscaler-window"), 0)[1]) == expected


def test_a_containers_backoff_has_to_run_out():
    container = {"name": "c", "image": "busybox", "command": ["sh", "-c", "sleep 0.3; exit 1"]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "crashing"}, "spec": {"containers": [container]}}
    for seconds, expected in ((4, 1), (20, 0)):
        text = yaml.safe_dump([{"apply": {"object": [pod]}}, {"wait": seconds}])
        more = {"profile": "kubernetes", "duration": seconds}
        given = experiment([], "all nodes are Ready", text, "steady-state", **more)
        assert too_short(play(naming(given, "crash-backoff"), 0)[1]) == expected
