"""What a node still does while it has no API, what it stops doing, and what `why` says about both."""

import asyncio
from collections import Counter
from itertools import product

import pytest

import capstan
from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from cluster.api import meta
from cluster.api.views import pod_restarts
from cluster.faults.container_rules import KillContainer, PauseContainer, StressContainer
from cluster.faults.rules import POD, Partition
from tests.capstan.why.test_later_moments import roots
from tests.nodes.kubelet.test_component import TIMING, play
from tests.scenarios.clusters import MANIFESTS
from tests.scenarios.test_shipped_scenarios import load
from tests.zoo.objects import config_map, pod

pytestmark = pytest.mark.slow
CUT = Partition(src=("worker-0",), dst=("master-0",))
FROM_SETTINGS = {"envFrom": [{"configMapRef": {"name": "settings"}}]}
LIVENESS = {"livenessProbe": {"httpGet": {"port": 80}, "periodSeconds": 1, "failureThreshold": 1}}
CRASHES = """
capstan: 1
title: Containers crash while the only master is off
cluster: {{profile: {profile}, masters: 1, workers: 2, objects: [deployment-nginx.yaml]}}
workload: {{type: http, clients: 1, rate: 3, options: {{service: nginx}}}}
steadyState: [deployment nginx ready = 2]
timeline:
- poweroff: master-0
- wait: 3s
- restart: pods:app=nginx
- wait: 15s
checks:
- availability: {{within: 3s}}
"""


@pytest.mark.fast
@pytest.mark.parametrize("profile", ["fast", "kubernetes"])
def test_an_application_heals_a_crash_without_its_master(profile):
    scenario = read(CRASHES.format(profile=profile), "crashes.yaml", MANIFESTS, CHECKS)
    verdict = evaluate(simulate(scenario, 0), scenario.checks)
    assert verdict.outcome == "holds", verdict.reason


def test_in_the_lesson_a_crash_is_healed_at_once_and_a_reboot_only_with_the_quorum():
    run = simulate(load("lesson-without-quorum"), 0)
    outage, crash, reboot = run.strikes
    started = [r[0] for r in run.records if r[4] == "container" and r[5]["state"] == "running"]
    assert len([time for time in started if crash.since <= time < reboot.since]) == 2
    assert [time > outage.until for time in started if time >= reboot.since] == [True, True]


def test_a_container_that_a_reboot_has_ended_is_dated_at_the_boot_and_not_at_the_healing():
    with capstan.Cluster.simulated(masters=1, workers=1) as cluster:
        cluster.apply([pod("web")])
        cluster.wait("pod web is Ready")
        with cluster.poweroff("master-0"):
            cluster.strike("restart: worker-0")
            cluster.sleep(20)
        cluster.wait(lambda: pod_restarts(cluster.get("pod", "web")) == 1)
        (status,) = cluster.get("pod", "web")["status"]["containerStatuses"]
        ended, started = status["lastState"]["terminated"]["finishedAt"], status["state"]["running"]["startedAt"]
        assert meta.parse_time(started) - meta.parse_time(ended) >= 19


# ── one kubelet ──────────────────────────────────────────────────────────────────────────────────────────────


def starts(bench):
    return [note[0] for note in bench.world.notes("container") if note[5]["state"] == "running"]


async def cut_off(bench, *, after=2.0, settings=(), volumes=(), **container):
    """Starts the pod web, and cuts its node off after so many seconds."""
    bench.api.put({**config_map("settings"), **dict(settings)})
    await bench.boot()
    mounts = [{"name": each["name"], "mountPath": f"/{each['name']}"} for each in volumes]
    main = {"name": "main", "image": "nginx", "volumeMounts": mounts, **container}
    bench.pod("web", main, volumes=list(volumes), terminationGracePeriodSeconds=1)
    await asyncio.sleep(after)
    assert bench.ready("web")
    return await bench.world.fault(CUT)


async def crash(bench, wait=2.0):
    await bench.world.fault(KillContainer(src=(f"{POD}default/web",), keep_down=False), duration=0.1)
    await asyncio.sleep(wait)


async def heal(bench, cut):
    await bench.world.heal(cut)
    await asyncio.sleep(10)


def test_restarts_keep_their_back_off_and_reach_the_api_afterwards():
    async def scenario(bench):
        cut, waits = await cut_off(bench, **FROM_SETTINGS), []
        for _ in range(3):
            crashed_at = bench.world.time()
            await crash(bench, 1.3)
            waits.append(starts(bench)[-1] - crashed_at)
        assert waits == pytest.approx([0.0, TIMING.crash_backoff_start, 2 * TIMING.crash_backoff_start], abs=0.05)
        assert bench.state("web")["restartCount"] == 0
        await heal(bench, cut)
        assert (bench.state("web")["restartCount"], bench.ready("web")) == (3, True)
        assert bench.state("web")["lastState"]["terminated"]["exitCode"] == 137
        counts = Counter()
        for event in bench.api.list("Event"):
            counts[event["reason"]] += event["count"]
        assert (counts["Started"], counts["BackOff"]) == (4, 2)

    play(scenario)


def test_a_long_outage_costs_one_event_for_every_twelve_tries():
    async def scenario(bench):
        cut = await cut_off(bench)
        await crash(bench, 12 * (TIMING.request_timeout + TIMING.node_status_update) + 5)
        await heal(bench, cut)
        counts = [bench.events(reason)[0]["count"] for reason in ("NotPulled", "Created", "Started")]
        assert counts == [1, 2, 2]

    play(scenario)


