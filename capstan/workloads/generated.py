"""Turns the lines of a user's generator into requests, and refuses those that would mislead the checks."""

import re
from collections.abc import Callable
from typing import Any

from capstan.checkers.validity.own_clients import values_written
from capstan.history.record import freeze
from capstan.scenario.model import Workload
from capstan.scenario.workloads.own_client import option_of
from capstan.workloads.own.data_types import OWN_TYPES
from capstan.workloads.own.operations import Request
from capstan.workloads.own.protocol import parse_line
from capstan.workloads.own.values import ProtocolError, as_text, is_name, is_text

_KEY = re.compile(r"[a-z0-9.-]{1,100}")


class LineReader:
    """Reads the lines for one workload. `in_run` gives a key its name in this run."""

    def __init__(self, workload: Workload, in_run: Callable[[str], str]) -> None:
        self._workload, self._in_run = workload, in_run
        self._used: set[tuple[str, Any]] = set()

    def requests(self, line: bytes) -> list[Request]:
        """Returns the operations that one client is to perform in order. Raises ProtocolError."""
        data = parse_line(line)
        requests = [self._request(each) for each in (data if isinstance(data, list) and data else [data])]
        owners = set()
        for kind, key, value in requests:
            if kind == "acquire":
                owners.add((key, value[0]))
                self._use(key, value[0])
            elif kind == "release" and (key, value) not in owners:  # another client could send it before the acquire
                raise ProtocolError("has a release without its acquire; put both into one list")
        return requests

    def _request(self, data: Any) -> Request:
        if not isinstance(data, dict) or not is_text(data.get("f")) or data.keys() - {"f", "key", "value"}:
            raise ProtocolError('is not an object with "f" and perhaps "key" and "value", or a list of such objects')
        if self._workload.type in OWN_TYPES:
            return self._usual(data)
        if data["f"] == "open":
            raise ProtocolError('has the name "open", which is taken by the first request to a client')
        if "key" in data and not is_text(data["key"]):
            raise ProtocolError('needs a printable text as its "key"')
        return Request("own", data.get("key", ""), (data["f"], as_text(data.get("value"))))

    def _usual(self, data: dict[str, Any]) -> Request:
        type = OWN_TYPES[self._workload.type]
        if (form := type.forms.get(data["f"])) is None:
            raise ProtocolError(f'needs one of {", ".join(type.forms)} as its "f"; other names need `type: custom`')
        key, value = "", form.value(data.get("value"), data)
        if data["f"] in ("txn", "poll"):
            if "key" in data:
                raise ProtocolError(f'cannot have a "key", since the keys of a {data["f"]} are in its "value"')
            value = freeze([(*name, self._key(each), last) for *name, each, last in value])
        else:
            key = self._key(data.get("key", 0))
        if form.kind == "poll" and len(dict(value)) < len(value):
            raise ProtocolError("polls a key twice")
        if form.kind == "transfer":
            accounts = option_of(self._workload, "accounts")
            if value[0] == value[1] or max(value[:2]) >= accounts:
                raise ProtocolError(f"needs two different accounts from 0 to {accounts - 1}")
        for pair in values_written(form.kind, key, value) if type.unique else ():
            self._use(*pair)
        return Request(form.kind, key, value)

    def _key(self, key: Any) -> str:
        if not is_name(key) or not _KEY.fullmatch(str(key)):
            raise ProtocolError("needs keys of up to 100 small letters, digits, hyphens and dots")
        if self._workload.type == "bank" and str(key) not in map(str, range(self._workload.keys)):
            raise ProtocolError(f'needs the number of a bank, from 0 to {self._workload.keys - 1}, as its "key"')
        return self._in_run(str(key))

    def _use(self, key: str, value: Any) -> None:
        if (key, value) in self._used:
            raise ProtocolError(f"uses {value!r} for the same key again; the checks need each value to be unique")
        self._used.add((key, value))
