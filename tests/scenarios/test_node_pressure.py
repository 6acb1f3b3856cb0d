"""A simulated node runs out of memory or disk, and its kubelet and its kernel do what Kubernetes' and Linux would."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.checkers.object_checks import journal_events
from capstan.checkers.registry import CHECKS
from capstan.execution.cluster_setup import check_supported
from capstan.report.brief import brief
from capstan.report.summary import summary
from capstan.runs.runs import world_for
from capstan.scenario.notes import fields_without_effect
from capstan.scenario.reader import read
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from capstan.why.suggestions import suggestions
from cluster.base.errors import UsageError
from nodes.kubelet.context import KubeletContext
from tests.scenarios.test_shipped_scenarios import load, play

pytestmark = pytest.mark.slow

RULES = """
    daemonset-coverage replicas-not-exceeded replicas-reached pods-bounded evicted-by-the-rules one-incarnation
    addresses-distinct ended-with-their-pods deleted-pods-end own-status restart-policy ready-again crash-backoff
    no-dead-endpoints deletion-announced controllers-spare bound-once taints-respected no-overcommit
    scheduled-if-it-fits terminating-explained statefulset-in-order job-pods-counted-once one-running-pod-per-identity
""".split()
HALF = {"evictionHard": {"memory.available": "4Gi", "nodefs.available": "50%"}}


def pod(name, resources=None, spec=None, **variables):
    container = {
        "name": "main",
        "image": "busybox",
        "command": ["sleep", "9999"],
        "resources": resources or {},
        "env": [{"name": f"CAPSTAN_{key}", "value": value} for key, value in variables.items()],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
    }
    spec = {"containers": [container], "volumes": [{"name": "data", "emptyDir": {"sizeLimit": "1Gi"}}], **(spec or {})}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}}, "spec": spec}


def scenario(objects, timeline, **cluster):
    cluster = {"masters": 1, "workers": 1, "objects": objects, **cluster}
    data = {
        "capstan": 1,
        "cluster": {"profile": "fast", **cluster},
        "steadyState": ["nodes ready = 1"],
        "settle": 0,
        "timeline": timeline,
        "checks": RULES,
    }
    return read(json.dumps(data), "test.yaml", Path(), CHECKS)


def played(objects, *timeline, **cluster):
    """A text in the timeline is awaited. No check of a component may object to what happens."""
    timeline = (f"pods ready = {len(objects)}", *timeline)
    steps = [{"await": each, "within": "20s"} if isinstance(each, str) else each for each in timeline]
    run, verdict = play(scenario(objects, steps, **cluster), 0)
    assert run.meta.complete, run.meta.problem
    assert [each.finding for each in verdict.results if each.finding.outcome == "violated"] == []
    assert verdict.outcome != "violated", verdict.reason
    assert {each.outcome for each in run.moments if each.condition} == {"ok"}


def never(condition, seconds):
    return {"await": condition, "within": seconds, "expect": "never"}


def test_pressure_evicts_taints_refuses_and_passes():
    played(
        [pod("hog"), pod("modest", {"requests": {"memory": "3Gi"}}, MEMORY="2560Mi")],
        "object node/worker-0 has .status.allocatable.memory = 4Gi",
        {"stress": "pod:hog", "memory": "2Gi", "growth": "1Gi/s"},
        never("pods evicted > 0", 1),
        "object pod/hog has .status.reason = Evicted",
        "object pod/hog has condition DisruptionTarget",
        "node worker-0 has MemoryPressure",
        "node worker-0 has taint node.kubernetes.io/memory-pressure:NoSchedule",
        "event NodeHasInsufficientMemory was seen",
        {"apply": pod("late", spec={"nodeName": "worker-0"})},
        "pods app=late evicted = 1",
        "node worker-0 has no MemoryPressure",
        "pod modest is Ready",
        kubelet={**HALF, "evictionPressureTransitionPeriod": "3s"},
    )


def test_the_kernel_takes_best_effort_first_and_spares_guaranteed():
    sure = pod("sure", {"limits": {"cpu": "1", "memory": "2Gi"}}, MEMORY="1Gi")
    played(
        [pod("hog", {"requests": {"memory": "6Gi"}}), pod("bystander", MEMORY="1Gi"), sure],
        {"stress": "pod:hog", "memory": "20Gi"},
        "pods app=bystander oomkilled = 1",
        "pods app=hog oomkilled = 1",
        "event SystemOOM was seen",
        never("pods app=sure restarts > 0", 1),
        "pods evicted = 0",
    )


def test_a_leak_meets_its_limit_again_after_each_restart_also_of_the_kubelet():
    played(
        [pod("leak", {"limits": {"memory": "300Mi"}}, MEMORY_GROWTH="100Mi")],
        {"kill": "kubelet-0", "for": "1s"},
        "pods app=leak restarts = 2",
        "pods app=leak oomkilled = 1",
        "event SystemOOM seen = 0",
    )


def test_limits_of_storage_evict_without_pressure():
    limited = pod("limited", {"limits": {"ephemeral-storage": "1Gi"}})
    limited["spec"]["containers"][0] |= {"image": "nginx", "command": []}  # it exits with 0
    crashing = pod("crashing", DISK_GROWTH="200Mi", DISK_VOLUME="data")
    crashing["spec"]["containers"][0]["command"] = ["sleep", "4"]  # no single run fills the volume
    played(
        [limited, crashing, pod("filled"), pod("free", DISK="5Gi")],
        {"stress": "pod:limited", "disk": "2Gi"},
        {"stress": "pod:filled", "disk": "2Gi", "volume": "data"},
        "pods evicted = 3",
        "pod free is Ready",
        "object pod/limited has no condition DisruptionTarget",
        "node worker-0 has no DiskPressure",
    )


@pytest.mark.soak(kind=["StatefulSet"])
@pytest.mark.parametrize("kind", ["Deployment", "DaemonSet", "StatefulSet"])
def test_a_workload_replaces_its_evicted_pod_which_grows_again(kind):
    template = pod("log", DISK_GROWTH="20Gi")
    template["spec"]["containers"][0] |= {"image": "nginx", "command": []}
    spec = {"selector": {"matchLabels": {"app": "log"}}, "template": {k: template[k] for k in ("metadata", "spec")}}
    played(
        [{"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": "log"}, "spec": spec}],
        "node worker-0 has DiskPressure",
        "event EvictionThresholdMet seen >= 3",
        kubelet={**HALF, "evictionPressureTransitionPeriod": "2s"},
    )


@pytest.mark.parametrize(
    ("name", "last", "chain"),
    [
        ("node-out-of-memory", "pod-not-ready", ["node-oom", "container-oom-victim", "pod-not-ready"]),
        ("daemonset-eviction-loop", "pod-ended", ["threshold-met", "pod-rejected", "pod-ended"]),
    ],
)
def test_why_tells_the_chain_of_an_outage(name, last, chain):
    run, verdict = play(load(name), 0)
    assert "no-pod-touched" not in [each.key for each in verdict.details]
    assert {"under stress, and worker-0 ran" in each.headline for each in suggestions(evidence_of_run(run))} == {True}
    *_, (time, subject) = ((at, d["subject"]) for at, _, d, _ in journal_events(run, "decision") if d["rule"] == last)
    answer = Explainer(evidence_of_run(run)).explain(subject, at=time)
    assert answer.origin == "fault"
    assert [step.rule for step in answer.steps if step.rule in chain] == chain


def test_the_limit_of_a_pod_applies_to_its_container():
    limited = pod("p", spec={"resources": {"limits": {"memory": "300Mi"}}}, MEMORY_GROWTH="100Mi/s")
    played([limited], "pods oomkilled = 1")


def test_a_kubelet_of_real_containers_starts_none_that_states_a_use(monkeypatch):
    right = KubeletContext.environment_sources

    def as_real(context, *arguments):
        context.config = replace(context.config, runtime="process", container_socket="unused", root="unused")
        return right(context, *arguments)

    monkeypatch.setattr(KubeletContext, "environment_sources", as_real)
    run, _ = play(scenario([pod("p", THREADS="2")], [{"wait": 1}]), 0)
    assert "CAPSTAN_THREADS has no effect" in Explainer(evidence_of_run(run)).explain("pod/p").headline


SETTINGS = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"CAPSTAN_DISK": "0.1Gi"}}
SHARING = pod("p", spec={"resources": {"limits": {"cpu": "1"}}}, REQUEST_CPU="1ms")
SHARING["spec"]["containers"] *= 2


@pytest.mark.fast
@pytest.mark.parametrize(
    "obj", [pod("p", MEMORY="1Gi", READS="x"), pod("p", REQUEST_CPU="1ms"), pod("p", THREADS="$(N)"), SETTINGS]
)
def test_a_stated_use_needs_the_simulator(obj):
    for stated in (scenario([obj], [{"wait": 1}]), scenario([], [{"apply": obj}])):
        assert world_for(replace(stated, worlds=("proc", "sim")), "", "") == "sim"
        with pytest.raises(UsageError, match="no effect"):
            check_supported(stated, "proc")
    with pytest.raises(UsageError, match="which this scenario needs"):
        scenario([obj], [{"wait": 1}], addons=["ingress"])


@pytest.mark.fast
@pytest.mark.parametrize(
    ("obj", "words"),
    [
        *((pod("p", MEMORY=each), "main: CAPSTAN_MEMORY cannot") for each in ("-1Gi", "20GB", "512m", "0.5", "1Gi/s")),
        (pod("p", THREADS="0"), "main: CAPSTAN_THREADS"),
        (pod("p", DISK="1Gi", DISK_VOLUME="date"), "main: CAPSTAN_DISK_VOLUME cannot"),
        (pod("p", DISK_VOLUME="data"), "nothing is written"),
        (pod("p", REQUESTS_CPU="1s"), "did you mean CAPSTAN_REQUEST_CPU"),
        (pod("p", DSIK="1Gi"), "did you mean CAPSTAN_DISK"),
        (SHARING, "their sum"),
    ],
)
def test_a_wrong_use_is_refused_when_the_file_is_read(obj, words):
    with pytest.raises(UsageError, match=f"test.yaml:1.*Pod p.*{words}"):
        scenario([obj], [{"wait": 1}])


@pytest.mark.fast
def test_a_capacity_that_no_pod_could_ask_for_is_noted():
    sizes = dict.fromkeys(("disk", "ephemeral-storage", "hugepages-2Mi", "example.com/gpu"), "1Gi")
    [(_, note)] = fields_without_effect(scenario([], [{"wait": 1}], capacity={"worker-0": sizes}))
    assert note.startswith("'disk' in the capacity of worker-0 has no effect")


@pytest.mark.fast
@pytest.mark.parametrize(
    ("kubelet", "words"),
    [
        ({"evictionHard": {"nodefs.inodesFree": "5%"}}, "evictionHard.nodefs.inodesFree has no effect, because inodes"),
        ({"evictionHard": {"containerfs.available": "5%"}}, "because a kubelet replaces it"),
        ({"kubeReserved": {"pid": "1000"}}, "kubeReserved.pid has no effect"),
        ({"evictionSoftGracePeriod": {"memory.available": "1m"}}, "evictionSoft does not have that signal"),
        ({"evictionMinimumReclaim": {"pid.available": "10"}}, "that signal has no threshold"),
    ],
)
def test_a_setting_that_a_kubelet_accepts_and_that_does_nothing_gets_a_note(kubelet, words):
    [(_, note)] = fields_without_effect(scenario([], [{"wait": 1}], kubelet=kubelet))
    assert words in note


@pytest.mark.fast
def test_a_transition_period_of_zero_is_the_default_one():
    played(
        [pod("writer", DISK_GROWTH="100Gi")],
        "node worker-0 has DiskPressure",
        never("node worker-0 has no DiskPressure", "5s"),
        kubelet={"evictionPressureTransitionPeriod": "0s", "evictionHard": None},
    )


@pytest.mark.fast
@pytest.mark.parametrize(
    ("kubelet", "words"),
    [
        ({"evictionHard": {"memory.available": "9Gi"}}, "would keep 9Gi free, and the node has 8Gi"),
        ({"evictionHard": {"memory.available": "-1"}}, "cannot be '-1'"),
        ({"evictionHard": {"nodefs.available": "120%"}}, "cannot be '120%'"),
        ({"evictionHard": {"pids.available": "5"}}, "cannot have 'pids.available'"),
        ({"evictionHard": {"pid.available": "few"}}, "cannot be 'few'"),
        ({"evictionMinimumReclaim": {"pid.available": "few"}}, "cannot be 'few'"),
        ({"evictionSoft": {"pid.available": "5%"}}, "in only one of"),
        ({"evictionHard": "1Gi"}, "is not a mapping"),
        ({"evictionSoft": {"memory.available": "1Gi"}}, "in only one of"),
        ({"evictionMaxPodGracePeriod": -1}, "cannot be -1"),
        ({"systemReserved": {"memory": "4Gi"}, "kubeReserved": {"memory": "4Gi"}}, "leaves no memory"),
        ({"evictionHard": {"memory.available": "500m"}}, "cannot be '500m'"),
        ({"evictionHard": {"memory.available": 0.1}}, "cannot be '0.1'"),
        ({"maxPods": 3}, "has no setting"),
    ],
)
def test_impossible_settings_are_refused_with_their_place(kubelet, words):
    with pytest.raises(UsageError, match=words) as refusal:
        scenario([pod("p")], [{"wait": 1}], kubelet=kubelet)
    assert "test.yaml:1" in str(refusal.value)


def after(objects, *timeline, **cluster):
    return play(scenario(objects, [{"await": "pods ready = 1"}, *timeline], **cluster), 0)


def headline(run, subject):
    return Explainer(evidence_of_run(run)).explain(subject).headline


def test_a_stress_that_the_kernel_ends_at_once_is_reported():
    run, verdict = after([pod("p")], {"stress": "worker-0", "memory": "20Gi", "for": "2s"})
    assert "A stressed pod was OOM-killed within" in brief(run, verdict, Path())
    assert "worker-0 ran out of memory" in headline(run, "node/worker-0")


@pytest.mark.fast
def test_a_stress_that_has_not_reached_its_size_is_reported():
    run, verdict = after([pod("p")], {"stress": "pod:p", "memory": "20Gi", "growth": "1Mi/s", "for": "2s"})
    assert "grew to only 2 MiB" in brief(run, verdict, Path())
    assert "grew to only 2 MiB" in summary(run, verdict)


def test_an_eviction_without_a_fault_is_the_headline():
    writer = pod("p", {"limits": {"ephemeral-storage": "1Gi"}}, DISK_GROWTH="500Mi")
    run, _ = after([writer], {"wait": "15s"})
    assert "because p was evicted for writing more" in headline(run, "pod/p")


@pytest.mark.parametrize("moment", ["event Evicted was seen", "node worker-0 has MemoryPressure"])
def test_why_remembers_an_eviction_that_a_restarted_kubelet_has_forgotten(moment):
    server = pod("p", spec={"containers": [{"name": "main", "image": "nginx"}]})
    stress, pressure = {"stress": "pod:p", "memory": "7Gi"}, {"await": moment}
    timeline = stress, pressure, {"restart": "kubelet-0"}, {"wait": "5s"}
    run, _ = after([server], *timeline, kubelet=HALF, profile="kubernetes")
    assert "under stress, and worker-0 ran short of memory, so that kubelet-0 evicted p" in headline(run, "pod/p")
