"""Crosses the ways in which a node loses the API with what then happens to a pod, and asks during and after that."""

from collections import Counter
from contextlib import contextmanager
from itertools import product
from typing import Any, NamedTuple

import pytest

import capstan
from tests.zoo.objects import config_map, pod, workload

pytestmark = pytest.mark.slow

DEADLINE = "spec.activeDeadlineSeconds"
SLEEPER = {"image": "busybox", "command": ["sleep", "9999"]}
PROBE = {"httpGet": {"port": 80}, "periodSeconds": 1, "failureThreshold": 1}
SMALL_VOLUME = {"volumes": [{"name": "e", "emptyDir": {"sizeLimit": "10Mi"}}]}
MOUNT = {"volumeMounts": [{"name": "e", "mountPath": "/e"}]}
TWO = {"containers": [{"name": "main", "image": "nginx"}, {"name": "side", **SLEEPER}]}


class Fault(NamedTuple):
    action: str
    target: str
    fields: dict[str, Any] = {}


CRASH = Fault("restart", "pods:app=web")
CRASH_OF_SIDE = Fault("restart", "pods:app=web", {"containers": ["side"]})
REBOOT, NEW_KUBELET = Fault("restart", "worker-0"), Fault("restart", "kubelet-0")
PAUSE = Fault("pause", "pods:app=web")
FILL = Fault("stress", "pods:app=web", {"disk": "50Mi", "volume": "e"})
HOG = Fault("stress", "pods:app=web", {"memory": "8100Mi"})


class Trouble(NamedTuple):
    """Each of the `faults` is a root. The answer has a step by `rule` during the outage."""

    faults: tuple[Fault, ...]
    rule: str
    spec: dict[str, Any] = {}
    container: dict[str, Any] = {}
    needs_outage: bool = False
    field: str = ""


TROUBLES = {
    "crash": Trouble((CRASH,), "container-restarted"),
    "crash of one of two": Trouble((CRASH_OF_SIDE,), "container-restarted", TWO),
    "crash for good": Trouble((CRASH,), "container-exited", {"restartPolicy": "Never"}),
    "crash under a new kubelet": Trouble((NEW_KUBELET, CRASH), "awaits-pod-list", needs_outage=True),
    "reboot": Trouble((REBOOT,), "awaits-pod-list", needs_outage=True),
    "liveness": Trouble(
        (PAUSE,), "container-restarted", {"terminationGracePeriodSeconds": 1}, {"livenessProbe": PROBE}
    ),
    "grace period": Trouble((PAUSE,), "container-stopping", {}, {"livenessProbe": PROBE}),
    "full volume": Trouble((FILL,), "pod-over-storage-limit", SMALL_VOLUME, MOUNT),
    "pressure": Trouble((HOG,), "pod-evicted-for-pressure"),
    "deadline": Trouble((), "pod-over-deadline", {"activeDeadlineSeconds": 25}, field=DEADLINE),
}


class Outage(NamedTuple):
    """The trouble begins `age` seconds after the outage."""

    fault: Fault
    masters: int = 1
    age: float = 10
    has_marked_pods: bool = False


OUTAGES = {
    "masters off": Outage(Fault("poweroff", "master-0")),
    "quorum lost": Outage(Fault("poweroff", "master-0,master-1"), masters=3),
    "cut off": Outage(Fault("isolate", "worker-0")),
    "long cut off": Outage(Fault("isolate", "worker-0"), age=70, has_marked_pods=True),
}


def spec_of(trouble):
    spec = pod("web")["spec"] | trouble.spec
    return spec | {"containers": [spec["containers"][0] | trouble.container, *spec["containers"][1:]]}


def bare_pod(trouble):
    web = pod("web") | {"spec": spec_of(trouble)}
    web["metadata"]["labels"] = {"app": "web"}
    return web


def job(trouble):
    web = workload("Job", "web", pod=spec_of(trouble) | {"restartPolicy": "Never"})
    del web["spec"]["selector"]
    return web | {"apiVersion": "batch/v1"}


def rules(answer):
    return {step.rule for step in answer.steps}


def roots(answer):
    """Returns the fields, and the faults by their actions. A fault that is over at once returns no id."""
    actions = {step.facts["id"]: step.facts["action"] for step in answer.steps if step.rule == "fault"}
    return Counter(root.field or actions[root.fault] for root in answer.roots)


def causes(trouble, outage=None):
    faults = [*trouble.faults, *([outage.fault] if outage else [])]
    return Counter([*(fault.action for fault in faults), *filter(None, [trouble.field])])


def inject(cluster, fault):
    if fault.action == "restart":
        cluster.strike({"restart": fault.target, **fault.fields})
    else:
        cluster.fault(fault.action, fault.target, **fault.fields)


@contextmanager
def struck(objects, outage, trouble):
    with capstan.Cluster.simulated(masters=outage.masters, workers=1, profile="kubernetes") as cluster:
        cluster.apply(objects)
        cluster.sleep(5)
        inject(cluster, outage.fault)
        cluster.sleep(outage.age)
        for fault in trouble.faults:
            inject(cluster, fault)
            cluster.sleep(2)
        cluster.sleep(20)
        yield cluster


