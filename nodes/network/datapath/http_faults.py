"""Reads the HTTP/1 messages of one TCP connection, and delays, aborts or changes them as the faults in force say.

Each direction has a filter, whose reader is a generator that yields whenever it needs more bytes or time. A fault may
begin in the middle of a connection, and the connection may not be HTTP at all. So bytes pass untouched until a chunk
begins with a request line, and again after anything that cannot be read.
"""

import json
import math
import re
from collections import deque
from collections.abc import Generator, Iterable, Sequence
from dataclasses import dataclass
from http.client import responses

from cluster.api.patching.patch import merge
from cluster.faults.protocol_rules import HttpFault
from nodes.network.datapath.routing import Route
from nodes.network.datapath.shaping import TrafficFaults

MAX_HEAD, MAX_BODY = 64 * 1024, 8 * 1024 * 1024
"""Bytes of a message's head, and of a body that is held to be changed. A longer body aborts its connection."""
_REQUEST = re.compile(rb"[A-Z]{3,20} [!-~]+ HTTP/1\.[01]\r\n")
_RESPONSE = re.compile(rb"HTTP/1\.[01] [1-5]\d\d[ \r]")
_CHUNKED, _TO_THE_END = -1, -2

_Reading = Generator[None]


class Aborted(Exception):
    """A fault ends the connection."""


class _Unreadable(Exception):
    """What follows is no HTTP message, or the connection has ended in the middle of one."""


@dataclass(slots=True)
class _Head:
    """The head of an HTTP message: the three words of its first line, and its other lines. Latin-1 keeps all their
    bytes."""

    line: list[str]
    headers: list[str]

    def values(self, name: str) -> list[str]:
        return [each.partition(":")[2].strip() for each in self.headers if _name(each) == name]

    def has(self, headers: Iterable[str]) -> bool:
        return all(_latin(each).partition(":")[2].strip() in self.values(_name(each)) for each in headers)

    def remove(self, *names: str) -> None:
        self.headers = [each for each in self.headers if _name(each) not in names]

    def encode(self) -> bytes:
        return "\r\n".join([" ".join(self.line), *self.headers, "", ""]).encode("latin-1")


def _name(header: str) -> str:
    return header.partition(":")[0].lower()


def _latin(text: str) -> str:
    return text.encode().decode("latin-1")


def rules_on(route: Route, faults: TrafficFaults) -> list[HttpFault]:
    """Returns the HTTP faults in force on the server or the client of a connection. A client knows only the port that
    it has asked for, which is the Service's and not the endpoint's."""
    client, server = route.hops[0].name, route.hops[-1].name
    asked = route.rule.key.port if route.rule else route.port
    return [
        rule
        for rule in faults.rules.rules
        if isinstance(rule, HttpFault)
        if (server in rule.dst and rule.port in (0, route.port)) or (client in rule.src and rule.port in (0, asked))
    ]


def filters(route: Route, faults: TrafficFaults) -> list[HttpFilter]:
    """Returns the filters of one connection, for its requests and for its responses."""
    unanswered: deque[_Head] = deque()
    return [HttpFilter(phase, route, faults, unanswered) for phase in ("request", "response")]


