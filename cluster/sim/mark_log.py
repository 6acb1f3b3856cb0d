"""Keeps the marks of one simulated run: the rare states that its components have reached."""

from collections import Counter

from cluster.world.host import Address

RESOLUTION = 0.1
"""A mark that comes again within this many seconds gets no time of its own, which bounds the memory of a long run."""


class MarkLog:
    """Counts marks, and remembers when they came and in which order on each host."""

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()
        self.times: dict[str, list[float]] = {}
        self.successions: dict[tuple[str, str], None] = {}
        """The pairs of marks that have followed each other on one host, over all of its boots."""
        self._latest: dict[Address, str] = {}

    def add(self, time: float, host: Address, name: str) -> None:
        self.counts[name] += 1
        times = self.times.setdefault(name, [])
        if not times or time >= times[-1] + RESOLUTION:
            times.append(time)
        if host in self._latest:
            self.successions[self._latest[host], name] = None
        self._latest[host] = name
