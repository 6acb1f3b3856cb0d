"""Tests operations on the store's past, and the comparison of its members."""

import asyncio
from dataclasses import replace

import pytest

from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.execution import member_states
from capstan.execution.recording import final_state
from capstan.history import formats
from capstan.workloads.registry import find_workload
from cluster.base.errors import StatusError, UsageError
from cluster.config.spec import ClusterSpec
from store.mvcc.values import KeyValue, RangeResult
from tests.capstan.checkers.runs import op, run, run_check, watched, write
from tests.capstan.execution.scenarios import simulated, step
from tests.capstan.workloads.test_workloads import of_type

PAST = {"compactions": 0.15, "oldReads": 0.2}


def outcomes(found, kind, mode=""):
    return {(o.outcome, o.error) for o in found.operations if (o.kind, o.mode) == (kind, mode)}


@pytest.mark.slow
@pytest.mark.fast(type="watch", seed=0)
@pytest.mark.costly
@pytest.mark.parametrize(
    ("type", "options", "checks"),
    [
        ("keyspace", PAST, ("linearizable", "phantom-writes", "lost-writes", "converged")),
        ("watch", {**PAST, "writers": 2, "deletes": 0.5, "rewinds": 0.5}, ("watch-resumable", "watch-complete")),
    ],
)
def test_both_sides_of_a_compaction_are_hit_and_the_store_holds(type, options, checks, seed):
    kill = step("kill", {"targets": "leader:store"}, after=1.0, lasting=1.0)
    found = simulated(of_type(type, kill, options=options), seed=seed)
    verdict = evaluate(found, [ManualCheckRequest(name) for name in checks])
    assert verdict.outcome == "holds", verdict.reason
    assert {("ok", ""), ("fail", "Compacted")} <= outcomes(found, "write", "old-read")
    compacted = {o.value for o in found.operations if o.kind == "compact" and o.outcome == "ok"}
    firsts = [o.result[0] for o in found.operations if o.kind == "watch" and o.outcome == "ok"]
    assert type != "watch" or any(revision in compacted and how == "delete" for revision, _, how, _ in firsts)


def test_an_engine_without_one_history_refuses_them():
    scenario = of_type("keyspace", options=PAST)
    with pytest.raises(UsageError, match="compactions needs one history"):
        find_workload(scenario.workloads[0], replace(scenario, shape=replace(scenario.shape, engine="eventual")), "sim")


A, B = (1, "x", "put", 1), (2, "x", "put", 2)


@pytest.mark.parametrize(
    ("again", "words"),
    [
        ((A, B), ""),
        ((A,), 'without the put of 2 on "x" at revision 2'),
        ((A, A, B), "at revision 1 twice"),
        ((B, A), "in another order"),
        ((A, (1, "y", "delete", None), B), "had not got it before"),
    ],
)
def test_a_watch_of_the_past_is_compared_with_the_same_watcher(again, words):
    events = [watched("c", 1, 1), watched("c", 2, 2), watched("c", 3, 3), watched("other", 2, 7)]
    finding = run_check("watch-resumable", run(watches=events, operations=[op("watch", (1, 2), 5, 6, again, key="")]))
    assert (finding.outcome, words in finding.summary) == ("violated" if words else "ok", True)


@pytest.mark.parametrize("format", ["jsonl", "msgpack"])
def test_files_of_histories_hold_them(format):
    history = (op("compact", 1, 0, 1, key=""), op("watch", (1, 2), 2, 3, (A, B), key=""))

    assert tuple(formats.load(formats.dump(history, format), "h").history) == history
    with pytest.raises(UsageError, match="revisions and events of a watch"):
        formats.load(formats.dump([replace(history[1], value=1)], format), "h")


class Members:
    """A cluster of etcd's kind in which each member has applied these puts, or does not answer."""

    def __init__(self, **puts):
        self.members, self.puts, self.spec = tuple(puts), puts, ClusterSpec(engine="etcd")

    async def store(self):
        return self

    async def range(self, key, end=None, *, member="a", revision=0, limit=0, **_):
        if (puts := self.puts[member]) is None:
            raise StatusError("Timeout", "no answer")
        kvs = [KeyValue(b"/experiments/" + name.encode(), b"7", at, at, 1) for at, name in enumerate(puts, 2)]
        found = sorted(kv for kv in kvs if kv.key >= key and kv.mod_revision <= (revision or 99))
        return RangeResult(1 + len(puts), tuple(found[: limit or None]), len(found), False)


def compared(monkeypatch, **puts):
    monkeypatch.setattr(member_states, "PAGE", 2)
    monkeypatch.setattr(final_state, "CONVERGENCE_TIMEOUT", 0 if None in puts.values() else 600)
    refused = write(7, 1, 2, key="z", outcome="fail", error="Compacted")
    return run_check("converged", run(finals=asyncio.run(final_state.collect(Members(**puts))), operations=[refused]))


def test_members_are_compared_key_by_key(monkeypatch):
    assert compared(monkeypatch, a="xyz", b="xyz", c="xyz").outcome == "ok"
    assert compared(monkeypatch, a="xyz", b="xyz", c=None).outcome == "unknown"
    assert "differ at the same revision" in compared(monkeypatch, a="xyz", b="xyw").summary
    finding = compared(monkeypatch, a="xy", b="xyz", c="xyz")
    assert (finding.outcome, finding.evidence["operations"]) == ("violated", [0])
    assert '1 key differs: "z" is absent on a, but 7 (revision 4, version 1) on b and c; the write' in finding.summary


def test_a_write_between_two_answers_is_no_difference():
    class Busy(Members):
        async def range(self, *words, **more):
            self.puts = {name: puts + "k" for name, puts in self.puts.items()}
            return await super().range(*words, **more)

    assert asyncio.run(member_states.comparable_revisions(Busy(a="", b=""), "ab", 1)) == {"a": 3, "b": 3}


def test_only_the_values_of_workloads_are_recorded():
    secret = {b"/registry/secrets/s": KeyValue(b"/registry/secrets/s", b"hush", 2, 2, 1)}
    assert "hush" not in repr(member_states.differences({"a": secret, "b": {}}, b"/experiments/"))
