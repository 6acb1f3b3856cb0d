"""Linux itself passes the checks that test_traffic.py makes of the data path."""

from contextlib import closing

import pytest

from cluster.proc.netns import support
from tests.proc import silent_peers

pytestmark = [pytest.mark.proc, pytest.mark.skipif(not silent_peers.IP, reason="no ip (Debian: iproute2)")]


@pytest.mark.parametrize(
    "check", [silent_peers.check_a_cut, silent_peers.check_a_cut_of_the_way_back, silent_peers.check_a_power_cut]
)
def test_between_two_plain_namespaces(check):
    if why := support.unavailable():
        pytest.skip(why)
    with closing(silent_peers.PlainLink()) as link:
        check(link)
