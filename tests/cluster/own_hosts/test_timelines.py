"""A timeline calls the user's hosts, waits for their decisions, and names them by what they show."""

import pytest

import capstan
from capstan.scenario import reader, writer
from tests.cluster.own_hosts.programs import decided, run, scenario, write

WORLDS = ["sim", pytest.param("proc", marks=pytest.mark.proc)]
OBEDIENT = """
async def run(host):
    host.show(role="follower", term=0, vote=None)
    while True:
        message = await host.receive()
        host.decide(message.kind, message.sender, body=message.body)
        if message.kind == "lead":
            host.show(role="leader", term=message.body["term"])
        if message.kind != "quiet":
            message.reply([host.name, message.body])

def anything(states):
    return bool(states)
"""
CHECKS = [{"invariant": {"run": "node.py:anything"}}]
STARTED = {"await": "hosts shown:role=follower+term=0+vote=none = 3"}


def played(folder, *timeline, **sections):
    return run(folder, OBEDIENT, timeline=[STARTED, *timeline], checks=CHECKS, duration="0.1s", **sections)


def texts(result):
    return [event.text for event in result.run.moments]


@pytest.mark.parametrize("world", WORLDS)
def test_a_timeline_calls_hosts_and_finds_them_by_their_states(tmp_path, world):
    result = played(
        tmp_path,
        {"await": "not shown:role=leader exists"},
        {"call": "node-1", "kind": "lead", "body": {"term": 2}, "within": "30s"},
        {"await": "shown:role=leader is node-1"},
        {"call": "shown:role=follower", "kind": "quiet", "reply": False},
        {"await": "decisions quiet = 2"},
        {"await": "decisions quiet on shown:term=2 = 0"},
        {"parallel": [{"call": "node-0", "kind": "echo", "body": body, "within": "30s"} for body in ("a", [1])]},
        {"kill": "shown:role=leader", "when": "decisions echo on node-0 >= 2"},
        {"await": "hosts shown:role=leader = 0"},
        world=world,
    )
    assert result, result.reason
    assert result.run.strikes[0].targets == ("node-1",)
    assert {text for text in texts(result) if text.startswith("call")} == {
        "call lead: node-1 replied ['node-1', {'term': 2}]",
        "call quiet: sent to node-0, node-2",
        "call echo: node-0 replied ['node-0', 'a']",
        "call echo: node-0 replied ['node-0', [1]]",
    }
    assert decided(result, "lead")[0].subject == "timeline"


def test_no_fault_of_the_network_reaches_a_call(tmp_path):
    result = played(tmp_path, {"isolate": "node-0"}, {"loss": "100%"}, {"call": "node-0", "kind": "echo"})
    assert "call echo: node-0 replied ['node-0', None]" in texts(result)


def test_a_wait_ends_at_the_instant_of_the_change(tmp_path):
    lead = {"call": "node-2", "kind": "lead", "body": {"term": 1}, "at": "0.1234s"}
    result = played(tmp_path, {"parallel": [lead, {"pause": "shown:role=leader", "when": "decisions lead >= 1"}]})
    assert result.run.strikes[0].since == decided(result, "lead")[0].time == 0.1234


@pytest.mark.parametrize(
    ("timeline", "reason"),
    [
        (
            [{"call": "node-0", "kind": "quiet"}],
            "node-0 did not reply to quiet within 1 s; if it is not meant to reply",
        ),
        ([{"kill": "node-0"}, {"call": "node-0", "kind": "quiet", "reply": False}], "node-0 is down"),
        ([{"call": "shown:role=leader", "kind": "echo"}], "no running host shows role=leader now"),
        ([{"await": "hosts shown:rol=leader = 0", "within": "1s"}], "no host has shown a value called rol (there are"),
    ],
)
def test_an_entry_that_misses_leaves_the_run_unknown(tmp_path, timeline, reason):
    result = played(tmp_path, *timeline)
    assert result.outcome == "unknown"
    assert reason in result.reason


def test_a_password_in_a_body_is_secret_and_a_key_is_not(tmp_path):
    result = played(tmp_path, {"call": "node-0", "kind": "put", "body": {"key": "balance", "password": "hunter22"}})
    assert "'key': 'balance'" in texts(result)[1]
    assert "hunter22" not in texts(result)[1]


def test_a_call_that_may_miss_does_not(tmp_path):
    assert played(tmp_path, {"call": "node-0", "kind": "quiet", "mayMiss": True})


def test_too_few_decisions_are_counted_in_the_verdict(tmp_path):
    result = played(tmp_path, {"call": "node-0", "kind": "echo"}, {"await": "decisions echo >= 2", "within": "1s"})
    assert result.outcome == "violated"
    assert "(the count was 1)" in result.reason


@pytest.mark.parametrize(
    ("entry", "problem"),
    [
        ({"call": "node-0"}, "kind"),
        ({"call": "node-0", "kind": "a/b"}, "'a/b' is no kind of message"),
        ({"call": "store-0", "kind": "put"}, "store-0 is no added host"),
        ({"kill": "shown:role"}, "'role' is not what stands after shown:"),
        ({"await": "hosts kind:node = 3"}, "names no shown value"),
        ({"await": "decisions >= 3"}, "does not say which decisions"),
        ({"await": "decisions lead on node-7 >= 3"}, "node-7"),
    ],
)
def test_a_wrong_entry_is_refused(tmp_path, entry, problem):
    with pytest.raises(capstan.UsageError, match=problem):
        played(tmp_path, entry, cluster={})


@pytest.mark.parametrize("body", [0, False, "", {"key": "x", "value": [None]}])
def test_a_call_is_written_as_it_was_read(tmp_path, body):
    file = scenario(tmp_path, timeline=[{"call": "node-0", "kind": "put", "body": body, "within": "2s"}])
    entry = writer.step_to_dict(reader.read(file.read_text(), "test.yaml", tmp_path).timeline[0])
    assert entry == {"call": {"targets": "node-0", "kind": "put", "body": body}, "within": "2s"}


@pytest.mark.parametrize("world", [None, *(pytest.param(each, marks=pytest.mark.proc) for each in ("sim", "proc"))])
def test_a_running_cluster_takes_the_same_entries(tmp_path, world):
    write(tmp_path, OBEDIENT)
    shape = {"only": "hosts", "add": {"node": {"run": f"{tmp_path}/node.py", "count": 3}}}
    start = capstan.Cluster.up(directory=tmp_path / "c", world=world, **shape) if world else None
    with start or capstan.Cluster.simulated(**shape) as cluster:
        cluster.strike(STARTED)
        for term in (1, 2):
            cluster.strike({"call": "node-2", "kind": "lead", "body": {"term": term}, "within": "30s"})
        cluster.strike({"await": "decisions lead on node-2 = 2"})
        assert cluster.find("shown:role=leader+term=2") == ("node-2",)
