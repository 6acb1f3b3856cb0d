"""Translates the values of Jepsen's workloads `bank` and `kafka` to those of operations, and back.

A value that has no such form is passed on as it is, and `record.OperationBuilder` refuses it.
"""

from collections.abc import Mapping
from typing import Any

from capstan.history.jepsen.edn import Keyword
from capstan.history.record import Operation, freeze
from cluster.base.errors import UsageError

_TRANSFER = (Keyword("from"), Keyword("to"), Keyword("amount"))
_SEND, _POLL = Keyword("send"), Keyword("poll")


def read_transfer(value: Any) -> Any:
    return tuple(map(value.get, _TRANSFER)) if type(value) is dict else value


def write_transfer(value: tuple[Any, ...]) -> dict[Keyword, Any]:
    return dict(zip(_TRANSFER, value, strict=True))


def read_log_steps(value: Any, called: Any = None) -> Any:
    """Returns the steps of a call, or with the steps that were `called` those of its answer."""
    if not isinstance(value, tuple | list):
        return value
    steps: list[Any] = []
    for step in value:
        match step:
            case ["send", key, [offset, message]] if (
                type(called) is list and ("send", key, None, freeze(step[2])) not in called
            ):
                steps.append(("send", key, offset, message))
            case ["send", key, message]:
                steps.append(("send", key, None, freeze(message)))
            case ["poll"] | ["poll", None]:
                steps.append(("poll", ()))
            case _:
                steps.append(step)
    return steps


def read_rebalances(event: Mapping[str, Any], place: str) -> list[tuple[str, Any]]:
    log = event.get("rebalance-log") or ()
    if not isinstance(log, tuple | list) or any(type(each) is not dict for each in log):
        raise UsageError(f"invalid rebalance-log {log!r:.200}", place=place, remedy="a list of maps with :keys")
    return [("rebalance", each.get("keys") or ()) for each in log]


def write_log_fields(o: Operation, *, answer: bool) -> dict[str, Any]:
    """Returns the fields of a send, a poll or a transaction of them. Jepsen's own polls have no `offsets`."""
    result = o.result if answer else None
    if o.kind == "send":
        return {"value": [_log_step(("send", o.key, result, o.value))], "key": o.key}
    if o.kind == "poll":
        step = (_POLL,) if result is None else (_POLL, dict(result))
        return {"value": [step], "offsets": o.value, "key": o.key}
    steps = result or o.value
    moved = [{Keyword("keys"): step[1]} for step in steps if step[0] == "rebalance"]
    fields = {"value": [_log_step(step) for step in steps if step[0] != "rebalance"]}
    return {**fields, "rebalance-log": moved} if moved else fields


def _log_step(step: tuple[Any, ...]) -> tuple[Any, ...]:
    if step[0] == "poll":
        return (_POLL, dict(step[1])) if step[1] else (_POLL,)
    _, key, offset, message = step
    return _SEND, key, message if offset is None else (offset, message)
