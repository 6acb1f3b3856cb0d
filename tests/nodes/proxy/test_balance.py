"""Choosing endpoints."""

from collections import Counter
from random import Random

import pytest

from cluster.base.errors import UsageError
from nodes.proxy.balance import EndpointBalancer
from nodes.proxy.table import Endpoint, ForwardingRule, ServiceAddress

KEY = ServiceAddress("127.7.240.1", 80, "TCP")


def rule(*ips: str, affinity: int = 0) -> ForwardingRule:
    return ForwardingRule(KEY, "default/web", "http", tuple(Endpoint(ip, 8080, "") for ip in sorted(ips)), affinity)


def picked(balancer: EndpointBalancer, rule: ForwardingRule, client: str = "c", now: float = 0.0) -> str:
    endpoint = balancer.pick(rule, client, now)
    assert endpoint is not None
    return endpoint.ip


def test_round_robin_with_endpoints_that_come_and_go() -> None:
    balancer = EndpointBalancer("round-robin", Random(1))
    assert [picked(balancer, rule("a", "b", "c")) for _ in range(4)] == ["a", "b", "c", "a"]
    assert picked(balancer, rule("a", "c")) == "c"
    assert picked(balancer, rule("a", "c")) == "a"


def test_random_choice_is_fair_and_repeatable() -> None:
    balancer, again = EndpointBalancer("random", Random(7)), EndpointBalancer("random", Random(7))
    draws = [picked(balancer, rule("a", "b", "c")) for _ in range(3000)]
    assert all(900 < count < 1100 for count in Counter(draws).values())
    assert draws == [picked(again, rule("a", "b", "c")) for _ in range(3000)]


def test_a_rule_without_endpoints() -> None:
    assert EndpointBalancer("random", Random(1)).pick(rule(), "c", 0) is None


def test_session_affinity_until_its_timeout() -> None:
    balancer = EndpointBalancer("round-robin", Random(1))
    sticky = rule("a", "b", affinity=10)
    assert [picked(balancer, sticky, "x", now) for now in (0, 9, 18)] == ["a", "a", "a"]
    assert picked(balancer, sticky, "y", 18) == "b"
    assert picked(balancer, sticky, "y", 19) == "b"
    balancer.pick(sticky, "z", 20)
    assert picked(balancer, sticky, "x", 28.1) == "b", "ten seconds after its last connection"


def test_affinity_ends_with_the_endpoint_and_with_the_rule() -> None:
    balancer = EndpointBalancer("round-robin", Random(1))
    assert picked(balancer, rule("a", "b", affinity=10), "x") == "a"
    assert picked(balancer, rule("b", affinity=10), "x") == "b"
    assert picked(balancer, rule("a", "b", affinity=10), "x") == "b"
    balancer.forget(KEY)
    assert picked(balancer, rule("a", "b", affinity=10), "x") == "a"


def test_an_unknown_mode_is_refused() -> None:
    with pytest.raises(UsageError, match="random, round-robin"):
        EndpointBalancer("least", Random(1))
