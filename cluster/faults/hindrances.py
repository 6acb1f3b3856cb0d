"""Notes what the rules of faults have dropped, delayed or spoiled, in few records however long a fault lasts.

The first hit is noted at once. Later notes are also written by hits, so no timer runs for them.
"""

from collections.abc import Callable
from typing import Any, Literal, NamedTuple

HINDERED = "hindered"
"""The event of the journal. Its fields are those of `Hindrance`."""
SHORTEST, LONGEST = 0.5, 30.0
"""A note covers half of the time for which the hits have gone on, within these seconds."""
MAX_SERIES = 8192

How = Literal["dropped", "delayed", "stalled", "disk", "api"]
"""A message is "stalled" if it was dropped because the rule's cut has stopped its TCP connection."""


class Hindrance(NamedTuple):
    """The rule with the id `rule` has hit a message of `kind` from `src` to `dst`, and delayed it by `seconds`.

    For a disk both are its host, and for the API they are the client and the apiserver. `kind` is then the way of the
    fault. The note also stands for the hits of the next `covers` seconds. `hits` counts those since the note before."""

    rule: str
    how: How
    src: str
    dst: str
    kind: str
    seconds: float = 0.0
    hits: int = 1
    covers: float = SHORTEST


class _Series:
    def __init__(self, since: float) -> None:
        self.since = since
        self.covered_until = since
        self.hits = 0


class Hindrances:
    """The hits that one boot of one host has met."""

    def __init__(self, note: Callable[[str, dict[str, Any]], None], now: Callable[[], float]) -> None:
        self._note = note
        self._now = now
        self._series: dict[tuple[str, ...], _Series] = {}

    def add(self, rule: str, how: How, src: str, dst: str, kind: str, seconds: float = 0.0) -> None:
        key: tuple[str, ...] = (rule, how, src, dst, kind)
        now = self._now()
        series = self._series.get(key)
        if series is None:
            if len(self._series) >= MAX_SERIES:
                self._series.clear()
            series = self._series[key] = _Series(now)
        series.hits += 1
        if now < series.covered_until:
            return
        covers = min(max(SHORTEST, (now - series.since) / 2), LONGEST)
        hit = {"rule": rule, "how": how, "src": src, "dst": dst, "kind": kind}
        self._note(HINDERED, {**hit, "seconds": seconds, "hits": series.hits, "covers": covers})
        series.covered_until, series.hits = now + covers, 0
