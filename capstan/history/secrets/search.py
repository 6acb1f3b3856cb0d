"""Masks known values in free text, in each form in which a program may have written them."""

import base64
import json
from collections.abc import Callable, Iterable, Iterator
from urllib.parse import quote, quote_plus

MASK = "***"
MIN_LENGTH = 6
"""A shorter value is masked only by its place. In free text, masking `1` or `true` would garble every other line."""
_COMMON_WORDS = (
    *("default", "kube-system", "master", "worker", "password", "secret"),
    *("leader", "running", "stopped", "unknown", "violated"),
)
"""Ordinary messages have these words, so a mask in their place would both garble them and give the value away."""
_LONGEST_PIECE = 128
"""A longer value is searched for in pieces, which bounds the work at each character of a text."""
_REMEMBERED_TEXTS, _LONGEST_REMEMBERED = 8192, 4096
_FEW_STARTS = 64
"""One search for each value's beginning is faster than one look at each character, up to so many beginnings."""
_ELLIPSES = ("...", "…")


class SecretSearch:
    """Knows secret `values`, and the `names` of objects, images and files, which stay readable.

    A search takes time linear in the text, however many values there are, and learning one more rebuilds nothing."""

    def __init__(self, values: Iterable[str] = (), names: Iterable[str] = ()) -> None:
        self.values: set[str] = set()
        self._names: set[str] = set()
        self._joined_names = ""
        self._value_of_piece: dict[str, str] = {}
        self._lengths_by_start: dict[str, set[int]] = {}
        self._masked: dict[str, str] = {}
        self.add(values, (*_COMMON_WORDS, *names))

    def add(self, values: Iterable[str], names: Iterable[str] = ()) -> None:
        if new_names := set(names) - self._names:
            self._names |= new_names
            self._joined_names += " ".join(("", *new_names))
            self._masked.clear()
        for value in set(values) - self.values:
            self.values.add(value)
            self._masked.clear()
            if len(value) >= MIN_LENGTH:
                self._index(value)

    def _index(self, value: str) -> None:
        for form in set(_forms(value)):
            for piece in _pieces(form):
                self._value_of_piece[piece] = value
                self._lengths_by_start.setdefault(piece[:MIN_LENGTH], set()).add(len(piece))

    def is_part_of_name(self, value: str) -> bool:
        """A Secret often has the name of a database or a user, such as `postgres`, and a pod has that name too."""
        return value in self._joined_names

    def masked(self, text: str) -> str:
        if not self._value_of_piece:
            return text
        if len(text) > _LONGEST_REMEMBERED:
            return with_masks(text, self._spans(text))
        if text not in self._masked:  # errors and the fields of objects repeat
            if len(self._masked) >= _REMEMBERED_TEXTS:
                self._masked.clear()
            self._masked[text] = with_masks(text, self._spans(text))
        return self._masked[text]

    def _spans(self, text: str) -> Iterator[tuple[int, int]]:
        for start in self._starts(text):
            for length in self._lengths_by_start[text[start : start + MIN_LENGTH]]:
                value = self._value_of_piece.get(text[start : start + length])
                if value is not None and not self.is_part_of_name(value):
                    yield start, start + length
            yield from self._cut_off(text, start)

    def _starts(self, text: str) -> Iterator[int]:
        """Yields each place at which the text goes on as a piece begins."""
        known = self._lengths_by_start
        if len(known) > _FEW_STARTS:
            yield from (start for start in range(len(text)) if text[start : start + MIN_LENGTH] in known)
            return
        for beginning in known:
            start = text.find(beginning)
            while start >= 0:
                yield start
                start = text.find(beginning, start + 1)

    def _cut_off(self, text: str, start: int) -> Iterator[tuple[int, int]]:
        """Yields the span of a value's beginning that an ellipsis follows, as in a sentence that was too long."""
        for ellipsis in _ELLIPSES:
            end = text.find(ellipsis, start + MIN_LENGTH, start + _LONGEST_PIECE + len(ellipsis))
            if end < 0 or self.is_part_of_name(beginning := text[start:end]):
                continue
            if any(piece.startswith(beginning) for piece in self._value_of_piece):
                yield start, end

    def values_in(self, find: Callable[[bytes], int]) -> set[str]:
        """Returns the values that some data has in any form. `find` is the method of those bytes."""
        return {value for piece, value in self._value_of_piece.items() if find(piece.encode(errors="replace")) >= 0}


def with_masks(text: str, spans: Iterable[tuple[int, int]]) -> str:
    """Returns the text with a mask in the place of each span. Spans that overlap get one mask together."""
    parts, done = [], 0
    for start, end in sorted(spans):
        if start >= done:
            parts += [text[done:start], MASK]
        done = max(done, end)
    return "".join(parts) + text[done:]


def within_base64(value: str) -> Iterator[str]:
    """Yields what the base64 of a longer text has if that text contains the value, as `user:password` does.

    Base64 encodes three bytes at a time, so there are three ways. The characters at both ends depend on the
    neighbours, and are left out."""
    data = value.encode(errors="replace")
    for offset, first in enumerate((0, 2, 3)):
        encoded = base64.b64encode(bytes(offset) + data).decode()
        yield encoded[first : (offset + len(data)) * 4 // 3]


def _pieces(form: str) -> Iterator[str]:
    """Each piece overlaps the next, so that a whole value gets one mask."""
    for start in range(0, len(form) - _LONGEST_PIECE, _LONGEST_PIECE - 1):
        yield form[start : start + _LONGEST_PIECE]
    yield form[-_LONGEST_PIECE:]


def _forms(value: str) -> Iterator[str]:
    """Yields the ways in which a text may have the value."""
    yield value
    yield json.dumps(value)[1:-1]
    yield json.dumps(value, ensure_ascii=False)[1:-1]
    yield json.dumps(json.dumps(value)[1:-1])[1:-1]
    yield repr(value)[1:-1]
    yield quote(value, errors="replace")
    yield quote(value, safe="", errors="replace")
    yield quote_plus(value, errors="replace")
    yield base64.b64encode(value.encode(errors="replace")).decode()
    yield from within_base64(value)
