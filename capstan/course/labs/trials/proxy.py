"""The Services and EndpointSlices of a proxy come, change and go in any order, while clients connect."""

from collections import Counter
from itertools import count
from math import inf

from capstan.course.labs.shells import Object
from capstan.course.labs.shells.proxy import ProxyShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.objects import Objects
from capstan.course.labs.trials.variety import in_several_clusters, some
from capstan.course.labs.trials.words import counted, listed
from cluster.api.meta import labels_of, name_of

SOURCE = "Kubernetes reference, virtual IPs and service proxies"
RULES = {
    "proxies-follow": ("Each port of a Service leads to the ready endpoints of its slices, each once", SOURCE),
    "only-ready-endpoints": ("A connection goes to an endpoint that is ready now", SOURCE),
    "even-shares": ("The endpoints of a rule take turns", "the lab's text"),
    "clients-stick": ("With ClientIP affinity a client keeps its endpoint until it was away too long", SOURCE),
}
HOST, LABEL = "proxy-0", "kubernetes.io/service-name"
IPS = {"web": "10.96.0.1", "cart": "10.96.0.2"}
TARGETS = {"http": 8080, "admin": 9090}
UNEVEN_LOAD = "one pod gets a connection that was due to another"
SESSION_LOST = "a client loses the session that it had on its pod"
_STUCK = "a client stays with its pod after its affinity has ended"
_CART = f"{IPS['cart']}:80/TCP"
_SERVICES = ("web", "web-admin", "cart")
_PORTS = {"dns": (53, "UDP"), "dns-tcp": (53, "TCP"), "http": (80, "TCP"), "": (443, "TCP")}
_CLIENTS = ("10.3.0.1", "10.3.0.10", "10.3.0.11", "10.3.1.1")


def _address(service: Object, port: Object) -> str:
    return f"{service['spec']['clusterIP']}:{port['port']}/{port['protocol']}"


def _rule_text(endpoints: list[str] | None) -> str:
    return "no rule" if endpoints is None else counted("endpoint", endpoints)


def _fields_text(fields: list[str]) -> str:
    key, service, port_name, *endpoints = fields
    return f"the key {key}, the Service {service}, the port name {port_name!r} and {_rule_text(endpoints)}"