def heal(cluster):
    cluster.heal_all()
    cluster.sleep(90)


@pytest.mark.parametrize("outage", ["masters off", "cut off"])
def test_a_restart_that_has_waited_for_its_config_map_keeps_the_outage(outage):
    outage = OUTAGES[outage]._replace(age=400)  # the kubelet has dropped its copy by then
    trouble = Trouble((CRASH,), "container-awaits-api", container={"envFrom": [{"configMapRef": {"name": "settings"}}]})
    web = bare_pod(trouble)
    web["spec"]["tolerations"] = [{"operator": "Exists"}]
    with struck([config_map("settings"), web], outage, trouble) as cluster:
        assert trouble.rule in rules(cluster.why("pod/web"))
        heal(cluster)
        assert roots(cluster.why("pod/web")) == causes(trouble, outage)


@pytest.mark.parametrize(("outage", "trouble"), list(product(OUTAGES, TROUBLES)))
def test_a_pod_has_the_same_causes_during_an_outage_and_after_it(outage, trouble):
    outage, trouble = OUTAGES[outage], TROUBLES[trouble]
    expected = causes(trouble, outage if trouble.needs_outage or outage.has_marked_pods else None)
    with struck([bare_pod(trouble)], outage, trouble) as cluster:
        during = cluster.why("pod/web")
        assert roots(during) == expected
        assert trouble.rule in rules(during)
        heal(cluster)
        has_failed = cluster.get("pod", "web")["status"]["phase"] == "Failed"
        assert roots(cluster.why("pod/web")) == (causes(trouble) if has_failed else expected)


@pytest.mark.parametrize(
    ("outage", "trouble"),
    list(product(["quorum lost", "cut off"], ["full volume", "reboot", "crash under a new kubelet"])),
)
def test_a_workload_names_the_outage_that_keeps_it_from_getting_its_pod_back(outage, trouble):
    outage, trouble = OUTAGES[outage], TROUBLES[trouble]
    with struck([workload("StatefulSet", "web", replicas=1, pod=spec_of(trouble))], outage, trouble) as cluster:
        assert roots(cluster.why("statefulset/web")) == causes(trouble, outage)
        heal(cluster)
        assert roots(cluster.why("statefulset/web")) == causes(trouble, outage if trouble.needs_outage else None)


def test_one_evicted_pod_is_found_among_the_others_of_its_node():
    full = TROUBLES["full volume"]
    trouble, outage = full._replace(faults=(FILL._replace(target="pod:web-1"),)), OUTAGES["masters off"]
    web = workload("StatefulSet", "web", replicas=3, podManagementPolicy="Parallel", pod=spec_of(trouble))
    with struck([web], outage, trouble) as cluster:
        found = {each.count: {root.fault for root in each.roots} for each in cluster.why("statefulset/web").differences}
        assert found.keys() == {1, 2}
        assert found[2] < found[1]


@pytest.mark.parametrize("trouble", ["reboot", "crash under a new kubelet", "crash"])
def test_a_job_that_has_begun_anew_names_what_failed_its_first_pod(trouble):
    outage, trouble = OUTAGES["masters off"], TROUBLES[trouble]._replace(container=SLEEPER)
    with struck([job(trouble)], outage, trouble) as cluster:
        assert roots(cluster.why("job/web")) == causes(trouble, outage)
        heal(cluster)
        program = Counter(["spec.template.spec.containers[0]"])
        assert roots(cluster.why("job/web")) == program + causes(trouble, outage if trouble.needs_outage else None)


@pytest.mark.parametrize("trouble", ["reboot", "crash under a new kubelet"])
def test_the_causes_stay_at_every_moment_between_the_healing_and_the_restart(trouble):
    outage, trouble = OUTAGES["masters off"], TROUBLES[trouble]
    with struck([bare_pod(trouble)], outage, trouble) as cluster:
        cluster.heal_all()
        for _ in range(20):
            cluster.sleep(3)
            assert roots(cluster.why("pod/web")) == causes(trouble, outage)


def test_each_container_is_ended_by_the_crash_that_has_hit_it():
    crash_of_main = Fault("kill", "pods:app=web", {"containers": ["main"], "lasting": "1s"})
    outage, trouble = OUTAGES["masters off"], Trouble((NEW_KUBELET, CRASH_OF_SIDE, crash_of_main), "", TWO)
    with struck([bare_pod(trouble)], outage, trouble) as cluster:
        heal(cluster)
        assert roots(cluster.why("pod/web"))["kill"] == 1


@pytest.mark.parametrize(
    ("trouble", "texts"),
    [("crash", {"web was made to crash"}), ("reboot", {"master-0 lost power", "worker-0 was rebooted"})],
)
def test_a_restart_is_named_for_what_it_has_done(trouble, texts):
    with struck([bare_pod(TROUBLES[trouble])], OUTAGES["masters off"], TROUBLES[trouble]) as cluster:
        assert {root.text for root in cluster.why("pod/web").roots} == texts
