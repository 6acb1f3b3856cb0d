"""How long to wait before the next attempt: longer after each failure, up to a limit."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count
from random import Random


@dataclass(frozen=True, slots=True)
class Backoff:
    """`first` and `longest`: seconds. After each failure the wait is `factor` times as long as before."""

    first: float
    longest: float
    factor: float = 2.0

    def delay(self, failures: int) -> float:
        """Seconds to wait after so many failures in a row; none after none."""
        if failures <= 0:
            return 0.0
        # Far beyond any limit; a larger exponent would overflow.
        return min(self.first * self.factor ** min(failures - 1, 64), self.longest)

    def delays(self, rng: Random | None = None) -> Iterator[float]:
        """The waits of one series of failures, one after the other. With `rng` each is a random part of it, at least
        half: clients that failed together shall not come back together."""
        for failures in count(1):
            yield self.delay(failures) * (1.0 if rng is None else rng.uniform(0.5, 1.0))
