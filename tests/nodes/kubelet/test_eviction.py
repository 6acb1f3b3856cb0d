"""The pure parts of the eviction manager."""

import pytest

from cluster.api.kubelet_settings import MEMORY, STORAGE, Threshold, settings_of
from cluster.base.errors import UsageError
from cluster.base.oom import oom_victim
from cluster.config.spec import WORKER_CAPACITY
from nodes.container_model.footprint import stated_uses
from nodes.kubelet.eviction.pressure import Pressure, next_pressure
from nodes.kubelet.eviction.qos import admit_under_pressure, oom_score_adj
from nodes.kubelet.eviction.victims import PodUsage, first_victim, for_pressure, for_storage_limit

CRITICAL = 2_000_000_000


def pod(request=0, limits=None, **spec):
    resources = {"requests": {MEMORY: str(request)} if request else limits or {}, "limits": limits or {}}
    return {"metadata": {}, "spec": {"containers": [{"name": "c", "resources": resources}], **spec}}


def using(amount, of):
    return PodUsage(of, {"c": {MEMORY: amount, STORAGE: amount}})


def course(threshold, *available):
    """Returns a letter for each measurement: E evicts, P has only the condition."""
    state, letters = Pressure(), ""
    for step, left in enumerate(available):
        state = next_pressure(state, [threshold], {MEMORY: left}, 20, 10.0 * step)
        letters += "E" if state.due else "P" if state.conditions else "-"
    return letters


def test_a_soft_threshold_has_to_be_met_for_its_whole_grace_period():
    assert course(Threshold("memory.available", 5, grace=20), 5, 4, 4, 5, 4, 4, 4, 5, 5) == "-PPPPPEP-"


def test_the_minimum_reclaim_counts_only_once_evictions_have_begun():
    assert course(Threshold("memory.available", 5, minimum_reclaim=3), 6, 4, 7, 8, 6) == "-EEP-"


def test_victims_go_by_their_requests_then_priority_then_excess():
    order = [using(30, pod()), using(90, pod(80)), using(500, pod(priority=9)), using(700, pod(700, priority=-1))]
    left = [using(999, pod(priority=CRITICAL)), *reversed(order)]
    for expected in order:
        assert first_victim(left, MEMORY) is expected
        left.remove(expected)
    assert first_victim(left, MEMORY) is None


@pytest.mark.parametrize(("wait", "grace"), [(0, 0), (30, 20)])
def test_only_a_soft_threshold_leaves_its_victim_a_grace_period(wait, grace):
    failure = for_pressure(using(2**30, pod("1Mi")), Threshold("memory.available", 2**20, wait), 1024, 20)
    assert failure.grace == grace
    assert failure.message == (
        "The node was low on resource: memory. Threshold quantity: 1Mi, available: 1Ki. "
        "Container c was using 1Gi, request is 1Mi, has larger consumption of memory. "
    )


def test_a_container_has_its_own_limit_of_storage_within_that_of_its_pod():
    two = pod(limits={STORAGE: "1Ki"})
    two["spec"]["containers"].append({**two["spec"]["containers"][0], "name": "other"})
    assert for_storage_limit(using(1024, two)) is None
    assert for_storage_limit(using(1025, two)).message.startswith("Container c exceeded")
    assert for_storage_limit(using(2049, two)).message.endswith("total limit of containers 2Ki. ")


def test_which_pods_are_admitted_under_pressure():
    pods = [pod(), pod(1), pod(tolerations=[{"operator": "Exists"}]), pod(priority=CRITICAL)]
    assert [not admit_under_pressure(each, ["MemoryPressure"]) for each in pods] == [False, True, True, True]
    assert [not admit_under_pressure(each, ["DiskPressure"]) for each in pods] == [False, False, False, True]


def test_the_oom_score_follows_the_quality_of_service():
    sure = [pod(limits={"cpu": "1", MEMORY: "1"}), pod(priorityClassName="system-node-critical")]
    pods = [pod(), pod(1), pod(2000), pod(8000), *sure]
    assert [oom_score_adj(p, p["spec"]["containers"][0], 8000) for p in pods] == [1000, 999, 750, 3, -997, -997]


def test_the_kernel_counts_only_the_memory_that_a_container_has_got():
    assert oom_victim({"large": (600, 1000), "hog": (400, 1000)}, 1000) is None
    assert oom_victim({"small": (100, 1000), "hog": (9000, 100)}, 1000) == "small"
    assert oom_victim({"small": (100, 1000), "hog": (9000, 900)}, 1000) == "hog"


def test_reserves_and_hard_thresholds_are_not_allocatable_once_anything_is_stated():
    assert settings_of({}, WORKER_CAPACITY).allocatable == {}
    found = settings_of({"kubeReserved": {"cpu": "500m", MEMORY: "1Gi"}}, WORKER_CAPACITY)
    assert found.allocatable == {"cpu": 3500, MEMORY: 7068 * 2**20, STORAGE: 90 * 2**30}


ON_LINUX = {
    "memory.available": "100Mi",
    "nodefs.available": "10%",
    "nodefs.inodesFree": "5%",
    "imagefs.available": "15%",
    "imagefs.inodesFree": "5%",
}


@pytest.mark.parametrize(
    "default",
    [
        {"evictionHard": ON_LINUX},
        {"evictionHard": None},
        {"evictionPressureTransitionPeriod": "0s"},
        {"evictionMaxPodGracePeriod": 0},
        {"evictionSoft": {"memory.available": "0%"}},
    ],
    ids=str,
)
def test_what_a_kubelet_takes_for_its_default_changes_nothing(default):
    reserve = {"kubeReserved": {MEMORY: "1Gi"}}
    assert settings_of(reserve | default, WORKER_CAPACITY) == settings_of(reserve, WORKER_CAPACITY)


def test_hard_thresholds_replace_all_defaults_even_if_they_never_fire():
    assert not settings_of({"evictionHard": {"pid.available": "10%"}}, WORKER_CAPACITY).thresholds


def test_a_soft_threshold_without_grace_stays_allocatable():
    soft = {"evictionSoft": {"memory.available": "1Gi"}, "evictionSoftGracePeriod": {"memory.available": "0s"}}
    assert settings_of(soft | {"evictionHard": {}}, WORKER_CAPACITY).allocatable == {}


@pytest.mark.parametrize(("name", "value"), [("MEMORY", "-1"), ("DISK_GROWTH", "fast"), ("DISK_VOLUME", "absent")])
def test_an_impossible_use_is_refused(name, value):
    with pytest.raises(UsageError, match=f"CAPSTAN_{name} cannot be"):
        stated_uses({f"CAPSTAN_{name}": value}, ["data"])


def test_only_the_hard_memory_threshold_takes_the_reserve_as_used():
    stated = {
        "systemReserved": {MEMORY: "4Gi", STORAGE: "20Gi"},
        "evictionHard": {"memory.available": "25%", "nodefs.available": "10%"},
        "evictionSoft": {"memory.available": "75%"},
        "evictionSoftGracePeriod": {"memory.available": "1s"},
    }
    found, left = settings_of(stated, WORKER_CAPACITY), {MEMORY: 1 << 30, STORAGE: -5 << 30}
    assert [(each.least >> 30, each.available(left) >> 30) for each in found.thresholds] == [(1, 1), (10, 15), (6, 5)]
    assert found.allocatable == {MEMORY: 2 << 30, STORAGE: 70 << 30}
