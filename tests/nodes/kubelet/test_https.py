"""Access to a kubelet's pages, and how its counters count. tests/proc/test_kubelet_port.py has the real port."""

import asyncio
from dataclasses import replace

import pytest

from cluster.base.errors import StatusError
from nodes.kubelet.https.access import MAX_REVIEWS, Access, Credentials
from nodes.kubelet.https.metrics import resource_page
from nodes.kubelet.https.usage import ContainerSample, CpuCounters
from nodes.runtime.interface import ContainerKey, ResourceUsage


class Masters:
    """Knows the token "good", whose user may get these subresources. It is also the kubelet's clock."""

    def __init__(self, *subresources):
        self.subresources, self.now, self.reachable = subresources, 0, True
        self.access = Access(self, self, "worker-0")

    def monotonic(self):
        return self.now

    async def review(self, kind, spec):
        if not self.reachable:
            raise StatusError("Timeout", "no answer")
        if kind == "TokenReview":
            return {"authenticated": spec["token"] == "good", "user": {"username": "ada", "groups": []}}
        asked = spec["resourceAttributes"]
        return {"allowed": asked["verb"] == "get" and asked["subresource"] in self.subresources}

    def status(self, path="/metrics", token="good", method="GET", at=None):
        self.now = at or self.now
        try:
            asyncio.run(self.access.check(method, path, Credentials(token=token)))
        except StatusError as error:
            return error.code
        return 200


@pytest.mark.parametrize(
    ("subresource", "allowed"),
    [("metrics", "/metrics /metrics/cadvisor"), ("proxy", "/metricsx /pods /healthz"), ("pods", "/pods")],
)
def test_each_path_needs_its_subresource(subresource, allowed):
    masters, paths = Masters(subresource), "/metrics /metrics/cadvisor /metricsx /pods /healthz".split()
    assert [path for path in paths if masters.status(path) == 200] == allowed.split()
    assert {masters.status(path, method="POST") for path in paths} == {403}
    assert {masters.status(token=token) for token in ("", "bad", "\udcff")} == {401}


def test_reviews_expire():
    masters = Masters()
    assert masters.status() == 403
    masters.subresources = ["metrics"]
    assert [masters.status(at=29), masters.status(at=30)] == [403, 200]
    masters.reachable = False
    assert [masters.status(at=119), masters.status("/pods"), masters.status(at=120)] == [200, 500, 401]
    masters.reachable, masters.subresources = True, []
    assert [masters.status(at=329), masters.status(at=330)] == [200, 403]


def test_only_so_many_reviews_are_kept():
    masters = Masters("metrics")
    assert masters.status() == 200
    for number in range(MAX_REVIEWS):
        masters.status(token=str(number))
    masters.reachable = False
    assert masters.status() == 401


def sample(cpu, attempt=0, uid="uid", **fields):
    return replace(ContainerSample(ContainerKey(uid, "main", attempt), "default", "web", "app", 10, cpu, 5), **fields)


def counted(began, *rounds):
    counters = CpuCounters(began)
    for number, samples in enumerate(rounds):
        counters.advance(samples, ["uid"], 20 + 10 * number)
        yield sum(counters.containers.values()), counters.pods["uid"], counters.total


def test_counters_do_not_fall_when_a_process_or_a_container_ends():
    found = counted(0, [sample(5)], [sample(3)], [sample(4)], [], [sample(1, attempt=1)])
    assert list(found) == [(5, 5, 5), (5, 5, 5), (6, 6, 6), (0, 6, 6), (1, 7, 7)]


def test_after_a_restart_of_the_kubelet_sums_begin_at_zero():
    assert list(counted(15, [sample(5)], [sample(7)])) == [(5, 0, 0), (7, 2, 2)]


def test_a_simulated_load_counts_instead():
    assert list(counted(0, [sample(1, cores=0.5)], [sample(2, cores=2)])) == [(5, 5, 5), (25, 25, 25)]


def test_of_two_pods_with_one_name_the_newer_is_shown():
    counters, samples = CpuCounters(0), [sample(1, uid="new", started_at=19), sample(7)]
    counters.advance(samples, ["new", "uid"], 20)
    lines = resource_page(samples, counters, ResourceUsage(2, 100), 20).decode().splitlines()
    assert [line for line in lines if line.startswith(("pod_cpu", "node_"))] == [
        "node_cpu_usage_seconds_total 10.0 20000",
        "node_memory_working_set_bytes 110.0 20000",
        'pod_cpu_usage_seconds_total{namespace="default",pod="web"} 1.0 20000',
    ]
