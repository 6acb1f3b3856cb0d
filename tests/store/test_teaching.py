"""The options of the store for lectures: `show`, `paper`, `commitOwnTerm`, `logs` and `term`."""

import asyncio
import json
from random import Random

import pytest

import capstan
from capstan.checkers.registry import CHECKS, evaluate
from capstan.connection import opening
from capstan.execution.runner import simulate
from capstan.history.host_states import state_changes, states_at, value_changes
from capstan.lifecycle.options.simulated_spec import spec_for
from capstan.scenario.reader import read
from cluster.base.errors import UsageError
from cluster.bus.wire import pack
from cluster.sim import SimWorld
from store.config import Config
from store.member import _raft_config
from store.mvcc.rows import DELETE, PUT
from store.raft.messages import Append, AppendReply, Entry, Vote, VoteReply
from store.raft.node import Node, Stored
from store.teaching.initial_logs import first_state
from store.teaching.raft_state import MOST_ENTRIES
from store.teaching.writes import entry_text

REGISTER = [{"type": "register", "clients": 2, "rate": 20}]


def scenario(options, folder=None, *, cluster=None, **sections):
    shape = {"only": "store", "options": options, **(cluster or {})}
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", **shape},
        "duration": "1s",
        "settle": "0.5s",
        "checks": ["converged"],
    }
    if "choices" in sections:
        document["timerPhases"] = "shared"
    return read(json.dumps(document | sections), "test.yaml", folder, CHECKS)


def sent(run):
    return [(r[0], r[2], r[5], r[6], r[9]) for r in run.records if r[4] == "send"]


# ── show ──


@pytest.mark.parametrize("engine", ["raft", "eventual"])
def test_showing_changes_no_message_and_is_off_in_a_scenario(engine):
    fields = {
        "cluster": {"profile": "fast", "engine": engine},
        "workloads": REGISTER,
        "timeline": [{"kill": "store-1", "for": "0.3s"}],
    }
    plain, shown = (simulate(scenario(options, **fields), 3) for options in ({}, {"show": True}))
    assert sent(plain) == sent(shown)
    assert not states_at(plain)
    assert list(states_at(shown)) == ["store-0", "store-1", "store-2"]


def test_rules_targets_and_the_table_get_the_members_states(tmp_path):
    (tmp_path / "rules.py").write_text(
        "def first_term(states):\n    return all(s['term'] < 2 for s in states.values())\n"
        "def equal(states):\n    return len({str(s['log']) for s in states.values()}) == 1\n"
    )
    options, timeline = {"show": True, "logs": "1 / 1 / 1"}, [{"await": "hosts shown:role=leader == 1"}]
    timeline.append({"kill": "shown:role=leader", "for": "0.5s"})
    checks = [{"eventually": {"run": "rules.py:equal", "hosts": "store"}}, "faults-hit"]
    holding = scenario(options, tmp_path, timeline=timeline, checks=checks)
    run = simulate(holding, 1)
    assert evaluate(run, holding.checks).outcome == "holds"
    assert {change.name for change in value_changes(run)} == {"role", "term", "voted_for", "commit", "log", "up"}
    broken = scenario(options, tmp_path, checks=[{"invariant": {"run": "rules.py:first_term", "hosts": "store"}}])
    assert evaluate(simulate(broken, 1), broken.checks).outcome == "violated"
    with pytest.raises(UsageError, match="show: true"):
        scenario({}, tmp_path, checks=checks)


@pytest.mark.slow
def test_a_long_log_is_bounded_and_entries_from_a_snapshot_keep_their_places():
    options = {"show": True, "snapshotEntries": 50, "retainEntries": 5}
    workloads = [{"type": "register", "clients": 4, "rate": 150}]
    run = simulate(scenario(options, workloads=workloads, duration="5s", timeline=[{"kill": "store-1", "for": 1}]), 1)
    states = states_at(run)
    for state in states.values():
        assert len(state["log"]) == MOST_ENTRIES < state["last_index"]
    pairs = list(zip(states["store-0"]["log"], states["store-1"]["log"], strict=True))
    assert pairs[0] == ({"term": pairs[0][0]["term"], "entry": "members"}, None)
    assert pairs[-1][1] is not None
    assert all(restored in (None, whole) for whole, restored in pairs)


