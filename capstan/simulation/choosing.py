"""A user's choices in a simulated cluster that is up. The command `time`, the pages and Python come through here."""

import json
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cached_property, lru_cache
from typing import Any

from capstan.connection.running_cluster import RunningCluster
from capstan.history.secrets.values import Secrets
from capstan.messages.body_text import body_text, own_body_text
from capstan.messages.gym_rules import refuse_in_round
from capstan.nemesis.chosen_requests import Request
from capstan.simulation.control import TimeControl, TimeState, with_events
from capstan.simulation.files import seconds_text
from capstan.simulation.stale_requests import is_write, missed_writes, stale_reads
from cluster.base.errors import UsageError
from cluster.base.printable import printable
from cluster.world.choices import Choice

_FIELD = re.compile(r"(?:^|,)\s*([A-Za-z]+):(?:\s+|$)")
_LONGEST_CHOICE, _LONGEST_BRIEF = 2000, 110
_BOOKKEEPING = frozenset(("round", "src_id", "serial", "client", "lease", "flags", "transfer", "op", "place"))
"""The fields of the store's messages that say nothing about Raft, and that a brief therefore leaves out."""


def read_choice(given: str | Mapping[str, Any]) -> Choice:
    """Reads an entry of a scenario's `choices` without its `at`, such as "kill: server-1, disk: synced"."""
    from capstan.scenario.choices import made_now  # a look at the choices does without this import

    try:
        if isinstance(given, str):
            return made_now(_fields_in(given))
        if not isinstance(given, Mapping):
            raise UsageError(f"{given!r:.60} is neither a text nor a dict", remedy='such as "kill: server-1"')
        return made_now({str(name): _as_text(value) for name, value in given.items()})
    except UsageError as error:
        raise UsageError(error.args[0], place="choice", remedy=error.remedy) from None


def _fields_in(text: str) -> dict[str, str]:
    if len(text) > _LONGEST_CHOICE:
        raise UsageError(f"a choice may have {_LONGEST_CHOICE:,} letters", remedy="name fewer hosts")
    text = text.strip()
    before, *parts = _FIELD.split(text[1:-1] if text.startswith("{") and text.endswith("}") else text)
    names, values = parts[::2], [value.strip() for value in parts[1::2]]
    if before or not names or len(set(names)) < len(names):
        remedy = "such as `kill: server-1`, `loss: vote 2 from server-0 to server-1` or `read: x, through: server-1`"
        raise UsageError(f"{text!r:.80} is no choice", remedy=remedy)
    return {
        name: value[1:-1] if value.startswith("[") and value.endswith("]") else value
        for name, value in zip(names, values, strict=True)
    }


def _as_text(value: Any) -> str:
    return ", ".join(map(str, value)) if isinstance(value, list | tuple) else str(value)