@pytest.mark.parametrize("has_restarted", [False, True])
def test_a_hung_container_is_killed_by_its_probe_unless_the_kubelet_is_new(has_restarted):
    async def scenario(bench):
        cut = await cut_off(bench, **LIVENESS)
        if has_restarted:
            await bench.world.restart("kubelet-0")
            await asyncio.sleep(1)
        await bench.world.fault(PauseContainer(src=(f"{POD}default/web",)))
        await asyncio.sleep(10)
        assert len(starts(bench)) == (1 if has_restarted else 2)
        await heal(bench, cut)
        assert (bench.state("web")["restartCount"], bench.ready("web")) == (1, True)

    play(scenario)


def test_a_pod_is_evicted_under_pressure_and_reported_afterwards():
    async def scenario(bench):
        await bench.boot(capacity={"cpu": "1", "memory": "1Gi", "pods": "10"})
        bench.pod("web")
        await asyncio.sleep(2)
        cut = await bench.world.fault(CUT)
        await bench.world.fault(StressContainer(src=(f"{POD}default/web",), memory=980 * 2**20))
        await asyncio.sleep(5)
        assert [note[5]["state"] for note in bench.world.notes("container")] == ["running", "exited"]
        assert bench.status("web")["phase"] == "Running"
        await heal(bench, cut)
        assert (bench.status("web")["phase"], bench.status("web")["reason"]) == ("Failed", "Evicted")
        assert bench.events("Evicted")

    play(scenario)


@pytest.mark.parametrize(
    ("age", "more", "is_restarted"),
    [
        (290, {}, True),
        (370, {}, False),
        (370, {"settings": {"immutable": True}}, True),
        (370, {"volumes": [{"name": "files", "configMap": {"name": "settings"}}]}, True),
    ],
)
def test_a_config_map_for_variables_alone_is_forgotten_after_five_minutes(age, more, is_restarted):
    async def scenario(bench):
        cut = await cut_off(bench, after=age, **more, **FROM_SETTINGS)
        await crash(bench, 5)
        assert len(starts(bench)) == (2 if is_restarted else 1)
        await heal(bench, cut)
        assert (bench.state("web")["restartCount"], bench.ready("web")) == (1, True)

    play(scenario)


def test_a_watch_ends_with_the_last_pod_that_needs_it():
    async def scenario(bench):
        await heal(bench, await cut_off(bench, **FROM_SETTINGS))
        bench.pod("other", {"name": "main", "image": "nginx", **FROM_SETTINGS})
        watches = []
        for name in ("web", "other"):
            await asyncio.sleep(2)
            bench.api.delete_pod(f"default/{name}", 1)
            await asyncio.sleep(3)
            watches.append(bench.api.watched().count("ConfigMap"))
        assert watches == [1, 0]

    play(scenario)


def test_a_token_serves_until_it_expires_and_no_container_waits_for_a_new_one():
    token = {"serviceAccountToken": {"path": "token", "expirationSeconds": 600}}

    async def scenario(bench):
        await heal(bench, await cut_off(bench, volumes=[{"name": "token", "projected": {"sources": [token]}}]))
        await bench.world.fault(Partition(src=CUT.src, dst=CUT.dst, kinds=("serviceaccount.token",)))
        await asyncio.sleep(580)
        assert not bench.events("FailedMount")
        await asyncio.sleep(20)
        assert bench.events("FailedMount")
        await crash(bench)
        assert (bench.state("web")["restartCount"], bench.ready("web")) == (1, True)

    play(scenario)


# ── why ──────────────────────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.parametrize(
    ("outage", "trouble"),
    [*product(["masters", "cut"], ["crash", "kubelet", "reboot"]), ("quorum", "reboot"), ("masters", "forgotten")],
)
def test_why_names_the_outage_only_where_it_keeps_a_container_down(outage, trouble):
    web = pod("web", nodeName="worker-0")
    web["spec"]["containers"][0] |= FROM_SETTINGS
    masters = 3 if outage == "quorum" else 1
    with capstan.Cluster.simulated(masters=masters, workers=1, profile="kubernetes") as cluster:
        cluster.apply([config_map("settings"), web])
        cluster.sleep(380 if trouble == "forgotten" else 5)
        off = "master-0,master-1" if outage == "quorum" else "master-0"
        lost = cluster.isolate("worker-0") if outage == "cut" else cluster.poweroff(off)
        cluster.sleep(15)
        causes = set() if trouble == "crash" else {*lost.ids}
        if trouble in ("kubelet", "reboot"):
            restart = cluster.kill("kubelet-0") if trouble == "kubelet" else cluster.poweroff("worker-0")
            cluster.sleep(1)
            restart.heal()
            causes |= {*restart.ids}
        if trouble != "reboot":
            killed = cluster.kill("pod:web")  # it is named although no apiserver may answer
            killed.heal()
            causes |= {*killed.ids}
        cluster.sleep(15)
        assert roots(cluster.why("pod/web")) == causes
        cluster.heal_all()
        cluster.sleep(90)
        healed = cluster.get("pod", "web")
        assert (pod_restarts(healed), meta.condition(healed, "Ready")["status"]) == (1, "True")
