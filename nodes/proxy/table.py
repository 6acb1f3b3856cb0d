"""The rules of one node: which addresses and ports are served, and by which endpoints, from Services and
EndpointSlices.

A Service's rules are computed again when it, or one of its slices, changes.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import astuple, dataclass, field, replace
from typing import Any

from cluster.api import meta, views
from cluster.api.validation import own_metadata
from cluster.config.address_plan import is_private

Object = Mapping[str, Any]

SERVICE_LABEL = "kubernetes.io/service-name"
SCHEDULER = own_metadata.SCHEDULER
"""The annotation by which a Service chooses one of `balance.MODES`."""
AFFINITY_SECONDS = 10_800
"""The default of sessionAffinityConfig.clientIP.timeoutSeconds (Kubernetes: three hours)."""


@dataclass(frozen=True, slots=True, order=True)
class ServiceAddress:
    """What a client connects to."""

    ip: str
    port: int
    protocol: str


@dataclass(frozen=True, slots=True, order=True)
class Endpoint:
    ip: str
    port: int
    node: str
    """The Node that it is on, or ""."""


@dataclass(frozen=True, slots=True)
class ForwardingRule:
    """`endpoints`: sorted; the ready ones, or if there are none, those that still serve while they terminate.
    `affinity_seconds`: 0 for none. `node_port`: `key` is a port of the node itself."""

    key: ServiceAddress
    service: str
    port_name: str
    endpoints: tuple[Endpoint, ...]
    affinity_seconds: int = 0
    node_port: bool = False
    local: bool = False
    """Its traffic policy is Local."""
    all_endpoints: tuple[Endpoint, ...] = ()
    """Those of the whole cluster, if the traffic policy or hints leave some out of `endpoints`."""
    scheduler: str = ""

    def for_any_node(self) -> ForwardingRule:
        return replace(self, endpoints=self.all_endpoints, all_endpoints=()) if self.all_endpoints else self

    def to_data(self) -> list[Any]:
        endpoints = [[(e.ip, e.port, e.node) for e in found] for found in (self.endpoints, self.all_endpoints)]
        options = (self.affinity_seconds, self.node_port, self.local, self.scheduler)
        return [astuple(self.key), self.service, self.port_name, endpoints, *options]

    @classmethod
    def from_data(cls, data: Sequence[Any]) -> ForwardingRule:
        key, service, port_name, endpoints, affinity, node_port, local, scheduler = data
        near, every = (tuple(Endpoint(*entry) for entry in found) for found in endpoints)
        return cls(ServiceAddress(*key), service, port_name, near, affinity, node_port, local, every, scheduler)


@dataclass(slots=True)
class Changes:
    """The changes by one event. `ready`: the sorted ready addresses of Services for which they have changed."""

    set: dict[ServiceAddress, ForwardingRule] = field(default_factory=dict)
    removed: list[ServiceAddress] = field(default_factory=list)
    ready: dict[str, list[str]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class _State:
    endpoint: Endpoint
    ready: bool
    serving: bool
    terminating: bool
    hints: Object


class ServiceTable:
    """`node`: its name, for traffic policy Local; `node_ip`: the address of NodePorts."""

    def __init__(self, node: str, node_ip: str) -> None:
        self.rules: dict[ServiceAddress, ForwardingRule] = {}
        self.revision = 0
        """The highest resourceVersion that it has seen."""
        self._zone = ""
        self._node = node
        self._node_ip = node_ip
        self._services: dict[str, Object] = {}
        self._slices: dict[str, dict[str, Object]] = {}
        """By Service, then by the slice's name."""
        self._keys: dict[str, tuple[ServiceAddress, ...]] = {}
        """By Service, the keys of its rules."""
        self._ready: dict[str, list[str]] = {}
        self._waiting: set[str] = set()
        """Services with an external address that another one has."""

    def service(self, old: Object | None, new: Object | None) -> Changes:
        """A Service was added, changed or deleted (`new` is None)."""
        obj = new if new is not None else old
        assert obj is not None
        self._note_revision(obj)
        name = meta.key_of(obj)
        if new is None:
            self._services.pop(name, None)
        else:
            self._services[name] = new
        return self._update([name, *sorted(self._waiting - {name})])

    def slice(self, old: Object | None, new: Object | None) -> Changes:
        """An EndpointSlice was added, changed or deleted."""
        services = []
        for obj in (old, new):
            if obj is None:
                continue
            self._note_revision(obj)
            service = service_of(obj)
            if service not in services:
                services.append(service)
            slices = self._slices.setdefault(service, {})
            slices.pop(meta.name_of(obj), None)
            if obj is new:
                slices[meta.name_of(obj)] = obj
            if not slices:
                del self._slices[service]
        return self._update([service for service in services if service])

    def zone(self, zone: str) -> Changes:
        """The node's zone is known, or has changed."""
        before, self._zone = self._zone, zone
        return self._update(list(self._services) if before != zone else [])

    def usable(self, name: str, port: views.ServicePort) -> tuple[Endpoint, ...]:
        """The endpoints of a Service's port on all nodes."""
        return _usable(self._endpoints(name, (port.name, port.protocol)))

    def local_endpoints(self, name: str) -> int:
        """For health checks of load balancers: the ready pods of a Service on this node."""
        return len({s.endpoint.ip for s in self._endpoints(name, None) if s.ready and s.endpoint.node == self._node})

    def _note_revision(self, obj: Object) -> None:
        version = str(obj["metadata"].get("resourceVersion", ""))
        if version.isdecimal():
            self.revision = max(self.revision, int(version))

    def _update(self, names: Iterable[str]) -> Changes:
        changes = Changes()
        for name in names:
            wanted = {rule.key: rule for rule in self._rules_of(name)}
            for key in self._keys.get(name, ()):
                if key not in wanted and self.rules[key].service == name:
                    del self.rules[key]
                    changes.removed.append(key)
            kept = []
            self._waiting.discard(name)
            for key, rule in wanted.items():
                holder = self.rules.get(key)
                if holder is not None and holder.service != name:
                    self._waiting.add(name)
                    continue
                kept.append(key)
                if holder != rule:
                    self.rules[key] = changes.set[key] = rule
            self._keys[name] = tuple(kept)
            self._note_ready(name, changes)
        return changes

    def _note_ready(self, name: str, changes: Changes) -> None:
        slices = self._slices.get(name, {}).values() if name in self._services else ()
        ready = sorted({ip for obj in slices for ip in ready_addresses(obj)})
        if ready != self._ready.get(name, []):
            changes.ready[name] = ready
        self._ready[name] = ready
        if name not in self._services:
            self._ready.pop(name)
            self._keys.pop(name)

    def _rules_of(self, name: str) -> list[ForwardingRule]:
        service = self._services.get(name)
        spec = (service or {}).get("spec") or {}
        cluster_ip = spec.get("clusterIP") or ""
        if service is None or cluster_ip in ("", "None") or spec.get("type") == "ExternalName":
            return []
        affinity, scheduler = _affinity(spec), meta.annotations_of(service).get(SCHEDULER, "")
        rules = []
        for port in views.service_ports(service):
            states = self._endpoints(name, (port.name, port.protocol))
            every = _usable(states)
            addresses = [(False, cluster_ip, port.port), (True, self._node_ip, port.node_port)]
            for ip in _external_addresses(service, anywhere=is_private(self._node_ip)):
                if ip == self._node_ip:
                    addresses.append((True, ip, port.port))
                else:  # only this node's own clients meet the rule, and no traffic policy holds for them
                    key = ServiceAddress(ip, port.port, port.protocol)
                    rules.append(ForwardingRule(key, name, port.name, every, affinity, scheduler=scheduler))
            for external, ip, number in addresses:
                if not number:
                    continue
                local = spec.get("externalTrafficPolicy" if external else "internalTrafficPolicy") == "Local"
                near = _usable([s for s in states if s.endpoint.node == self._node] if local else self._hinted(states))
                key, others = ServiceAddress(ip, number, port.protocol), () if near == every else every
                rules.append(ForwardingRule(key, name, port.name, near, affinity, external, local, others, scheduler))
        return rules

    def _hinted(self, states: list[_State]) -> list[_State]:
        """Hints count only if every ready endpoint has one, and one of them is for this node or its zone."""
        ready = [s for s in states if s.ready]
        for scope, own in (("forNodes", self._node), ("forZones", self._zone)):
            if all(s.hints.get(scope) for s in ready):
                if near := [s for s in ready if {"name": own} in s.hints[scope]]:
                    return near
        return states

    def _endpoints(self, name: str, port: tuple[str, str] | None) -> list[_State]:
        """The endpoints of one port (name, protocol), or of any port. An unknown condition counts as ready (Kubernetes:
        EndpointConditions)."""
        states = []
        for _, obj in sorted(self._slices.get(name, {}).items()):
            if obj.get("addressType", "IPv4") != "IPv4":
                continue
            for number in _port_numbers(obj, port):
                for entry in obj.get("endpoints") or ():
                    states.extend(_states(entry, number))
        return states


