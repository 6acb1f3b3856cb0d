"""A master's programs exit where Kubernetes' own do, and are started again, in the simulator.

The times and exit codes are those of the programs of 1.34.3 beside etcd 3.5.16. The written stories of
tests/fidelity hold the back-off and the shutdown against real kubelets.
"""

import pytest

from capstan import Cluster, StatusError
from cluster.api.meta import parse_time
from cluster.base.errors import HaltError
from cluster.world.program_exit import ProgramExit, as_exit

PERIODS = {"shutdownGracePeriod": "10s", "shutdownGracePeriodCriticalPods": "4s"}


def container(cluster, name):
    return cluster.get("Pod", name, "kube-system")["status"]["containerStatuses"][0]


def notes(cluster, host, event):
    return [(note[0], note[5]) for note in cluster._async._running.context.world.notes(event) if note[2] == host]


def log(cluster, pod, **options):
    async def read():
        rpc = (await cluster._async._running.context.client()).rpc
        async with rpc.stream(
            "kubelet-m0", "kubelet.logs", {"namespace": "kube-system", "pod": pod, **options}
        ) as chunks:
            return b"".join([chunk async for chunk in chunks]).decode()

    return cluster._caller.call(read())


def exits(cluster, host):
    return [(time, data["code"]) for time, data in notes(cluster, host, "exited")]


def boots(cluster, host):
    return [time for time, _ in notes(cluster, host, "boot")]


@pytest.mark.parametrize("component", ["controller-manager", "scheduler"])
def test_a_leader_that_loses_its_lease_exits_and_is_started_again(component, seed):
    with Cluster.simulated(masters=3, workers=1, seed=seed) as cluster:
        (leader,) = cluster.find(f"leader:{component}")
        with cluster.isolate(f"master-{leader[-1]}"):
            cluster.sleep(2)
        cluster.sleep(3)
        ((ended, code),) = exits(cluster, leader)
        assert (code, boots(cluster, leader)[1:]) == (1, [pytest.approx(ended + 0.05)])
        answer = cluster.why(leader)
        assert answer.headline == f"{leader} has started again because master-{leader[-1]} was cut off."


def test_a_program_that_is_killed_while_it_waits_for_its_start_stays_down():
    with Cluster.simulated(masters=1, workers=1, timers={"control-plane-restart-delay": 2}) as cluster:
        paused = cluster.pause("apiserver-0")
        cluster.sleep(1)
        assert len(exits(cluster, "scheduler-0")) == 1
        paused.heal()
        killed = cluster.kill("scheduler-0")
        cluster.sleep(3)
        assert [len(boots(cluster, host)) for host in ("scheduler-0", "controller-manager-0")] == [1, 2]
        killed.heal()
        assert len(boots(cluster, "scheduler-0")) == 2


def test_a_slow_disk_shows_as_restarts_of_the_mirror_pods(seed):
    with Cluster.simulated(masters=1, workers=1, master_nodes=True, seed=seed) as cluster:
        cluster.sleep(2)
        slow = cluster.fault("disk", "store-0", way="slow", by="1s")
        cluster.sleep(5)
        slow.heal()
        cluster.sleep(10)
        name = "kube-controller-manager-master-0"
        status = container(cluster, name)
        ended = status["lastState"]["terminated"]
        assert (status["restartCount"] > 0, status["ready"], ended["exitCode"], ended["reason"]) == (
            True,
            True,
            1,
            "Error",
        )
        previous = log(cluster, name, previous=True).splitlines()
        assert previous[-1].endswith("controller-manager-0 ended: leader election lost")
        assert "leader election lost" not in log(cluster, name)
        assert "disk" in cluster.why(f"pod/{name}", "kube-system").headline


def test_a_program_that_has_never_ended_has_no_previous_log():
    with Cluster.simulated(masters=1, workers=1, master_nodes=True) as cluster:
        cluster.sleep(2)
        assert "became leader" in log(cluster, "kube-scheduler-master-0")
        with pytest.raises(StatusError, match='previous terminated container "kube-scheduler"'):
            log(cluster, "kube-scheduler-master-0", previous=True)


