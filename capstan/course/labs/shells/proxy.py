"""This shell keeps the rules that a table sets, and gives them to a balancer. Both are like those in nodes/proxy."""

from random import Random
from typing import Any

from capstan.course.labs.shells import Object, Shell


class ProxyShell(Shell):
    def boot(self, seed: int) -> None:
        module = self.load("proxy")
        self._table = module.ServiceTable("worker-0", "10.0.1.0")
        self._balancer = module.EndpointBalancer("round-robin", Random(seed))
        self._rules: dict[str, Any] = {}

    def change(self, kind: str, old: Object | None, new: Object | None) -> dict[str, list[str]]:
        """Reports an event to the table, and returns the endpoints of all rules by their addresses."""
        changes = (self._table.service if kind == "Service" else self._table.slice)(old, new)
        for key in changes.removed:
            self._rules.pop(_key(key), None)
        self._rules |= {_key(key): rule for key, rule in changes.set.items()}
        return {address: sorted(map(_address, rule.endpoints)) for address, rule in self._rules.items()}

    def labels(self) -> dict[str, list[str]]:
        """Returns for each address what else its rule says: its key, Service, port name and its endpoints' nodes."""
        return {
            address: [_key(rule.key), str(rule.service), str(rule.port_name)]
            + [f"{_address(endpoint)} on {endpoint.node}" for endpoint in rule.endpoints]
            for address, rule in self._rules.items()
        }

    def pick(self, address: str, clients: list[str], now: float) -> list[str]:
        return [_address(self._balancer.pick(self._rules[address], client, now)) for client in clients]


def _address(place: Any) -> str:
    return f"{place.ip}:{place.port}" if place else ""


def _key(key: Any) -> str:
    return f"{_address(key)}/{key.protocol}"
