"""In this sweep of lab 10, one field of a Service or a slice changes alone and back, while clients connect."""

from copy import deepcopy
from itertools import chain, compress, islice, product

from capstan.course.labs.search.fields import FieldChange, store
from capstan.course.labs.search.fresh_rows import listed_rows
from capstan.course.labs.shells import Object
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.proxy import IPS, LABEL, VariedProxy
from cluster.api.meta import name_of

_CLIENTS = [f"10.3.0.{number}" for number in range(1, 5)]
"""They are as many as a rule has endpoints at first, so that each endpoint has a client when the field changes."""


def _ports(**numbers: int) -> list[Object]:
    return [{"name": name, "port": number, "protocol": "TCP"} for name, number in numbers.items()]


def _endpoints(*numbers: int) -> list[Object]:
    return [{"addresses": [f"10.1.0.{n}"], "conditions": {"ready": True}, "nodeName": "worker-1"} for n in numbers]


_CHANGES = [
    FieldChange("web", "spec clusterIP", "10.96.0.10"),
    FieldChange("web", "spec sessionAffinity", "None"),
    FieldChange("web", "spec ports 0 port", 81),
    FieldChange("web", "spec ports 1 port", 91),
    FieldChange("web", "spec ports 0 protocol", "UDP"),
    FieldChange("web", "spec ports 0 name", "spare"),
    FieldChange("web", "spec ports 0", None),
    FieldChange("web", "spec ports", []),
    FieldChange("web", "spec ports", _ports(admin=90, http=80)),
    FieldChange("web", "spec ports", _ports(admin=80, http=90)),
    FieldChange("web", "metadata labels", {"changed": "true"}),
    FieldChange("web-a", f"metadata labels {LABEL}", "cart"),
    FieldChange("web-a", f"metadata labels {LABEL}", "unknown"),
    FieldChange("web-a", "metadata labels changed", "true"),
    FieldChange("web-a", "ports 0 port", 8081),
    FieldChange("web-a", "ports 1 port", 9091),
    FieldChange("web-a", "ports", _ports(admin=9090, http=8080, spare=7070)),
    FieldChange("web-a", "ports", _ports(admin=8080, http=9090, spare=7070)),
    FieldChange("web-a", "endpoints 0 addresses", ["10.1.0.10"]),
    FieldChange("web-a", "endpoints 1 addresses", ["10.1.0.3"]),
    FieldChange("web-a", "endpoints 0 conditions ready", False),
    FieldChange("web-a", "endpoints 1 conditions ready", False),
    FieldChange("web-a", "endpoints 0 nodeName", "worker-2"),
    FieldChange("web-a", "endpoints 0", None),
    FieldChange("web-a", "endpoints", []),
    FieldChange("web-a", "endpoints", _endpoints(2, 1)),
    # The slices web-b and web-c have the same endpoint.
    FieldChange("web-b", "endpoints 0 conditions ready", False),
    FieldChange("web-c", "endpoints 0 conditions ready", False),
    FieldChange("web-c", "endpoints 0", None),
    FieldChange("web-c", "ports 0 port", 8081),
    FieldChange("web-b", "endpoints 0 nodeName", "worker-2"),
    FieldChange("web-c", "endpoints 0 nodeName", "worker-2"),
    FieldChange("web-c", "endpoints 0", _endpoints(3)[0] | {"conditions": {"ready": False}, "nodeName": "worker-2"}),
    # A slice has an endpoint twice, or leads two ports of the Service to one port of its pods.
    FieldChange("web-a", "endpoints", _endpoints(1, 2, 1)),
    FieldChange("web-a", "ports 1 port", 8080),
]


def _service(name: str, ports: list[Object], seconds: int) -> Object:
    affinity = {"sessionAffinity": "ClientIP", "sessionAffinityConfig": {"clientIP": {"timeoutSeconds": seconds}}}
    return {"metadata": {"name": name, "labels": {}}, "spec": {"clusterIP": IPS[name], "ports": ports, **affinity}}


def _slice(name: str, *numbers: int) -> Object:
    metadata = {"name": name, "labels": {LABEL: "web"}}
    ports = _ports(http=8080, admin=9090, spare=7070)
    return {"metadata": metadata, "addressType": "IPv4", "ports": ports, "endpoints": _endpoints(*numbers)}


