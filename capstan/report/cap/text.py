"""The results of the CAP experiment as sentences and as rows of tables, for the terminal and the page.

The classification of an engine follows from the measurements, not from its name.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from capstan.report.cap.latency import LatencyRow
from capstan.report.cap.ledger import LedgerRow
from capstan.report.cap.report import KINDS, SIDES, CapReport

SERVER_NAMES = {side: side for side in SIDES}
"""What tables and diagrams call each side."""
ALMOST_ALL = 0.95


class PacelcChoice(NamedTuple):
    """`cut`: "C" or "A" during a partition, "" for neither. `otherwise`: "C" or "L" without one, "" if it is
    unclear."""

    cut: str
    otherwise: str

    @property
    def name(self) -> str:
        """In Abadi's notation: PC/EC, PA/EL, with a question mark for an empty choice."""
        return f"P{self.cut or '?'}/E{self.otherwise or '?'}"


def classify_pacelc(report: CapReport) -> PacelcChoice:
    return PacelcChoice(_partition_choice(report)[0], _normal_choice(report))


def _partition_choice(report: CapReport) -> tuple[str, str]:
    """("C" or "A", ""), or ("", why it is neither)."""
    rows = [report.row(side, kind) for side in SIDES for kind in KINDS]
    if not all(row.tried for row in rows):
        return "", "some kinds of operations were not tried on both sides"
    if all(row.answered >= ALMOST_ALL * row.tried or row.answered >= row.tried - 1 for row in rows):
        return "A", ""
    if report.linearizable != "ok":
        return "", "some operations were not answered, and the others are not known to be linearizable"
    if any(report.row("minority", kind).answered for kind in KINDS[:2]):
        return "", "the minority answered some writes or linearizable reads, but not all"
    goes_on = report.row("majority", "write")
    if 2 * goes_on.answered < goes_on.tried:
        return "", "the majority acknowledged fewer than half of its writes"
    return "C", ""


def _normal_choice(report: CapReport) -> str:
    """Latency if writes do not wait for the other side. Consistency if they wait on both sides and no linearizable read
    was stale."""
    writes = [latency_of(report, side, "write") for side in SIDES]
    reads = [latency_of(report, side, "linearizable read") for side in SIDES]
    found = [row.p50 for row in writes if row is not None and row.p50 is not None]
    if not report.distance or len(found) < len(SIDES):
        return ""
    if all(p50 < report.distance for p50 in found):
        return "L"
    fresh = not any(row is None or row.stale for row in reads)
    return "C" if fresh and all(p50 >= report.distance for p50 in found) else ""


def latency_of(report: CapReport, side: str, what: str) -> LatencyRow | None:
    return next((row for row in report.latency if (row.side, row.what) == (side, what)), None)


def describe_partition_behaviour(report: CapReport) -> list[str]:
    """What the engine did during the partition; the first sentence is a summary."""
    choice, reason = _partition_choice(report)
    summary = {
        "C": f"{report.engine} chose consistency: the minority accepted no writes and no linearizable reads.",
        "A": f"{report.engine} chose availability: both sides answered reads and writes.",
        "": f"{report.engine} chose neither: {reason}.",
    }[choice]
    if not choice and report.linearizable == "ok":
        summary += (
            " The history of this run is linearizable, but choosing consistency takes more: the minority must answer "
            "no write and no linearizable read, and the majority must go on."
        )
    details = (_describe_minority(report), _describe_majority(report), describe_after_healing(report))
    return [summary, *details]


def _describe_minority(report: CapReport) -> str:
    write, read, old = (report.row("minority", kind) for kind in KINDS)
    if not (write.tried and read.tried):
        return "There were no operations in the minority."
    text = f"The minority answered {write.answered} of {write.tried} writes and {read.answered} of {read.tried} "
    return text + f"linearizable reads. Of {old.answered} answered serializable reads, {old.stale} were stale."


def _describe_majority(report: CapReport) -> str:
    write = report.row("majority", "write")
    text = f"The majority acknowledged {write.answered} of {write.tried} writes"
    if report.new_leader_seconds is not None:
        return f"{text}; {report.new_leader} became the leader after {report.new_leader_seconds:.2f} s."
    return f"{text}; no new leader was elected." if _partition_choice(report)[0] != "A" else f"{text}."


def describe_after_healing(report: CapReport) -> str:
    """The state of the store after the partition."""
    if not report.finals:
        return "After healing, no read was answered, so the final value is unknown."
    healed = "the replicas did not become equal"
    if report.heal_seconds is not None:
        healed = f"the replicas became equal within {report.heal_seconds:.2f} s"
    text = f"After healing, {healed}; the final value is {report.survivor or 'missing'}."
    if not report.lost:
        return f"{text} No acknowledged write was lost."
    sides = [SERVER_NAMES[s] for s in SIDES if report.row(s, "write").lost]
    reported = sum(conflict["writes"] for conflict in report.conflicts)
    lost = f"{len(report.lost)} acknowledged writes of the {' and the '.join(sides)} were lost"
    return f"{text} {lost}; the store reported {reported or 'none'} of them as conflicts."


