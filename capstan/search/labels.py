"""Sorts the moments of a run into kinds, by what a program says about itself: its words, and not its numbers.

The messages `voted {term: 3, ok: True}` and `voted {term: 7, ok: True}` have one label, and a refusal has another.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from cluster.world.choices import CHANGE, MESSAGE, Moment

_MOST_FIELDS = 12
_LONGEST_WORD = 16


class Label(NamedTuple):
    """Names a kind of moments.

    `kind` is that of the host, `to` that of a message's receiver, and `shape` has the words of the detail."""

    event: str
    kind: str
    name: str = ""
    to: str = ""
    shape: str = ""

    def __str__(self) -> str:
        what = f"{self.event} `{self.name}`" if self.name else self.event
        return f"{what} {'from' if self.event == MESSAGE else 'of'} {self.kind}"


def kind_of(host: str) -> str:
    return host.rpartition("-")[0]


def label_of(moment: Moment, detail: Any) -> Label:
    """The detail is a message's body, a decision's facts, or the new value of a change."""
    shape = _word(detail) if moment.event == CHANGE else _shape(detail)
    return Label(moment.event, kind_of(moment.host), moment.name, kind_of(moment.to), shape)


def is_word(value: Any) -> bool:
    """Returns whether the value is one of a few cases, as a role is, rather than a number or a name."""
    if isinstance(value, str):
        return len(value) <= _LONGEST_WORD and value.replace("-", "").replace("_", "").isalpha()
    return value is None or isinstance(value, bool)


def _word(value: Any) -> str:
    if is_word(value):
        return str(value)
    return "empty" if isinstance(value, list | Mapping) and not value else ""


def _shape(detail: Any) -> str:
    if not isinstance(detail, Mapping):
        return _word(detail)
    if len(detail) > _MOST_FIELDS:
        return ""
    return " ".join(f"{name}={word}" for name, value in detail.items() if is_word(name) and (word := _word(value)))
