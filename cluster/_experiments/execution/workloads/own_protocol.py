"""The lines that Capstan exchanges with a workload's own client. docs/your-client.md describes them."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NoReturn

from cluster._experiments.history.record import OUTCOMES, Outcome

MAX_LINE = 1 << 20
"""Bytes of one answer."""
MAX_ERROR, MAX_QUOTED = 200, 120
"""Characters that are kept of an answer's error, and that a message shows of a line."""


class ProtocolError(Exception):
    """A client has written something that is no answer to its request."""


@dataclass(frozen=True, slots=True)
class Answer:
    outcome: Outcome
    value: Any = None
    error: str = ""


def request_for(kind: str, key: str = "", value: Any = None) -> dict[str, Any]:
    """Returns a request without its id."""
    return {"f": kind, **({"key": key} if key else {}), **({} if value is None else {"value": value})}


def parse_answer(line: bytes, request: Mapping[str, Any]) -> Answer:
    """Returns what the line says about the request. Raises ProtocolError with what is wrong and what is needed."""
    try:
        data = json.loads(line.decode(), parse_constant=_no_constant)
    except (ValueError, RecursionError):
        data = None
    if not isinstance(data, dict):
        raise ProtocolError("is not a JSON object; write everything but answers to standard error")
    if not _is_number(data.get("id")) or data["id"] != request["id"]:
        raise ProtocolError(f'lacks "id": {request["id"]}; answer each request once, with its id')
    if data.get("type") not in OUTCOMES:
        raise ProtocolError('needs a "type" that is "ok", "fail" or "unknown"')
    if data["type"] != "ok":
        return Answer(data["type"], None, one_line(str(data.get("error") or f"the client said {data['type']}")))
    if request["f"] in ("open", "write"):
        return Answer("ok")
    if "value" not in data:
        raise ProtocolError(f'needs a "value", as it answers a {request["f"]}')
    return Answer("ok", _result(data["value"], request))


def _no_constant(name: str) -> NoReturn:
    raise ProtocolError(f"has {name}, which JSON does not allow; null means absent")


def _is_number(value: Any) -> bool:
    return type(value) is int and -(2**63) <= value < 2**63


def _result(value: Any, request: Mapping[str, Any]) -> Any:
    if request["f"] == "read":
        if value is not None and not _is_number(value):
            raise ProtocolError('needs a whole number or null as the "value" of a read, without quotes')
        return value
    if request["f"] == "cas":
        if type(value) is not bool:
            raise ProtocolError('needs true or false as the "value" of a cas')
        return value
    asked = request["value"]
    if not isinstance(value, list) or len(value) != len(asked):
        raise ProtocolError(f'needs the {len(asked)} steps of its request as the "value" of a txn')
    return tuple(_step(step, *wanted) for step, wanted in zip(value, asked, strict=True))


def _step(step: Any, name: str, key: str, element: int | None) -> tuple[str, str, Any]:
    if name == "append":
        if step != [name, key, element]:
            raise ProtocolError(f"needs the step {json.dumps([name, key, element])} unchanged and in its place")
        return name, key, element
    if isinstance(step, list) and len(step) == 3 and step[:2] == [name, key]:
        seen = [] if step[2] is None else step[2]
        if isinstance(seen, list) and all(map(_is_number, seen)):
            return name, key, tuple(seen)
    raise ProtocolError(f'needs the step ["r", "{key}", LIST] in its place, with a list of whole numbers or null')


def one_line(text: str, most: int = MAX_ERROR) -> str:
    """Returns a client's text as one short line without control characters."""
    plain = "".join(c if c.isprintable() else "?" for c in " ".join(text[: 8 * most].split()))
    return plain if len(plain) <= most else plain[: most - 3] + "..."


def describe_line(number: int, line: bytes, problem: str) -> str:
    """Returns a sentence that names a line of a client's output and says what is wrong with it."""
    return f"line {number} of its output, `{one_line(line.decode(errors='replace'), MAX_QUOTED)}`, {problem}"
