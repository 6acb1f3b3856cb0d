"""The catalogue of marks against the source, and the marks that simulated runs reach."""

import ast
import asyncio
import re
from dataclasses import replace
from pathlib import Path

import pytest

from capstan.campaign.coverage import states_of
from capstan.campaign.marks import CATALOGUE, parts_of
from capstan.execution.runner import simulate
from capstan.history.run import Meta
from capstan.scenario import files
from cluster.controllers.marks import MARK_OF_DELETION, MARK_OF_REASON
from cluster.sim import SimWorld
from cluster.sim.mark_log import MarkLog

ROOT = Path(__file__).resolve().parents[3]
NAMES = [name for marks in CATALOGUE.values() for name in marks]

LEADER_CUT_OFF = """
capstan: 1
name: leader-cut-off
cluster: {profile: fast, only: store, options: {snapshot_entries: 10, retain_entries: 0}}
workload: {type: register, clients: 3, rate: 30}
timeline:
  - {at: 0.5s, isolate: {targets: "leader:store"}, for: 2s}
checks: [linearizable]
"""


@pytest.fixture(scope="module")
def sources():
    paths = [path for folder in ("capstan", "cluster", "store", "nodes") for path in (ROOT / folder).rglob("*.py")]
    return {path.relative_to(ROOT).as_posix(): path.read_text() for path in paths}


def marked_in(source):
    """Yields the texts that are arguments of a call of `mark`, also as the branches of a conditional."""
    for line in re.findall(r'(?:host\.|^\s+)(mark\(".*\))$', source, re.MULTILINE):
        (argument,) = ast.parse(line).body[0].value.args
        branches = (argument.body, argument.orelse) if isinstance(argument, ast.IfExp) else (argument,)
        yield from (branch.value for branch in branches)


def test_the_source_emits_exactly_the_marks_of_the_catalogue(sources):
    emitted = {name for source in sources.values() if 'mark("' in source for name in marked_in(source)}
    assert sorted({*emitted, *MARK_OF_REASON.values(), *MARK_OF_DELETION.values()}) == sorted(NAMES)


def test_marks_of_plans_name_reasons_and_controllers_that_exist(sources):
    text = "".join(each for path, each in sources.items() if "/controllers/" in path and "/marks.py" not in path)
    assert [word for word in (*MARK_OF_REASON, *MARK_OF_DELETION) if f'"{word}"' not in text] == []


def test_each_mark_has_a_sentence_of_its_own():
    sentences = [sentence for marks in CATALOGUE.values() for sentence in marks.values()]
    assert len(set(sentences)) == len(sentences)
    assert all(sentence[0].isupper() and sentence.endswith(".") for sentence in sentences)


@pytest.mark.parametrize(
    ("hosts", "more", "parts"),
    [
        ("store-0 client-0", {}, "store"),
        ("store-0 store-1", {}, "store replication"),
        ("store-0 store-1", {"engine": "eventual"}, ""),
        ("store-0 apiserver-0", {}, "store cluster"),
        ("store-0 store-1 apiserver-0 apiserver-1 kubelet-0", {}, "store replication cluster masters workers"),
        (
            "store-0 apiserver-0 east.store-0 east.apiserver-0 east.kubelet-0",
            {"federation": {"failover": False}},
            "store cluster workers federation",
        ),
        ("apiserver-0", {"engine": "eventual", "federation": {"failover": True}}, "cluster federation failover"),
    ],
)
def test_the_marks_that_apply_follow_from_the_cluster(hosts, more, parts):
    meta = Meta("", "", "sim", 0, "raft", 1.0, "", "", machines=dict.fromkeys(hosts.split(), "machine"))
    assert parts_of(replace(meta, **more)) == tuple(parts.split())


@pytest.mark.slow
def test_a_run_has_the_marks_of_what_happened_and_the_same_digest_without_them(monkeypatch):
    scenario = files.parse(LEADER_CUT_OFF, "leader-cut-off")
    run = simulate(scenario, 0)
    assert {"leader-deposed", "leader-deposed-uncommitted"} & set(run.marks.counts)
    assert run.marks.counts["snapshot-installed"] == sum(record[4] == "installed" for record in run.records) > 0
    assert not any(name.startswith(("restart", "disk")) for name in run.marks.counts)
    assert len(states_of(run)) > len(states_of(replace(run, strikes=()))) > len(run.marks.counts)

    monkeypatch.setattr(MarkLog, "add", lambda *_: None)
    unmarked = simulate(scenario, 0)
    assert (unmarked.meta.digest, states_of(unmarked)) == (run.meta.digest, ())


def test_a_host_that_has_crashed_marks_nothing():
    hosts = []

    async def component(host):
        hosts.append(host)
        host.mark("first")
        await world.wait_ended("a")

    async def scenario():
        world.add("a", "m", component)
        await asyncio.sleep(1)
        await world.restart("a")
        hosts[0].mark("too late")
        await asyncio.sleep(1)

    with SimWorld(0) as world:
        world.run(scenario())
    assert (world.marks.times, list(world.marks.successions)) == ({"first": [0.0, 1.0]}, [("first", "first")])


def test_a_frequent_mark_is_counted_but_keeps_few_times():
    log = MarkLog()
    for step in range(10_000):
        log.add(step / 10_000, "a", "busy")
    assert log.counts["busy"] == 10_000
    assert len(log.times["busy"]) <= 10
