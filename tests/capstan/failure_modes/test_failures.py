"""The table of failure modes: its cases, its cells, and rows whose outcome follows from the design."""

import pytest

from capstan.failure_modes.losses import cases
from capstan.failure_modes.page import render_page
from capstan.failure_modes.table import Cell, Settings, cell_of
from capstan.failure_modes.trial import measure
from cluster.base.errors import UsageError

pytestmark = pytest.mark.slow


@pytest.mark.fast
def test_cases_are_the_control_and_every_single_and_double_loss():
    assert [len(case) for case in cases(3)] == [0] + 8 * [1] + 36 * [2]
    assert cases(3, ["disk+member", "member+disk", "nothing"]) == [("member", "disk"), ()]
    for masters, word in ((3, "fire"), (3, "node+node+node"), (1, "member+disk")):
        with pytest.raises(UsageError):
            cases(masters, [word])


@pytest.mark.fast
@pytest.mark.parametrize(
    ("outages", "cell", "times"),
    [
        ([], Cell("works"), ""),
        ([(101, 103)], Cell("works"), ""),
        ([(0, 2), (8, 15)], Cell("pauses", 0, 15), "for 15 s"),
        ([(4, 15)], Cell("pauses", 4, 15), "after 4 s, for 11 s"),
        ([(0.1, 100.2)], Cell("stops", 0.1, 0.2), "until the repair"),
        ([(4, 103)], Cell("stops", 4, 3), "after 4 s, until 3 s after repair"),
        ([(4, None)], Cell("lost", 4), "after 4 s"),
        ([(0, None)], Cell("lost", 0), "at once"),
    ],
)
def test_cells(outages, cell, times):
    assert (cell_of(outages, 100), cell.times) == (cell, times)


def outcomes(row):
    return " ".join(cell.outcome for cell in row.functions.values())


def test_a_standby_and_the_routes_take_as_long_as_their_leases():
    settings = Settings(lasting=70)
    row = measure(settings, ("scheduler", "node"))
    assert outcomes(row) == "works works pauses stops pauses pauses"
    assert 12 < row.functions["schedule"].back_after < 22
    assert 39 < row.functions["route"].back_after < 58, "the grace of 50 s, less a renewal or plus a period"
    assert '<td class="stops" data-function="heal">' in render_page(settings, [row])


@pytest.mark.fast
def test_without_a_majority_only_routes_work():
    assert outcomes(measure(Settings(lasting=5), ("member", "link"))) == "stops stops stops stops works stops"


def test_an_old_cache_does_not_pass_for_healing_after_the_only_disk_is_lost():
    assert measure(Settings(masters=1, lasting=10), ("disk",)).functions["heal"].outcome == "lost"