class HttpFilter:
    """One direction of a connection. As in a `Stream`, empty bytes are its end."""

    def __init__(self, phase: str, route: Route, faults: TrafficFaults, unanswered: deque[_Head]) -> None:
        self.wake_at = math.inf
        """Until when a message is held back. `take` has to be called then, and whenever the rules have changed."""
        self._phase, self._route, self._faults, self._unanswered = phase, route, faults, unanswered
        self._input = bytearray()
        self._output: list[bytes] = []
        self._ended = False
        self._now = 0.0
        self._reader = self._read()

    def put(self, data: bytes) -> None:
        self._input += data
        self._ended = not data

    def take(self, now: float) -> list[bytes]:
        """Returns what may go on now. Raises Aborted."""
        self._now = now
        next(self._reader, None)
        output, self._output = self._output, []
        return output

    def _read(self) -> _Reading:
        while self._input or not self._ended:
            if not self._input:
                yield
                continue
            try:
                yield from self._message()
            except _Unreadable:
                self._send(self._consume(len(self._input)))
        self._output.append(b"")

    def _send(self, data: bytes) -> None:
        if data:
            self._output.append(data)

    def _consume(self, size: int) -> bytes:
        data = bytes(self._input[:size])
        del self._input[:size]
        return data

    def _through(self, mark: bytes) -> Generator[None, None, bytes]:
        """Returns the input up to and with the next `mark`."""
        while (at := self._input.find(mark)) < 0:
            if self._ended or len(self._input) > MAX_HEAD:
                raise _Unreadable
            yield
        return self._consume(at + len(mark))

    def _message(self) -> _Reading:
        is_request = self._phase == "request"
        while not is_request and self._unanswered and len(self._input) < 13 and not self._ended:
            if not b"HTTP/1.".startswith(self._input[:7]):
                break
            yield  # it may yet become a status line
        if not (_REQUEST.match(self._input) if is_request else self._unanswered and _RESPONSE.match(self._input)):
            raise _Unreadable
        raw = yield from self._through(b"\r\n\r\n")
        first, *headers = raw[:-4].decode("latin-1").split("\r\n")
        head = _Head([*first.split(" ", 2), ""][:3], headers)
        if is_request:
            request = _Head(list(head.line), list(headers))
            self._unanswered.append(request)
        elif head.line[1].startswith("1"):  # the real response follows, or another protocol
            self._send(raw)
            if head.line[1] == "101":
                self._unanswered.clear()
            return
        else:
            request = self._unanswered.popleft()
        bodiless = not is_request and (request.line[0] == "HEAD" or head.line[1] in ("204", "304"))
        length = 0 if bodiless else _length(head, is_request)
        met = [rule for rule in rules_on(self._route, self._faults) if rule.phase == self._phase]
        rules = [rule for rule in met if self._draws(rule, request, head)]
        yield from self._hold(rules)
        if any(rule.abort for rule in rules):
            raise Aborted
        new_body = any(rule.body is not None or rule.merge or rule.status in (204, 304) for rule in rules)
        if rules and (new_body or bodiless) and (is_request or request.line[0] != "HEAD"):
            self._send(_with_body(head, (yield from self._whole_body(length)), rules))
        else:
            self._send(_changed(head, rules).encode() if rules else raw)
            yield from self._body(length, None)

    def _draws(self, rule: HttpFault, request: _Head, head: _Head) -> bool:
        matches = (
            rule.method in ("", request.line[0])
            and rule.matches_kind(request.line[1].partition("?")[0])
            and request.has(rule.if_request_headers)
            and head.has(rule.if_response_headers)
            and (not rule.if_status or head.line[1] == str(rule.if_status))
        )
        return self._faults.draws(rule, self._route, matches)

    def _hold(self, rules: Sequence[HttpFault]) -> _Reading:
        """Waits for the delays of these rules, as long as they are in force."""
        began = self._now
        while (until := began + sum(r.seconds for r in rules if r in self._faults.rules.rules)) > self._now:
            self.wake_at = until
            yield
        self.wake_at = math.inf

    def _whole_body(self, length: int) -> Generator[None, None, bytes]:
        body = bytearray()
        try:
            yield from self._body(length, body)
        except _Unreadable:
            raise Aborted from None  # the receiver must not get a whole message where the sender broke off
        return bytes(body)

    def _body(self, length: int, into: bytearray | None) -> _Reading:
        """Reads a body. Its content goes `into` that buffer, or without one it is sent on as it came."""
        if length != _CHUNKED:
            yield from self._bytes(length, into)
            return
        framing = self._send if into is None else lambda data: None
        size = 1
        while size:
            framing(line := (yield from self._through(b"\r\n")))
            if not (match := re.match(rb"[0-9a-fA-F]{1,15}", line)):
                raise _Unreadable
            yield from self._bytes(size := int(match[0], 16), into)
            while line != b"\r\n":  # the end of the chunk, or after the last one the trailers
                framing(line := (yield from self._through(b"\r\n")))

    def _bytes(self, length: int, into: bytearray | None) -> _Reading:
        left = math.inf if length == _TO_THE_END else length
        while True:
            data = self._consume(int(min(left, len(self._input))))
            left -= len(data)
            if into is None:
                self._send(data)
            elif len(into) + len(data) > MAX_BODY:
                raise Aborted
            else:
                into += data
            if not left or (self._ended and length == _TO_THE_END):
                return
            if self._ended:
                raise _Unreadable
            yield


def _length(head: _Head, is_request: bool) -> int:
    if any(value.lower().endswith("chunked") for value in head.values("transfer-encoding")):
        return _CHUNKED
    stated = next((v for v in head.values("content-length") if re.fullmatch(r"[0-9]{1,18}", v)), "")
    return int(stated) if stated else 0 if is_request else _TO_THE_END


def _changed(head: _Head, rules: Sequence[HttpFault]) -> _Head:
    for rule in rules:
        head.remove(*map(_name, rule.set_headers))
        head.headers += map(_latin, (*rule.set_headers, *rule.add_headers))
        if rule.status:
            head.line[1:] = str(rule.status), responses.get(rule.status, "Fault")
        if rule.set_path or rule.set_query or rule.add_query:
            path, _, query = head.line[1].partition("?")
            replaced = {each.partition("=")[0] for each in rule.set_query}
            kept = [each for each in query.split("&") if each and each.partition("=")[0] not in replaced]
            query = "&".join([*kept, *rule.set_query, *rule.add_query])
            head.line[1] = (rule.set_path or path) + (f"?{query}" if query else "")
        head.line[0] = rule.set_method or head.line[0]
    return head


def _with_body(head: _Head, body: bytes, rules: Sequence[HttpFault]) -> bytes:
    """Returns the whole message with all changes. A body that is no JSON object counts as an empty one in a merge."""
    for rule in rules:
        if rule.body is not None:
            body = rule.body.encode()
        if rule.merge:
            try:
                merged = merge(json.loads(body), json.loads(rule.merge))
            except ValueError, RecursionError:
                merged = merge({}, json.loads(rule.merge))
            body = json.dumps(merged).encode()
        if rule.body is not None or rule.merge:
            head.remove("content-encoding")
    head = _changed(head, rules)
    head.remove("content-length", "transfer-encoding")
    if head.line[1] in ("204", "304"):
        return head.encode()
    head.headers.append(f"Content-Length: {len(body)}")
    return head.encode() + body
