"""`why --verify` on a cluster of `up --world sim`, from a copy of its process or from its seed."""

import pytest

from capstan.simulation.files import INPUTS
from capstan.simulation.server.copies import KEPT
from cluster.proc.layout import Layout
from cluster.proc.platform import can_fork_safely
from tests.proc.test_simulated_cluster import simulated

pytestmark = [pytest.mark.proc, pytest.mark.slow]


@pytest.fixture
def cluster(tmp_path):
    with simulated(tmp_path, "--masters", "1") as shell:
        shell.run("create", "deployment", "web", "--image", "nginx", "--replicas", "3")
        shell.run("time", "step", "3s")
        yield shell


def copies(shell):
    return Layout.of(shell.home).copy_sockets()


def verdicts(shell, subject):
    return [(each["verdict"], each["text"]) for each in shell.data("why", subject, "--verify")["replays"]]


def test_a_copy_and_the_seed_give_the_same_replay_and_the_cluster_stays_as_it_was(cluster):
    cluster.run("poweroff", "worker-1")
    cluster.run("time", "step", "2s")
    cluster.run("scale", "deployment/web", "--replicas", "5")
    cluster.run("time", "step", "3s")

    def state():
        return cluster.control("time", flush=True), (cluster.home / INPUTS).read_bytes()

    before, wanted = state(), "Without the fault `poweroff worker-1`: Deployment web has 5 of 5 pods ready."
    assert verdicts(cluster, "deployment/web") == [("confirmed", wanted)]
    assert bool(copies(cluster)) == can_fork_safely()
    for path in copies(cluster):
        path.unlink()
    assert verdicts(cluster, "deployment/web") == [("confirmed", wanted)]
    assert state() == before


def test_an_earlier_fault_ends_in_the_replay_too(cluster):
    cluster.run("kill", "kubelet-0")
    cluster.run("time", "step", "1.5s")
    cluster.run("kill", "kubelet-1")
    cluster.run("time", "step", "1.5s")
    cluster.run("restart", "kubelet-0")
    cluster.run("time", "step", "4s")
    wanted = "Without the fault `kill kubelet-1`: Deployment web has 3 of 3 pods ready."
    assert verdicts(cluster, "deployment/web") == [("confirmed", wanted)]


def test_only_a_few_copies_stay_and_none_of_a_time_that_was_undone(cluster):
    for number in range(KEPT + 2):
        cluster.run("label", "node", "worker-0", f"n{number}=x")
        cluster.run("time", "step", "2s")
    assert len(copies(cluster)) == KEPT * can_fork_safely()
    cluster.run("poweroff", "worker-2")
    cluster.run("time", "back")
    cluster.run("poweroff", "worker-1")
    cluster.run("time", "step", "3s")
    assert verdicts(cluster, "node/worker-1") == [
        ("confirmed", "Without the fault `poweroff worker-1`: worker-1 is Ready.")
    ]