def test_a_program_that_keeps_exiting_is_in_its_back_off():
    with Cluster.simulated(masters=1, workers=1, master_nodes=True) as cluster:
        cluster.sleep(2)
        name = "kube-scheduler-master-0"
        for _ in range(5):
            cluster.wait(lambda: cluster.find("leader:scheduler") and container(cluster, name)["ready"], 20)
            cluster.sleep(1)
            with cluster.isolate("scheduler-0"):
                cluster.sleep(1)
            cluster.sleep(1)
        status = container(cluster, name)
        assert (status["restartCount"], status["state"]["waiting"]["reason"]) == (4, "CrashLoopBackOff")
        assert status["state"]["waiting"]["message"].startswith(
            "back-off 4s restarting failed container=kube-scheduler"
        )
        assert log(cluster, name, previous=True).endswith("leader election lost\n")
        for answer in (cluster.why(f"pod/{name}", "kube-system"), cluster.why("scheduler-0")):
            assert {"program-exits", "container-backoff"} <= {step.rule for step in answer.steps}
            assert "because scheduler-0 was cut off" in answer.headline


@pytest.mark.slow
@pytest.mark.parametrize(("restarted", "seconds"), [("apiserver-0", 60), ("master-0", 20)])
def test_an_apiserver_that_starts_without_a_quorum_exits(restarted, seconds):
    """A member of etcd that has started without a quorum accepts no client, so the shorter limit holds."""
    with Cluster.simulated(masters=3, workers=1, profile="kubernetes") as cluster:
        cluster.poweroff("master-1, master-2")
        cluster.sleep(5)
        assert not exits(cluster, "apiserver-0")
        cluster.strike({"restart": restarted})
        cluster.sleep(seconds + 0.5)
        assert exits(cluster, "apiserver-0") == [(pytest.approx(boots(cluster, "apiserver-0")[1] + seconds), 255)]
        assert "master-1" in cluster.why("apiserver-0").headline


@pytest.mark.slow
def test_the_back_off_keeps_the_api_away_after_its_store_is_back():
    with Cluster.simulated(masters=1, workers=1, profile="kubernetes", master_nodes=True) as cluster:
        cluster.sleep(30)
        killed = cluster.kill("store-0")
        cluster.sleep(600)
        killed.heal()
        healed = cluster.time()
        cluster.sleep(320)
        starts, ends = boots(cluster, "apiserver-0"), [time for time, _ in exits(cluster, "apiserver-0")]
        waits = [start - end for end, start in zip(ends, starts[2:], strict=True)]
        assert waits == pytest.approx([13.5, 26, 51, 88.5, 163.5, 301], abs=2)
        assert starts[-1] > healed + 60
        assert container(cluster, "kube-apiserver-master-0")["lastState"]["terminated"]["exitCode"] == 255


def terms_without_a_handover(cluster, since):
    rules = [data["rule"] for n in range(3) for time, data in notes(cluster, f"store-{n}", "decision") if time >= since]
    return rules.count("raft-timeout"), rules.count("raft-transfer")


@pytest.mark.parametrize(("periods", "wanted"), [(PERIODS, (False, 1)), ({"shutdownGracePeriod": "10s"}, (True, 0))])
def test_a_member_hands_over_if_a_shutdown_leaves_time_for_critical_pods(periods, wanted, seed):
    with Cluster.simulated(masters=3, workers=1, master_nodes=True, kubelet=periods, seed=seed) as cluster:
        cluster.sleep(2)
        (leader,), began = cluster.find("leader:store"), cluster.time()
        cluster.poweroff(f"master-{leader[-1]}", way="graceful")
        cluster.sleep(1)
        timeouts, transfers = terms_without_a_handover(cluster, began)
        assert (timeouts > 0, transfers) == wanted
        assert cluster.why("leader:store").headline.endswith(f"because master-{leader[-1]} was shut down.")


def test_a_machine_that_was_shut_down_starts_all_its_programs_again():
    with Cluster.simulated(masters=3, workers=1, master_nodes=True, kubelet=PERIODS) as cluster:
        cluster.sleep(2)
        cluster.strike({"restart": "master-0", "way": "graceful"})
        cluster.sleep(5)
        for program in ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"):
            status = container(cluster, f"{program}-master-0")
            assert (status["restartCount"], status["ready"]) == (1, True)


