"""The kinds of gaps, each with its key, its rank and its words. A gap is what a run seems to test and did not."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

WORDS: Mapping[str, str] = {
    "side-without-clients": "the partition had clients {served}, and none at {unserved}",
    "await-never-false": "`{condition}` was never false, so it shows no reaction to the fault",
}
"""The order is the rank: a gap that is more likely to make the whole experiment worthless comes earlier."""


@dataclass(frozen=True, slots=True)
class Gap:
    """One thing that a run did not test. `key` names its kind, and `facts` has the names and numbers in its words."""

    key: str
    facts: Mapping[str, str] = field(default_factory=dict, hash=False)

    def __str__(self) -> str:
        return WORDS[self.key].format_map(self.facts)


def gap(key: str, **facts: object) -> Gap:
    return Gap(key, {name: str(value) for name, value in facts.items()})


def ranked(gaps: Iterable[Gap]) -> tuple[Gap, ...]:
    """Returns each gap once, the most important one first."""
    return tuple(sorted(dict.fromkeys(gaps), key=lambda each: list(WORDS).index(each.key)))
