"""This pytest plugin has the fixtures for tests on the two pod networks.

A test that uses `pod_network` runs on both, and one that uses `own_network` is for `private` alone. Either way a
private cluster runs in a network namespace of the test's own, in which a leaked packet fails the file's last test.
"""

from contextlib import nullcontext

import pytest

from cluster.config.address_plan import POD_NETWORKS, PRIVATE, AddressPlan


class PodNetwork:
    """`options` are those of `up`, and `outside` is the address at which pods see a client in the user's shell."""

    def __init__(self, name):
        from tests.subnets import SUBNET  # the import claims a subnet

        self.name, self.private = name, name == PRIVATE
        self.options = "--pod-network", name
        self.plan = AddressPlan(SUBNET, self.private)
        self.outside = self.plan.client_ip("") or "127.0.0.1"


def inside_own_network(is_wanted=True):
    if not is_wanted:
        return nullcontext()
    from cluster.proc.netns.support import unavailable
    from tests.proc.own_network import inside

    if why := unavailable():
        pytest.skip(why)
    return inside()


@pytest.fixture(scope="module")
def own_network(ordinary_account):
    """Yields the `OwnNetwork` in which the rest of the file runs."""
    with inside_own_network() as network:
        yield network


@pytest.fixture(scope="module", params=POD_NETWORKS)
def pod_network(request, ordinary_account):
    if request.param == PRIVATE:
        with inside_own_network():
            yield PodNetwork(PRIVATE)
    else:
        yield PodNetwork(request.param)
