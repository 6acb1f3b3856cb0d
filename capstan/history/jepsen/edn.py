"""EDN, the data format of Jepsen's histories (github.com/edn-format/edn): a reader and a writer.

The one library for it reads 5,000 operations a second, too slow for histories of a million.
"""

import re
from collections.abc import Iterator
from fractions import Fraction
from typing import Any

from cluster.base.documents.encoding import lookalike
from cluster.base.errors import UsageError


class Keyword(str):
    """ ":read" as "read": equal to the plain string, but written as a keyword."""

    __slots__ = ()


class Symbol(str):
    """A bare word."""

    __slots__ = ()


_TOKEN = re.compile(
    r"""[\s,]*+(?:;[^\n]*[\s,]*)*+(?:
    (:?[^\s,;\[\](){}"#\\]+[^\s,;\[\](){}"]*)|
    ([\])}])|
    (\#\{|[\[({])|
    ("(?:[^"\\]|\\.)*")|
    ($)|
    (\#_)|
    (\#\#(?:Inf|-Inf|NaN)|\#[A-Za-z][^\s,;\])}\[({"]*)|
    (\\(?:newline|space|tab|return|u[0-9a-fA-F]{4}|\S))
    )""",
    re.VERBOSE | re.DOTALL,
)
WORD, CLOSE, OPEN, STRING, END, DISCARD, TAG, CHAR = range(1, 9)
_PLAIN_TOKEN = re.compile(r"""[\s,]*+([^\s,;\[\](){}"#\\][^\s,;\[\](){}"]*|"[^"\\]*"|\#\{|.|$)""")
_CLOSES = {"[": "]", "(": ")", "{": "}", "#{": "}"}
_NOT_PLAIN = frozenset('])}"#;\\')
_WORDS = {"nil": None, "true": True, "false": False}
_SYMBOLIC = {"##Inf": float("inf"), "##-Inf": float("-inf"), "##NaN": float("nan")}
_ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f", '"': '"', "\\": "\\"}
_CHARS = {"newline": "\n", "space": " ", "tab": "\t", "return": "\r"}


def read_all(text: str, place: str = "edn") -> Iterator[tuple[Any, int]]:
    """Every top-level element with its offset. Vectors and lists become tuples, sets frozensets, maps dicts (tuples of
    pairs where a map is a key), and tagged elements their value. UsageError names the line."""
    reader = Reader(place)
    for element, offset, _ in reader.feed(text, 1):
        yield element, offset
    reader.finish()


