"""Puts lists of names into a sentence."""

from __future__ import annotations

from collections.abc import Sequence

_MOST_NAMED = 3


def listed(names: Sequence[str]) -> str:
    """Returns "a, b and c", or "a, b, c and 4 more"."""
    if len(names) > _MOST_NAMED + 1:
        names = [*names[:_MOST_NAMED], f"{len(names) - _MOST_NAMED} more"]
    if len(names) < 2:
        return "".join(names)
    return f"{', '.join(names[:-1])} and {names[-1]}"
