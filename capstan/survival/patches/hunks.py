"""Writes the hunks of a unified diff, whose context stops short of the lines that are secret.

`git apply` needs no context above a change. It needs one line below, or else it looks for the change at the end of the
file. So a secret line is shown only if it is changed itself, or stands right below a change.
"""

import re
from collections.abc import Container, Iterator, Sequence
from difflib import SequenceMatcher
from typing import NamedTuple

_CONTEXT = 3


class Line(NamedTuple):
    """One line of a diff. `old` and `new` count the lines above it in the two texts."""

    sign: str
    text: str
    old: int
    new: int
    is_secret: bool = False


def hunks_of(before: str, after: str, secret: Container[int], new_secret: Container[int] = ()) -> list[list[Line]]:
    """Returns the lines to show. `secret` has numbers of lines in the old text, and `new_secret` in the new, from 0."""
    lines = _sparing_last_line(list(_compared(before, after, secret, new_secret)))
    shown: set[int] = set()
    for at, line in enumerate(lines):
        if line.sign != " ":
            shown.update(_context(lines, at, -1), (at, at + 1), _context(lines, at, 1))
    if lines and (lines[-1].sign, lines[-1].old) == ("+", 1):
        shown.add(0)  # git takes a hunk that names line 1 for one at the very beginning
    hunks: list[list[Line]] = []
    for at in sorted(shown - {len(lines)}):
        if at - 1 not in shown:
            hunks.append([])
        hunks[-1].append(lines[at])
    return hunks


def text_of(hunk: Sequence[Line]) -> str:
    old = _range(hunk[0].old, sum(line.sign != "+" for line in hunk))
    new = _range(hunk[0].new, sum(line.sign != "-" for line in hunk))
    pieces = [f"@@ -{old} +{new} @@\n"]
    for line in hunk:
        pieces.append(line.sign + line.text)
        if not line.text.endswith("\n"):
            pieces.append("\n\\ No newline at end of file\n")
    return "".join(pieces)


def _compared(before: str, after: str, secret: Container[int], new_secret: Container[int]) -> Iterator[Line]:
    old, new = (re.findall(r"[^\n]*\n|[^\n]+", text) for text in (before, after))
    for tag, old_start, old_end, new_start, new_end in SequenceMatcher(None, old, new).get_opcodes():
        if tag == "equal":
            for at in range(old_start, old_end):
                yield Line(" ", old[at], at, new_start + at - old_start, at in secret)
            continue
        for at in range(old_start, old_end):
            yield Line("-", old[at], at, new_start, at in secret)
        for at in range(new_start, new_end):
            yield Line("+", new[at], old_end, at, at in new_secret)


def _sparing_last_line(lines: list[Line]) -> list[Line]:
    """If a secret last line only gets the line break that it lacked, adds that break by itself."""
    for at, (above, old, new) in enumerate(zip(lines, lines[1:], lines[2:], strict=False), 1):
        if old.is_secret and above.sign == " " and new.text == f"{old.text}\n":
            line_break = new._replace(text="\n", new=new.new + 1, is_secret=False)
            return [*lines[:at], old._replace(sign=" "), line_break, *lines[at + 2 :]]
    return lines


def _context(lines: Sequence[Line], change: int, direction: int) -> Iterator[int]:
    for distance in range(1, _CONTEXT + 1):
        at = change + direction * distance
        if not 0 <= at < len(lines) or lines[at].is_secret:
            return
        if "#" in lines[at].text:  # a comment may say anything
            return
        yield at


def _range(above: int, count: int) -> str:
    if count == 0:
        return f"{above},0"
    return f"{above + 1}" if count == 1 else f"{above + 1},{count}"
