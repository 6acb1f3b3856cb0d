"""What an idle cluster does, and what it still does with `skipRoutine`."""

import asyncio
from collections import Counter
from dataclasses import replace

import pytest
import yaml

from capstan.checkers.registry import CHECKS
from capstan.execution.cluster_setup import check_supported
from capstan.execution.runner import Runner, simulate
from capstan.scenario import reader, writer
from capstan.scenario.cluster_options.skip_routine import CHECKS_OF_LEASES
from cluster.base.errors import StatusError, UsageError
from cluster.bus.rpc import Rpc
from cluster.faults.rules import Partition
from cluster.sim import SimWorld
from tests.capstan.survival import applications as apps

SKIPPING = {"masters": 1, "workers": 1, "profile": "kubernetes", "skipRoutine": True}

THREE_MASTERS = {"masters": 3, "timers": {"heartbeat-interval": "500ms", "election-timeout": "2500ms"}}


def scenario(cluster=(), **fields):
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", **(SKIPPING | dict(cluster))},
        "standIns": ["*"],
        "checks": ["steady-state"],
    }
    document |= {"steadyState": ["nodes ready >= 1"], "settle": "0s"}
    return reader.read(yaml.safe_dump(document | fields), "idle.yaml", None, CHECKS)


def sent(records, since, until):
    return Counter(record[5] for record in records if record[4] == "send" and since <= record[0] < until)


@pytest.mark.slow
def test_an_idle_cluster_writes_only_leases_however_its_quantities_are_spelled():
    amounts = {"cpu": "0.5", "memory": "1024Mi"}
    sized = apps.CAREFUL | {"resources": {"requests": amounts, "limits": amounts}}
    agent = apps.deployment("agent", kind="DaemonSet", container=sized)
    del agent["spec"]["replicas"]
    objects = [
        *(apps.deployment(container=sized), apps.service(), apps.budget(), agent, apps.job(app="job")),
        apps.deployment("db", 1, kind="StatefulSet", container=apps.MOUNTING, pod=apps.WITH_CLAIM, serviceName="db"),
        apps.deployment("unplaced", 1, pod={"nodeSelector": {"disk": "none"}}),
        apps.claim(resources={"requests": {"storage": "2048Mi"}}),
        apps.obj("v1", "ResourceQuota", "all", spec={"hard": {"pods": "1000", "requests.storage": "8192Mi"}}),
    ]
    capacity = {"worker-0": {"cpu": "100000", "memory": "8192Mi"}}
    run = simulate(scenario({"skipRoutine": False, "objects": objects, "capacity": capacity}, duration="140s"), 0)
    assert run.meta.complete
    requests = {kind for kind in sent(run.records, 40, 140) if kind.count(".") == 1}
    writes = {kind for kind in requests if not kind.endswith((".get", ".list", ".ping", ".range", ".status"))}
    # The scheduler counts each attempt to place the pod that fits nowhere.
    assert writes - {"event.patch"} == {"lease.renew", "store.update"}


def cost_of_waiting(pods, *faults):
    """Returns the messages and the timers of a second."""
    probed = apps.MOUNTING | {"livenessProbe": apps.CAREFUL["readinessProbe"]}
    web = apps.deployment(replicas=pods, container=probed, pod={"volumes": [{"name": "data", "emptyDir": {}}]})
    played = scenario({"workers": 6, "objects": [web]}, timeline=[{"wait": "25s"}, *faults], duration="151s")
    with SimWorld(0) as world:
        running = world.loop.create_task(Runner(world, played, 0).run())
        world.run(asyncio.sleep(30))
        before = world.loop.tie
        world.run(asyncio.sleep(120))
        timers = world.loop.tie - before
        assert not running.done()
        world.run(asyncio.wait_for(running, None))
        return sent(world.network.records, 30, 150).total() / 120, timers / 120


@pytest.mark.slow
@pytest.mark.parametrize("fault", [{"wait": "1s"}, {"isolate": "worker-0"}, {"poweroff": "masters"}], ids=str)
def test_waiting_takes_at_most_six_messages_a_second(fault):
    assert 0 < cost_of_waiting(1, fault)[0] <= 6


