"""The ledger (`capstan.report.availability`) of the CAP experiment, whose sides are the sites of its
clients."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import asdict, dataclass
from itertools import takewhile
from typing import Any

from capstan.history.record import NEVER, Operation
from capstan.report.availability import Ledger, OperationFate, operation_label


@dataclass(frozen=True, slots=True)
class LedgerRow:
    """`side`: minority or majority. `what`: write, linearizable read or serializable read. `unanswered`: of unknown
    outcome. `stale`: returned a value that had certainly been overwritten before the read began. `lost`:
    acknowledged, but missing after the partition."""

    side: str
    what: str
    tried: int
    answered: int
    refused: int
    unanswered: int
    stale: int
    lost: int = 0

    def share(self, count: int) -> str:
        return f"{100 * count / self.tried:.0f} %" if self.tried else "-"

    def data(self) -> dict[str, Any]:
        return asdict(self)


def ledger_of(history: Sequence[Operation], order: Sequence[Any], lost: Collection[Any] = ()) -> Ledger:
    """`order`: all values in the order of their writes, with those that were written before this part of a history."""
    written = {o.value for o in history if o.kind == "write"}
    earlier = [
        Operation("", 0, "write", key, value, -NEVER, -NEVER, "ok")
        for key in {o.key for o in history}
        for value in takewhile(lambda value: value not in written, order)
    ]
    return Ledger([*earlier, *history], lost)


def by_side_and_kind(history: Iterable[Operation]) -> dict[tuple[str, str], list[Operation]]:
    groups: dict[tuple[str, str], list[Operation]] = {}
    for operation in history:
        groups.setdefault((operation.site, operation_label(operation)), []).append(operation)
    return groups


def staleness(read: Operation, writes: Sequence[Operation], order: Sequence[Any]) -> bool:
    """Whether one read is stale."""
    return classify_operation(read, writes, order, ()) == "stale"


def classify_operation(
    operation: Operation, writes: Sequence[Operation], order: Sequence[Any], lost: Collection[Any]
) -> OperationFate:
    """The result of one operation. `lost`: the values of lost writes."""
    return ledger_of(writes, order, lost).fate(operation)


def ledger(history: Iterable[Operation], order: Sequence[Any], lost: Collection[Any] = ()) -> list[LedgerRow]:
    """One row for each side (`Operation.site`) and kind of operation. `lost`: the values of lost writes."""
    operations = sorted(history, key=lambda o: (o.site, o.kind != "write", o.mode))
    whole = ledger_of(operations, order, lost)
    rows = (whole.row(group, side) for (side, _), group in by_side_and_kind(operations).items())
    return [LedgerRow(r.side, r.what, r.tried, r.answered, r.refused, r.unanswered, r.stale, r.lost) for r in rows]


def lost_writes(during: Sequence[Operation], history: Sequence[Operation], final: Any) -> list[str]:
    """Values of acknowledged writes from `during` the partition that were lost: `final`, the value after healing, was
    written without knowledge of them. These are all values of the other side, and later values of the same side.

    Only for histories that are not linearizable; a linearizable history loses no acknowledged write."""
    written = [o for o in history if o.kind == "write"]
    survivor = next((o for o in written if o.value == final), None)
    return [
        str(o.value)
        for o in during
        if o.kind == "write" and o.outcome == "ok"
        if survivor is None or o.site != survivor.site or o.start > survivor.start
    ]
