"""Raises several errors as one, so that a user mends all of them before the next try."""

from collections.abc import Sequence

from cluster.base.errors import UsageError

_MOST_LISTED = 50


def refuse_all(errors: Sequence[UsageError], heading: str = "the input has {} errors:") -> None:
    """Raises a UsageError that lists these, each with its place and its remedy. Without any, it returns."""
    lines = list(dict.fromkeys(map(str, errors)))
    if not lines:
        return
    if len(lines) == 1:
        raise errors[0]
    shown = lines[:_MOST_LISTED]
    if len(lines) > len(shown):
        shown.append(f"and {len(lines) - len(shown)} more")
    raise UsageError("\n  ".join([heading.format(len(lines)), *shown]))
