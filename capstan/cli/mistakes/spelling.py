"""Finds the word that a slip of the fingers has changed.

A measure of likeness, such as difflib's, also pairs words that mean different things, such as `ls` and `loss`.
"""

from collections.abc import Iterable

from cluster.base.prefixes import common_prefix_length

_SHORT, _LONG = 3, 9
"""Letters. Most short words are one letter away from another word, and a long one can be recognized after two slips."""


def meant(word: str, known: Iterable[str]) -> list[str]:
    """Returns the known words of which `word` is a misspelling, or the first four or more letters."""
    typed = word.lower().lstrip("-")
    names = {name: name.lower().lstrip("-") for name in known}
    slips = [name for name, plain in names.items() if _is_slip(typed, plain)]
    return slips or [name for name, plain in names.items() if len(typed) > _SHORT and plain.startswith(typed)]


def _is_slip(typed: str, name: str) -> bool:
    if min(len(typed), len(name)) <= _SHORT:
        is_unfinished = len(typed) >= _SHORT and name[:-1] == typed
        return is_unfinished or len(typed) > 1 and set(typed) == set(name) and _differ_by(typed, name, 1)
    has_same_start = typed[0] == name[0] or typed[:2] == name[1::-1]
    return has_same_start and _differ_by(typed, name, 2 if len(name) >= _LONG else 1)


def _differ_by(one: str, other: str, slips: int) -> bool:
    """A slip adds, drops or changes a letter, or swaps two neighbours."""
    same = common_prefix_length([one, other])
    one, other = one[same:], other[same:]
    if one == other or not slips:
        return one == other
    mended = [(one[1:], other), (one, other[1:]), (one[1:], other[1:]), (one[1::-1] + one[2:], other)]
    return any(_differ_by(*pair, slips - 1) for pair in mended)
