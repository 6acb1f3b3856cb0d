"""Availability and staleness on each side of a partition."""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from capstan.history.record import NEVER, Operation
from capstan.history.run import InjectedFault, Meta, Run
from capstan.report.availability import (
    ALL_CLIENTS,
    NO_PARTITION,
    StalenessIndex,
    availability_rows,
    layout,
    operation_label,
)
from capstan.report.diagrams.fault_bands import fault_bands
from tests.capstan.report.runs import store_run

MACHINES = {f"store-{n}": f"master-{n}" for n in range(3)} | {"kubelet-0": "worker-0"}
META = Meta("s", "S", "sim", 1, "raft", 10.0, "", "", machines=MACHINES)


def write(value: Any, start: float, end: float, **more: Any) -> Operation:
    return Operation("w", 0, "write", "k", value, start, end, **{"outcome": "ok", **more})


def read(result: Any, start: float, end: float = 0.0, **more: Any) -> Operation:
    return Operation(
        "r", 1, "read", "k", None, start, end or start + 0.1, **{"outcome": "ok", "result": result, **more}
    )


def cut(**more: Any) -> InjectedFault:
    groups = (("master-0",), ("master-1", "master-2"))
    return InjectedFault("s1", "partition", "the cut", "f:1", 2.0, 4.0, groups=groups, proof="confirmed", **more)


def run(*operations: Operation, strikes: tuple[InjectedFault, ...] = ()) -> Run:
    return Run(META, "", operations, strikes)


# -- staleness --------------------------------------------------------------------------------------------------------


def test_a_read_of_an_overwritten_value_is_stale_since_the_overwriting_write_returned() -> None:
    index = StalenessIndex([write(1, 0.0, 1.0), write(2, 2.0, 3.0)])
    assert index.staleness(read(1, 5.0)) == pytest.approx(2.0)
    assert index.staleness(read(2, 5.0)) == 0.0


def test_concurrent_writes_make_no_read_stale() -> None:
    index = StalenessIndex([write(1, 0.0, 2.5), write(2, 2.0, 3.0)])
    assert index.staleness(read(1, 5.0)) == 0.0


def test_a_read_that_began_before_the_write_returned_is_not_stale() -> None:
    assert StalenessIndex([write(1, 0.0, 1.0), write(2, 2.0, 3.0)]).staleness(read(1, 2.9)) == 0.0


def test_an_empty_read_after_an_acknowledged_write_is_stale() -> None:
    assert StalenessIndex([write(1, 0.0, 1.0)]).staleness(read(None, 4.0)) == pytest.approx(3.0)


def test_a_write_of_unknown_outcome_makes_no_read_stale() -> None:
    lost = write(2, 2.0, NEVER, outcome="unknown")
    index = StalenessIndex([write(1, 0.0, 1.0), lost, write(3, 5.0, 6.0)])
    assert index.staleness(read(1, 4.0)) == 0.0
    assert index.staleness(read(2, 9.0)) == 0.0  # it may have taken effect after the other one


def test_only_a_successful_cas_counts_as_a_write() -> None:
    did = Operation("c", 2, "cas", "k", (1, 2), 2.0, 3.0, "ok", True)
    assert StalenessIndex([write(1, 0.0, 1.0), did]).staleness(read(1, 5.0)) == pytest.approx(2.0)
    assert StalenessIndex([write(1, 0.0, 1.0), replace(did, result=False)]).staleness(read(1, 5.0)) == 0.0


def test_a_value_without_a_write_is_not_stale() -> None:
    assert StalenessIndex([write(1, 0.0, 1.0)]).staleness(read("from elsewhere", 5.0)) == 0.0


@given(st.lists(st.tuples(st.floats(0, 10), st.floats(0.01, 3)), min_size=1, max_size=12), st.floats(0, 14))
def test_staleness_matches_its_definition(spans: list[tuple[float, float]], at: float) -> None:
    writes = [write(n, start, start + took) for n, (start, took) in enumerate(spans)]
    index = StalenessIndex(writes)
    for w in writes:
        over = [o.end for o in writes if o.start > w.end and o.end < at]
        assert index.staleness(read(w.value, at)) == pytest.approx(max(0.0, at - min(over)) if over else 0.0)


# -- sides ------------------------------------------------------------------------------------------------------------


def test_operations_count_by_side_and_period_of_their_start() -> None:
    rows = availability_rows(
        run(
            write(1, 0.5, 0.6, site="master-0"),
            write(2, 2.5, 2.6, site="master-1"),
            write(3, 2.5, NEVER, site="store-0", outcome="unknown"),
            read(1, 3.5, site="master-0", mode="serializable"),
            read(2, 4.5, site="master-0", mode="linearizable"),
            strikes=(cut(),),
        )
    )
    found = [(r.period, r.side, r.what, r.tried, r.answered, r.refused, r.unanswered, r.stale) for r in rows]
    assert found == [
        ("the cut", "majority: master-1, master-2", "write", 1, 1, 0, 0, 0),
        ("the cut", "minority: master-0", "write", 1, 0, 0, 1, 0),
        ("the cut", "minority: master-0", "serializable read", 1, 1, 0, 0, 1),
        (NO_PARTITION, ALL_CLIENTS, "write", 1, 1, 0, 0, 0),
        (NO_PARTITION, ALL_CLIENTS, "linearizable read", 1, 1, 0, 0, 0),
    ]
    assert rows[2].quantiles == {name: pytest.approx(0.9) for name in ("p50", "p95", "max")}


def test_an_isolated_machine_and_the_rest_are_the_two_sides() -> None:
    alone = InjectedFault("s1", "isolate", "", "f:1", 0.0, None, targets=("store-0",))
    (band,) = fault_bands(run(strikes=(alone,)))
    assert layout(band, run()) == {
        "minority: store-0": ("store-0",),
        "majority: master-1, master-2, worker-0": ("master-1", "master-2", "worker-0"),
    }


def test_a_side_without_members_and_a_client_on_neither_side() -> None:
    strike = replace(cut(), groups=(("worker-0",), ("master-0", "master-1", "master-2")))
    rows = availability_rows(
        run(read(None, 3.0, site="worker-0"), read(None, 3.0, site="elsewhere"), strikes=(strike,))
    )
    assert [r.side for r in rows] == ["elsewhere, on neither side", "without the store: worker-0"]


def test_a_partition_that_failed_is_not_a_period() -> None:
    (row,) = availability_rows(run(read(None, 3.0, site="master-0"), strikes=(cut(error="no such machine"),)))
    assert row.period == NO_PARTITION


def test_labels_of_operations() -> None:
    assert operation_label(read(1, 0.0, mode="lease")) == "lease read"
    assert operation_label(write(1, 0.0, 1.0)) == "write"


def test_an_isolated_leader_acknowledges_nothing_and_the_majority_continues() -> None:
    rows = {(r.side.partition(":")[0], r.what): r for r in availability_rows(store_run()) if r.strike == "s1"}
    assert rows["minority", "write"].answered == 0 < rows["minority", "write"].tried
    assert rows["majority", "write"].answered > 10
    assert sum(r.tried for r in availability_rows(store_run())) == len(store_run().operations)
