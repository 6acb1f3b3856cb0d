"""With the profile `kubernetes`, a pod takes the times that it takes under Kubernetes 1.34's own kubelet."""

import asyncio
from dataclasses import replace

import pytest

from cluster.config.spec import PROFILES, Timing, parse
from cluster.world.interface import eventually
from tests.nodes.kubelet.test_component import STUBBORN, TIMING, play

KUBERNETES = PROFILES["kubernetes"]


def now():
    return asyncio.get_running_loop().time()


def probe(delay=0, period=10, **more):
    return {"httpGet": {"path": "/", "port": 80}, "initialDelaySeconds": delay, "periodSeconds": period, **more}


async def seconds_until(holds):
    began = now()
    await eventually(holds, within=100)
    return now() - began


async def started(bench, stages=None, timing=KUBERNETES, image="nginx", **container):
    await bench.boot(timing=timing, stages=stages or {})
    bench.pod("web", {"name": "main", "image": image, **container})
    await eventually(lambda: bool(bench.events("Started")), within=5)


@pytest.mark.parametrize(
    ("readiness", "startup", "least", "most"),
    [
        ((0, 10), None, 0.5, 2),
        ((5, 10), None, 11, 12.5),
        ((15, 10), None, 21, 22.5),
        ((0, 10), (0, 5), 4, 6),
        ((0, 10), (5, 10), 9, 11),
        ((5, 10), (0, 2), 12, 14),
    ],
)
def test_probes_wait_for_their_tickers(readiness, startup, least, most):
    async def scenario(bench):
        await started(bench, readinessProbe=probe(*readiness), startupProbe=startup and probe(*startup))
        assert least <= await seconds_until(lambda: bench.ready("web")) <= most

    play(scenario)


@pytest.mark.parametrize(("listens_after", "least", "most"), [(0.1, 0.5, 1.5), (1.5, 1.5, 2.5), (3, 11, 12.5)])
def test_two_syncs_ask_a_new_container_before_its_period_is_over(listens_after, least, most):
    async def scenario(bench):
        await started(bench, {"nginx": {"runs": [{"ready_after": listens_after}]}}, readinessProbe=probe())
        assert least <= await seconds_until(lambda: bench.ready("web")) <= most

    play(scenario)


def test_a_cluster_that_was_stored_without_these_timers_keeps_its_times():
    async def scenario(bench):
        await started(bench, timing=parse(Timing, {"node_monitor_grace": 40.0}), readinessProbe=probe(5))
        assert await seconds_until(lambda: bench.ready("web")) == pytest.approx(5, abs=0.2)

    play(scenario)


def test_an_exit_shows_at_the_next_relist_and_a_startup_probes_ticker_runs_on():
    async def scenario(bench):
        await started(bench, {"nginx": {"runs": [{"seconds": 13.3, "exit_code": 1}, {}]}}, startupProbe=probe())
        began = now()
        await eventually(lambda: bench.ready("web"), within=11)
        await seconds_until(lambda: not bench.ready("web"))
        assert now() - began == pytest.approx(13.6, abs=0.1), "the relists count from before its sandbox"
        await seconds_until(lambda: bench.ready("web"))
        assert now() - began == pytest.approx(19.6, abs=0.1)

    play(scenario)


def test_a_back_off_ends_at_a_retry():
    async def scenario(bench):
        await started(bench, {"nginx": {"runs": [{"seconds": 1.5, "exit_code": 1, "times": 2}, {}]}})
        await eventually(lambda: bench.waits("web") == "CrashLoopBackOff", within=6)
        assert 12 <= await seconds_until(lambda: bench.ready("web")) <= 16

    play(scenario)


def test_a_container_that_is_being_stopped_can_still_become_unready():
    async def scenario(bench):
        stages = {"stubborn": {"runs": [STUBBORN["stubborn"]["runs"][0] | {"healthy_for": 8}]}}
        await started(bench, stages, image="stubborn", readinessProbe=probe(period=2))
        await eventually(lambda: bench.ready("web"), within=3)
        bench.api.delete_pod("default/web")
        assert await seconds_until(lambda: not bench.ready("web")) < 15
        assert "running" in bench.state("web")["state"]

    play(scenario)


def test_a_container_that_its_probe_has_stopped_starts_at_once_if_the_exit_before_is_long_ago():
    async def scenario(bench):
        runs = [{"seconds": 1.5, "exit_code": 1}, {"healthy_for": 20}, {}]
        await started(bench, {"nginx": {"runs": runs}}, livenessProbe=probe(period=2))
        await eventually(lambda: bool(bench.events("Killing")), within=40)
        assert await seconds_until(lambda: bench.state("web")["restartCount"] == 2) < 2

    play(scenario)


MISSING_VOLUME = {"volumes": [{"name": "v", "configMap": {"name": "absent"}}]}
MOUNTING = {"name": "main", "image": "nginx", "volumeMounts": [{"name": "v", "mountPath": "/v"}]}
NEVER_STARTED = ("Failed", 137, "ContainerStatusUnknown")
COMPLETED = ("Succeeded", 0, "Completed")


async def deleted_after(bench, seconds, *containers, **spec):
    """Returns the last status of a pod that is deleted at that age, and the seconds until it was gone."""
    await bench.boot(timing=replace(KUBERNETES, watch_keepalive=TIMING.watch_keepalive))  # that of the bench's server
    await asyncio.sleep(2)
    bench.pod("web", *containers, **spec)
    await asyncio.sleep(seconds)
    bench.api.delete_pod("default/web")
    took = await seconds_until(lambda: bench.gone("web"))
    return bench.api.versions("Pod", 0)[-1]["status"], took


@pytest.mark.parametrize(
    ("age", "containers", "spec", "end"),
    [
        (0.05, (), {}, NEVER_STARTED),
        (0.2, (), {}, NEVER_STARTED),
        (0.35, (), {}, COMPLETED),
        (0.05, (), {"automountServiceAccountToken": False}, COMPLETED),
        (3.5, (MOUNTING,), MISSING_VOLUME, NEVER_STARTED),
    ],
)
def test_a_deletion_keeps_a_pod_from_starting_only_while_it_waits_for_its_volumes(age, containers, spec, end):
    async def scenario(bench):
        status, took = await deleted_after(bench, age, *containers, **spec)
        ended = status["containerStatuses"][0]["state"]["terminated"]
        assert (status["phase"], ended["exitCode"], ended["reason"]) == end
        assert bool(bench.events("Started")) == bool(status.get("podIP")) == (end == COMPLETED)
        assert end == COMPLETED or 1 < took < 2.1

    play(scenario)


def test_a_pod_whose_container_cannot_start_ends_at_the_next_relist():
    async def scenario(bench):
        container = {"name": "main", "image": "nginx", "envFrom": [{"secretRef": {"name": "absent"}}]}
        status, took = await deleted_after(bench, 2.5, container)
        assert status["phase"] == "Failed"
        assert 0.4 < took < 1

    play(scenario)


def test_of_a_pod_that_has_never_started_only_the_first_init_container_is_shown_as_ended():
    async def scenario(bench):
        init = [{"name": name, "image": "nginx"} for name in ("first", "second")]
        status, _ = await deleted_after(bench, 0.1, initContainers=init)
        entries = status["initContainerStatuses"] + status["containerStatuses"]
        reasons = [state["reason"] for entry in entries for state in entry["state"].values()]
        assert reasons == ["ContainerStatusUnknown", "PodInitializing", "PodInitializing"]

    play(scenario)
