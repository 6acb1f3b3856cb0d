"""The address plan, and the pool of one node."""

from ipaddress import IPv4Network

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.base.errors import StatusError, UsageError
from cluster.config.addresses import machine_ip, pod_cidr, real_port, service_cidr
from nodes.network.ipam import Pool


def test_the_address_plan() -> None:
    assert machine_ip(77, "master-0") == "127.77.0.1"
    assert machine_ip(77, "worker-2") == "127.77.1.3"
    assert pod_cidr(77, "worker-2") == "127.77.18.0/24"
    assert service_cidr(77) == "127.77.240.0/20"


def test_no_two_of_five_thousand_workers_share_an_address_or_a_range() -> None:
    names = [f"worker-{i}" for i in range(5000)]
    assert len({machine_ip(77, name) for name in names}) == 5000
    ranges = {pod_cidr(77, name) for name in names}
    assert len(ranges) == 5000
    assert machine_ip(77, "worker-3750") == "127.93.182.0"
    assert pod_cidr(77, "worker-3750") == "127.93.182.0/24"
    services = IPv4Network(service_cidr(77))
    assert not any(IPv4Network(cidr).overlaps(services) for cidr in ranges)


def test_plans_of_up_to_a_full_octet_of_workers_stay_in_their_subnet() -> None:
    assert all(pod_cidr(5, f"worker-{i}").startswith("127.5.") for i in range(224))


@pytest.mark.parametrize("name", ["", "worker", "worker-", "worker--1", "node-1", "worker-x"])
def test_an_unknown_machine_is_refused(name: str) -> None:
    with pytest.raises(UsageError, match="not a machine"):
        machine_ip(77, name)


@pytest.mark.parametrize("name", ["master-249", "master-300", "worker-10000"])
def test_a_number_without_an_address_is_refused_with_the_highest_that_has_one(name: str) -> None:
    """127.S.0.250 is the balancer's."""
    with pytest.raises(UsageError, match=f"no address for {name}; {name[:6]}-0 to {name[:6]}-(248|9999)"):
        machine_ip(77, name)
    assert machine_ip(77, "master-248") == "127.77.0.249"
    assert machine_ip(77, "worker-3749") == "127.77.15.250"


def test_masters_have_the_last_ranges_for_pods() -> None:
    assert [pod_cidr(77, name) for name in ("master-0", "master-9")] == ["127.77.239.0/24", "127.77.230.0/24"]
    assert pod_cidr(77, "worker-199") == "127.77.215.0/24"


@pytest.mark.parametrize(
    ("port", "euid", "real"), [(80, 1000, 20080), (80, 0, 80), (1023, 1, 21023), (1024, 1, 1024), (8080, 1, 8080)]
)
def test_privileged_ports_are_mapped_unless_root(port: int, euid: int, real: int) -> None:
    assert real_port(port, 1024, euid) == real


def test_addresses_are_given_in_turn() -> None:
    pool = Pool("127.0.16.0/29", reuse_after=10)
    assert [pool.allocate(f"p{i}", 0) for i in range(3)] == ["127.0.16.1", "127.0.16.2", "127.0.16.3"]
    assert pool.release("p0", 1) == "127.0.16.1"
    assert pool.allocate("p3", 2) == "127.0.16.4"
    assert [pool.allocate(f"p{i}", 11) for i in (4, 5, 6)] == ["127.0.16.5", "127.0.16.6", "127.0.16.1"]
    assert pool.allocate("p6", 12) == "127.0.16.1", "the same owner keeps its address"


@pytest.mark.parametrize(("last", "host"), [("127.0.16.3", 4), ("127.0.16.6", 1), ("127.0.17.3", 1), ("torn", 1)])
def test_the_turn_goes_on_after_a_restart(last: str, host: int) -> None:
    pool = Pool("127.0.16.0/29")
    pool.resume_after(last)
    assert pool.allocate("a", 0) == f"127.0.16.{host}"


def test_released_addresses_are_used_if_no_other_is_free() -> None:
    pool = Pool("127.0.16.0/30", reuse_after=100)
    pool.allocate("a", 0)
    pool.allocate("b", 0)
    with pytest.raises(StatusError, match="no free address"):
        pool.allocate("c", 0)
    pool.release("b", 1)
    pool.release("a", 2)
    assert pool.allocate("c", 3) == "127.0.16.2"


def test_addresses_found_after_a_restart_are_restored() -> None:
    pool = Pool("127.0.16.0/24")
    assert pool.restore("a", "127.0.16.1")
    assert not pool.restore("b", "127.0.16.1"), "another has it"
    assert not pool.restore("b", "127.0.17.1"), "of another range"
    assert not pool.restore("b", "127.0.16.0"), "the network itself"
    assert pool.allocate("b", 0) == "127.0.16.2"
    assert pool.held() == {"a": "127.0.16.1", "b": "127.0.16.2"}


@given(st.lists(st.tuples(st.sampled_from(["take", "give", "restore"]), st.integers(0, 9), st.integers(1, 6))))
def test_no_address_has_two_owners_and_all_are_usable(steps: list[tuple[str, int, int]]) -> None:
    pool = Pool("127.0.16.0/29", reuse_after=3)
    for now, (what, owner, host) in enumerate(steps):
        if what == "take":
            full = len(pool.held()) == 6 and str(owner) not in pool.held()
            if full:
                with pytest.raises(StatusError):
                    pool.allocate(str(owner), now)
            else:
                pool.allocate(str(owner), now)
        elif what == "give":
            pool.release(str(owner), now)
        else:
            pool.restore(str(owner), f"127.0.16.{host}")
        held = list(pool.held().values())
        assert len(held) == len(set(held))