class _ChangedProxy(VariedProxy):
    def report(self, obj: Object) -> None:
        objects = self.services if name_of(obj) in IPS else self.slices
        store(objects, obj)
        self._deliver(objects)

    def unknown_clients(self, count: int) -> list[str]:
        return list(islice(self._clients, count))

    def connect_out_of_turn(self, address: str, client: str) -> None:
        """Connects a client when the order of the turns is known, and it is not the turn of its last endpoint."""
        self.connect(address, *self.unknown_clients(3 * len(self.rules[address])))
        last_endpoint, _ = self._visits[address, client]
        if last_endpoint in self._next_in_turn(address):
            self.connect(address, *self.unknown_clients(1))
        self.connect(address, client)

    def connect_all(self) -> None:
        """Connects the regular clients in a new order, in which turns cannot pass for affinity, and then new ones."""
        for address, endpoints in self.rules.items():
            # The first round may be one that began before the change, so only a third shows the order of the turns.
            new = self.unknown_clients(3 * len(endpoints) + 1)
            self.connect(address, *self.sim.rng.sample(_CLIENTS, len(_CLIENTS)), *new)
        self.sim.run(0.5)


def _objects(affinity: int) -> dict[str, Object]:
    return {
        "web": _service("web", _ports(http=80, admin=90), affinity),
        "cart": _service("cart", _ports(http=80), affinity),
        "web-a": _slice("web-a", 1, 2),
        "web-b": _slice("web-b", 3, 4),
        "web-c": _slice("web-c", 3),
    }


def _play(sim: Simulation, case: tuple[FieldChange, bool]) -> None:
    change, begins_changed = case
    proxy = _ChangedProxy(sim)
    objects = _objects(proxy.affinity)
    states = change.there_and_back(sim, objects[change.name], begins_changed)
    objects[change.name] = next(states)
    for obj in objects.values():
        proxy.report(obj)
    proxy.connect_all()
    for obj in states:
        proxy.report(obj)
        proxy.connect_all()
        if change.path == "spec sessionAffinity":
            proxy.connect_all()  # only a client's second connection shows an affinity that has just begun


def _joined(first: Object, second: Object) -> Object:
    """Returns a slice with the entries of both slices, and a Service as it is."""
    if "endpoints" not in first:
        return first
    return first | {"endpoints": [*first["endpoints"], *deepcopy(second["endpoints"])]}


def _play_doubled(sim: Simulation, case: tuple[FieldChange, str]) -> None:
    """Ends with the deletion of each slice, since a wrong count of copies shows only when the last one goes."""
    change, copies = case
    proxy = _ChangedProxy(sim)
    objects = _objects(proxy.affinity)
    sim.scene(f"each slice lists each endpoint twice, and a change is made in {copies}")
    usual = objects[change.name]

    def doubled(changed: Object) -> Object:
        return _joined(*{_BOTH: (changed, changed), _FIRST: (changed, usual), _SECOND: (usual, changed)}[copies])

    states = map(doubled, change.there_and_back(sim, usual, begins_changed=False))
    first = {name: _joined(obj, obj) for name, obj in objects.items()} | {change.name: next(states)}
    for obj in chain(first.values(), states):
        proxy.report(obj)
    proxy.delete(proxy.services, "web")
    proxy.report(objects["web"])
    for name in sim.rng.sample(list(proxy.slices.now), len(proxy.slices.now)):
        proxy.delete(proxy.slices, name)


def _play_return(sim: Simulation, case: tuple[int, int]) -> None:
    """Lets a client return in the middle of a round, and time pass while a rule without affinity is used."""
    new_clients, returns = case
    proxy = _ChangedProxy(sim)
    objects = _objects(proxy.affinity)
    objects["cart"]["spec"]["sessionAffinity"] = "None"
    objects["web-c"]["metadata"]["labels"][LABEL] = "cart"
    for obj in objects.values():
        proxy.report(obj)
    address = f"{IPS['web']}:80/TCP"
    proxy.connect(address, *_CLIENTS)
    for client in _CLIENTS:
        sim.scene(f"{new_clients} new clients connect to web, and later one to cart, which has no affinity")
        proxy.connect(address, *proxy.unknown_clients(new_clients))
        sim.run(proxy.affinity / len(_CLIENTS))
        proxy.connect(f"{IPS['cart']}:80/TCP", client)
        sim.scene(f"{client} connects to web again{' twice' * (returns == 2)}, and then a new client does")
        proxy.connect(address, *[client] * returns, *proxy.unknown_clients(1))


