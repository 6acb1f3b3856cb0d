"""The reasons that a member gives for its elections, votes, commits and truncations."""

import pytest

from cluster.journal.decisions.values import Earlier, Silence
from cluster.journal.decisions.words import sentence
from store.raft.messages import Append, AppendReply, HardState, PreVote, PreVoteReply, Vote
from store.raft.node import Stored
from store.server.trace import term_starts
from tests.store.raft.network import Network
from tests.store.raft.test_paper import THREE, lead, log, member, turn


@pytest.fixture
def network():
    """`a` leads in term 1, and all decisions so far are taken out."""
    found = Network(THREE)
    found.elect("a")
    for name in THREE:
        found[name].decisions.clear()
    return found


def rules(node):
    return [decision.rule for decision in node.decisions]


def only(node, rule):
    (decision,) = [decision for decision in node.decisions if decision.rule == rule]
    return decision


def test_a_healthy_term_adds_nothing(network):
    for _ in range(20):
        network.propose(b"x")
        network.run(0.3)
    assert [rules(network[name]) for name in THREE] == [[], [], []]


def test_an_election_goes_back_to_the_silence_of_the_former_leader(network):
    network.crash("a")
    network.run(5)
    winner = network.leader()
    (voter,) = {"b", "c"} - {winner.leader}
    done = [decision.rule for decision in winner.decisions if not decision.waits]
    assert done == ["raft-timeout", "raft-pre-vote", "raft-term", "raft-won", "raft-commit"]
    timeout = only(winner, "raft-timeout")
    assert timeout.because == (Silence("a", "raft.append", timeout.facts["seconds"]),)
    assert sentence(only(winner, "raft-won")) == f"became leader in term 2 with the votes of itself and {voter}"
    assert sentence(only(winner, "raft-commit")) == "made the first commit of term 2: b and c had stored entry 2"
    assert only(winner, "raft-won").because[1].facts == only(network[voter], "raft-vote").facts
    assert rules(network[voter])[-1] == "raft-follow"


def test_a_cut_off_leader_stalls_steps_down_waits_once_and_loses_its_entries(network):
    old = network["a"]
    network.partition(["b", "c"])
    network.propose(b"x", b"y")
    network.run(20)
    assert rules(old) == ["raft-no-commit", "raft-lost-quorum", "raft-no-leader", "raft-no-majority"]
    for rule in ("raft-no-commit", "raft-lost-quorum", "raft-no-majority"):
        assert [silence.peer for silence in only(old, rule).because] == ["b", "c"]
    assert term_starts(old) == [(1, 1)]
    network.heal()
    network.run(2)
    words = f"overwrote its uncommitted entries 2 to 3 with the log of the leader {old.leader}"
    assert sentence(only(old, "raft-truncate")) == words
    assert term_starts(old) == [(1, 1), (2, 2)]


def test_the_commit_that_ends_a_stall_names_the_members_that_acknowledged(network):
    network.members["b"].held = network.members["c"].held = True
    network.propose(b"x")
    network.run(5)
    network.members["c"].held = False
    network.run(1)
    network.propose(b"y")
    assert [sentence(decision) for decision in network["a"].decisions] == [
        "cannot commit entry 2: it has no acknowledgement from b and c",
        "committed again, up to entry 2, which a and c had stored",
    ]


def test_a_transfer_is_the_cause_of_the_next_term(network):
    network["a"].transfer_leader("b", network.now)
    network.settle()
    transfer = Earlier("a", "leader:store", "raft-transfer", {"term": 1}, "raft.timeout-now")
    assert only(network["b"], "raft-term").because == (transfer,)
    assert sentence(only(network["a"], "raft-transfer")) == "handed the leadership over to b"
    assert sentence(only(network["a"], "raft-term")) == "learnt of term 2 from b, and stepped down"


@pytest.mark.parametrize(
    ("messages", "words"),
    [
        ([Vote("b", "a", 3, 1, 1)], "vote for term 3, since its own log is more up to date"),
        ([Vote("c", "a", 3, 2, 2), Vote("b", "a", 3, 2, 2)], "vote for term 3, since c has its support in that term"),
        ([PreVote("b", "a", 2, 2, 2)], "pre-vote for term 2, since that term has already begun"),
        (
            [Append("c", "a", 2, 2, 2, (), 0), PreVote("b", "a", 3, 2, 2)],
            "pre-vote for term 3, since a leader may still be in office",
        ),
    ],
)
def test_a_refusal_is_noted_once_with_its_reason(messages, words):
    node = member(Stored(HardState(2), entries=log(1, 2)))
    for message in messages * 3:
        node.step(message, 1.0)
    assert sentence(only(node, "raft-vote-refused")) == f"gave b no {words}"


def test_a_candidate_names_the_voters_that_refuse():
    node = member(Stored(HardState(2), entries=log(1, 2)))
    node.tick(10.0)
    node.step(PreVoteReply("b", "a", 2, False, 2), 10.0)
    node.step(PreVoteReply("c", "a", 2, False, 3), 10.0)
    assert sentence(only(node, "raft-no-majority")) == "cannot be elected: it gets no vote from b and c"


def test_a_leader_that_steps_down_names_only_the_silent():
    network = Network("abcde")
    node = network.elect("a")
    network.partition("ab", "cde")
    network.run(5)
    assert [silence.peer for silence in only(node, "raft-lost-quorum").because] == ["c", "d", "e"]


def test_without_the_rule_of_commits_an_earlier_terms_entry_is_committed_and_overwritten_as_what_it_is():
    node = member(Stored(HardState(2), entries=log(1, 2)), commit_own_term=False)
    lead(node)
    node.step(AppendReply("b", "a", node.term, 2, src_id=2), 10.0)
    turn(node)
    words = "committed entry 2 of the earlier term 2 by counting its copies on a and b"
    assert (sentence(only(node, "raft-commit")), node.status().commit) == (words, 2)
    node.step(Append("c", "a", 9, 1, 1, log(1, 9)[1:], 0), 11.0)
    assert sentence(only(node, "raft-truncate")) == "overwrote its entries 2 to 3 with the log of the leader c"
    assert node.status().commit == 1
