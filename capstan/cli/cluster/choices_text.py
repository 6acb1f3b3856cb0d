"""Words what `time choices` has found."""

from collections.abc import Mapping, Sequence
from typing import Any

from capstan.cli import output as out
from capstan.simulation.files import seconds_text
from cluster.base.printable import printable

Row = Mapping[str, Any]


def of_prospect(found: Row) -> str:
    now, messages = found["now"], found["messages"]
    parts = [_table(("MESSAGE", "ARRIVES", "BODY"), [(m["name"], _arrival(m, now), m["brief"]) for m in messages])]
    if not messages:
        parts = ["No message is under way."]
    if (more := found["count"] - len(messages)) > 0:
        parts[0] += f"\n... and {more} more"
    hosts = [(name, _state(host), _in(host["timeout"])) for name, host in found["hosts"].items()]
    parts.append(_table(("HOST", "STATE", "NEXT TIMEOUT"), hosts))
    if in_force := [(seconds_text(each["since"]), each["text"], each["end"]) for each in found["inForce"]]:
        parts.append(_table(("SINCE", "CHOICE IN FORCE", "TO END IT, CHOOSE"), in_force))
    if requests := [(str(r["number"]), r["request"], r["through"], _answer(r)) for r in found["requests"]]:
        parts.append(_table(("NUMBER", "REQUEST", "THROUGH", "ANSWER"), requests))
    return "\n\n".join(parts)


def of_request(found: Row, number: int) -> str:
    request = next(each for each in found["requests"] if each["number"] == number)
    rows = [(f"{hop['sent']:.6f} s", hop["name"], _fate(hop), hop["brief"]) for hop in request["messages"]]
    lines = [f"{request['request']} through {request['through']}: {_answer(request)}"]
    if rows:
        lines.append(_table(("SENT", "MESSAGE", "FATE", "BODY"), rows))
    if request["hasMore"]:
        lines.append(f"A request is followed through {len(rows)} messages at most.")
    return "\n".join(lines)


def _table(header: tuple[str, ...], rows: Sequence[tuple[str, ...]]) -> str:
    return out.render_table(header, [tuple(map(printable, row)) for row in rows])


def _in(seconds: float | None) -> str:
    if seconds is None:
        return "-"
    return f"in {1000 * seconds:.2f} ms" if seconds < 0.01 else f"in {seconds:.3f} s"


def _arrival(message: Row, now: float) -> str:
    if message["arrives"] is not None:
        return _in(message["arrives"] - now)
    return "is held back" if message["held"] else f"when {message['to']} runs"


def _state(host: Row) -> str:
    return f"{host['state']}, cut off" if host["isCutOff"] else str(host["state"])


def _answer(request: Row) -> str:
    if request["isMissed"]:
        return f"{request['answer']}, but a later read missed it"
    return f"{request['answer']}, which is stale" if request["isStale"] else str(request["answer"])


def _fate(hop: Row) -> str:
    if hop["arrived"] is not None:
        return f"arrived after {1000 * (hop['arrived'] - hop['sent']):.2f} ms"
    return "lost" if hop["lost"] else "under way"
