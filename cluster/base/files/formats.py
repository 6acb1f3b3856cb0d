"""Checks the version of stored data. docs/reference/operations.md lists every format and its version."""

from cluster.base.errors import UsageError

FIELD = "format"
"""A mapping has its version under this key."""
_NEWER = "it is left as it is: use a newer Capstan"


def check_format(what: str, found: object, newest: int, place: str) -> None:
    """Raises UsageError unless this release reads version `found` of a format. None is version 1.

    Call it before anything else is read or written, since a newer format may differ in every other way."""
    if found is None:
        return
    refuse_quoted(what, found, place)
    if type(found) is not int or found < 1:
        remedy = f"put the right number back; this Capstan writes {newest}"
        raise UsageError(f"{what} has {repr(found)[:40]} as its version", place=place, remedy=remedy, status=1)
    if found > newest:
        text = f"{what} has format {found}, and this Capstan reads formats up to {newest}"
        raise UsageError(text, place=place, remedy=_NEWER, status=1)


def refuse_quoted(what: str, found: object, place: str) -> None:
    """Raises UsageError for a version such as "2", which any other message would show as the very number it wants."""
    if isinstance(found, str) and isinstance(number := version_in(found), int):
        remedy = f"write {number} without quotes"
        raise UsageError(f"{what} has a text as its version", place=place, remedy=remedy, status=1)


def remedy_for(found: object, newest: int, otherwise: str) -> str:
    """Returns the remedy for a version that is refused, for the formats that must state their version."""
    return _NEWER if type(found) is int and found > newest else otherwise


def version_in(text: str) -> int | str:
    """Returns the number in a text, or else the text, for `check_format` to name."""
    text = text.strip()
    return int(text) if text.isascii() and text.isdigit() and len(text) < 10 else text
