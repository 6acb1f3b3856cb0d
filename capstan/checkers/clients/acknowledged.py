"""Says which operations have made a promise that the system has to keep."""

from capstan.history.record import FINAL_MODE, Operation

_WRITES = frozenset("write append cas delete add init transfer enqueue send acquire grant generate".split())
"""The kinds of operation that the system has to remember. A lock that was granted and an ID count too."""
_TRANSACTIONS = ("txn", "rw-txn", "log-txn")
_READING_STEPS = ("r", "poll")


def is_acknowledged_write(o: Operation) -> bool:
    return o.outcome == "ok" and o.result is not False and o.mode != FINAL_MODE and is_write(o)


def is_write(o: Operation) -> bool:
    if o.kind in _TRANSACTIONS:
        return any(step[0] not in _READING_STEPS for step in o.value)
    return o.kind in _WRITES
