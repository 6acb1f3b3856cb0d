"""The time of several faults is the union of their windows."""

import pytest

from capstan.checkers.fault_windows import counted_windows, merge_windows
from tests.capstan.checkers.runs import run, strike


@pytest.mark.parametrize(
    ("other", "union"),
    [((2, 3), [(1, 5)]), ((4, 7), [(1, 7)]), ((5, 7), [(1, 7)]), ((6, 7), [(1, 5), (6, 7)])],
    ids=["inside", "overlapping", "touching", "apart"],
)
def test_windows_are_merged(other, union):
    assert merge_windows([other, (1, 5)]) == union


@pytest.mark.parametrize(("action", "end"), [("loseUnsynced", 15), ("poweroff", 10)])
def test_the_power_cut_that_ends_a_lie_of_disks_is_part_of_the_fault(action, end):
    case = run(strikes=[strike(action, 2, 15, "store-0", healing=5)])
    assert counted_windows(case, "fault") == [(2, end)]