def consistency(report: CapReport) -> str:
    """Whether writes and linearizable reads were linearizable: "yes", "no" or "unknown"."""
    return {"ok": "yes", "illegal": "no"}.get(report.linearizable, "unknown")


def describe_normal_behaviour(report: CapReport) -> str:
    """What the engine does without a partition."""
    write = {side: latency_of(report, side, "write") for side in SIDES}
    old = latency_of(report, "majority", "serializable read")
    near, far = write["minority"], write["majority"]
    if near is None or far is None or near.p50 is None or far.p50 is None:
        return f"Without a partition, {report.engine} answered no write on one of the sides."
    summary = {
        "C": f"{report.engine} waits for the other side",
        "L": f"{report.engine} does not wait for the other side",
        "": _describe_mixed_latency(report, near.p50, far.p50),
    }[_normal_choice(report)]
    times = (
        f"The median write takes {milliseconds(near.p50)} in the minority and {milliseconds(far.p50)} in the majority"
    )
    stale = "" if old is None or not old.answered else _stale(old)
    return f"Without a partition, {summary}. {times}.{stale}"


def _describe_mixed_latency(report: CapReport, near: float, far: float) -> str:
    """Why the engine has neither choice."""
    if not report.distance:
        return f"{report.engine} has no delay between the sides to wait for"
    if min(near, far) < report.distance:
        return f"{report.engine} waits for the other side on one side only"
    return f"{report.engine} waits for the other side when it writes, but some of its linearizable reads are stale"


def _stale(row: LatencyRow) -> str:
    share = 100 * row.stale / row.answered
    return f" In the majority, {share:.0f} % of the serializable reads were stale."


def milliseconds(seconds: float | None) -> str:
    if seconds is None:
        return "-"
    value = 1000 * seconds
    return f"{value:.1f} ms" if value >= 0.1 else "< 0.1 ms"


def describe_latency_source(world: str, distance: float) -> str:
    """What the latencies consist of in this world."""
    between = f"A message between the two sides takes {1000 * distance:g} ms."
    if world == "sim":
        return (
            f"{between} Times are simulated: other messages between machines take 0.2 to 1 ms and a disk sync 0.1 to "
            "0.5 ms; computing and messages between a client and the member on its side take no time."
        )
    return f"{between} All other times are those of real processes, sockets and disk syncs on this machine."


Line = list[str]

COUNTS: Sequence[tuple[str, Callable[[LedgerRow], int]]] = (
    ("answered", lambda row: row.answered),
    ("refused", lambda row: row.refused),
    ("no answer", lambda row: row.unanswered),
    ("stale", lambda row: row.stale),
    ("lost", lambda row: row.lost),
)


def ledger_lines(reports: Sequence[CapReport]) -> Iterator[Line]:
    """[side, kind of operation, result, share for each engine]. Lines with 0 % for all engines are left out, except for
    "answered"."""
    for side in SIDES:
        for what in KINDS:
            rows = [report.row(side, what) for report in reports]
            for name, count in COUNTS:
                if name == "answered" or any(count(row) for row in rows):
                    yield [SERVER_NAMES[side], what, name, *(row.share(count(row)) for row in rows)]


def outcome_lines(reports: Sequence[CapReport]) -> Iterator[Line]:
    """[name, value for each engine]: the state after the partition, and the classification."""
    yield ["linearizable in this run", *(consistency(r) for r in reports)]
    yield ["acknowledged writes lost", *(str(len(r.lost)) if r.finals else "unknown" for r in reports)]
    yield ["reported as conflicts", *(_conflict_count(r) for r in reports)]
    yield ["final value", *(str(r.survivor) if r.finals else "no answer" for r in reports)]
    yield ["replicas equal after", *(_format_seconds(r.heal_seconds) for r in reports)]
    yield [
        "new leader after",
        *("no leader" if r.leaderless else _format_seconds(r.new_leader_seconds) for r in reports),
    ]
    yield ["PACELC", *(classify_pacelc(r).name for r in reports)]


def _conflict_count(report: CapReport) -> str:
    return str(sum(row["writes"] for row in report.conflicts)) if report.conflicts else "none"


def _format_seconds(seconds: float | None) -> str:
    return "never" if seconds is None else f"{seconds:.2f} s"


def latency_lines(reports: Sequence[CapReport]) -> Iterator[Line]:
    """[side, kind of operation, "p50 / p99" and the share of stale reads for each engine] without a partition. "-": the
    engine does not have this kind of read."""
    kinds = dict.fromkeys(row.what for report in reports for row in report.latency)
    for side in SIDES:
        for what in kinds:
            yield [SERVER_NAMES[side], what, *(_format_latency(latency_of(report, side, what)) for report in reports)]


def _format_latency(row: LatencyRow | None) -> str:
    if row is None or row.p50 is None:
        return "-" if row is None or not row.tried else "no answer"
    stale = f", {100 * row.stale / row.answered:.0f} % stale" if row.stale else ""
    missing = f", {row.tried - row.answered} of {row.tried} unanswered" if row.tried - row.answered > 1 else ""
    return f"{milliseconds(row.p50)} / {milliseconds(row.p99)}{stale}{missing}"
