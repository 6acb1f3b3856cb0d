"""Which seeds: "1000" or "500:1500", and which of them are run twice."""

from random import Random

from cluster.base.errors import UsageError

MOST = 100_000_000
_END = 2**63
"""A record holds a seed in 64 bits with a sign."""
SHARE = 0.02
"""Of all seeds, run twice."""
LEAST = 3


def parse(text: str, first: int = 0) -> range:
    """ "N": so many from `first` on; "A:B": from A up to B - 1. UsageError for anything else."""
    left, colon, right = text.partition(":")
    try:
        numbers = [int(part) for part in ((left, right) if colon else (left,))]
    except ValueError:
        numbers = []
    if not numbers or any(n < 0 for n in numbers):
        raise UsageError(f"seeds {text!r} are not a number", place="--seeds", remedy="1000, or 500:1500 (up to 1499)")
    seeds = range(numbers[0], numbers[1]) if colon else range(first, first + numbers[0])
    if not seeds:
        raise UsageError(f"seeds {text!r} are none", place="--seeds", remedy="1000, or 500:1500 (up to 1499)")
    if (count := seeds.stop - seeds.start) > MOST:  # `len` overflows
        raise UsageError(f"{count} seeds are too many", place="--seeds", remedy=f"at most {MOST}")
    if seeds.stop > _END:
        raise UsageError(f"the seed {seeds.stop - 1} is too large", place="--seeds", remedy="at most 18 digits")
    return seeds


def sample(seeds: range, share: float = SHARE) -> frozenset[int]:
    """Those that are run twice: a share of them, at least three (or all), the same ones for the same seeds."""
    if share <= 0:
        return frozenset()
    count = min(len(seeds), max(LEAST, round(len(seeds) * share)))
    return frozenset(Random(f"{seeds.start}:{seeds.stop}/twice").sample(seeds, count))
