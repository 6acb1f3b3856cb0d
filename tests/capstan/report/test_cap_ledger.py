"""Results of operations, lost writes and latencies of the CAP experiment, for small histories."""

from typing import Any

from capstan.history.record import NEVER, Operation
from capstan.report.cap.latency import latencies
from capstan.report.cap.ledger import classify_operation, ledger, lost_writes
from capstan.report.cap.report import CapReport


def write(site: str, value: str, start: float, end: float = 0.0, outcome: str = "ok", key: str = "r") -> Operation:
    end = NEVER if outcome == "unknown" else end or start + 0.1
    return Operation(site, 0, "write", key, value, start, end, outcome, site=site)  # type: ignore[arg-type]


def read(
    site: str, result: Any, start: float, mode: str = "linearizable", outcome: str = "ok", key: str = "r"
) -> Operation:
    end = NEVER if outcome == "unknown" else start + 0.1
    return Operation(site, 1, "read", key, None, start, end, outcome, result, mode, site)  # type: ignore[arg-type]


ORDER = ["v0", "v1", "x1", "v2"]
WRITES = [
    write("majority", "v0", 0),
    write("majority", "v1", 1),
    write("minority", "x1", 2),
    write("majority", "v2", 3),
]


def test_a_read_is_stale_if_a_newer_value_was_acknowledged_before_it_began() -> None:
    def of(operation: Operation) -> str:
        return classify_operation(operation, WRITES, ORDER, {"x1"})

    assert of(read("minority", "v0", 0.5)) == "fresh"
    assert of(read("minority", "v0", 1.05)) == "fresh", "v1 is not acknowledged yet"
    assert of(read("minority", "v0", 1.2)) == "stale"
    assert of(read("minority", None, 0.5)) == "stale"
    assert of(read("minority", "v2", 3.2)) == "fresh"
    assert of(read("minority", "v0", 3.2, key="other")) == "fresh", "the key has no writes"
    assert of(read("minority", None, 3.2, outcome="fail")) == "refused"
    assert of(read("minority", None, 3.2, outcome="unknown")) == "unanswered"
    assert [of(w) for w in WRITES] == ["written", "written", "lost", "written"]
    assert of(write("majority", "x1", 4, outcome="unknown")) == "unanswered"


def test_a_row_per_side_and_kind_counts_each_operation_once() -> None:
    history = [
        *WRITES,
        read("minority", "v0", 1.2),
        read("minority", "v1", 1.3),
        read("minority", None, 2, outcome="fail"),
    ]
    rows = {(row.side, row.what): row for row in ledger(history, ORDER, {"x1"})}
    assert set(rows) == {("majority", "write"), ("minority", "write"), ("minority", "linearizable read")}
    reads = rows["minority", "linearizable read"]
    assert (reads.tried, reads.answered, reads.refused, reads.unanswered, reads.stale, reads.lost) == (3, 2, 1, 0, 1, 0)
    assert rows["minority", "write"].lost == 1
    assert rows["majority", "write"].lost == 0
    assert rows["minority", "write"].share(1) == "100 %"


def test_writes_are_lost_if_the_final_value_was_written_without_knowing_them() -> None:
    assert lost_writes(WRITES, WRITES, "v2") == ["x1"], "all writes of the other side"
    assert lost_writes(WRITES, WRITES, "x1") == ["v0", "v1", "v2"]
    assert lost_writes(WRITES, WRITES, "v1") == ["x1", "v2"], (
        "all writes of the other side, and later ones of the same side"
    )
    assert lost_writes(WRITES, WRITES, None) == ["v0", "v1", "x1", "v2"], "no value is left"
    unsure = [*WRITES, write("majority", "v3", 4, outcome="unknown")]
    assert lost_writes(unsure, unsure, "v3") == ["x1"], "the final value may be from an unacknowledged write"
    assert lost_writes(unsure, unsure, "v2") == ["x1"], "an unacknowledged write is never lost"


def test_operations_of_the_partition_end_before_it_heals() -> None:
    report = CapReport(cut_from=1.0, cut_until=3.0)
    late = read("minority", "v2", 2.95)
    waiting = write("minority", "x2", 2.9, outcome="unknown")
    report.history = (*WRITES, late, waiting)
    assert [o.value for o in report.partition_operations()] == ["v1", "x1", "x2"], (
        "v0 was before the partition, v2 and the late read after it"
    )


def test_only_answered_operations_have_a_latency() -> None:
    history = [*WRITES, write("minority", "x9", 5, outcome="unknown"), read("minority", "v0", 1.2, "serializable")]
    rows = {(row.side, row.what): row for row in latencies(history, ORDER)}
    writes = rows["minority", "write"]
    assert (writes.tried, writes.answered) == (2, 1)
    assert writes.p50 is not None
    assert round(writes.p50, 6) == 0.1
    assert rows["minority", "serializable read"].stale == 1
    unanswered = latencies([write("minority", "x", 1, outcome="unknown")], ["x"])[0]
    assert (unanswered.p50, unanswered.p99, unanswered.answered) == (None, None, 0)


def test_concurrent_writes_and_deletes_make_no_read_stale() -> None:
    both = [write("majority", "v1", 1, 2), write("minority", "x1", 1.5, 1.6)]
    assert classify_operation(read("majority", "v1", 3), both, ORDER, ()) == "fresh"
    assert classify_operation(read("majority", "v0", 3), both, ORDER, ()) == "stale", "written before this part"
    deleted = [*both, Operation("c", 2, "delete", "r", None, 2.5, 2.6, "ok", True)]
    assert [classify_operation(read("majority", v, 3), deleted, ORDER, ()) for v in (None, "v1")] == ["fresh", "stale"]
