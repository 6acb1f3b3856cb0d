"""The rate of evictions in a zone that is partly down."""

import pytest

from cluster.controllers.nodelifecycle.zones import Zones


@pytest.mark.parametrize(("size", "interval"), [(20, None), (50, None), (51, 100.0)])
def test_large_is_measured_by_the_zone(size, interval):
    zones = Zones()
    for zone in "abc":
        for number in range(size):
            zones.set_node(f"{zone}{number}", zone, ready=zone != "a" or number == 0)
    assert zones.interval("a", 10.0) == interval