@pytest.mark.slow
def test_sound_pods_set_no_timers():
    assert cost_of_waiting(24)[1] == pytest.approx(cost_of_waiting(6)[1], abs=0.25)


@pytest.mark.slow
@pytest.mark.parametrize("paused", ["store-0", "scheduler-0"])
def test_a_leader_that_has_skipped_its_renewals_outlasts_only_a_short_pause(paused):
    timeline = [{"at": "40s", "pause": paused, "for": "3s"}, {"at": "100s", "pause": paused, "for": "20s"}]
    run = simulate(scenario(timeline=timeline, duration="150s"), 0)
    roles = [(r[0] > 100, r[5]["role"]) for r in run.records if r[4] == "role" and r[2] == "scheduler-0" and r[0] > 30]
    assert list(dict.fromkeys(roles)) == [(True, "standby"), (True, "leader")]


async def cut_briefly(world, senders):
    await world.fault(Partition(("a",), ("b",)), duration=0.01)
    senders[0].send("lost")


@pytest.mark.parametrize(
    ("fault", "said"),
    [
        (cut_briefly, "was lost"),
        (lambda world, _: world.pause("server"), "has been silent"),
        (lambda world, _: world.poweroff("a"), "has been silent"),
    ],
)
def test_a_stream_without_keep_alives_still_notices_a_fault(fault, said):
    senders = []

    async def opener(request, sender):
        senders.append(sender)
        await asyncio.sleep(1000)

    async def server(host):
        Rpc(host).serve_stream("watch", opener)
        await asyncio.sleep(1000)

    async def read(world):
        world.skip_routine()
        world.add("server", "a", server)
        async with Rpc(await world.join("reader", "b")).stream("server", "watch", {}) as items:
            await asyncio.sleep(101)
            assert world.network.delivered == 1
            await fault(world, senders)
            await asyncio.wait_for(anext(items), 8)

    with SimWorld(0) as world, pytest.raises(StatusError, match=said):
        world.run(read(world))


@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ({"nemesis": "all"}, "a hunt"),
        ({"worlds": ["proc"]}, "real processes"),
        ({"checks": [CHECKS_OF_LEASES[0]]}, "the check"),
        ({"timeline": [{"await": "lease kube-scheduler changed hands"}]}, "the condition"),
    ],
)
def test_what_needs_the_routine_is_refused(fields, said):
    with pytest.raises(UsageError, match=f"skipRoutine cannot go with {said}"):
        scenario(**fields)


@pytest.mark.slow
def test_no_standby_takes_the_lease_of_a_leader_that_skips_its_renewals():
    unchanged = {"await": "leader:controller-manager changed", "expect": "never", "within": "60s"}
    run = simulate(scenario(THREE_MASTERS, timeline=[unchanged]), 0)
    assert [moment.outcome for moment in run.moments if moment.role == "await"] == ["ok"]


@pytest.mark.slow
def test_settled_masters_skip_their_leases_and_a_standby_still_waits_for_the_whole_lease():
    cut = {"partition": {"between": [["machine of leader:controller-manager"], ["rest"]]}}
    timeline = [cut, {"wait": "60s"}, {"pause": "leader:controller-manager"}, {"wait": "25s"}]
    run = simulate(replace(scenario(THREE_MASTERS, timeline=timeline, duration="86s"), awaits_recovery=False), 0)
    began, paused = (fault.since for fault in run.strikes)
    of_managers = [record for record in run.records if record[2].startswith("controller-manager")]
    assert {"lease.renew", "lease.get"} <= set(sent(of_managers, began + 20, began + 30))
    assert not [kind for kind in sent(of_managers, began + 45, paused) if kind.endswith((".renew", ".get", ".watch"))]
    of_apiservers = [record for record in run.records if record[2].startswith("apiserver")]
    assert sent(of_apiservers, began + 10, began + 25)["store.status"]
    assert not sent(of_apiservers, began + 50, paused)["store.status"]
    assert sent(of_apiservers, paused, paused + 3)["store.status"]
    takeovers = [r[0] for r in of_managers if r[4] == "role" and r[5]["role"] == "leader" and r[0] > began]
    assert len(takeovers) == 2
    assert 15 <= takeovers[1] - paused <= 15 + 2 * 4.4  # a standby reads at least every 4.4 s


