"""Schedules: how long messages take, decided by priorities of links instead of for each message alone.

Random latencies soon try every order of two messages, but never an order in which many messages of one link are late
together. So, after "A randomized scheduler with probabilistic guarantees of finding bugs" (Burckhardt, Kothari,
Musuvathi, Nagarakatti; ASPLOS 2010) and its form for messages (Ozkan, Majumdar, Niksic, Befrouei, Weissenbacher; OOPSLA
2018): every link has a random priority, and its messages are late as long as that is low. At `depth` - 1 random points
among the first `length` messages, the link of the message falls below all others.
"""

from random import Random
from typing import Protocol

from cluster.base.errors import UsageError
from cluster.faults.rules import Link

QUICK = 0.0002
"""Latency of the highest priority, in seconds."""
WINDOW = 0.04
"""How much longer the lowest priority takes, in seconds: many messages of the others, but less than a heartbeat's
timeout."""
LENGTH = 2000
"""Default number of messages among which the points are."""
DEEPEST = 100


class Schedule(Protocol):
    def latency(self, link: Link) -> float:
        """Of the message that is sent now on this link, in seconds."""


class PctSchedule:
    """`depth`: how many events have to happen in a certain order for the bug; 1 has no change point."""

    def __init__(self, depth: int, length: int, rng: Random) -> None:
        self._rng = rng
        self._priorities: dict[Link, float] = {}
        """From 0, the highest, to 1; over 1 after a fall."""
        points = sorted(rng.randrange(length) for _ in range(depth - 1))
        self._falls = dict.fromkeys(points)
        self._sent = 0
        self._fallen = 0

    def latency(self, link: Link) -> float:
        priority = self._priorities.get(link)
        if priority is None:
            priority = self._priorities[link] = self._rng.random()
        if self._sent in self._falls:
            self._fallen += 1
            priority = self._priorities[link] = 1.0 + self._fallen * 0.25
        self._sent += 1
        return QUICK + WINDOW * priority


def parse_schedule(text: str, seed: int) -> Schedule | None:
    """ "pct:3" or "pct:3:5000": depth, and the number of messages among which its points are. "" is None: random
    latencies."""
    if not text:
        return None
    name, *numbers = text.split(":")
    wrong = UsageError(
        f"there is no schedule {text!r}", remedy=f"pct:DEPTH or pct:DEPTH:MESSAGES, depth from 1 to {DEEPEST}: pct:3"
    )
    if name != "pct" or not 1 <= len(numbers) <= 2 or not all(part.isascii() and part.isdigit() for part in numbers):
        raise wrong
    depth, length = int(numbers[0]), int(numbers[1]) if len(numbers) == 2 else LENGTH
    if not 1 <= depth <= DEEPEST or length < depth:
        raise wrong
    return PctSchedule(depth, length, Random(f"{seed}/schedule"))
