"""When the machine counts as too busy, and what is noted of it."""

import pytest

from cluster.world.starvation import Period, Starvation

BUSY, CALM = (0.1, 1.2), (0.1, 0.2)
"""The seconds that the processes have run and waited in half a second."""


def notes_of(samples: list[tuple[float, float]]) -> list[tuple[float, Period]]:
    starvation = Starvation(0.0)
    periods = [(number / 2, starvation.observe(number / 2, *sample)) for number, sample in enumerate(samples, 1)]
    return [(time, period) for time, period in periods if period]


@pytest.mark.parametrize(
    "sample", [CALM, (1.0, 4.0), (0.001, 0.05), (0.0, 0.0)], ids=["calm", "own work", "hardly any work", "all paused"]
)
def test_these_are_no_starvation(sample: tuple[float, float]) -> None:
    assert notes_of([sample] * 40) == []


def test_starvation_begins_with_its_first_sample_and_ends_after_two_calm_seconds() -> None:
    notes = notes_of([CALM, BUSY, CALM, CALM, CALM, BUSY, *[CALM] * 9])
    assert notes == [(1.0, Period(0.5, 12.0, goes_on=True)), (5.0, Period(1.0, 12.0, goes_on=False))]


def test_a_long_starvation_is_noted_every_ten_seconds_without_a_gap() -> None:
    notes = notes_of([*[BUSY] * 21, *[(0.1, 3.0)] * 20])
    assert notes == [(0.5, Period(0.0, 12.0, True)), (10.5, Period(0.5, 12.0, True)), (20.5, Period(10.5, 30.0, True))]
