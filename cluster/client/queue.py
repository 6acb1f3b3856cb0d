"""A work queue of keys with backoff, as client-go's workqueue. It does not sleep: its owner calls `get`, then waits
until `next_time`. `now` is in seconds of any monotonic clock.

    Rule 1: a key that is added while it waits is still one key.
    Rule 2: a key that is added while a worker processes it is ready again after `done`.
    Rule 3: of several `add_after` for one key, the earliest time counts.
    Rule 4: a key that is on `hold` is not given out before that ends.
"""

from collections import OrderedDict
from heapq import heappop, heappush
from random import Random

from cluster.base.backoff import Backoff


class WorkQueue:
    """Ready keys come out in the order in which they became ready.

    `backoff_start`, `backoff_max`: seconds. After the n-th failure in a row a key waits for start * 2^(n-1), at most
    max, times a random factor in [0.5, 1)."""

    def __init__(self, rng: Random, *, backoff_start: float = 0.005, backoff_max: float = 60.0) -> None:
        self._rng = rng
        self._backoff = Backoff(backoff_start, backoff_max)
        self._ready: OrderedDict[str, None] = OrderedDict()
        """A plain dict finds its first key only by passing all that were removed before it."""
        self._working: dict[str, None] = {}
        self._dirty: dict[str, None] = {}
        self._failures: dict[str, int] = {}
        self._due: dict[str, float] = {}
        self._heap: list[tuple[float, int, str]] = []
        self._count = 0
        self._held: dict[str, float] = {}

    def __len__(self) -> int:
        """Keys that are ready or will be; those that are only being processed do not count."""
        waiting = sum(1 for key in self._due if key not in self._ready and key not in self._dirty)
        return len(self._ready) + len(self._dirty) + waiting

    def add(self, key: str) -> None:
        """Ready now, or as soon as its worker calls `done`."""
        if key in self._working:
            self._dirty[key] = None
        else:
            self._ready[key] = None

    def add_after(self, key: str, now: float, seconds: float) -> None:
        """Ready at `now + seconds`, if nothing makes it ready earlier."""
        if seconds <= 0:
            self.add(key)
            return
        due = now + seconds
        if due < self._due.get(key, float("inf")):
            self._due[key] = due
            self._count += 1
            heappush(self._heap, (due, self._count, key))

    def add_backoff(self, key: str, now: float) -> float:
        """After a failure: ready again later, twice as late after each failure in a row. Returns the seconds."""
        failures = self._failures[key] = self._failures.get(key, 0) + 1
        seconds = self._backoff.delay(failures) * self._rng.uniform(0.5, 1.0)
        self.add_after(key, now, seconds)
        return seconds

    def forget(self, key: str) -> None:
        """After a success: the next failure counts as the first."""
        self._failures.pop(key, None)

    def failures(self, key: str) -> int:
        """Failures in a row."""
        return self._failures.get(key, 0)

    def get(self, now: float) -> str | None:
        """The next ready key, or None; call `done` after it."""
        self._promote_due(now)
        while self._ready:
            key, _ = self._ready.popitem(last=False)
            if (left := self._held.get(key, now) - now) > 0:
                self.add_after(key, now, left)
                continue
            self._held.pop(key, None)
            self._working[key] = None
            return key
        return None

    def hold(self, key: str, until: float) -> None:
        self._held[key] = until

    def done(self, key: str) -> None:
        """The worker has finished, successfully or not."""
        self._working.pop(key, None)
        if key in self._dirty:
            del self._dirty[key]
            self._ready[key] = None

    def next_time(self, now: float) -> float | None:
        """When the next key is ready: `now` if one is, None if the queue is empty."""
        if self._ready:
            return now
        while self._heap and self._due.get(self._heap[0][2]) != self._heap[0][0]:
            heappop(self._heap)
        return max(now, self._heap[0][0]) if self._heap else None

    def working(self) -> list[str]:
        """Keys that are being processed."""
        return list(self._working)

    def clear(self) -> None:
        """Removes all keys, when the owner is no longer the leader."""
        for part in (self._ready, self._working, self._dirty, self._failures, self._due, self._held):
            part.clear()
        self._heap.clear()

    def _promote_due(self, now: float) -> None:
        while self._heap and self._heap[0][0] <= now:
            due, _, key = heappop(self._heap)
            if self._due.get(key) == due:  # else a later `add_after` was earlier, and this entry is stale
                del self._due[key]
                self.add(key)
