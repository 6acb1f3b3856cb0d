"""A scenario's `choices` change exactly what they name, and a list that does not fit is never green."""

import pytest
import yaml

import capstan
from capstan.checkers.registry import CHECKS
from capstan.scenario import reader, writer
from cluster.base.errors import UsageError
from cluster.world.choices import parse_moment
from tests.cluster.own_hosts.programs import decided, run, scenario, write

COUNTER = """
async def run(host):
    host.decide("boot", kept=list(host.disk.read("log")))
    if host.name == "node-0" and host.boot == 1:
        for number in range(1, 6):
            await asyncio.sleep(0.1)
            host.show(number=number)
            host.disk.append("log", bytes([number]))
            await host.disk.sync("log")
            for peer in host.peers:
                host.send(peer, "count", number)
    while True:
        message = await host.receive()
        host.decide("got", number=message.body)
"""
SECOND = "count 2 from node-0 to node-1"
ALL = [1, 2, 3, 4, 5]


def got(result, host):
    return [each.facts["number"] for each in decided(result, "got") if each.host == host]


@pytest.mark.parametrize(
    ("choice", "first", "second"),
    [
        ({"loss": SECOND}, [1, 3, 4, 5], ALL),
        ({"delay": SECOND, "for": "250ms"}, ALL, ALL),
        ({"reorder": SECOND, "for": "250ms"}, [1, 3, 4, 2, 5], ALL),
        ({"duplicate": SECOND, "for": "150ms"}, [1, 2, 3, 2, 4, 5], ALL),
        ({"reorder": SECOND}, [1, 3, 4, 5, 2], ALL),
        ({"loss": "count messages to node-2", "at": SECOND, "for": "150ms"}, ALL, [1, 4, 5]),
        ({"loss": "messages from node-0", "at": "change number 4 of node-0"}, [1, 2, 3], [1, 2, 3]),
        ({"isolate": "node-0", "at": "count 2 from node-0 to node-2", "for": "50ms"}, ALL, [1, 3, 4, 5]),
        ({"isolate": "node-0, node-2", "at": "150ms", "for": "200ms"}, [1, 4, 5], ALL),
        ({"kill": "node-0", "at": SECOND}, [1, 2], [1]),
        ({"kill": "node-0", "at": "sync 3 of node-0", "for": 0}, [1, 2], [1, 2]),
        ({"pause": "node-1", "at": "start 1 of node-1", "for": "1s"}, ALL, ALL),
    ],
    ids=str,
)
def test_a_choice_changes_the_messages_that_it_names_and_no_other(tmp_path, choice, first, second):
    result = run(tmp_path, COUNTER, choices=[choice])
    assert result, result.reason
    assert (got(result, "node-1"), got(result, "node-2")) == (first, second)
    assert [fault.proof for fault in result.run.strikes] == ["confirmed"]


def test_a_delay_holds_back_the_messages_behind_it(tmp_path):
    result = run(tmp_path, COUNTER, choices=[{"delay": SECOND, "for": "250ms"}])
    times = [round(each.time, 2) for each in decided(result, "got") if each.host == "node-1"]
    assert times == [0.1, 0.45, 0.45, 0.45, 0.5]


@pytest.mark.parametrize(("disk", "kept"), [("keep", [1, 2, 3]), ("synced", [1, 2])])
def test_a_kill_before_a_sync_leaves_the_disk_as_it_says(tmp_path, disk, kept):
    result = run(tmp_path, COUNTER, choices=[{"kill": "node-0", "at": "sync 3 of node-0", "for": "1s", "disk": disk}])
    [again] = [each for each in decided(result, "boot") if each.boot == 2]
    assert (again.facts["kept"], round(again.time, 1)) == (kept, 1.3)


@pytest.mark.parametrize(("by", "seconds"), [({}, 0.5), ({"by": "200ms"}, 1.3)])
def test_a_timeout_ends_early_by_the_hosts_own_clock(tmp_path, by, seconds):
    code = """
    async def run(host):
        began = host.monotonic()
        await asyncio.sleep(1.5)
        host.decide("woke", slept=round(host.monotonic() - began, 3))
    """
    result = run(tmp_path, code, choices=[{"timeout": "node-1", "at": "500ms", **by}])
    woke = {each.host: (round(each.time, 3), each.facts["slept"]) for each in decided(result, "woke")}
    assert woke == {"node-0": (1.5, 1.5), "node-1": (seconds, 1.5), "node-2": (1.5, 1.5)}