@pytest.mark.parametrize(
    ("operations", "text"),
    [
        ([[PUT, "c", 1, b"x", b"1", 0, 0], [DELETE, "c", 2, b"y", None, False]], "x=1, delete y"),
        ([[PUT, "c", 1, b"/registry/secrets/a/b", b"hunter2", 0, 0]], "/registry/secrets/a/b=(7 bytes)"),
        ([[PUT, "c", 1, b"\xff", b"v" * 21, 0, 0]], "(1 bytes)=(21 bytes)"),
        ([[PUT, "c", 1, b"x", b"1", 0, 0]] * 4, "4 writes"),
    ],
)
def test_an_entry_is_a_short_text(operations, text):
    assert entry_text(Entry(1, 2, pack(operations))) == text


@pytest.mark.slow
def test_replicas_of_eventual_show_their_values_and_the_write_that_has_lost():
    timeline = [{"isolate": "master-0", "for": "1s"}]
    workloads = [{"type": "register", "clients": 6, "rate": 20}]
    fields = {
        "cluster": {"profile": "fast", "engine": "eventual"},
        "workloads": workloads,
        "timeline": timeline,
        "settle": "3s",
    }
    first, *others = states = states_at(simulate(scenario({"show": True}, **fields), 1)).values()
    assert first["values"].keys() == first["written"].keys() != set()
    assert all((other["values"], other["written"]) == (first["values"], first["written"]) for other in others)
    lost = [write for state in states for write in state["lost"]]
    assert lost
    assert all(write["written"] < max(first["written"].values()) for write in lost)


# ── logs ──


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"logs": "1 / 1"}, "number of logs is 2, and that of members is 3"),
        ({"logs": "1 2 1 / 1 / 1"}, "fall from 2 to 1 at index 3"),
        ({"logs": "1 2 4 / 1 3 4 / 1"}, "differ at index 2, and both go on to entries of term 4"),
        ({"logs": "1 2 / 1 1 2 / 1"}, "differ at index 2"),
        ({"logs": "1 2:x=1 / 1 2:x=2 / 1"}, "differ at index 2"),
        ({"logs": "1 / 2 / 1"}, "begin with different entries"),
        ({"logs": "1:x=1 / 1 / 1"}, "names the members"),
        ({"logs": "1 / / 1"}, "log of store-1 is empty"),
        ({"logs": "1 0 / 1 / 1"}, "'0' in the log of store-0 is no entry"),
        ({"logs": "1 " * 101 + "/ 1 / 1"}, "has 101 entries"),
        ({"logs": "1 3 / 1 / 1", "term": 2}, "cannot be in term 2"),
        ({"term": 2}, "add logs"),
        ({"paper": True, "preVote": True}, "paper leaves no choice of preVote"),
    ],
)
def test_impossible_options_are_refused_by_scenarios_and_by_up(options, problem):
    with pytest.raises(UsageError, match=problem):
        scenario(options)
    with pytest.raises(UsageError, match=problem):
        spec_for({"only": "store", "store_option": options})


@pytest.mark.parametrize("engine", ["eventual", "raftos-repaired"])
def test_other_engines_refuse_the_options_of_our_raft(engine):
    with pytest.raises(UsageError, match="has no option 'paper'"):
        scenario({"paper": True}, cluster={"engine": engine})


def test_given_writes_are_applied_and_outlast_a_restart():
    async def main(world):
        spec = spec_for({"only": "store", "store_option": {"logs": "1 2:x=7 / 1 2:x=7 / 1"}})
        cluster = await opening.simulated(world, spec)
        await asyncio.sleep(2)
        for member in cluster.context.members:
            await world.crash(member)
            await world.restart(member)
        return await (await cluster.context.store()).range(b"x", timeout=5)

    with SimWorld(1) as world:
        assert world.run(main(world)).kvs[0].value == b"7"


def test_the_members_of_a_standing_store_show_their_states_unless_that_is_switched_off():
    with capstan.Cluster.simulated(only="store", masters=5) as cluster:
        cluster.wait("hosts shown:role=follower+commit=1 == 4")
        assert cluster.find("shown:role=leader") == cluster.find("leader:store")
    assert spec_for({"only": "store", "store_option": {"show": False}}).store_options == {"show": False}
    assert spec_for({"workers": 1}).store_options == {}


def test_a_wiped_member_does_not_get_its_given_log_again():
    timeline = [{"kill": "store-2", "disk": "wipe", "at": "0.5s", "for": "0.1s"}]
    run = simulate(scenario({"show": True, "logs": "1 / 1 / 1"}, timeline=timeline), 1)
    first = next(change for change in state_changes(run) if (change.host, change.boot) == ("store-2", 2))
    assert first.values["log"] == []