def _play_expiry(sim: Simulation, case: tuple[tuple[bool, ...], int]) -> None:
    """Lets some clients stay active while the affinity of the others ends, so that sessions end in every order."""
    stays, port_of_active = case
    proxy = _ChangedProxy(sim)
    for obj in _objects(proxy.affinity).values():
        proxy.report(obj)
    active = list(compress(_CLIENTS, stays))
    addresses = {client: f"{IPS['web']}:{port_of_active if client in active else 80}/TCP" for client in _CLIENTS}
    sim.scene(f"{', '.join(_CLIENTS)} connect in this order")
    for client, address in addresses.items():
        proxy.connect(address, client)
        sim.run(0.5)
    for _ in range(2):
        sim.scene(f"{1.2 * proxy.affinity:g} s pass, in which only these connect, twice: {', '.join(active)}")
        for _ in range(2):
            sim.run(0.6 * proxy.affinity)
            for client in active:
                proxy.connect(addresses[client], client)
        sim.scene("the others connect again, each after some new clients")
        for client in reversed(_CLIENTS):
            if client not in active:
                proxy.connect_out_of_turn(addresses[client], client)


def _play_neighbours(sim: Simulation, other: tuple[str, int, str]) -> None:
    """Uses two rules whose keys differ in one part, which must share neither turns nor sessions."""
    service, port, protocol = other
    proxy = _ChangedProxy(sim)
    objects = _objects(proxy.affinity)
    objects["web-b"]["metadata"]["labels"][LABEL] = service
    objects[service]["spec"]["ports"][-1] |= {"port": port, "protocol": protocol}
    for obj in objects.values():
        proxy.report(obj)
    idle, used = f"{IPS['web']}:80/TCP", f"{IPS[service]}:{port}/{protocol}"
    sim.scene(f"new clients connect to {idle} and to {used} in turn, and then {_CLIENTS[0]} does")
    for client in (*proxy.unknown_clients(12), _CLIENTS[0]):
        proxy.connect(idle, client)
        # With one connection each, a shared place in two similar lists could still give each its turns.
        proxy.connect(used, *proxy.unknown_clients(1), client)
    sim.scene(f"for {1.2 * proxy.affinity:g} s that client uses only {used}, and then {idle} again")
    for _ in range(2):
        sim.run(0.6 * proxy.affinity)
        proxy.connect(used, _CLIENTS[0])
    proxy.connect_out_of_turn(idle, _CLIENTS[0])


_NEIGHBOURS = [("web", 90, "TCP"), ("web", 80, "UDP"), ("cart", 80, "TCP")]
_SOME_STAY = [stays for stays in product((True, False), repeat=len(_CLIENTS)) if any(stays) and not all(stays)]
_BOTH, _FIRST, _SECOND = "both copies", "the first copy", "the second copy"
_OF_ENDPOINTS = [change for change in _CHANGES if change.path.startswith("endpoints")]
_DOUBLED = [*product(_CHANGES, [_BOTH]), *product(_OF_ENDPOINTS, (_FIRST, _SECOND))]
_TOPIC = "one field of a Service or a slice changes alone"
ROWS = [
    *listed_rows("fields", _TOPIC, _play, list(product(_CHANGES, (False, True)))),
    *listed_rows("twice", "slices that list each endpoint twice change and are deleted", _play_doubled, _DOUBLED),
    *listed_rows(
        "returns", "clients return at each place of a round", _play_return, list(product(range(8, 12), (1, 2)))
    ),
    *listed_rows("expiry", "some clients stay while others expire", _play_expiry, list(product(_SOME_STAY, (80, 90)))),
    *listed_rows("keys", "the keys of two rules differ in one part", _play_neighbours, _NEIGHBOURS),
]