def test_a_run_is_the_seeds_own_until_its_first_choice(tmp_path):
    plain = run(tmp_path, COUNTER, seed=3).run.records
    chosen = run(tmp_path, COUNTER, seed=3, choices=[{"loss": "count 4 from node-0 to node-1"}]).run.records
    assert [each for each in chosen if each[0] < 0.4] == [each for each in plain if each[0] < 0.4]
    assert list(chosen) != list(plain)


def test_a_choice_brings_no_host_back_that_the_timeline_holds_down(tmp_path):
    timeline = [{"pause": "node-1", "at": "200ms", "for": "1s"}]
    result = run(tmp_path, COUNTER, timeline=timeline, choices=[{"pause": "node-1", "at": "150ms", "for": "200ms"}])
    assert [round(each.time, 1) for each in decided(result, "got") if each.host == "node-1"] == [0.1, *[1.2] * 4]


@pytest.mark.parametrize(
    ("choice", "why"),
    [
        ({"loss": "count 6 from node-0 to node-1"}, "node-0 sent 5 messages `count` to node-1"),
        ({"kill": "node-1", "at": "sync 1 of node-1"}, "node-1 began 0 syncs"),
        ({"loss": "vote messages", "at": SECOND}, "met no message"),
        ({"kill": "node-1", "at": "1m"}, "only 2 s passed"),
        ({"loss": "count 1 from node-0 to node-1", "at": "1s"}, "met no message"),
        ({"start": "node-1", "at": "1s"}, "had nothing to end"),
    ],
    ids=str,
)
def test_a_list_that_does_not_fit_is_unknown_and_says_where(tmp_path, choice, why):
    result = run(tmp_path, COUNTER, choices=[{"loss": "count 1 from node-0 to node-2"}, choice])
    assert result.outcome == "unknown"
    assert "at number 2 of 2" in result.reason
    assert why in result.reason


@pytest.mark.parametrize(
    ("choice", "words"),
    [
        ("kill node-0", "where a mapping is meant"),
        ({"crash": "node-0", "at": "1s"}, "exactly one action"),
        ({"kill": "node-0"}, "has no moment"),
        ({"kill": "node-7", "at": "1s"}, "there is no host 'node-7'"),
        ({"kill": "node-0", "at": "the second vote"}, "is no moment"),
        ({"kill": "node-0", "at": "sync 0 of node-0"}, "is no moment"),
        ({"kill": "node-0", "at": "1s", "disk": "wipe"}, "is not possible as `disk`"),
        ({"loss": SECOND, "for": "1s"}, "has no field 'for'"),
        ({"delay": SECOND, "at": "1s"}, "its own moment"),
        ({"deliver": SECOND}, "has no moment"),
        ({"heal": SECOND, "at": "1s"}, "cannot be healed"),
        ({"write": "x=1", "at": "1s"}, "goes through one host"),
        ({"write": "x=1", "through": "node-0", "stale": True, "at": "1s"}, "has no field 'stale'"),
        ({"delay": "everything", "at": "1s"}, "names no messages"),
        ({"pause": "node-0", "at": "1s", "for": "soon"}, "is not a duration"),
    ],
    ids=str,
)
def test_a_wrong_choice_is_refused_at_its_line(tmp_path, choice, words):
    write(tmp_path, COUNTER)
    with pytest.raises(UsageError, match=words) as refusal:
        capstan.run(scenario(tmp_path, choices=[choice]), world="sim")
    assert "test.yaml:" in refusal.value.place


def test_choices_are_written_as_they_are_read(tmp_path):
    choices = [
        {"loss": SECOND},
        {"delay": "count messages from node-0 to node-1, node-2", "at": "decision boot 1 of node-2", "for": "37ms"},
        {"kill": "node-0, node-1", "at": "sync 2 of node-0", "for": "0", "disk": "torn"},
        {"timeout": "node-2", "at": "1500ms", "by": "2s"},
        {"isolate": "node-2", "at": "change number 1 of node-0"},
    ]
    read = reader.read(scenario(tmp_path, choices=choices).read_text(), "test.yaml", tmp_path, CHECKS)
    assert yaml.safe_load(writer.dump(read))["choices"] == choices
    assert all(parse_moment(str(choice.at)) == choice.at for choice in read.choices)
