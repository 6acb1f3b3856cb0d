"""Lines and JSON values of a text that comes in blocks: a history's file is never in memory as a whole."""

import json
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import orjson

from cluster.base.documents.encoding import lookalike
from cluster.base.errors import UsageError

_DIGITS_AS_ZERO = bytes.maketrans(b"123456789-", b"0" * 10)
_BETWEEN_VALUES = re.compile(r"[\s,]*")


def whole_lines(blocks: Iterable[str]) -> Iterator[tuple[str, int]]:
    """Pieces that are whole lines, without the last line end, each with the number of its first line."""
    begun: list[str] = []
    number = 1
    for block in blocks:
        head, newline, tail = block.rpartition("\n")
        if newline:
            yield "".join([*begun, head]), number
            number += head.count("\n") + 1
            begun = []
        begun.append(tail)
    if any(begun):
        yield "".join(begun), number


def json_parser(text: str) -> Callable[[str], Any]:
    """For parts of this text: orjson, unless it could round an integer of more than 64 bits."""
    digits = text.encode(errors="replace").translate(_DIGITS_AS_ZERO)
    if b"0" * 20 in digits and b"0" * 20 in digits.replace(b"." + b"0" * 20, b"."):
        return json.loads
    return orjson.loads


def json_values(blocks: Iterable[str], place: str) -> Iterator[tuple[Any, int]]:
    """The objects of a list, or objects one after the other, each with its line."""
    decode, source = json.JSONDecoder().raw_decode, iter(blocks)
    text, at, counted, line, in_list = "", 0, 0, 1, False
    while True:
        at = _BETWEEN_VALUES.match(text, at).end()  # type: ignore[union-attr]
        line, counted = line + text.count("\n", counted, at), at
        if text.startswith("]" if in_list else "[", at):
            in_list, at = not in_list, at + 1
            continue
        try:
            value, at = decode(text, at)
        except json.JSONDecodeError as error:
            block = next(source, None) if text.find("\n", error.pos + 1) < 0 else None
            if block is not None:
                text, at, counted = text[at:] + block, 0, 0
                continue
            if at == len(text) and not in_list:
                return
            what = "'[' is never closed: the file is incomplete" if at == len(text) else f"not JSON: {error.msg}"
            remedy = lookalike(text[error.pos : error.pos + 1]) or "a whole list of events, or one event a line"
            line += text.count("\n", at, error.pos)
            raise UsageError(what, place=f"{place}:{line}", remedy=remedy) from None
        yield value, line