def _external_addresses(service: Object, *, anywhere: bool) -> list[str]:
    """On loopback the data path can serve only addresses in 127/8."""
    spec, status = service["spec"], service.get("status") or {}
    points = (status.get("loadBalancer") or {}).get("ingress") if spec.get("type") == "LoadBalancer" else ()
    found = [*(spec.get("externalIPs") or ()), *(p.get("ip") or "" for p in points or () if p.get("ipMode") != "Proxy")]
    return [ip for ip in found if ip.startswith("127.") or (anywhere and "." in ip)]


def _usable(states: list[_State]) -> tuple[Endpoint, ...]:
    """Kubernetes: CategorizeEndpoints."""
    chosen = [s for s in states if s.ready] or [s for s in states if s.serving and s.terminating]
    return tuple(sorted({s.endpoint for s in chosen}))


def service_of(slice: Object) -> str:
    """ "namespace/name" of the Service that a slice belongs to, or ""."""
    name = meta.labels_of(slice).get(SERVICE_LABEL, "")
    return f"{meta.namespace_of(slice)}/{name}" if name else ""


def ready_addresses(slice: Object) -> list[str]:
    if slice.get("addressType", "IPv4") != "IPv4" or not _port_numbers(slice, None):
        return []
    return [ip for entry in slice.get("endpoints") or () if _is_ready(entry) for ip in entry.get("addresses") or ()]


def _is_ready(entry: Object) -> bool:
    return (entry.get("conditions") or {}).get("ready") is not False


def _port_numbers(slice: Object, port: tuple[str, str] | None) -> list[int]:
    ports = views.slice_ports(slice)
    if port is None:
        return [int(p.get("port") or 0) for p in ports][:1]
    return [
        int(p["port"]) for p in ports if p.get("port") and ((p.get("name") or ""), p.get("protocol") or "TCP") == port
    ]


def _states(entry: Object, port: int) -> list[_State]:
    conditions = entry.get("conditions") or {}
    ready = _is_ready(entry)
    serving = ready if conditions.get("serving") is None else bool(conditions["serving"])
    terminating = bool(conditions.get("terminating"))
    node = entry.get("nodeName") or ""
    return [
        _State(Endpoint(address, port, node), ready, serving, terminating, entry.get("hints") or {})
        for address in entry.get("addresses") or ()
    ]


def _affinity(spec: Object) -> int:
    if spec.get("sessionAffinity") != "ClientIP":
        return 0
    config = (spec.get("sessionAffinityConfig") or {}).get("clientIP") or {}
    return int(config.get("timeoutSeconds") or AFFINITY_SECONDS)
