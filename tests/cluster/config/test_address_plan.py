"""The addresses of the private pod network: each stands for one on loopback, and no two ranges overlap."""

from ipaddress import IPv4Address, IPv4Network
from itertools import combinations
from random import Random

import pytest

from cluster.base.errors import UsageError
from cluster.config import address_plan, addresses
from cluster.config.address_plan import PRIVATE_RANGES, ROUTER, USERS_MACHINE, AddressPlan, is_private


def most_workers(plan):
    return address_plan.MOST_WORKERS_OF_MEMBER if plan.member else address_plan.MOST_WORKERS


def machines(plan):
    return ["balancer", *(f"master-{i}" for i in range(7)), *(f"worker-{i}" for i in range(most_workers(plan)))]


def ranges(plan):
    pods = (plan.pod_cidr(f"worker-{i}") for i in range(most_workers(plan)))
    of_machines = {IPv4Network(f"{plan.machine_ip(each)}/24", strict=False) for each in machines(plan)}
    return [*map(IPv4Network, (*pods, plan.service_cidr, plan.load_balancer_cidr)), *of_machines]


@pytest.fixture(params=[False, True], ids=["cluster", "member"])
def plan(request, seed):
    return AddressPlan(Random(seed).randint(1, 254), private=True, member=request.param)


def test_private_means_in_the_private_ranges():
    networks = list(map(IPv4Network, PRIVATE_RANGES))
    for ip in (f"{first}.{second}.255.1" for first in (9, 10, 110, 127) for second in range(256)):
        assert is_private(ip) == any(IPv4Address(ip) in each for each in networks), ip
    assert not any(map(is_private, ("", "None", "10.244.0", "10.244.0.1.example", "::1", "10.244.0.1:80")))


def test_a_usual_cluster_has_the_usual_ranges():
    plan = AddressPlan(77, private=True)
    assert (plan.pod_cidr("worker-2"), plan.service_cidr, plan.dns_ip) == (
        "10.244.2.0/24",
        "10.96.0.0/12",
        "10.96.0.10",
    )
    assert (plan.machine_ip("worker-0"), plan.client_ip("")) == ("10.240.1.1", USERS_MACHINE)


def test_on_loopback_nothing_is_translated():
    plan = AddressPlan(77)
    assert plan.machine_ip("worker-3") == addresses.machine_ip(77, "worker-3")
    assert (plan.pod_cidr("worker-3"), plan.dns_ip) == (addresses.pod_cidr(77, "worker-3"), addresses.dns_ip(77))
    assert (plan.client_ip(""), plan.as_shell_reaches("10.240.1.1")) == ("", "10.240.1.1")


def test_the_ranges_of_a_cluster_are_private_and_apart(plan):
    found = ranges(plan)
    assert all(is_private(str(each[0])) and is_private(str(each[-1])) for each in found)
    assert [pair for pair in combinations(found, 2) if pair[0].overlaps(pair[1])] == []
    assert {ROUTER, USERS_MACHINE}.isdisjoint(map(plan.machine_ip, machines(plan)))


def test_the_members_of_a_federation_are_apart_from_each_other_and_from_their_hub(seed):
    hub = Random(seed).randint(1, 254)
    members = (AddressPlan(subnet, True, True) for subnet in range(1, 255) if subnet != hub)
    found = sorted(each for plan in (AddressPlan(hub, True), *members) for each in ranges(plan))
    assert [(one, other) for one, other in zip(found, found[1:], strict=False) if one.overlaps(other)] == []


def test_a_machine_and_its_twin_stand_for_each_other(plan):
    for machine in machines(plan):
        ip, twin = plan.machine_ip(machine), addresses.machine_ip(plan.subnet, machine)
        assert (plan.as_shell_reaches(ip), plan.inside(twin)) == (twin, ip)
        assert (plan.is_of_machine(ip), plan.is_exposed(ip)) == (True, machine.startswith("worker-"))


def test_any_address_shows_its_plan_and_only_load_balancers_are_exposed(plan, seed):
    rng = Random(seed)
    for cidr in (plan.pod_cidr(f"worker-{rng.randrange(24)}"), plan.service_cidr, plan.load_balancer_cidr):
        network = IPv4Network(cidr)
        for ip in map(str, (network[1], network[-2], network[rng.randrange(network.num_addresses)])):
            assert AddressPlan.around(ip) == (plan if plan.member else AddressPlan(1, True))
            assert (plan.is_of_machine(ip), plan.is_exposed(ip)) == (False, cidr == plan.load_balancer_cidr)


def test_a_twin_is_never_off_loopback(plan, seed):
    """The data path dials twins on the machine's own network."""
    rng = Random(seed)
    for network in map(IPv4Network, PRIVATE_RANGES):
        for _ in range(300):
            twin = address_plan.to_loopback(str(network[rng.randrange(network.num_addresses)]), plan.subnet)
            assert not twin or IPv4Address(twin).is_loopback


@pytest.mark.parametrize("server", ["127.0.0.1", "127.0.0.53", "127.0.1.1"])
def test_pods_reach_the_machines_servers_at_addresses_that_lead_back(plan, server):
    ip, _, port = plan.as_pods_reach(f"{server}:53").partition(":")
    assert (address_plan.is_users_machine(ip), address_plan.to_loopback(ip, plan.subnet), port) == (True, server, "53")
    assert plan.as_pods_reach("192.0.2.1") == "192.0.2.1"


def test_one_worker_too_many_is_refused(plan):
    with pytest.raises(UsageError, match=f"no private address for worker-{most_workers(plan)}"):
        plan.machine_ip(f"worker-{most_workers(plan)}")
