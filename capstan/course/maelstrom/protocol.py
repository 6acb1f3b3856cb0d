"""Maelstrom's messages: reading a line of a node, the shapes of answers, and what error codes mean."""

import json
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, NoReturn

Body = dict[str, Any]

HARNESS = "c0"
"""The sender of `init`, `topology` and `turn`."""
TIMEOUT, NOT_SUPPORTED, MALFORMED, NO_KEY, PRECONDITION = 0, 10, 12, 20, 22
DEFINITE = frozenset({1, 10, 11, 12, 14, 20, 21, 22, 30})
"""Codes of requests that certainly had no effect."""
MAX_DEPTH = 32
"""Of a value in an answer to a client."""


class ProtocolError(ValueError):
    """What is wrong with a line, and what would be right."""


class NodeError(Exception):
    """A node has done something after which the run cannot go on."""

    def __init__(self, node: str, text: str) -> None:
        super().__init__(f"{node} {text}")
        self.node = node


class KilledNodeError(NodeError):
    """A node was ended by a signal that neither a fault of the run nor a crash explains."""


class MalformedError(NodeError):
    """A node has printed a line that breaks the protocol, which no slowness of the machine explains."""


class LimitError(ProtocolError):
    """A line is well formed, but the run has no room for it."""


class OvertimeError(Exception):
    """A run has taken more of the machine's time than it may."""


class Message(NamedTuple):
    src: str
    dest: str
    body: Body


class Field(NamedTuple):
    """The field that an answer must have. `fits`: of its value and the request."""

    name: str
    shape: str = "any value"
    fits: Callable[[Any, Body], bool] = lambda value, request: True


def canonical(value: Any) -> str:
    return json.dumps(value, sort_keys=True, separators=(",", ":"))


def error_body(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


def _no_constant(word: str) -> NoReturn:
    raise ValueError(word)


_DECODER = json.JSONDecoder(parse_constant=_no_constant)


def parse_line(line: bytes, node: str) -> Message:
    try:
        message = _DECODER.decode(line.decode())
    except ValueError, RecursionError:
        raise ProtocolError("it is not JSON; print one message a line to stdout, and all else to stderr") from None
    if type(message) is not dict or type(message.get("dest")) is not str or type(message.get("body")) is not dict:
        raise ProtocolError(f'it is not a message; one is {{"src": "{node}", "dest": "...", "body": {{...}}}}')
    return Message(str(message.get("src")), message["dest"], message["body"])


def check_answer(request: Body, answer: Body, fields: Mapping[str, Field]) -> None:
    """`fields`: by the type of request."""
    asked = request["type"]
    if answer.get("type") == "error":
        return
    if answer.get("type") != f"{asked}_ok":
        raise ProtocolError(f'the answer to {asked} has the type "{asked}_ok" or "error"')
    if field := fields.get(asked):
        if field.name not in answer or not field.fits(answer[field.name], request):
            raise ProtocolError(f'{asked}_ok needs "{field.name}": {field.shape}; the request was {canonical(request)}')
        if asked != "generate" and not _recordable(answer[field.name], MAX_DEPTH):  # ids are recorded as their JSON
            raise ProtocolError(f"answers have numbers of 64 bits, valid Unicode, and at most {MAX_DEPTH} levels")


def _recordable(value: Any, depth: int) -> bool:
    if type(value) is int:
        return -(1 << 63) <= value < 1 << 64
    if type(value) is str:
        return value.encode(errors="replace").decode() == value
    if type(value) is dict:
        value = [*value, *value.values()]
    return type(value) is not list or (depth > 0 and all(_recordable(item, depth - 1) for item in value))
