"""Quantiles are values that were measured."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.base.quantiles import percentile, quantile


def test_percentiles_by_nearest_rank():
    values = [float(i) for i in range(1, 101)]
    assert [percentile(values, p) for p in (50, 95, 99, 100, 0.5)] == [50, 95, 99, 100, 1]
    assert percentile([7.0], 99) == 7.0
    assert percentile([1.0, 2.0], 50) == 1.0
    assert percentile([1.0, 2.0, 3.0], 99) == 3.0


@given(st.lists(st.floats(0, 100), min_size=1, max_size=50), st.floats(0.01, 1))
def test_a_quantile_is_one_of_the_values_and_that_many_are_not_above(values, share):
    values.sort()
    found = quantile(values, share)
    assert found in values
    assert sum(v <= found for v in values) >= share * len(values) - 1e-9


def test_the_highest_quantile_is_the_maximum():
    assert quantile([1.0, 2.0, 9.0], 1.0) == 9.0
    assert quantile([1.0, 2.0, 9.0], 0.5) == 2.0


def test_there_is_none_without_values():
    with pytest.raises(ValueError, match="no values"):
        percentile([], 50)