# ── paper ──


@pytest.mark.parametrize("profile", ["fast", "kubernetes"])
def test_the_next_timer_makes_a_follower_a_candidate_and_a_leader_send_heartbeats(profile):
    options = {"show": True, "paper": True, "heartbeat": 1, "election": 10, "logs": "1 / 1 / 1"}
    times = (0.2, 0.4, 1.6)  # at 1.6 s, store-1 has just had a heartbeat
    choices = [{"timeout": f"store-{number}", "at": f"{at}s"} for number, at in zip((0, 0, 1), times, strict=True)]
    run = simulate(scenario(options, cluster={"profile": profile}, choices=choices, duration="2s"), 1)
    requests = [each for each in sent(run) if each[2] in ("raft.vote", "raft.append", "raft.prevote")]

    def just_after(time):
        return [(src, kind) for at, src, kind, *_ in requests if time <= at < time + 0.1][:2]

    assert just_after(0.2) == [("store-0", "raft.vote")] * 2
    assert just_after(0.4) == [("store-0", "raft.append")] * 2
    assert just_after(1.6) == [("store-1", "raft.vote")] * 2
    assert (states_at(run)["store-1"]["role"], states_at(run)["store-1"]["term"]) == ("leader", 3)


def test_a_leader_without_followers_stays_one():
    options = {"show": True, "paper": True, "logs": "1 / 1 / 1"}
    choices = [{"timeout": "store-0", "at": "10ms"}, {"isolate": "store-0", "at": "100ms"}]
    run = simulate(scenario(options, choices=choices, duration="3s"), 1)
    roles = [change.values["role"] for change in state_changes(run) if change.host == "store-0" and change.time < 3]
    assert list(dict.fromkeys(roles)) == ["follower", "candidate", "leader"]
    assert roles[-1] == "leader"


class HeldMembers:
    """Five nodes as `paper` configures them, whose messages wait until they are delivered."""

    def __init__(self, commit_own_term):
        names = tuple("ABCDE")
        config = Config(names, paper=True, commit_own_term=commit_own_term)
        self.nodes, self.now, self.held = {}, dict.fromkeys(names, 0.0), []
        self.applied = {name: [] for name in names}
        for name in names:
            hard, entries = first_state("1 / 1 / 1 / 1 / 1", 0, names, name)
            self.nodes[name] = Node(_raft_config(name, config), Stored(hard, entries=entries), Random(name), 0.0)

    def work(self, name):
        node = self.nodes[name]
        while ready := node.ready():
            self.held += [*ready.immediate, *ready.messages]
            self.applied[name] += ready.committed
            node.advance(ready)

    def timeout(self, name):
        self.now[name] = self.nodes[name].deadline()
        self.nodes[name].tick(self.now[name])
        self.work(name)

    def take(self, kind, link):
        message = [each for each in self.held if (type(each), each.src + each.dst) == (kind, link)][-1]
        self.held.remove(message)
        return message

    def deliver(self, message):
        self.nodes[message.dst].step(message, self.now[message.dst])
        self.work(message.dst)

    def ask(self, kind, reply, link):
        self.deliver(self.take(kind, link))
        self.deliver(self.take(reply, link[::-1]))

    def release(self):
        while self.held:
            self.deliver(self.held.pop(0))


@pytest.mark.parametrize("has_rule", [True, False])
def test_single_deliveries_lead_to_figure_8(has_rule):
    members = HeldMembers(has_rule)
    members.timeout("A")
    members.release()
    members.nodes["A"].propose([b"x"], members.now["A"])
    members.work("A")
    members.deliver(members.take(Append, "AB"))
    members.timeout("E")
    for link in ("EC", "ED"):
        members.ask(Vote, VoteReply, link)
    members.deliver(members.take(Vote, "EA"))
    members.timeout("A")
    for link in ("AB", "AC"):
        members.ask(Vote, VoteReply, link)
    for link in ("AB", "AC", "AC"):
        members.ask(Append, AppendReply, link)
    assert (members.applied["A"][-1].data == b"x") is not has_rule
    members.take(Append, "AC")
    members.deliver(members.take(Vote, "AE"))
    members.timeout("E")
    members.release()
    assert members.nodes["E"].role == "leader"
    assert {node.term_at(3) for node in members.nodes.values()} == {3}
