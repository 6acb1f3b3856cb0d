"""A proxy whose Services and EndpointSlices come, change and go in any order, while clients connect."""

from __future__ import annotations

from collections import Counter
from itertools import count
from math import inf

from cluster.api.meta import labels_of
from cluster.labs.shells.proxy import ProxyShell
from cluster.labs.simulation import Simulation
from cluster.labs.trials.objects import Objects

SOURCE = "Kubernetes reference, virtual IPs and service proxies"
RULES = {
    "proxies-follow": ("Each port of a Service leads to the ready endpoints of its slices, each once", SOURCE),
    "only-ready-endpoints": ("A connection goes to an endpoint that is ready now", SOURCE),
    "even-shares": ("The endpoints of an address take turns", "the lab's text"),
    "clients-stick": ("With ClientIP affinity a client keeps its endpoint until it was away too long", SOURCE),
}
HOST, LABEL = "proxy-0", "kubernetes.io/service-name"
IPS = {"web": "10.96.0.1", "cart": "10.96.0.2"}
TARGETS = {"http": 8080, "admin": 9090}


class Proxy:
    """The Service cart has affinity."""

    def __init__(self, sim: Simulation) -> None:
        self.sim, self.affinity = sim, sim.parameters.get("affinity_seconds", 10_800)
        self.services, self.slices = Objects("Service", "default"), Objects("EndpointSlice", "default")
        self.rules: dict[str, list[str]] = {}
        self.counts = Counter({"refused": 0, "moved": 0, "most-endpoints": 0})
        self._last: dict[str, tuple[str, float]] = {}
        self._clients = (f"10.2.{number >> 8}.{number & 255}" for number in count(1))
        self.shell = sim.start(HOST, ProxyShell)
        self.shell.boot(sim.rng.getrandbits(32))

    def set_service(self, name: str, admin_port: int = 90) -> None:
        ports = [{"name": n, "port": port, "protocol": "TCP"} for n, port in (("http", 80), ("admin", admin_port))]
        affinity = "ClientIP" if name == "cart" else "None"
        self.services.put(name, spec={"clusterIP": IPS[name], "ports": ports, "sessionAffinity": affinity})
        self._deliver(self.services)

    def set_slice(self, name: str, ready: dict[int, bool]) -> None:
        endpoints = [
            {"addresses": [f"10.1.0.{number}"], "conditions": {"ready": state}, "nodeName": "worker-1"}
            for number, state in ready.items()
        ]
        ports = [{"name": n, "port": TARGETS[n], "protocol": "TCP"} for n in self.sim.rng.sample(list(TARGETS), 2)]
        self.slices.put(name, {"labels": {LABEL: name[:-2]}}, ports=ports, endpoints=endpoints)
        self._deliver(self.slices)

    def disturb(self) -> None:
        rng = self.sim.rng
        service = rng.choice(list(IPS))
        objects, name = (
            (self.services, service) if rng.random() < 0.3 else (self.slices, service + rng.choice(("-a", "-b")))
        )
        if name in objects.now and rng.random() < 0.3:
            objects.delete(name)
            self._deliver(objects)
        elif objects is self.services:
            self.set_service(name, rng.choice((90, 91)))
        else:
            self.set_slice(name, {number: rng.random() < 0.7 for number in rng.sample(range(1, 7), rng.randint(0, 3))})

    def _deliver(self, objects: Objects) -> None:
        type, obj = objects.event(objects.revision)
        self.sim.scene(f"the {objects.kind} {obj['metadata']['name']} is {type.lower()}")
        found, self.rules = self.shell.change(objects.kind, *objects.changes[-1]), {}
        for name, service in self.services.now.items():
            listed = [e for s in self.slices.now.values() if labels_of(s)[LABEL] == name for e in s["endpoints"]]
            ready = sorted({endpoint["addresses"][0] for endpoint in listed if endpoint["conditions"]["ready"]})
            self.counts["most-endpoints"] = max(self.counts["most-endpoints"], len(ready))
            for port in service["spec"]["ports"]:
                self.rules[f"{IPS[name]}:{port['port']}"] = [f"{ip}:{TARGETS[port['name']]}" for ip in ready]
        for address in self.rules | found:
            has, right = found.get(address, "no rule"), self.rules.get(address, "no rule")
            text = f"{HOST} has {has} for {address}, where Service and slices say {right}"
            self.sim.insist(has == right, "proxies-follow", text, f"connections to {address} go wrong")
        self._last = {address: last for address, last in self._last.items() if address in self.rules}

    def pick(self, address: str, clients: list[str]) -> list[str]:
        picked = self.shell.pick(address, clients, self.sim.now)
        for endpoint in picked:
            text = f"{HOST} sent a connection for {address} to {endpoint or None}; ready are {self.rules[address]}"
            self.sim.insist(endpoint in (self.rules[address] or [""]), "only-ready-endpoints", text, "a failed request")
        return picked

    def regular_client(self) -> None:
        address = f"{IPS['cart']}:80"
        picked = self.pick(address, ["10.3.0.1"])[0] if address in self.rules else ""
        before, since = self._last.pop(address, ("", -inf))
        self.counts["refused"] += not picked
        if picked:
            away, self._last[address] = self.sim.now - since, (picked, self.sim.now)
            self.counts["moved"] += before not in ("", picked)
            free = before not in self.rules[address] or away >= self.affinity
            text = f"{HOST} moved a client from {before} to {picked} {away:g} s after its last connection"
            self.sim.require(picked == before or free, "clients-stick", text, "its shopping cart is empty")

    def new_clients(self) -> None:
        """To all addresses in turn, which one counter for all of them does not serve evenly."""
        shares = {address: Counter(dict.fromkeys(endpoints, 0)) for address, endpoints in self.rules.items()}
        for address in list(shares) * 6:
            shares[address].update(self.pick(address, [next(self._clients)]))
        for address, counts in shares.items():
            text = f"{HOST} shared 6 connections to {address} as {dict(counts)}"
            self.sim.require(max(counts.values()) - min(counts.values()) <= 1, "even-shares", text, "one pod is slow")

    def returning_clients(self) -> None:
        """Those that had one endpoint come back when their affinity is over, so they are shared out anew."""
        address, clients = f"{IPS['cart']}:80", [next(self._clients) for _ in range(8)]
        picked = self.pick(address, clients)
        self.sim.run(self.affinity + 1)
        again = self.pick(address, [client for client, to in zip(clients, picked, strict=True) if to == picked[0]])
        text = f"{HOST} still keeps clients on {picked[0]} that were away for {self.affinity + 1} s"
        self.sim.require(again != [picked[0]] * len(again) or len(again) < 2, "clients-stick", text, "one pod is slow")


def proxy(sim: Simulation) -> None:
    node = Proxy(sim)
    for name in IPS:
        node.set_slice(f"{name}-a", {1: True, 2: True})
        node.set_service(name)
    node.new_clients()
    node.returning_clients()
    for _ in range(20):
        sim.run(node.affinity * sim.rng.choice((0.3, 0.9)))
        node.disturb()
        node.regular_client()
    sim.figures |= node.counts


TRIALS = {"proxy": proxy}