class Reader:
    """Takes a text in pieces of whole lines. `unwrap`: in place of a vector or list at the top, its elements."""

    def __init__(self, place: str, unwrap: bool = False) -> None:
        self._place, self._unwrap = place, unwrap
        self._known: dict[str, Any] = dict(_WORDS)
        self._stack: list[tuple[str, int, _Piece, list[Any]]] = []
        """(opening bracket, its offset, the piece with it, the elements before it)"""
        self._items: list[Any] = []
        self._top = 0
        """The depth at which elements are given out."""
        self._piece = _Piece("", place, 1)
        self._open_string: list[str] = []

    def is_between_elements(self) -> bool:
        return len(self._stack) == self._top and not self._items and not self._open_string

    def plain_map(self, line: str) -> dict[Any, Any] | None:
        """Returns the map that is all of this line. It keeps no places, which makes it several times as fast as `feed`.

        None means that the line needs `feed`: it has something else, or a tag, an escape, a comment or a mistake."""
        known, items, stack = self._known, list[Any](), list[tuple[str, list[Any]]]()
        try:
            for token in _PLAIN_TOKEN.findall(line):
                if token in known:
                    items.append(known[token])
                elif token.isdigit() and token.isascii():
                    items.append(int(token))
                elif token in _CLOSES:
                    stack.append((token, items))
                    items = []
                elif stack and token == _CLOSES[stack[-1][0]]:
                    opening, outer = stack.pop()
                    outer.append(_collection(self._piece, 0, opening, items))
                    items = outer
                elif token in _NOT_PLAIN:
                    return None
                elif token:
                    items.append(token[1:-1] if token[0] == '"' else self._new_word(token, 0))
        except UsageError, ValueError:
            return None
        return items[0] if not stack and len(items) == 1 and type(items[0]) is dict else None

    def feed(self, text: str, line: int) -> Iterator[tuple[Any, int, int]]:
        """The elements that are complete now, each with its offset in the piece where it began and that piece's first
        line."""
        if self._open_string:
            self._open_string.append(text)
            if '"' not in text:
                return
            text, line, self._open_string = "".join(self._open_string), self._piece.line, []
        piece = self._piece = _Piece(text, self._place, line)
        match, known, stack, items, at = _TOKEN.match, self._known, self._stack, self._items, 0
        while found := match(text, at):
            kind, began, at, origin = found.lastindex, found.start(found.lastindex or 0), found.end(), piece
            if kind == WORD:
                value = known.get(found[WORD], _UNKNOWN)
                items.append(self._new_word(found[WORD], began) if value is _UNKNOWN else value)
            elif kind == OPEN:
                if self._unwrap and not stack and found[OPEN] in "[(" and "#_" not in items:
                    self._top, items = 1, []
                stack.append((found[OPEN], began, piece, items))
                items = self._items = []
                continue
            elif kind == CLOSE:
                if not stack:
                    raise piece.error(f"unmatched {found[CLOSE]!r}", began)
                opening, began, origin, outer = stack.pop()
                _check_closing(piece, at - 1, opening, items)
                if len(stack) < self._top:
                    self._top = 0
                else:
                    outer.append(_collection(origin, began, opening, items))
                items = self._items = outer
            elif kind == END:
                return
            else:
                items.append(_parse_token(int(kind or 0), found[0], found[kind or 0]))
            if len(items) > 1 and items[-2].__class__ is _PendingTag:
                _apply_tag(items)
            if len(stack) == self._top and items and items[-1].__class__ is not _PendingTag:
                yield items.pop(), began, origin.line
        at = _SPACE.match(text, at).end()  # type: ignore[union-attr]
        if text[at] != '"':
            raise piece.error("not EDN", at)
        self._open_string = [text[at:]]
        self._piece = _Piece("", self._place, line + text.count("\n", 0, at))

    def finish(self) -> None:
        if self._open_string:
            raise self._piece.error("a string is never closed: the file is incomplete", 0)
        if self._stack:
            opening, began, piece, _ = self._stack[-1]
            raise piece.error(f"{opening!r} is never closed: the file is incomplete", began)
        _reject_dangling_tag(self._piece, self._items, len(self._piece.text.rstrip()))

    def _new_word(self, token: str, at: int) -> Any:
        if not token.isascii() and (remedy := lookalike(token[0])):
            raise self._piece.error(f"not EDN: {token}", at, remedy)
        value = _word(token)
        if token[0] == ":":
            self._known[token] = value
        return value


class _Piece:
    """Of the text, from `line` on; makes errors with the line of an offset."""

    def __init__(self, text: str, place: str, line: int) -> None:
        self.text, self.place, self.line = text, place, line

    def error(self, text: str, offset: int, remedy: str = "") -> UsageError:
        where = f"{self.place}:{self.line - 1 + line_of(self.text, offset)}"
        return UsageError(text, place=where, remedy=remedy or "complete EDN elements, as in Jepsen's history.edn")


class _PendingTag(str):
    """A tag or "#_", which applies to the next element."""

    __slots__ = ()


_UNKNOWN = object()
_SPACE = re.compile(r"[\s,]*(?:;[^\n]*[\s,]*)*")


def line_of(text: str, offset: int) -> int:
    return text.count("\n", 0, offset) + 1