class Proxy:
    """This cluster has two Services, of which cart has affinity, so that a student can predict the figures of a run."""

    def __init__(self, sim: Simulation) -> None:
        self.sim, self.affinity = sim, sim.parameters.get("affinity_seconds", 10_800)
        self.services, self.slices = Objects("Service", "default"), Objects("EndpointSlice", "default")
        self.rules: dict[str, list[str]] = {}
        self.counts = Counter({"refused": 0, "moved": 0, "most-endpoints": 0})
        self._last: dict[str, tuple[str, float]] = {}
        self._disputed: set[str] = set()
        """The rules of these addresses have an endpoint for which the slices name different nodes."""
        self._clients = (f"10.2.{number >> 8}.{number & 255}" for number in count(1))
        self.shell = sim.start(HOST, ProxyShell)
        self.shell.boot(sim.rng.getrandbits(32))

    def set_service(self, name: str, admin_port: int = 90) -> None:
        ports = [{"name": n, "port": port, "protocol": "TCP"} for n, port in (("http", 80), ("admin", admin_port))]
        affinity = "ClientIP" if name == "cart" else "None"
        self.services.put(name, spec={"clusterIP": IPS[name], "ports": ports, "sessionAffinity": affinity})
        self._deliver(self.services)

    def set_slice(self, name: str, ready: dict[int, bool], service: str = "") -> None:
        endpoints = [
            {"addresses": [f"10.1.0.{number}"], "conditions": {"ready": state}, "nodeName": "worker-1"}
            for number, state in ready.items()
        ]
        ports = [{"name": n, "port": TARGETS[n], "protocol": "TCP"} for n in self.sim.rng.sample(list(TARGETS), 2)]
        self.slices.put(name, {"labels": {LABEL: service or name[:-2]}}, ports=ports, endpoints=endpoints)
        self._deliver(self.slices)

    def disturb(self) -> None:
        rng = self.sim.rng
        service = rng.choice(list(IPS))
        objects, name = (
            (self.services, service) if rng.random() < 0.3 else (self.slices, service + rng.choice(("-a", "-b")))
        )
        if name in objects.now and rng.random() < 0.3:
            self.delete(objects, name)
        elif objects is self.services:
            self.set_service(name, rng.choice((90, 91)))
        else:
            self.set_slice(name, {number: rng.random() < 0.7 for number in rng.sample(range(1, 7), rng.randint(0, 3))})

    def delete(self, objects: Objects, name: str) -> None:
        objects.delete(name)
        self._deliver(objects)

    def _deliver(self, objects: Objects) -> None:
        type, obj = objects.event(objects.revision)
        self.sim.scene(f"the {objects.kind} {obj['metadata']['name']} is {type.lower()}")
        found, self.rules = self.shell.change(objects.kind, *objects.changes[-1]), {}
        self._disputed.clear()
        for name, service in self.services.now.items():
            for port in service["spec"]["ports"]:
                address, ready = _address(service, port), self._ready(name, port["name"])
                self.rules[address] = sorted(ready)
                if any(len(nodes) > 1 for nodes in ready.values()):
                    self._disputed.add(address)
                self.counts["most-endpoints"] = max(self.counts["most-endpoints"], len(ready))
        for address in self.rules | found:
            self._judge_rule(address, found.get(address), self.rules.get(address))
        self._last = {address: last for address, last in self._last.items() if address in self.rules}

    def _judge_rule(self, address: str, has: list[str] | None, right: list[str] | None) -> None:
        if has and address in self._disputed:
            has = sorted(set(has))
        misroutes = right is not None and not set(has or ()) <= set(right)
        text = f"{HOST} has {_rule_text(has)} for {address}, where Service and slices say {_rule_text(right)}"
        self.sim.insist(has == right, "proxies-follow", text, f"connections to {address} go wrong", unsafe=misroutes)

    def _ready(self, service: str, port_name: str) -> dict[str, set[str]]:
        """Returns the ready endpoints of a port, each with the nodes that the slices name for it."""
        entries = (
            (f"{endpoint['addresses'][0]}:{port['port']}", endpoint["nodeName"])
            for obj in self.slices.now.values()
            if labels_of(obj)[LABEL] == service
            for port in obj["ports"]
            if port["name"] == port_name
            for endpoint in obj["endpoints"]
            if endpoint["conditions"]["ready"]
        )
        ready: dict[str, set[str]] = {}
        for place, node in entries:
            ready.setdefault(place, set()).add(node)
        return ready

    def pick(self, address: str, clients: list[str]) -> list[str]:
        picked = self.shell.pick(address, clients, self.sim.now)
        choice = counted("ready endpoint", self.rules[address])
        for endpoint in picked:
            text = f"{HOST} sent a connection for {address} to {endpoint or 'no endpoint'}, but it has {choice}"
            ready = endpoint in (self.rules[address] or [""])
            self.sim.insist(ready, "only-ready-endpoints", text, "a failed request")
        return picked

    def regular_client(self) -> None:
        address = _CART
        picked = self.pick(address, ["10.3.0.1"])[0] if address in self.rules else ""
        before, since = self._last.pop(address, ("", -inf))
        self.counts["refused"] += not picked
        if picked:
            away, self._last[address] = self.sim.now - since, (picked, self.sim.now)
            self.counts["moved"] += before not in ("", picked)
            free = before not in self.rules[address] or away >= self.affinity
            text = f"{HOST} moved a client from {before} to {picked} {away:g} s after its last connection"
            self.sim.require(picked == before or free, "clients-stick", text, SESSION_LOST)

    def new_clients(self) -> None:
        """Connects new clients to all addresses in turn, which one counter for all of them does not serve evenly."""
        shares = {address: Counter(dict.fromkeys(endpoints, 0)) for address, endpoints in self.rules.items()}
        for address in list(shares) * 6:
            shares[address].update(self.pick(address, [next(self._clients)]))
        for address, counts in shares.items():
            parts = listed(f"{number} went to {endpoint}" for endpoint, number in counts.items())
            text = f"{HOST} shared 6 connections to {address} unevenly: {parts}"
            self.sim.require(max(counts.values()) - min(counts.values()) <= 1, "even-shares", text, UNEVEN_LOAD)

    def returning_clients(self) -> None:
        """The clients of one endpoint come back when their affinity is over, so they are shared out anew."""
        address, clients = _CART, [next(self._clients) for _ in range(8)]
        picked = self.pick(address, clients)
        self.sim.run(self.affinity + 1)
        again = self.pick(address, [client for client, to in zip(clients, picked, strict=True) if to == picked[0]])
        text = f"{HOST} still keeps clients on {picked[0]} that were away for {self.affinity + 1} s"
        self.sim.require(again != [picked[0]] * len(again) or len(again) < 2, "clients-stick", text, _STUCK)


