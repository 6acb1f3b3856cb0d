"""Puts the rows first that are most likely to fail for their cost.

Each hit shares its weight among its rows, so the only test of one changed function comes before the thousand tests of
another. Among the rows of a hit, those get more that are about the changed module.
"""

import re
from collections import Counter

from tests.quick.impact import Hit, Suite
from tests.quick.references import References, module_of
from tests.usage.record import Row, bits_of

_WEIGHED = 100
"""Rows get different shares only for so many of the heaviest hits, since that takes time."""
_SECONDS_TO_BEGIN = 1.0
"""About what it costs to import a file of tests. It keeps the cheapest rows from coming first for that alone."""


def chances(hits: list[Hit], suite: Suite, references: References) -> Counter[int]:
    """Returns for each row's number how likely it is to fail, as compared with the others."""
    chance: Counter[int] = Counter()
    hits = sorted(hits, key=lambda hit: -hit.weight)
    others = Hit(0, 0.0)
    for hit in hits[_WEIGHED:]:
        others.rows |= hit.rows
        others.weight += hit.weight
    for hit in [*hits[:_WEIGHED], others]:
        shares = _shares(hit, suite, references)
        total = sum(shares.values())
        for number, share in shares.items():
            chance[number] += hit.weight * share / total
    return chance


def ordered(chance: dict[Row, float]) -> list[Row]:
    """If a test has passed, its other cases are likely to pass too, and less so the other tests of its file."""
    worth = {row: chance[row] / (row.wall + row.shared_wall + _SECONDS_TO_BEGIN) for row in chance}
    before: Counter[object] = Counter()
    for row in sorted(worth, key=lambda row: (-worth[row], str(row))):
        before.update([row.file, (row.file, row.function)])
        worth[row] /= (before[row.file] * before[row.file, row.function]) ** 0.5
    return sorted(worth, key=lambda row: (-worth[row], str(row)))


def _shares(hit: Hit, suite: Suite, references: References) -> dict[int, float]:
    numbers = list(bits_of(hit.rows))
    if not hit.path:
        return dict.fromkeys(numbers, 1.0)
    units = suite.units_by_path.get(hit.path, [])
    used = Counter(number for unit in units for number in bits_of(suite.record.users[unit] & hit.rows))
    closeness = {file: _closeness(hit, file, references) for file in {suite.rows[number].file for number in numbers}}
    return {number: closeness[suite.rows[number].file] * (1 + used[number]) ** 2 for number in numbers}


def _closeness(hit: Hit, file: str, references: References) -> float:
    """A file of tests is about a module if it imports it, names the function, or has a similar path."""
    text = references.text(file)
    package, _, leaf = module_of(hit.path).rpartition(".")
    closeness = 2.0 ** len(_words(hit.path) & _words(file))
    if package in text and leaf in text:
        closeness *= 4
    if hit.name and hit.name.rpartition(".")[2] in text:
        closeness *= 2
    return closeness


def _words(path: str) -> set[str]:
    return {word.removesuffix("s") for word in re.findall("[a-z0-9]+", path)} - {"py", "test", "cluster", "proc"}
