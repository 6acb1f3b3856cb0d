"""Writes long lists of hosts or machines as ranges, such as `worker-0..worker-299`, and reads such ranges."""

import re
from collections.abc import Collection, Iterable

from cluster.base.errors import UsageError

FEW = 50
"""Up to this many names, or workers, a command prints each of them."""
SHOWN = 12
"""The number of ranges that a summary names."""
LONGEST = 20_000
"""The most names that a range may stand for."""
_NUMBERED = re.compile(r"(.*-)(0|[1-9][0-9]{0,8})")
_RANGE = re.compile(r"(?<![^\s,|])([\w.-]+-)([0-9]{1,9})\.\.\1([0-9]{1,9})(?![^\s,|])")


def in_order(name: str) -> tuple[str, int]:
    """Returns a key that sorts worker-2 before worker-10."""
    found = _NUMBERED.fullmatch(name)
    return (found[1], int(found[2])) if found else (name, -1)


def _runs(names: Iterable[str]) -> list[list[str]]:
    runs: list[list[str]] = []
    for name in sorted(set(names), key=in_order):
        stem, number = in_order(name)
        if runs and number > 0 and runs[-1][-1] == f"{stem}{number - 1}":
            runs[-1].append(name)
        else:
            runs.append([name])
    return runs


def _text(run: list[str]) -> str:
    return run[0] if len(run) == 1 else f"{run[0]}..{run[-1]}"


def ranges(names: Iterable[str]) -> list[str]:
    """Returns all the names, with a range in the place of those whose numbers follow each other."""
    return [_text(run) for run in _runs(names)]


def summary(names: Iterable[str], separator: str = ", ") -> str:
    """Returns the first ranges, and the number of names that they leave out."""
    runs = _runs(names)
    left = sum(map(len, runs[SHOWN:]))
    return separator.join(map(_text, runs[:SHOWN])) + (f" and {left} more" if left else "")


def listed(names: Collection[str], separator: str = ", ") -> str:
    """Returns few names as they are, and the summary of many."""
    return separator.join(names) if len(names) <= FEW else summary(names, separator)


def expanded(text: str) -> str:
    """Returns a target with the names of each range in its place. Raises UsageError for a range that cannot be one."""

    def names(found: re.Match[str]) -> str:
        numbers = range(int(found[2]), int(found[3]) + 1)
        if not 0 < len(numbers) <= LONGEST:
            remedy = f"the lower number comes first, and a range has at most {LONGEST} names"
            raise UsageError("this is no range of hosts or machines", place=found[0], remedy=remedy)
        return ", ".join(f"{found[1]}{number}" for number in numbers)

    return _RANGE.sub(names, text)