class VariedProxy(Proxy):
    """Services and slices have all shapes, and clients connect to all addresses.

    Where the text leaves a choice, any endpoint is right: for a client whose endpoint has left the rule and come back,
    and for the first turn after a change of the rule. Each connection that affinity decided may use up one turn.
    """

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        self._owners: dict[str, Object] = {}
        self._labels: dict[str, list[str]] = {}
        self._turns: dict[str, list[str]] = {}
        """This holds each address's endpoints that have had their turn, in order."""
        self._changed: set[str] = set()
        """For these addresses a balancer may still finish a round that it began before the last change of the rule."""
        self._spare_turns: Counter[str] = Counter()
        """So many turns may be left of a round in which an endpoint had a turn for each of its nodes."""
        self._interrupted: dict[str, tuple[list[str], int]] = {}
        """This holds the order of the next turns, and how many connections affinity has decided since the last one."""
        self._visits: dict[tuple[str, str], tuple[str, float]] = {}
        """This holds the endpoint and the time of each client's last connection to an address."""
        self._free: set[tuple[str, str]] = set()
        """Since these visits, the endpoint has left the rule or its node, or the rule has been without affinity."""
        self._without_affinity: set[tuple[str, str]] = set()
        """These visits were made without affinity, so a balancer may or may not have remembered them."""
        self._port_names = sim.rng.choice(([""], ["http"], ["dns", "dns-tcp"], ["dns", "dns-tcp", "http"]))

    def change_service(self, name: str) -> None:
        rng, old = self.sim.rng, self.services.now.get(name)
        names = rng.sample(self._port_names, len(self._port_names))
        names = names[: rng.randrange(len(names))] if rng.random() < 0.25 else names
        shift = 1000 * (rng.random() < 0.15)
        ports = [{"name": n, "port": _PORTS[n][0] + shift, "protocol": _PORTS[n][1], "targetPort": 7000} for n in names]
        ip = old["spec"]["clusterIP"] if old and rng.random() < 0.9 else f"10.96.0.{self.services.revision + 1}"
        spec: Object = {"type": "ClusterIP", "clusterIP": ip, "ports": ports, "sessionAffinity": "None"}
        if rng.random() < 0.6:
            config = {"clientIP": {"timeoutSeconds": self.affinity}}
            spec |= {"sessionAffinity": "ClientIP", "sessionAffinityConfig": config}
        elif self._sticky(old):
            self.sim.run(0.5)  # no client has connected at the very moment at which the affinity ends
        self.services.put(name, spec=spec)
        self._deliver(self.services)

    def change_slice(self, name: str, service: str) -> None:
        """Pods of a newer version listen at other ports, and may have the addresses of the older ones."""
        rng = self.sim.rng
        version, names = int(rng.random() < 0.25), rng.sample(list(enumerate(self._port_names)), len(self._port_names))
        ports = [{"name": n, "port": 8080 + 10 * version + at, "protocol": _PORTS[n][1]} for at, n in names]
        subnet = rng.choice((0, version))
        endpoints = []
        for number in rng.sample((1, 2, 3, 10, 11), rng.choice((0, 1, 2, 3, 4, 5))):
            ready = rng.random() < 0.8
            ending = not ready and rng.random() < 0.5
            conditions = {"ready": ready, "serving": ready or ending, "terminating": ending}
            address, node = f"10.1.{subnet}.{number}", f"worker-{number % 3}"
            endpoints.append({"addresses": [address], "conditions": conditions, "nodeName": node})
        labels = {"endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io", LABEL: service}
        self.slices.put(name, {"labels": labels}, addressType="IPv4", ports=ports, endpoints=endpoints)
        self._deliver(self.slices)

    def disturb(self) -> None:
        rng = self.sim.rng
        objects = self.services if rng.random() < 0.35 else self.slices
        old = rng.choice(list(objects.now.values())) if objects.now else None
        if old and rng.random() < 0.25:
            self.delete(objects, name_of(old))
        elif objects is self.services:
            self.change_service(rng.choice(_SERVICES))
        elif old and rng.random() < 0.6:
            self.change_slice(name_of(old), labels_of(old)[LABEL] if rng.random() < 0.8 else rng.choice(_SERVICES))
        else:
            self.add_slice(rng.choice(_SERVICES))

    def add_slice(self, service: str) -> None:
        self.change_slice(f"{service if self.sim.rng.random() < 0.8 else 'manual'}-x{self.slices.revision}", service)

    def _deliver(self, objects: Objects) -> None:
        before, self._owners = self._owners, {}
        for address in self._disputed:
            self._spare_turns[address] = len(self._labels[address][3:])
        super()._deliver(objects)
        earlier, self._labels = self._labels, self.shell.labels()
        changed = {labels_of(obj).get(LABEL, name_of(obj)) for obj in objects.changes[-1] if obj}
        for name, service in self.services.now.items():
            for port in service["spec"]["ports"]:
                address = _address(service, port)
                self._owners[address] = service
                self._judge_labels(address, name, port["name"])
                if name in changed or self._labels[address] != earlier.get(address):
                    if address in self._turns:
                        self._changed.add(address)
                    self._forget_turns(address)
        gone = {
            (address, label.partition(" on ")[0])
            for address, labels in earlier.items()
            for label in set(labels) - set(self._labels.get(address, ()))
        }
        for (address, client), (endpoint, _) in self._visits.items():
            sticky = self._sticky(before.get(address)) and self._sticky(self._owners.get(address))
            if not sticky or (address, endpoint) in gone:
                self._free.add((address, client))

    @staticmethod
    def _sticky(service: Object | None) -> bool:
        return service is not None and service["spec"]["sessionAffinity"] == "ClientIP"

    def _judge_labels(self, address: str, service: str, port_name: str) -> None:
        has = self._labels[address]
        ready = self._ready(service, port_name)
        places = sorted(f"{endpoint} on {node}" for endpoint, nodes in ready.items() for node in nodes)
        right = [address, service, port_name, *places]
        named = [has[0], has[1].removeprefix("default/"), has[2]] == right[:3]
        # Of the nodes that the slices name for an endpoint, a rule may have any, and each of them once.
        same = named and Counter(has[3:]) <= Counter(places)
        text = f"{HOST} has a rule with {_fields_text(has)}; the objects say {_fields_text(right)}"
        self.sim.require(same, "proxies-follow", text, f"the rule for {address} is shown wrongly")

    def connect(self, address: str, *clients: str) -> None:
        for client, picked in zip(clients, self.pick(address, list(clients)), strict=True):
            if picked:
                self._judge_visit(address, client, picked)

    def _judge_visit(self, address: str, client: str, picked: str) -> None:
        visit = (address, client)
        before, since = self._visits.get(visit, ("", -inf))
        away, sticky = self.sim.now - since, self._sticky(self._owners[address])
        if sticky and away <= self.affinity and before in self.rules[address]:
            text = f"{HOST} moved a client from {before} to {picked} {away:g} s after its last connection to {address}"
            stays = picked == before or visit in self._free
            self.sim.require(stays, "clients-stick", text, SESSION_LOST)
            self._interrupt_turns(address)
        elif address in self._disputed or (sticky and visit in self._without_affinity):
            self._forget_turns(address)
        elif self._spare_turns[address]:
            self._spare_turns[address] -= 1
        else:
            self._take_turn(address, picked, away if sticky and picked == before else None)
        self._visits[visit] = (picked, self.sim.now)
        self._free.discard(visit)
        (self._without_affinity.discard if sticky else self._without_affinity.add)(visit)

    def _forget_turns(self, address: str) -> None:
        self._turns[address] = []
        self._interrupted.pop(address, None)

    def _interrupt_turns(self, address: str) -> None:
        """Keeps only the next turns, since a balancer may move the client's own endpoint to the end of its order."""
        length, turns = len(self.rules[address]), self._turns[address]
        order, used = self._interrupted.get(address, ([], 0))
        if len(turns) >= (2 * length if address in self._changed else length):
            order = turns[-length:]
        self._forget_turns(address)
        if order:
            self._interrupted[address] = order, used + 1

    def _next_in_turn(self, address: str) -> list[str]:
        if address in self._interrupted:
            order, used = self._interrupted[address]
            return order[: used + 1]
        endpoints, turns = self.rules[address], self._turns[address]
        return [turns[-len(endpoints)]] if len(turns) >= len(endpoints) else [e for e in endpoints if e not in turns]

    def _take_turn(self, address: str, picked: str, away: float | None) -> None:
        """Judges a pick. `away` is the pause of a client that got its last endpoint again after its affinity ended."""
        due, turns = self._next_in_turn(address), self._turns[address]
        length = len(self.rules[address])
        order, used = self._interrupted.pop(address, ([], 0))
        if address in self._changed and not order and picked not in due and len(turns) < 2 * length:
            self._changed.remove(address)
            due, turns = [picked], []
        text = f"it was the turn of {' or '.join(due)}"
        if used:
            text += f", even if the connections of returning clients ({used}) have used up turns since"
        if away is None:
            earlier = f"after the turns of {', '.join(order or turns[-length:])}"
            text = f"{HOST} sent a connection for {address} to {picked} {earlier}; {text}"
        else:
            text = f"{HOST} still keeps clients on {picked} that were away for {away:g} s; {text}"
        rule, seen = ("even-shares", UNEVEN_LOAD) if away is None else ("clients-stick", _STUCK)
        self.sim.require(picked in due, rule, text, seen)
        self._turns[address] = [*turns, picked] if picked in due else []

    def connect_some(self) -> None:
        rng = self.sim.rng
        addresses = rng.sample(list(self.rules), min(len(self.rules), rng.choice((1, 2, 4))))
        for _ in range(rng.choice((1, 4, 12)) if addresses else 0):
            self.connect(rng.choice(addresses), rng.choice(_CLIENTS) if rng.random() < 0.7 else next(self._clients))

    def crowd(self) -> None:
        """Connects many clients to one address, and some of them again after a slice of its Service has changed."""
        rng = self.sim.rng
        shared = [address for address, endpoints in self.rules.items() if len(endpoints) > 1]
        if addresses := [address for address in shared if self._sticky(self._owners[address])]:
            address, clients = rng.choice(addresses), [next(self._clients) for _ in range(rng.choice((12, 120, 120)))]
            self.connect(address, *clients)
            service = name_of(self._owners[address])
            slices = [name for name, obj in self.slices.now.items() if labels_of(obj)[LABEL] == service]
            self.change_slice(rng.choice(slices), service)
            moved = [client for client in clients if (address, client) in self._free]
            self.connect(address, *moved[:6], *rng.sample(clients, 8))

    def tour(self) -> None:
        """Connects one client to all addresses, and again at the last moment of its affinity."""
        client = next(self._clients)
        for pause in (0, self.affinity):
            self.sim.run(pause)
            for address in self.sim.rng.sample(list(self.rules), len(self.rules)):
                self.connect(address, client)


def _varied(sim: Simulation) -> None:
    node, rng = VariedProxy(sim), sim.rng
    first = [(change, name) for name in _SERVICES for change in (node.change_service, node.add_slice)]
    for change, name in rng.sample(first, rng.randint(3, 6)):
        change(name)
    for _ in range(14):
        for _ in range(rng.choice((0, 0, 1, 1, 3))):
            node.disturb()
        node.connect_some()
        sim.run(rng.choice((0, 0.5, node.affinity / 2, node.affinity / 2, node.affinity, node.affinity + 0.5)))
    for visit in some(rng, (node.tour, node.crowd), 2):
        visit()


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


TRIALS = {"proxy": proxy, "proxy-varied": in_several_clusters(HOST, _varied)}
