"""A simulated cluster lists and ends its faults by the same rule as one of processes."""

import itertools

import pytest

import capstan

pytestmark = pytest.mark.slow


@pytest.mark.fast
def test_faults_end_by_id_by_time_in_the_old_way_or_all_at_once():
    with capstan.Cluster.simulated(masters=1, workers=2) as cluster:

        def stopped():
            return {name for name, host in cluster.status().hosts.items() if host.state != "running"}

        off, cut = cluster.poweroff("worker-0", unsynced="kept"), cluster.isolate("worker-1")
        cluster.pause("proxy-1", lasting="2s")
        cluster.kill("scheduler-0")
        assert [fault.type for fault in cluster.faults()] == ["partition", "poweroff", "pause", "kill"]
        cluster.heal(*off.ids)
        cluster.sleep(1.9)
        assert stopped() == {"proxy-1", "scheduler-0"}
        cluster.sleep(0.2)
        cluster.strike("restart: scheduler-0")
        assert (stopped(), tuple(fault.id for fault in cluster.faults())) == (set(), cut.ids)
        with pytest.raises(capstan.UsageError, match="no fault 'h1' is in force"):
            cluster.heal(*off.ids)
        cluster.kill("proxy-0")
        cluster.heal_all()
        assert (stopped(), cluster.faults()) == (set(), [])


@pytest.mark.fast
def test_a_ring_is_one_fault_whose_rules_keep_their_ids():
    with capstan.Cluster.simulated(masters=1, workers=4) as cluster:
        [id] = cluster.fault("partition", shape="majorities-ring", of="all").ids
        cluster.heal("f1")
        assert [fault.id for fault in cluster.faults()] == [id] == ["f1-f5"]
        cluster.heal(id)
        assert cluster.faults() == []
        with pytest.raises(capstan.UsageError, match="lasting: a fault must last longer than 0s"):
            cluster.kill("proxy-0", lasting="0s")


OVERLAPPING = """
capstan: 1
timeline:
  - {pause: proxy-0, for: 1s, mayMiss: true}
  - {kill: scheduler-0, for: 1s, mayMiss: true}
  - {clockJump: worker-0, by: 5s, for: 1s}
  - {delay: 1ms}
  - {wait: 2s}
  - {restart: scheduler-0}
  - {resume: "pod:web"}
settle: 0s
checks: [faults-hit]
"""
WEB = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web"},
    "spec": {"containers": [{"name": "web", "image": "nginx"}]},
}


def state_of(cluster):
    world = cluster._async._running.context.world
    states = {name: host.state for name, host in cluster.status().hosts.items()}
    return sorted(fault.id for fault in cluster.faults()), states, world.network.hosts["kubelet-0"].machine.offset


def test_a_run_and_a_strike_leave_the_faults_from_before():
    with capstan.Cluster.simulated(masters=1, workers=1) as cluster:
        cluster.apply(WEB)
        cluster.wait("pod web is Ready")
        healthy = state_of(cluster)
        for target in ("pod:web", "proxy-0"):
            cluster.pause(target)
        cluster.kill("scheduler-0")
        cluster.delay("2ms")
        cluster.fault("clockJump", "worker-0", by="1s")
        before = state_of(cluster)
        assert cluster.run(OVERLAPPING).run.meta.complete
        assert state_of(cluster) == before
        for entry in ("kill: proxy-0", "kill: scheduler-0", "clockJump: {targets: worker-0, by: 3s}"):
            cluster.strike(entry, "1s")
            assert state_of(cluster) == before
        cluster.heal()
        cluster.pause("proxy-0", lasting="500ms")  # it ends during the run, and must not come back
        cluster.run(OVERLAPPING)
        assert state_of(cluster) == healthy


def test_a_run_names_only_the_earlier_faults_that_are_still_in_force():
    with capstan.Cluster.simulated(masters=1, workers=1) as cluster:
        cluster.heal(*cluster.isolate("proxy-0").ids)
        left = cluster.delay("1ms")
        run = cluster.run("capstan: 1\ntimeline: [{wait: 10ms}]\nsettle: 0s\nchecks: [faults-hit]").run
        assert run.moments[0].text.startswith(f"{left.name} was in force before the run")


def test_replicas_that_an_earlier_fault_keeps_apart_violate_nothing():
    scenario = "capstan: 1\nworkload: [{type: register, rate: 5}]\n"
    scenario += "timeline: [{kill: proxy-0, for: 1s}]\nchecks: [converged]"
    with capstan.Cluster.simulated(masters=3, workers=1, store="eventual") as cluster:
        cluster.isolate("store-2")
        result = cluster.run(scenario)
    assert result.outcome == "unknown"
    assert "different revisions" in result.reason
    assert "but isolate store-2 was in force before the run" in result.reason


@pytest.mark.fast
def test_a_clock_shows_the_latest_fault_that_is_left():
    with capstan.Cluster.simulated(masters=1, workers=1) as cluster:
        machine = cluster._async._running.context.world.network.hosts["kubelet-0"].machine
        for order in itertools.permutations((1, 20, 300)):
            left = {by: cluster.fault("clockJump", "worker-0", by=f"{by}s") for by in sorted(order)}
            for by in order:
                left.pop(by).heal()
                assert machine.offset == max(left, default=0), order
        drift, jump = cluster.fault("clockDrift", "worker-0", rate=2), cluster.fault("clockJump", "worker-0", by="1s")
        cluster.fault("clockJump", "worker-0", by="20s", lasting="500ms")  # it ends during the strike
        cluster.strike("clockJump: {targets: worker-0, by: 300s}", "1s")
        assert (machine.offset, machine.drift) == (1, 2)
        drift.heal()
        assert (machine.offset, machine.drift) == (1, 1)
        jump.heal()
        assert machine.offset == 0
