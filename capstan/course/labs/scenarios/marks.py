"""The marks between which a reference has what its skeleton leaves out."""

import re
from difflib import get_close_matches

from cluster.base.errors import UsageError

BEGIN, END = "# BEGIN SOLUTION", "# END SOLUTION"
_MARK = re.compile(r"#+\s*(BEGIN|END)[\s_-]*SOLUTION", re.IGNORECASE)
"""It also takes what only resembles a mark, since one that was missed would hand the solution out."""
_LONGEST_MARK = 3
"""A comment with more words is taken for a sentence."""
_GAP = "# Your code goes here."


def marked_parts(text: str, place: str) -> list[range]:
    """Returns the numbers of the lines of each marked part, with its marks. Raises UsageError."""
    parts, begun = [], 0
    for number, line in enumerate(text.split("\n"), 1):
        if not (mark := _MARK.search(line)):
            _refuse_near_miss(line, f"{place}:{number}")
            continue
        if line[: mark.start()].strip():
            raise UsageError("a mark follows code", place=f"{place}:{number}", remedy="give it a line of its own")
        begins = mark[1].upper() == "BEGIN"
        if begins == bool(begun):
            remedy = f"each `{BEGIN}` needs one `{END}` before the next"
            raise UsageError("this mark is out of turn", place=f"{place}:{number}", remedy=remedy)
        if not begins:
            parts.append(range(begun, number + 1))
        begun = number if begins else 0
    if begun:
        raise UsageError("this mark has no end", place=f"{place}:{begun}", remedy=f"add a line `{END}`")
    return parts


def _refuse_near_miss(line: str, place: str) -> None:
    """A misspelt pair of marks would hand its lines out."""
    words = re.findall(r"[a-z]+", line.lower()) if line.lstrip().startswith("#") else []
    if (
        len(words) <= _LONGEST_MARK
        and _has_like(words, "solution")
        and _has_like(words, "begin", "start", "end", "stop")
    ):
        raise UsageError("this looks like a mark, and is none", place=place, remedy=f"write `{BEGIN}` or `{END}`")


def _has_like(words: list[str], *wanted: str) -> bool:
    return any(get_close_matches(each, words, cutoff=0.75) for each in wanted)


def abridged(text: str, place: str) -> str:
    """Returns the text with one line in the place of each marked part. Raises UsageError."""
    lines = text.split("\n")
    for part in reversed(marked_parts(text, place)):
        inside = lines[part.start : part.stop - 2]
        first = next((line for line in inside if line.strip() and not line.lstrip().startswith("#")), "")
        indent = first[: len(first) - len(first.lstrip())]
        needs_statement = bool(indent) and place.endswith(".py")
        lines[part.start - 1 : part.stop - 1] = [f"{indent}pass  {_GAP}" if needs_statement else indent + _GAP]
    return "\n".join(lines)