@pytest.mark.parametrize(
    ("rules", "leader_skips", "minority"),
    [
        ([], True, []),
        ([Partition(("master-0",), ("master-1", "master-2"))], True, ["0"]),
        ([Partition(("master-0",), ("master-1",))], False, []),
        ([Partition(("master-0",), ("master-1", "master-2"), both=False)], False, []),
        ([Partition(("0",), ("1", "2"), kinds=("lease.*",))], False, []),
    ],
)
def test_masters_settle_only_on_sides_that_reach_nothing_of_each_other(rules, leader_skips, minority):
    routines = {}

    async def idle(host):
        routines[host.name] = host.routine
        await asyncio.sleep(1000)

    async def watch(world):
        world.skip_routine(has_standbys=True)
        for name in "012":
            world.add(name, f"master-{name}", idle)
        await asyncio.sleep(1)
        renewals, reads = routines["1"].as_leader("lease"), routines["2"].as_standby("lease")
        retries = {name: routine.without_quorum() for name, routine in routines.items()}
        checks = {name: routine.with_quorum() for name, routine in routines.items()}
        for rule in rules:
            await world.fault(rule)
        renewals.note_success()
        await asyncio.sleep(40)
        assert not reads.is_skipping()  # no leader has renewed since they settled
        renewals.note_success()
        assert renewals.is_skipping() == reads.is_skipping() == leader_skips
        assert [name for name, timer in retries.items() if timer.is_skipping()] == minority
        assert not any(timer.is_skipping() for timer in checks.values())
        for timer in checks.values():
            timer.note_success()
        majority = [name for name in "012" if leader_skips and name not in minority]
        assert [name for name, timer in checks.items() if timer.is_skipping()] == majority
        await world.pause("1")
        assert not any(timer.is_skipping() for timer in (reads, *retries.values(), *checks.values()))

    with SimWorld(0) as world:
        world.run(watch(world))


@pytest.mark.slow
def test_a_run_that_awaits_no_recovery_ends_with_its_healing():
    lost = scenario(timeline=[{"isolate": "worker-0"}, {"await": "nodes notready >= 1", "within": "70s"}])
    whole, brief = (simulate(replace(lost, awaits_recovery=awaits), 0) for awaits in (True, False))
    assert brief.meta.complete
    assert brief.strikes[0].until == whole.strikes[0].until
    assert brief.meta.seconds < brief.strikes[0].until + 0.1 < whole.meta.seconds


@pytest.mark.slow
def test_a_run_that_awaits_no_recovery_waits_neither_for_the_store_nor_for_logs():
    in_vain = {"await": "nodes notready >= 1", "within": "7s"}
    lost = scenario(THREE_MASTERS, timeline=[{"isolate": "master-0"}, in_vain])
    brief = simulate(replace(lost, awaits_recovery=False), 0)
    assert brief.meta.complete
    assert brief.meta.seconds < brief.strikes[0].until + 0.1


def test_a_written_scenario_keeps_the_setting_and_stays_in_the_simulator():
    again = reader.read(writer.dump(scenario()), "again.yaml", None, CHECKS)
    with pytest.raises(UsageError, match="skipRoutine cannot go with real processes"):
        check_supported(again, "proc")


def test_all_checks_that_read_leases_are_listed():
    reading = {name for name, check in CHECKS.items() if "Lease" in (check.needs.kinds or ())}
    # This one looks only at silences that begin in a fault, when the routine goes on. The oracle plays it so.
    assert reading == {*CHECKS_OF_LEASES, "finished-jobs-expire"}