def test_an_exit_does_not_excuse_a_bug_that_came_with_it():
    ending = ProgramExit("leader election lost", 1, 1.0)
    assert as_exit(ExceptionGroup("", [ExceptionGroup("", [ending])])) is ending
    assert as_exit(ExceptionGroup("", [ending, KeyError("x")])) is None
    assert as_exit(HaltError("the disk is full")) is None


def after_an_unseen_lapse():
    """Returns a cluster whose scheduler has exited and become ready again while the API was away."""
    cluster = Cluster.simulated(masters=1, workers=1, master_nodes=True, profile="kubernetes")
    cluster.sleep(20)
    with cluster.kill("apiserver-0"):
        cluster.sleep(40)
    cluster.sleep(30)
    return cluster


@pytest.mark.slow
def test_why_names_a_restart_that_the_api_saw_without_a_lapse_of_readiness():
    with after_an_unseen_lapse() as cluster:
        assert container(cluster, "kube-scheduler-master-0")["restartCount"] == 1
        answer = cluster.why("pod/kube-system/kube-scheduler-master-0")
        assert answer.headline.startswith("kube-scheduler-master-0 runs on master-0, after a container was restarted")
        assert "because apiserver-0 was killed" in answer.headline


@pytest.mark.slow
def test_a_restarted_kubelet_keeps_the_last_exit():
    with after_an_unseen_lapse() as cluster:
        before = container(cluster, "kube-scheduler-master-0")
        cluster.strike({"restart": "kubelet-m0"})
        cluster.sleep(20)
        assert container(cluster, "kube-scheduler-master-0") == before


def test_an_exit_that_no_kubelet_has_seen_has_its_time_and_waits_for_the_kubelet():
    with Cluster.simulated(masters=1, workers=1, master_nodes=True) as cluster:
        cluster.sleep(2)
        with cluster.kill("kubelet-m0"):
            with cluster.isolate("scheduler-0"):
                cluster.sleep(2)
            cluster.sleep(10)
            assert "kubelet-m0 was killed" in cluster.why("scheduler-0").headline
        cluster.sleep(2)
        status = container(cluster, "kube-scheduler-master-0")
        finished, started = status["lastState"]["terminated"]["finishedAt"], status["state"]["running"]["startedAt"]
        assert parse_time(started) - parse_time(finished) == pytest.approx(11, abs=1)


def test_why_leads_from_a_mirror_pod_to_the_orderly_shutdown_of_its_master():
    with Cluster.simulated(masters=3, workers=1, master_nodes=True, kubelet=PERIODS) as cluster:
        cluster.sleep(2)
        with cluster.poweroff("master-1", way="graceful"):
            cluster.sleep(2)
        cluster.sleep(5)
        assert cluster.why("pod/kube-system/etcd-master-1").headline.endswith("because master-1 was shut down.")


def test_why_says_that_a_back_off_has_outlasted_its_fault():
    with Cluster.simulated(masters=1, workers=1, timers={"control-plane-restart-delay": 10}) as cluster:
        with cluster.isolate("scheduler-0"):
            cluster.sleep(2)
        cluster.sleep(3)
        headline = "scheduler-0 is down because scheduler-0 was cut off. That fault ended 3 s ago."
        assert cluster.why("scheduler-0").headline == headline


def test_why_shows_the_last_exit_of_an_apiserver_that_runs_without_its_store():
    with Cluster.simulated(masters=1, workers=1) as cluster:
        cluster.kill("store-0")
        cluster.strike({"restart": "apiserver-0"})
        cluster.sleep(5)
        answer = cluster.why("apiserver-0")
        assert answer.headline == "apiserver-0 runs, but cannot do its work because store-0 was killed."
        assert {"program-exits", "restart"} <= {step.rule for step in answer.steps}


def test_a_shutdown_of_a_master_without_a_kubelet_says_that_nothing_is_ended_first():
    with Cluster.simulated(masters=3, workers=1, kubelet=PERIODS) as cluster:
        assert "no kubelet ends the programs first" in repr(cluster.poweroff("master-0", way="graceful"))
