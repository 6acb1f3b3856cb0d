"""The model of CPU, alone and against the figures of a real cgroup."""

import json
from random import Random

import pytest

from cluster.world.cpu.scheduler import MAX_QUEUE, Cgroup, CpuScheduler, thread_speeds
from tests.fidelity.throttling import BAR, KEPT, Case, modelled


@pytest.mark.parametrize("row", json.loads(KEPT.read_text()))
def test_throughput_agrees_with_a_real_cgroup(row):
    assert modelled(Case(**row["case"]), row["cores"]) == pytest.approx(row["real"], rel=BAR)


@pytest.mark.parametrize("start", [0.0, 1e8])
@pytest.mark.parametrize(("limit", "seconds"), [(0, 0.05), (0.5, 0.05), (0.2, 0.21), (0.001, 4.901)])
def test_a_request_waits_for_the_next_period_when_the_quota_is_spent(limit, seconds, start):
    scheduler = CpuScheduler(4)
    scheduler.advance(start)
    scheduler.submit(Cgroup(limit=limit), 0.05)
    while not scheduler.advance(scheduler.next_event()):
        pass
    assert scheduler.now - start == pytest.approx(seconds, abs=1e-6)


def test_cores_are_shared_by_requests_and_none_is_left_idle():
    groups = [Cgroup(request=3, hog=1), Cgroup(request=0.2, hog=4), Cgroup(request=0.1, hog=4)]
    assert list(map(thread_speeds(4, groups).get, groups)) == pytest.approx([1, 0.5, 0.25])


def test_a_queue_is_bounded():
    scheduler, group = CpuScheduler(1), Cgroup()
    assert all(scheduler.submit(group, 1) for _ in range(MAX_QUEUE))
    assert scheduler.submit(group, 1) is None


def test_the_result_does_not_depend_on_how_often_one_looks(seed):
    def used(looks):
        rng, scheduler = Random(seed), CpuScheduler(2)
        groups = [Cgroup(rng.random(), rng.choice([0, 0.1, 1.5]), 2, rng.choice([0, 0.3, 2.5])) for _ in range(4)]
        for group in groups * 3:
            scheduler.submit(group, rng.random() / 20)
        assert sum(len(scheduler.advance(30 * (n + 1) / looks)) for n in range(looks)) == 12
        return [group.used for group in groups]

    assert used(1) == pytest.approx(used(431))