def _parse_token(kind: int, whole: str, token: str) -> Any:
    if kind == STRING:
        return _string(token)
    if kind == CHAR:
        name = token[1:]
        return _CHARS.get(name) or (chr(int(name[1:], 16)) if len(name) == 5 else name)
    return _SYMBOLIC[token] if token in _SYMBOLIC else _PendingTag(token)


def _apply_tag(items: list[Any]) -> None:
    """Drop tags but keep their elements; drop "#_" with its element. Of several in a row the last applies first."""
    while len(items) > 1 and items[-2].__class__ is _PendingTag and items[-1].__class__ is not _PendingTag:
        value, mark = items.pop(), items.pop()
        if mark == "#_":
            return
        items.append(value)


def _reject_dangling_tag(piece: _Piece, items: list[Any], at: int) -> None:
    if items and items[-1].__class__ is _PendingTag:
        raise piece.error(f"no element after {items[-1]}", at)


def _check_closing(piece: _Piece, at: int, opening: str, items: list[Any]) -> None:
    _reject_dangling_tag(piece, items, at)
    if piece.text[at] != _CLOSES[opening]:
        raise piece.error(f"{piece.text[at]!r} instead of {_CLOSES[opening]!r} closes {opening!r}", at)


def _collection(piece: _Piece, began: int, opening: str, items: list[Any]) -> Any:
    if opening == "{":
        if len(items) % 2:
            raise piece.error("a map has a key without a value", began)
        keys = items[::2]
        if not {dict, tuple}.isdisjoint(map(type, keys)):
            keys = [_hashable(key) for key in keys]
        return dict(zip(keys, items[1::2], strict=True))
    return frozenset(map(_hashable, items)) if opening == "#{" else tuple(items)


def _word(token: str) -> Any:
    if token[0] == ":":
        return Keyword(token[1:])
    if token[0].isdigit() or (token[0] in "+-." and len(token) > 1):
        try:
            return int(token.rstrip("N"))
        except ValueError:
            pass
        try:
            return float(Fraction(token)) if "/" in token else float(token.rstrip("M"))
        except ValueError, ArithmeticError:
            return Symbol(token)
    return Symbol(token)


def _string(token: str) -> str:
    body = token[1:-1]
    if "\\" not in body:
        return body
    text = re.sub(r"\\(u[0-9a-fA-F]{4}|.)", _unescaped, body, flags=re.DOTALL)
    return text.encode("utf-16", "surrogatepass").decode("utf-16", "surrogatepass")  # joins escaped pairs


def _unescaped(match: re.Match[str]) -> str:
    code = match[1]
    return chr(int(code[1:], 16)) if code[0] == "u" and len(code) == 5 else _ESCAPES.get(code, code)


def _hashable(value: Any) -> Any:
    if isinstance(value, dict):
        return tuple(sorted(((k, _hashable(v)) for k, v in value.items()), key=repr))
    return tuple(map(_hashable, value)) if isinstance(value, tuple) else value


def write(value: Any) -> str:
    """One element. `Keyword` becomes a keyword, tuples and lists become vectors."""
    if value is None:
        return "nil"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, Keyword):
        return f":{value}"
    if isinstance(value, Symbol):
        return str(value)
    if isinstance(value, str):
        return '"' + "".join(_escaped(c) for c in value) + '"'
    if isinstance(value, float) and value in (float("inf"), float("-inf")):
        return "##Inf" if value > 0 else "##-Inf"
    if isinstance(value, bytes):
        return write(value.decode("utf-8", "backslashreplace"))
    if isinstance(value, dict):
        return "{" + ", ".join(f"{write(k)} {write(v)}" for k, v in value.items()) + "}"
    if isinstance(value, frozenset | set):
        return "#{" + " ".join(sorted(map(write, value))) + "}"
    if isinstance(value, tuple | list):
        return "[" + " ".join(map(write, value)) + "]"
    return repr(value)


def _escaped(c: str) -> str:
    return {"\n": "\\n", "\t": "\\t", "\r": "\\r", '"': '\\"', "\\": "\\\\"}.get(c, c)