class Choosing:
    """Raises UsageError for a cluster of processes. Bodies are masked with `known`, or else the cluster's secrets."""

    def __init__(self, running: RunningCluster, known: Secrets | None = None) -> None:
        if not running.is_simulated:
            remedy = "start a simulated cluster with `up --world sim`, or use faults such as `loss` and `kill`"
            raise UsageError("real processes cannot be stopped between two messages", remedy=remedy, status=1)
        refuse_in_round(running.world.layout, "the cluster's choices")
        self._running, self._world, self._known = running, running.world, known

    async def make(self, given: str | Mapping[str, Any]) -> str:
        """Makes a choice, which takes a microsecond, and returns its sentence. Raises UsageError if it cannot."""
        row = await self._world.call("choose", choice=read_choice(given))
        return printable(Choice.from_row(row).sentence())

    async def choose(self, given: str | Mapping[str, Any]) -> TimeState:
        """Makes a choice, and lets the hosts of a stopped cluster react. The state's events say what has come of it."""
        control = TimeControl(self._running)
        began = (await control.state()).time
        sentence = await self.make(given)
        state = await control.let_react()
        ended = [each for each in (await self._world.call("choices"))["requests"] if (each["ended"] or -1) > began]
        answers = [f"{seconds_text(each['ended'])}  {self._secrets.in_text(str(_request_of(each)))}" for each in ended]
        return with_events(state, f"{seconds_text(began)}  {self._secrets.in_text(sentence)}", *answers)

    async def prospect(self, follow: int = 0) -> dict[str, Any]:
        """Returns what can be chosen now, as plain data. The request with the number `follow` gets its `messages`."""
        found = self.shown(await self._world.call("choices", follow=follow))
        numbers = [each["number"] for each in found["requests"]]
        if follow and follow not in numbers:
            remedy = f"one from {numbers[0]} to {numbers[-1]}" if numbers else "choose a `write` or a `read` first"
            raise UsageError(f"no request {follow} is known", place="follow", remedy=remedy)
        return found

    def shown(self, answer: Mapping[str, Any]) -> dict[str, Any]:
        """Words an answer to the question `choices`, and masks its secrets."""
        marks = _marks(answer["requests"])
        in_force = [
            {"text": Choice.from_row(each["choice"]).sentence(), "since": each["since"], "end": each["end"]}
            for each in answer["inForce"]
        ]
        if chosen := answer.get("chosen"):
            sentence = printable(self._secrets.in_text(Choice.from_row(chosen["choice"]).sentence()))
            answer = {**answer, "chosen": {"text": sentence, "time": chosen["time"]}}
        return {
            **answer,
            "messages": list(map(self._message, answer["messages"])),
            "inForce": in_force,
            "requests": [self._request(row) | marks[row["number"]] for row in answer["requests"]],
            "arrived": answer["arrived"] and self._message(answer["arrived"]),
        }

    @cached_property
    def _secrets(self) -> Secrets:
        from capstan.why.gathering.stored_secrets import secrets_in_folder  # a page does without this import

        return secrets_in_folder(self._running.folder) if self._known is None else self._known

    def _message(self, row: Mapping[str, Any]) -> dict[str, Any]:
        packed, kept = row["body"], {name: value for name, value in row.items() if name != "isOwn"}
        if packed is None:
            return kept | dict.fromkeys(("body", "brief"), f"<{row['size']} bytes>")
        if self._secrets:
            return kept | _worded(row["kind"], packed, row["isOwn"], self._secrets)
        return {**kept, **_worded_without_secrets(row["kind"], packed, row["isOwn"])}

    def _request(self, row: Mapping[str, Any]) -> dict[str, Any]:
        request = _request_of(row)
        words = {"request": f"{request.choice.action} {request.choice.request}", "answer": request.answer}
        shown = {name: row[name] for name in ("number", "began", "ended", "outcome")}
        shown |= {name: printable(self._secrets.in_text(text)) for name, text in words.items()}
        shown |= {"through": request.choice.hosts[0], "acceptsStale": request.choice.may_be_stale}
        if "messages" in row:
            shown |= {"messages": list(map(self._message, row["messages"])), "hasMore": row["hasMore"]}
        return shown


def _worded(kind: str, packed: bytes, is_own: bool, known: Secrets) -> dict[str, str]:
    body = own_body_text(packed, known) if is_own else body_text(kind, packed, known)
    return {"body": str(body), "brief": _brief(body, frozenset() if is_own else _BOOKKEEPING)}


@lru_cache(maxsize=256)
def _worded_without_secrets(kind: str, packed: bytes, is_own: bool) -> Mapping[str, str]:
    """A page shows the same messages ten times a second."""
    return _worded(kind, packed, is_own, Secrets())


def _marks(requests: Sequence[Mapping[str, Any]]) -> dict[int, dict[str, bool]]:
    stale, missed = stale_reads(requests), missed_writes(requests)
    return {
        row["number"]: {
            "isWrite": is_write(row),
            "isStale": row["number"] in stale,
            "isMissed": row["number"] in missed,
        }
        for row in requests
    }


def _request_of(row: Mapping[str, Any]) -> Request:
    fields = (row[name] for name in ("began", "outcome", "ended", "value", "remark"))
    return Request(row["number"], Choice.from_row(row["choice"]), *fields)


def _brief(body: str, left_out: frozenset[str]) -> str:
    """Returns a body of JSON in one short line."""
    with suppress(ValueError, RecursionError):
        value = json.loads(body)
        body = "" if value is None else _words(value, left_out)
        body = body[1:-1] if isinstance(value, dict) else body
    return printable(body if len(body) <= _LONGEST_BRIEF else f"{body[:_LONGEST_BRIEF]}…")


def _words(value: Any, left_out: frozenset[str]) -> str:
    if isinstance(value, list):
        return f"[{', '.join(_words(item, left_out) for item in value[:_LONGEST_BRIEF])}]"
    if isinstance(value, dict):
        pairs = [(name, item) for name, item in value.items() if name not in left_out][:_LONGEST_BRIEF]
        return f"{{{', '.join(f'{name}: {_words(item, left_out)}' for name, item in pairs)}}}"
    return value if isinstance(value, str) and value else json.dumps(value)
