"""Chooses the endpoint of a new connection: by a scheduler, or the one that the client had before."""

from collections import Counter, OrderedDict
from random import Random
from zlib import crc32

from cluster.api.validation.own_metadata import LEAST_CONNECTIONS, SCHEDULERS
from cluster.base.errors import UsageError
from nodes.proxy.table import Endpoint, ForwardingRule, ServiceAddress

MODES = SCHEDULERS
REMEMBERED = 65_536
"""Most clients whose endpoint is remembered, over all rules. The least recent one is forgotten first."""


class EndpointBalancer:
    def __init__(self, mode: str, rng: Random) -> None:
        if mode not in MODES:
            raise UsageError(f"unknown mode {mode!r}", place="proxy", remedy=f"one of {', '.join(MODES)}")
        self._mode = mode
        self._rng = rng
        self._last: dict[ServiceAddress, Endpoint] = {}
        self._open: Counter[tuple[ServiceAddress, Endpoint]] = Counter()
        self._clients: OrderedDict[tuple[ServiceAddress, str], tuple[Endpoint, float]] = OrderedDict()

    def pick(self, rule: ForwardingRule, client_ip: str, now: float) -> Endpoint | None:
        """None if the rule has no endpoint. With affinity the client's last endpoint, if it still exists and the
        client's last connection is not older than the rule's time."""
        endpoint = self._remembered(rule, client_ip, now)
        if endpoint is None and rule.endpoints:
            endpoint = self._last[rule.key] = self._choose(rule, client_ip)
        if endpoint is not None and rule.affinity_seconds:
            self._clients[rule.key, client_ip] = (endpoint, now)
            self._clients.move_to_end((rule.key, client_ip))
            if len(self._clients) > REMEMBERED:
                self._clients.popitem(last=False)
        return endpoint

    def peek(self, rule: ForwardingRule, client_ip: str, now: float) -> Endpoint | None:
        """What `pick` may return, without remembering it."""
        return self._remembered(rule, client_ip, now) or (self._choose(rule, client_ip) if rule.endpoints else None)

    def count_open(self, key: ServiceAddress, endpoint: Endpoint, change: int) -> None:
        """A connection was opened (1) or closed (-1)."""
        self._open[key, endpoint] += change
        if not self._open[key, endpoint]:
            del self._open[key, endpoint]

    def scheduler_of(self, rule: ForwardingRule) -> str:
        return rule.scheduler if rule.scheduler in MODES else self._mode

    def forget(self, key: ServiceAddress) -> None:
        """The rule was removed."""
        self._last.pop(key, None)
        for client in [client for client in self._clients if client[0] == key]:
            del self._clients[client]

    def _remembered(self, rule: ForwardingRule, client_ip: str, now: float) -> Endpoint | None:
        if not rule.affinity_seconds:
            return None
        endpoint, last_used = self._clients.get((rule.key, client_ip), (None, 0.0))
        return endpoint if endpoint in rule.endpoints and now - last_used <= rule.affinity_seconds else None

    def _choose(self, rule: ForwardingRule, client_ip: str) -> Endpoint:
        scheduler, endpoints = self.scheduler_of(rule), rule.endpoints
        if scheduler == "random":
            return self._rng.choice(endpoints)
        if scheduler in ("sh", "dh"):
            return endpoints[crc32((client_ip if scheduler == "sh" else rule.key.ip).encode()) % len(endpoints)]
        if scheduler in LEAST_CONNECTIONS:
            fewest = min(self._open[rule.key, e] for e in endpoints)
            endpoints = tuple(e for e in endpoints if self._open[rule.key, e] == fewest)
        # In the order of addresses and not of positions, so that the order stays when endpoints come and go.
        last = self._last.get(rule.key)
        return next((e for e in endpoints if last is None or e > last), endpoints[0])
