"""A simulated cluster lists and ends its faults by the same rule as one of processes."""

import pytest

import capstan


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


def test_a_ring_is_one_fault_whose_rules_keep_their_ids():
    with capstan.Cluster.simulated(masters=1, workers=4) as cluster:
        [id] = cluster.fault("partition", shape="majorities-ring", of="all").ids
        cluster.heal("f1")
        assert [fault.id for fault in cluster.faults()] == [id] == ["f1-f5"]
        cluster.heal(id)
        assert cluster.faults() == []
        with pytest.raises(capstan.UsageError, match="lasting: a fault must last longer than 0s"):
            cluster.kill("proxy-0", lasting="0s")
