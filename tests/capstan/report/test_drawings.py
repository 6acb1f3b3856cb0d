"""The layout of diagrams for violations."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from capstan.checkers.checker import Finding
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.history.record import NEVER, Operation
from capstan.history.run import Run, StoreWatchEvent
from capstan.report.diagrams.counterexample import Limits, Table, drawings
from capstan.report.diagrams.graph import Graph
from capstan.report.diagrams.lanes import Lanes, abbreviate_operation
from tests.capstan.report.runs import cluster_run, store_run

LIMITS = Limits()


def draw(evidence: dict[str, Any], run: Run, limits: Limits = LIMITS) -> list[Any]:
    return drawings(Finding("check", "violated", "wrong", 1, evidence=evidence), run, limits)


def violating() -> tuple[Run, Finding]:
    """A run whose serializable reads are recorded as linearizable ones."""
    for seed in range(20):
        run = store_run(seed)
        operations = tuple(replace(o, mode="linearizable" if o.mode else "") for o in run.operations)
        run = replace(run, operations=operations)
        finding = evaluate(run, [ManualCheckRequest("linearizable")]).results[0].finding
        if finding.outcome == "violated":
            return run, finding
    raise AssertionError("no seed has a stale read")


@pytest.mark.slow
def test_an_operation_without_a_place_in_the_order_is_shown_with_others_near_it() -> None:
    run, finding = violating()
    (lanes,) = draw({name: finding.evidence[name] for name in ("operations", "order")}, run)
    assert isinstance(lanes, Lanes)
    bars = [bar for lane in lanes.lanes for bar in lane.bars]
    assert sum(bar.look == "stuck" for bar in bars) == 1
    placed = [bar for bar in bars if bar.look == "placed"]
    assert placed
    assert len(bars) <= LIMITS.operations
    assert max(bar.place for bar in placed) == len(finding.evidence["order"])
    assert lanes.skipped == len(finding.evidence["order"]) - len(lanes.path)
    assert [lane.name for lane in lanes.lanes] == sorted(lane.name for lane in lanes.lanes)
    times = [x for x, _ in lanes.path]
    assert times == sorted(times)
    for bar in placed:
        assert bar.point is not None
        assert bar.left - 0.01 <= bar.point <= bar.left + bar.width + 0.01


def test_an_anomaly_is_shown_with_what_it_contradicts_and_without_an_order() -> None:
    run, finding = violating()
    (lanes,) = drawings(finding, run, LIMITS)
    assert isinstance(lanes, Lanes)
    for look, name in (("stuck", "operations"), ("witness", "witnesses")):
        texts = {bar.text for lane in lanes.lanes for bar in lane.bars if bar.look == look}
        assert texts == {run.operations[n].sentence() for n in finding.evidence[name]} != set()
    assert not lanes.path


@pytest.mark.parametrize(
    ("kind", "value", "result", "label"),
    [
        ("add", 3, None, "add 3"),
        ("read", None, tuple(range(11)), "r 11 values: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]"),
        ("transfer", (0, 1, 5), True, "transfer 5 from 0 to 1"),
        ("transfer", (0, 1, 5), False, "transfer 5 from 0 to 1: refused"),
        ("dequeue", None, None, "dequeue: empty"),
        ("acquire", ("a", 2), 0, "acquire: token 0"),
        ("generate", None, 7, "generate: 7"),
        ("rw-txn", (("r", "x", None), ("w", "y", 2)), (("r", "x", 1), ("w", "y", 2)), "r 1, w 2"),
        ("send", 9, 0, "send 9: offset 0"),
        ("poll", (("x", 0),), (("x", ((0, 9), (1, 8))),), "poll: 2 messages"),
        ("own", ("cas", "null"), '{"paid": true}', 'cas: {"paid": true}'),
    ],
)
def test_a_label_has_the_words_of_its_workload(kind: Any, value: Any, result: Any, label: str) -> None:
    assert abbreviate_operation(Operation("c", 0, kind, "x", value, 0, 1, "ok", result)) == label


def test_all_bars_are_within_the_diagram() -> None:
    run, finding = violating()
    for picture in drawings(finding, run, LIMITS):
        assert isinstance(picture, Lanes)
        for lane in picture.lanes:
            for bar in lane.bars:
                assert 0 <= bar.left <= 100
                assert bar.left + bar.width <= 100.5
        assert [x for x, _ in picture.ticks()] == [0, 25, 50, 75, 100]


@given(st.lists(st.one_of(st.integers(-5, 10_000), st.text(), st.none()), max_size=5))
def test_evidence_that_is_not_in_the_run_is_ignored(numbers: list[Any]) -> None:
    run = store_run()
    for picture in draw({"operations": numbers, "records": numbers, "watches": numbers, "order": numbers}, run):
        assert isinstance(picture, Lanes | Table)
    assert draw({"operations": [10**9], "records": [-1]}, run) == []


@pytest.mark.parametrize(
    "cycle",
    [
        [[0, 1, "wr"], [1, 2, "ww"], [2, 0, "rw"]],
        [{"from": 0, "to": 1, "type": "wr", "because": "b"}, {"from": 1, "to": 2}, {"from": 2, "to": 0}],
        [0, 1, 2],
        [0, 1, 2, 0],
    ],
)
def test_a_cycle_is_a_ring_of_its_transactions(cycle: list[Any]) -> None:
    (graph, *_) = draw({"cycle": cycle}, store_run())
    assert isinstance(graph, Graph)
    assert [(e.source, e.target) for e in graph.edges] == [(0, 1), (1, 2), (2, 0)]
    assert [node.label for node in graph.nodes] == ["T1", "T2", "T3"]
    assert graph.nodes[0].text == store_run().operations[0].sentence()
    left, top, width, height = graph.frame
    for node in graph.nodes:
        assert left < node.x < left + width
        assert top < node.y < top + height


def test_the_arrows_of_a_cycle_of_two_do_not_overlap() -> None:
    (graph,) = draw({"cycle": ["a", "b"]}, store_run())
    there, back = graph.edges
    assert [node.label for node in graph.nodes] == ["a", "b"]
    assert (there.x1, there.y1) != (back.x2, back.y2)


def test_overlapping_intervals_have_rows_of_their_own() -> None:
    spans = [{"what": "web-0", "where": "w-1", "since": 1.0, "until": 3.0}, ["web-0 on w-2", 2.0, None]]
    (lanes,) = draw({"intervals": spans}, store_run())
    first, second = lanes.lanes
    assert (first.name, second.name) == ("web-0 on w-1", "web-0 on w-2")
    assert first.bars[0].left + first.bars[0].width > second.bars[0].left
    assert (first.bars[0].open, second.bars[0].open) == (False, True)


@pytest.mark.slow
def test_a_pod_is_shown_with_its_versions_and_its_containers() -> None:
    run = cluster_run()
    pod = next(e for e in run.events if e.kind == "Pod" and e.type == "MODIFIED" and e.object["spec"].get("nodeName"))
    meta = pod.object["metadata"]
    key = f"{meta['namespace']}/{meta['name']}"
    (lanes,) = draw({"objects": [["Pod", key, meta["resourceVersion"]], ["Pod", "default/gone", "1"]]}, run)
    api, *real = lanes.lanes
    assert api.name == f"Pod {key}"
    assert sum(bar.look == "wrong" for bar in api.bars) == 1
    assert [lane.name for lane in real] == [f"{meta['name']} on {pod.object['spec']['nodeName']}"]


def test_journal_records_and_watch_events_are_tables() -> None:
    run = replace(store_run(), watches=(StoreWatchEvent(1.0, "w", 7, "k", "put"),))
    number = next(n for n, r in enumerate(run.records) if r[4] == "role")
    journal, watch = draw({"records": [number], "watches": [0]}, run)
    assert journal.rows[0][1].startswith("store-")
    assert "leader" in journal.rows[0][2]
    assert watch.rows == [(1.0, "w", "put k, revision 7")]


@pytest.mark.parametrize(
    ("operation", "text"),
    [
        (Operation("c", 0, "read", "k", None, 0, 1, "ok", "v"), "r v"),
        (Operation("c", 0, "read", "k", None, 0, 1, "ok", None), "r nothing"),
        (Operation("c", 0, "read", "k", None, 0, NEVER, "unknown"), "r ?"),
        (Operation("c", 0, "write", "k", 3, 0, 1, "ok"), "w 3"),
        (Operation("c", 0, "write", "k", 3, 0, NEVER, "unknown"), "w 3 ?"),
        (Operation("c", 0, "cas", "k", (None, 2), 0, 1, "ok", True), "cas nothing 2"),
        (Operation("c", 0, "cas", "k", (1, 2), 0, 1, "ok", False), "cas 1 2 no"),
    ],
)
def test_operations_in_a_few_characters(operation: Operation, text: str) -> None:
    assert abbreviate_operation(operation) == text
