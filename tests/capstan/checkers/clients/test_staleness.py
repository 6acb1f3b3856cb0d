"""Staleness of reads, compared with a slow search."""

from hypothesis import given, settings
from hypothesis import strategies as st

from capstan.checkers.clients.staleness import measure_staleness
from capstan.history.record import Operation
from tests.capstan.checkers.runs import read, run, run_check, write
from tests.examples import examples

OLD_NEW = [write(1, 0, 1, client="w"), write(2, 2, 3, client="w")]


def slow_ages(history: list[Operation]) -> list[tuple[int, float, int]]:
    """By looking at every write for every read."""
    found = []
    for number, o in enumerate(history):
        if o.kind != "read" or o.outcome != "ok":
            continue
        writes = [w for w in history if w.kind == "write" and w.outcome != "fail" and w.key == o.key]
        makers = [w for w in writes if w.value == o.result and w.start <= o.end]
        if not makers and o.result is not None:
            continue
        since = max((w.end for w in makers), default=-1.0)
        if [w.outcome for w in writes if w.value == o.result] == ["unknown"]:
            same = [r for r in history if r.kind == "read" and r.result == o.result]
            since = min(r.end for r in same if r.end >= makers[0].start)
        missed = [w for w in writes if w.outcome == "ok" and w.start > since and w.end < o.start]
        found.append((number, o.start - min(w.end for w in missed) if missed else 0.0, len(missed)))
    return found


@st.composite
def registers(draw: st.DrawFn) -> Operation:
    start, length = draw(st.integers(0, 20)), draw(st.integers(0, 4))
    if draw(st.booleans()):
        return read(draw(st.one_of(st.none(), st.integers(0, 6))), start, start + length)
    outcome = draw(st.sampled_from(["ok", "ok", "ok", "unknown", "fail"]))
    return write(draw(st.integers(0, 6)), start, start + length, outcome=outcome)


@settings(max_examples=examples(400), deadline=None)
@given(st.lists(registers(), max_size=14))
def test_staleness_agrees_with_a_slow_search(history: list[Operation]) -> None:
    assert [(a.number, a.seconds, a.versions) for a in measure_staleness(history)] == slow_ages(history)


def test_the_value_of_a_write_that_was_never_acknowledged_goes_stale_too() -> None:
    history = [write(1, 0, 1, outcome="unknown"), read(1, 1, 2), write(2, 3, 4), read(1, 9, 10)]
    assert [(each.seconds, each.versions) for each in measure_staleness(history)] == [(0, 0), (5, 1)]


def test_staleness_is_compared_with_its_limits() -> None:
    history = [*OLD_NEW, read(1, 5, 6, mode="serializable"), read(2, 5, 6, mode="linearizable", client="d")]
    case = run(operations=history)
    assert run_check("staleness", case).outcome == "unknown"
    assert run_check("staleness", case, atMost=2).outcome == "ok"
    late = run_check("staleness", case, atMost="1500ms")
    assert late.outcome == "violated"
    assert "missed the write of 2" in late.summary
    assert late.evidence["operations"] == [2, 1]
    assert "serializable reads: 1 of 1 stale, by up to 2.000 s and 1 writes" in late.because
    assert run_check("staleness", case, versions=0).outcome == "violated"
    assert run_check("staleness", case, share="50%").outcome == "ok"
    assert run_check("staleness", case, mode="linearizable", versions=0).outcome == "ok"
    assert run_check("staleness", case, site="nowhere", versions=0).outcome == "unknown"
