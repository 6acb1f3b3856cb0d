"""Some random tests of the store. For thousands: `python -m tests.store.proof --seeds 0:10000 --jobs 2`."""

from __future__ import annotations

from collections import Counter

import pytest

from tests.store.proof.plan import THEMES, draw
from tests.store.proof.random_run import run_seed


@pytest.mark.costly(seeds=2)
def test_all_checks_hold(seed: int) -> None:
    for number in range(4 * seed, 4 * seed + 4):
        run_seed(number)


def test_the_runs_cover_rare_events() -> None:
    """Checks mean little if these events do not occur often."""
    counts: Counter[str] = Counter()
    for seed in range(1000, 1012):
        counts.update(run_seed(seed).counts)
    for what, least in (
        ("calls ok", 1000),
        ("calls unknown", 20),
        ("elections", 30),
        ("snapshots installed", 4),
        ("membership changes", 8),
        ("keepalives", 20),
        ("compactions", 20),
        ("events watched", 500),
        ("watches broken", 12),
    ):
        assert counts[what] >= least, f"{what}: {counts[what]}"


def test_the_same_seed_gives_the_same_run() -> None:
    first, second = (run_seed(7) for _ in range(2))
    assert (first.counts, first.seconds, first.revision) == (second.counts, second.seconds, second.revision)


def test_every_theme_occurs_and_clocks_stay_within_bounds() -> None:
    plans = [draw(seed) for seed in range(200)]
    assert {plan.theme for plan in plans} == set(THEMES)
    for plan in plans:
        error = plan.options["lease_clock_error"]
        assert not error or plan.fastest <= 1 + error
    assert any(not plan.options["lease_clock_error"] and plan.fastest > 1.2 for plan in plans)
