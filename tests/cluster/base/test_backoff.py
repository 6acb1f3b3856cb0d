"""Waits between attempts: how they grow, where they end, and that each series begins again."""

from itertools import islice
from random import Random

from hypothesis import given
from hypothesis import strategies as st

from cluster.base.backoff import Backoff

KUBERNETES = Backoff(10.0, 300.0)


def test_the_documented_series():
    """Kubernetes: "exponential back-off delay (10s, 20s, 40s, ...), capped at five minutes"; the first is at once."""
    assert [KUBERNETES.delay(n) for n in range(8)] == [0, 10, 20, 40, 80, 160, 300, 300]


@given(st.integers(-3, 10**6), st.floats(0.001, 100), st.floats(1, 1000))
def test_it_grows_to_the_longest_and_never_past(failures, first, times):
    backoff = Backoff(first, first * times)
    assert 0 <= backoff.delay(failures) <= backoff.delay(failures + 1) <= backoff.longest


def test_each_series_starts_with_the_first_wait():
    backoff = Backoff(0.02, 0.05, factor=1.5)
    for _ in range(2):
        assert list(islice(backoff.delays(), 4)) == [0.02, 0.03, 0.045, 0.05]


def test_a_random_part_of_each_wait_from_the_given_generator():
    waits = list(islice(KUBERNETES.delays(Random(1)), 8))
    same = Random(1)
    assert waits == [KUBERNETES.delay(n) * same.uniform(0.5, 1.0) for n in range(1, 9)]
