"""A given range of election timeouts, and the pre-vote and leases without check-quorum."""

from statistics import quantiles

import pytest

from cluster.base.errors import UsageError
from store.raft.config import Config
from store.raft.node import Role
from tests.store.raft.network import Network
from tests.store.raft.test_paper import THREE


def timeouts_of_a_follower(longest, count):
    """Returns the timeout that runs after each of so many heartbeats."""
    network = Network(THREE, election_max_seconds=longest, patience=1)
    leader = network.elect("a")
    found = []
    for _ in range(count):
        network.now = leader.deadline()
        leader.tick(network.now)
        network.settle()
        found.append(network["b"].deadline() - network.now)
    return found


@pytest.mark.parametrize("longest", [1.05, 2.0, 6.0])
def test_each_heartbeat_draws_a_timeout_uniformly_from_the_range(longest):
    shares = [(timeout - 1) / (longest - 1) for timeout in timeouts_of_a_follower(longest, 400)]
    assert 0 <= min(shares) < 0.03
    assert 0.97 < max(shares) <= 1
    assert quantiles(shares) == pytest.approx([0.25, 0.5, 0.75], abs=0.1)


def test_with_equal_ends_followers_and_candidates_wait_exactly_that_long():
    assert timeouts_of_a_follower(1.0, 5) == pytest.approx([1.0] * 5)
    network = Network(THREE, election_max_seconds=1.0, patience=1, pre_vote=False)
    term = network.elect("a").term
    network.partition(["a", "c"], ["b"])
    network.run(10.5)
    assert network["b"].term == term + 10


def test_members_with_equal_ends_still_found_a_cluster(seed):
    network = Network(THREE, seed, election_max_seconds=1.0, patience=1, pre_vote=False)
    assert len({network[name].deadline() for name in THREE}) == 3
    network.run(1.0)
    assert [network[name].role for name in THREE].count(Role.LEADER) == 1


@pytest.mark.parametrize(
    ("options", "problem"),
    [({"election_max_seconds": 0.9, "patience": 1}, "election_max_seconds"), ({"election_max_seconds": 3}, "patience")],
)
def test_a_range_that_is_empty_or_could_grow_is_refused(options, problem):
    with pytest.raises(UsageError, match=f"{problem}=.* is not possible"):
        Config("a", ("a",), **options)


@pytest.mark.parametrize("pre_vote", [True, False])
def test_without_check_quorum_only_the_pre_vote_protects_a_leader_from_a_cut_link(pre_vote):
    network = Network(THREE, check_quorum=False, pre_vote=pre_vote)
    term = network.elect("a").term
    network.cut = {("a", "b"), ("b", "a")}
    network.run(5.0)
    assert (network["c"].term == term) == pre_vote


@pytest.mark.parametrize("check_quorum", [True, False])
def test_a_leader_has_a_lease_only_with_check_quorum(check_quorum):
    network = Network(THREE, check_quorum=check_quorum, lease_clock_error=0.05)
    leader = network.elect("a")
    network.run(0.5)
    assert (leader.lease_read(network.now) is not None) == check_quorum
