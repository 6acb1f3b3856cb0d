"""The time of several faults is the union of their windows."""

import pytest

from capstan.checkers.fault_windows import merge_windows


@pytest.mark.parametrize(
    ("other", "union"),
    [((2, 3), [(1, 5)]), ((4, 7), [(1, 7)]), ((5, 7), [(1, 7)]), ((6, 7), [(1, 5), (6, 7)])],
    ids=["inside", "overlapping", "touching", "apart"],
)
def test_windows_are_merged(other, union):
    assert merge_windows([other, (1, 5)]) == union
