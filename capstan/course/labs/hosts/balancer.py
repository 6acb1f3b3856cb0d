"""A student's balancer (lab 10) in the data path, where each connection's endpoint is chosen."""

import asyncio
from collections import Counter
from collections.abc import Mapping
from random import Random
from typing import Any

from capstan.course.labs.hosts.folders import Code
from capstan.course.labs.hosts.seam import Seam, SolutionStopped
from cluster.world.host import Bus
from nodes.proxy.balance import EndpointBalancer
from nodes.proxy.table import Endpoint, ForwardingRule, ServiceAddress

STOPPED = "proxy.stopped"
"""The kind of the message [boot, five lines] with which the data path stops a proxy."""
ROUNDING = 0.001


class StudentBalancer(EndpointBalancer):
    """Runs the code that a proxy has sent. After a mistake it refuses every connection, and stops that proxy."""

    def __init__(self, source: Mapping[str, Any], rng: Random, bus: Bus) -> None:
        super().__init__("round-robin", rng)
        now = asyncio.get_running_loop().time
        began, self._bus, self._boot = now(), bus, source["boot"]
        self._seam = Seam(Code(**source["code"]), source["proxy"], self._boot, lambda: now() - began, lambda _: None)
        self._affinity = self._seam.code.parameters.get("affinity_seconds", 0)
        self._student: Any = None
        self._shares: dict[ServiceAddress, Counter[Endpoint]] = {}
        """This counts how often each endpoint of a rule was chosen since the endpoints last changed."""

    def scheduler_of(self, rule: ForwardingRule) -> str:
        return self._seam.code.title

    def forget(self, key: ServiceAddress) -> None:
        super().forget(key)
        self._shares.pop(key, None)

    def pick(self, rule: ForwardingRule, client_ip: str, now: float) -> Endpoint | None:
        try:
            endpoint = self._seam.call(self._pick, rule, client_ip, now)
            self._judge(rule, client_ip, now, endpoint)
        except SolutionStopped as error:
            self._bus.send(self._seam.name, STOPPED, [self._boot, str(error)])  # each time, since a message may be lost
            return None
        return endpoint

    def _pick(self, rule: ForwardingRule, client_ip: str, now: float) -> Endpoint | None:
        if self._student is None:
            self._student = self._seam.load("proxy").EndpointBalancer("round-robin", Random(self._rng.getrandbits(32)))
        chosen = self._student.pick(rule, client_ip, now)
        return None if chosen is None else Endpoint(str(chosen.ip), int(chosen.port), str(chosen.node))

    def _judge(self, rule: ForwardingRule, client_ip: str, now: float, endpoint: Endpoint | None) -> None:
        key, seen = rule.key, f"connections through {self._seam.name} are refused"
        text = f"sends a connection for {key.ip}:{key.port} to {endpoint and endpoint.ip}"
        if endpoint not in (rule.endpoints or (None,)):
            self._seam.broken("only-ready-endpoints", f"{text}; ready are {[e.ip for e in rule.endpoints]}", seen)
        if self._shares.get(key, {}).keys() != set(rule.endpoints):
            self.forget(key)
            self._shares[key] = Counter(dict.fromkeys(rule.endpoints, 0))
        if endpoint is None:
            return
        self._last[key], shares = endpoint, self._shares[key]
        if rule.affinity_seconds:
            before, time = self._clients.get((key, client_ip), (endpoint, now))
            if before != endpoint and now - time < self._affinity - ROUNDING:
                self._seam.broken("clients-stick", f"{text}; {now - time:.1f} s ago that client had {before.ip}", seen)
            self._clients[key, client_ip] = (endpoint, now)
            return
        shares[endpoint] += 1
        if shares[endpoint] - min(shares.values()) > 2:
            counts = {each.ip: count for each, count in shares.items()}
            self._seam.broken("even-shares", f"has shared the connections for {key.ip}:{key.port} as {counts}", seen)
