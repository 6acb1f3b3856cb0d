"""The requests and answers of a workload's own client, which docs/reference/your-client.md describes."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NoReturn

from capstan.history.record import OUTCOMES, Outcome
from capstan.scenario.model import Workload
from capstan.scenario.workloads.own_client import option_of
from capstan.workloads.own.data_types import OWN_TYPES
from capstan.workloads.own.values import BALANCES, ProtocolError, as_text, is_number

MAX_LINE = 1 << 20
"""Bytes of one answer."""
MAX_ERROR, MAX_QUOTED = 200, 120
"""Characters that are kept of an answer's error, and that a message shows of a line."""


@dataclass(frozen=True, slots=True)
class Answer:
    outcome: Outcome
    value: Any = None
    error: str = ""


def request_for(kind: str, key: str = "", value: Any = None) -> dict[str, Any]:
    """Returns a request without its id."""
    if kind == "own":
        kind, value = value[0], json.loads(value[1])
    elif kind == "rw-txn":
        kind = "txn"
    return {"f": kind, **({"key": key} if key else {}), **({} if value is None else {"value": value})}


def parse_answer(line: bytes, request: Mapping[str, Any], workload: Workload) -> Answer:
    """Returns what the line says about the request. Raises ProtocolError with what is wrong and what is needed."""
    data = parse_line(line)
    if not isinstance(data, dict):
        raise ProtocolError("is not a JSON object; write everything but answers to standard error")
    if not is_number(data.get("id")) or data["id"] != request["id"]:
        raise ProtocolError(f'lacks "id": {request["id"]}; answer each request once, with its id')
    return _answer(data, request, workload)


def answer_in_reply(body: Any, request: Mapping[str, Any], workload: Workload) -> Answer:
    """Returns what a host's reply says about the request. The call ties the two together, so it needs no id."""
    if not isinstance(body, dict):
        raise ProtocolError('is not a dict such as {"type": "ok", "value": ...}')
    if "id" in body and not (is_number(body["id"]) and body["id"] == request["id"]):
        raise ProtocolError(f'has another "id" than its request, which has {request["id"]}')
    return _answer(body, request, workload)


def _answer(data: Mapping[str, Any], request: Mapping[str, Any], workload: Workload) -> Answer:
    if data.get("type") not in OUTCOMES:
        raise ProtocolError('needs a "type" that is "ok", "fail" or "unknown"')
    if data["type"] != "ok":
        return Answer(data["type"], None, one_line(str(data.get("error") or f"the client said {data['type']}")))
    return Answer("ok", None if request["f"] == "open" else _result(data, request, workload))


def _result(data: Mapping[str, Any], request: Mapping[str, Any], workload: Workload) -> Any:
    if workload.type not in OWN_TYPES:
        return as_text(data.get("value"))
    form = OWN_TYPES[workload.type].forms.get(request["f"])
    if form is None or form.result is None:
        return None
    if "value" not in data:
        raise ProtocolError(f'needs a "value", as it answers the operation {request["f"]}')
    result = form.result(data["value"], request)
    if form.result is BALANCES and len(result) != (accounts := option_of(workload, "accounts")):
        raise ProtocolError(f"needs the balances of all {accounts} accounts, with null for an absent one")
    return result


def parse_line(line: bytes) -> Any:
    """Returns the JSON value on a line, or None if there is none. Raises ProtocolError for NaN and the like."""
    try:
        return json.loads(line.decode(), parse_constant=_no_constant)
    except ValueError, RecursionError:
        return None


def _no_constant(name: str) -> NoReturn:
    raise ProtocolError(f"has {name}, which JSON does not allow; null means absent")


def one_line(text: str, most: int = MAX_ERROR) -> str:
    """Returns a client's text as one short line without control characters."""
    plain = "".join(c if c.isprintable() else "?" for c in " ".join(text[: 8 * most].split()))
    return plain if len(plain) <= most else plain[: most - 3] + "..."


def describe_line(number: int, line: bytes, problem: str) -> str:
    """Returns a sentence that names a line of a client's output and says what is wrong with it."""
    return f"line {number} of its output, `{one_line(line.decode(errors='replace'), MAX_QUOTED)}`, {problem}"
