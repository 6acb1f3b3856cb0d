"""A shown value as short texts and a colour, by rules that know no algorithm."""

import re
import zlib
from collections.abc import Iterator
from itertools import islice
from typing import Any

from cluster.base.printable import printable

MAX_TEXT = 160
MAX_NAME = 60
_MOST_PARTS = 8
_COLOURS = ("c1", "c2", "c3", "c4", "c5", "c6", "c7")
"""The names of colours in theme.css."""
_WORD_COLOURS = ("c1", "c4", "c5", "c6", "c3", "c7")
"""There is no red and no green among them, because these would mark a word as good or bad."""
_FIXED_COLOURS = {
    **{"leader": "leader", "candidate": "candidate", "pre-candidate": "candidate", "follower": "follower"},
    **{"True": "accent", "False": "down"},
}
"""The roles of our store have the same colours in all diagrams."""
_WORD = re.compile(r"[^\W\d_]{2}[^\W\d]*([ -][^\W\d]+)?")
_LONGEST_WORD = 16

Cell = dict[str, Any]


def text_of(value: Any, most: int = MAX_TEXT) -> str:
    """Returns at most so many characters, and reads no more of a large value than it needs for them."""
    text = ""
    for piece in _pieces(value, most):
        text += piece
        if len(text) > most:
            return text[: most - 1] + "…"
    return text


def _pieces(value: Any, most: int) -> Iterator[str]:
    if isinstance(value, dict):
        yield "{"
        for number, (key, item) in enumerate(value.items()):
            yield f"{', ' if number else ''}{text_of(key, most)}: "
            yield from _pieces(item, most)
        yield "}"
    elif isinstance(value, list):
        yield "["
        for number, item in enumerate(value):
            yield ", " if number else ""
            yield from _pieces(item, most)
        yield "]"
    elif isinstance(value, bytes):
        yield printable(value[: most + 1].decode(errors="backslashreplace")) or '""'
    elif isinstance(value, str):
        yield printable(value[: most + 1]) or '""'
    elif isinstance(value, float) and abs(value) >= 1:
        yield str(round(value, 3))
    elif isinstance(value, float):
        yield f"{value:.3g}"
    else:
        yield "–" if value is None else str(value)


class Palette:
    """Gives each word a colour when it first appears. Only the first few words of one name get one."""

    def __init__(self) -> None:
        self._colours = dict(_FIXED_COLOURS)
        self._taken: dict[str, set[str]] = {}

    def colour_of(self, name: str, value: Any) -> str:
        """Returns "" for a value that is no word, or if the name has too many cases."""
        if not _is_word(value):
            return ""
        word, taken = str(value), self._taken.setdefault(name, set())
        if word not in self._colours:
            free = [colour for colour in _WORD_COLOURS if colour not in taken]
            if not free:
                return ""
            self._colours[word] = min(free, key=list(self._colours.values()).count)
        taken.add(self._colours[word])
        return self._colours[word]


def _is_word(value: Any) -> bool:
    if isinstance(value, str):
        return len(value) <= _LONGEST_WORD and _WORD.fullmatch(value) is not None
    return isinstance(value, bool)


def parts_of(item: Any) -> list[Any]:
    """Returns the first values of a list or a dict, or else the item itself."""
    values = item.values() if isinstance(item, dict) else item if isinstance(item, list) else ()
    return list(islice(values, _MOST_PARTS)) or [item]


def cell_of(item: Any) -> Cell:
    """Returns an item as a cell with the lines `head` and `rest`. Equal items have the same `id` and `colour`.

    An item that begins with a `number`, such as a term, has that number's colour."""
    first, *others = parts_of(item)
    digest = _digest(item)
    rest = text_of(" ".join(text_of(part) for part in others if part not in (None, "")) or None)
    cell = {"head": text_of(first), "rest": "" if rest == "–" else rest, "text": text_of(item), "id": digest}
    if type(first) is int and abs(first) < 1 << 53:
        return cell | {"number": first, "colour": _COLOURS[(first - 1) % len(_COLOURS)]}
    return cell | {"colour": _COLOURS[digest % len(_COLOURS)]}


def _digest(value: Any) -> int:
    """The order of a dict's keys does not count."""
    if isinstance(value, dict):
        value = "dict", sorted((repr(key), _digest(item)) for key, item in value.items())
    elif isinstance(value, list):
        value = "list", list(map(_digest, value))
    return zlib.crc32(repr(value).encode())
