"""A gap is the reason why a check, a condition or a verdict is unknown. A detail only describes the setting.

`docs/reference/verdicts.md` has each kind of gap with its remedy."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

GapKey = Literal[
    "start",
    "end",
    "run-too-short",
    "settings-unapplied",
    "fault",
    "weak-fault",
    "fault-too-short",
    "touch",
    "cut-not-met",
    "few-requests",
    "risk",
    "no-restart",
    "await-never-false",
    "history",
    "real",
    "client",
    "data",
    "undecided",
    "work",
    "control",
]


@dataclass(frozen=True, slots=True)
class Gap:
    """`why` says what the run has not tested, and ends with the remedy. `facts` has the remedy's names and numbers."""

    key: GapKey
    why: str
    facts: Mapping[str, str] = field(default_factory=dict, hash=False)

    def __str__(self) -> str:
        return self.why


class Detail(NamedTuple):
    key: str
    text: str


def gap(key: GapKey, why: str, **facts: object) -> Gap:
    return Gap(key, why, {name: str(value) for name, value in facts.items()})
