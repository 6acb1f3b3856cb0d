"""The columns and rows that `capstan get` prints for objects of any kind. The client aligns them.

They are those of `kubectl get`, except that a pod's STATUS shows a placeholder or an imitation.
"""

from collections.abc import Sequence

from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object
from cluster.api.placeholders import marked_status

__all__ = ["table"]


def table(
    kind: str | Kind, objects: Sequence[Object], now: float, wide: bool = False
) -> tuple[list[str], list[list[str]]]:
    """(columns, rows), one row for each object. `now`: seconds since 1970, for ages. KeyError for an unknown kind."""
    entry = kind if isinstance(kind, Kind) else KINDS[kind]
    columns, rows = entry.printer.table(objects, now, wide)
    if entry.key == "Pod":
        at = columns.index("STATUS")
        for row, pod in zip(rows, objects, strict=True):
            row[at] = marked_status(row[at], pod)
    return columns, rows
