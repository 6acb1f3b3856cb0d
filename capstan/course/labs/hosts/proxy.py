"""kube-proxy with a student's table and balancer (lab 10).

The student's table says which endpoints each port of a Service has. Ours adds what the lab leaves out: NodePorts,
external addresses, traffic policies, hints and terminating endpoints. The balancer runs in the data path.
"""

from collections.abc import Iterator, Mapping
from copy import deepcopy
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from typing import Any

from capstan.course.labs.hosts.balancer import STOPPED, StudentBalancer
from capstan.course.labs.hosts.seam import Seam, Seams, SolutionStopped
from cluster.api import meta, views
from cluster.bus.rpc import Rpc
from cluster.world.host import Host
from nodes.proxy import component
from nodes.proxy.table import (
    SERVICE_LABEL,
    Changes,
    Endpoint,
    ForwardingRule,
    Object,
    ServiceAddress,
    ServiceTable,
    service_of,
)

Shown = dict[str, dict[str, Any]]
"""The objects that the student's table sees in the place of a real one, by name."""


@dataclass(frozen=True, slots=True)
class Config:
    folders: Mapping[str, str]
    config: component.Config
    kept: Mapping[str, str] = field(default_factory=dict)


async def run(host: Host, config: Config) -> None:
    seams = Seams(host, config.folders, config.kept)
    await seams.run(component.serve(host, config.config, partial(_proxy, seams, host, config.config)))


def _proxy(seams: Seams, host: Host, config: component.Config, rpc: Rpc) -> component.Proxy:
    seam, proxy = seams.by_part["proxy"], component.Proxy(host, config)
    proxy.table = StudentTable(seam, host, config.node, config.node_ip)
    proxy.lab = {
        "balancer": f"{StudentBalancer.__module__}:StudentBalancer",
        "proxy": host.name,
        "boot": host.boot,
        "code": asdict(seam.code),
    }

    def on_stopped(envelope: Any) -> None:
        if envelope.body[0] == host.boot:
            seams.stop(SolutionStopped(envelope.body[1]))

    rpc.serve_cast(STOPPED, on_stopped)
    return proxy


class StudentTable(ServiceTable):
    """Shows the student's table each port of a Service as a Service of its own, named `namespace/name:port/protocol`.

    So names are unique, as in the lab, and a slice always has its Service's port, even while that is renamed."""

    def __init__(self, seam: Seam, host: Host, node: str, node_ip: str) -> None:
        super().__init__(node, node_ip)
        self._seam, self._host = seam, host
        self._shown_services: Shown = {}
        self._shown_slices: Shown = {}
        self._theirs: dict[ServiceAddress, ForwardingRule] = {}

        def boot() -> Any:
            return seam.load("proxy").ServiceTable(node, node_ip)

        self._table = seam.call(boot)

    def service(self, old: Object | None, new: Object | None) -> Changes:
        self._show("service", self._shown_services, _services(old), _services(new))
        return self._noted(super().service(old, new))

    def slice(self, old: Object | None, new: Object | None) -> Changes:
        self._show("slice", self._shown_slices, _slices(old), _slices(new))
        return super().slice(old, new)

    def _noted(self, changes: Changes) -> Changes:
        for service in sorted({rule.service for rule in changes.set.values() if rule.scheduler}):
            error = f"{self._seam.code.title} chooses the endpoints of {service}, whatever scheduler that names"
            self._host.note("not-in-lab", {"error": error})
        return changes

    def _show(self, method: str, known: Shown, before: Shown, after: Shown) -> None:
        def change(old: Object | None, new: Object | None) -> tuple[list[ServiceAddress], list[ForwardingRule]]:
            changes = getattr(self._table, method)(old, new)
            rules = [_copy(key, rule) for key, rule in changes.set.items()]
            return [ServiceAddress(key.ip, key.port, key.protocol) for key in changes.removed], rules

        change.__name__ = method
        for name in [*(name for name in before if name not in after), *after]:
            old, new = known.get(name), after.get(name)
            if old == new:
                continue
            if new is None:
                del known[name]
            else:
                known[name] = new
            removed, rules = self._seam.call(change, deepcopy(old), deepcopy(new))
            for key in removed:
                self._theirs.pop(key, None)
            self._theirs |= {rule.key: rule for rule in rules}
        self._judge()

    def _judge(self) -> None:
        ready: dict[str, set[tuple[str, int]]] = {}
        for obj in self._shown_slices.values():
            found = {(e["addresses"][0], obj["ports"][0]["port"]) for e in obj["endpoints"] if e["conditions"]["ready"]}
            ready.setdefault(meta.labels_of(obj)[SERVICE_LABEL], set()).update(found)
        wanted: dict[ServiceAddress, list[set[tuple[str, int]]]] = {}
        for name, service in self._shown_services.items():
            port = service["spec"]["ports"][0]
            key = ServiceAddress(service["spec"]["clusterIP"], port["port"], port["protocol"])
            wanted.setdefault(key, []).append(ready.get(name, set()))
        for key in {**wanted, **self._theirs}:
            rule, right = self._theirs.get(key), wanted.get(key, [])
            # While a list is read anew, a deleted Service may share its address with a new one.
            if len(right) > 1:
                continue
            has = rule and {(e.ip, e.port) for e in rule.endpoints}
            if rule is None or [has] != right or len(set(rule.endpoints)) < len(rule.endpoints):
                found_text = [f"{e.ip}:{e.port}" for e in rule.endpoints] if rule else "no rule"
                right_text = sorted(f"{ip}:{port}" for ip, port in right[0]) if right else "no rule"
                address = f"{key.ip}:{key.port}/{key.protocol}"
                text = f"has {found_text} for {address}, where Service and slices say {right_text}"
                self._seam.broken("proxies-follow", text)

    def _rules_of(self, name: str) -> list[ForwardingRule]:
        """Returns our rules for the Service's addresses, with the endpoints and the affinity of the student's."""
        rules = []
        for rule in super()._rules_of(name):
            service = self._services[name]
            port = next(port for port in views.service_ports(service) if port.name == rule.port_name)
            theirs = self._theirs[ServiceAddress(service["spec"]["clusterIP"], port.port, port.protocol)]
            if theirs.endpoints and not rule.all_endpoints:
                rule = replace(rule, endpoints=theirs.endpoints)
            rules.append(replace(rule, affinity_seconds=theirs.affinity_seconds))
        return rules


def _copy(key: Any, rule: Any) -> ForwardingRule:
    endpoints = tuple(Endpoint(str(e.ip), int(e.port), str(e.node)) for e in rule.endpoints)
    return ForwardingRule(ServiceAddress(key.ip, key.port, key.protocol), "", "", endpoints, int(rule.affinity_seconds))


def _services(service: Object | None) -> Shown:
    spec = (service or {}).get("spec") or {}
    if service is None or spec.get("clusterIP") in (None, "", "None") or spec.get("type") == "ExternalName":
        return {}
    shown = {}
    for port in views.service_ports(service):
        name = f"{meta.key_of(service)}:{port.name}/{port.protocol}"
        ports = [{"name": port.name, "port": port.port, "protocol": port.protocol}]
        own = {"clusterIP": spec["clusterIP"], "ports": ports, "sessionAffinity": spec.get("sessionAffinity") or "None"}
        shown[name] = {"kind": "Service", "metadata": {"name": name}, "spec": own}
    return shown


def _slices(obj: Object | None) -> Shown:
    if obj is None or not service_of(obj) or obj.get("addressType", "IPv4") != "IPv4":
        return {}
    shown = {}
    for real in (port for port in views.slice_ports(obj) if port.get("port")):
        port = {"name": real.get("name") or "", "port": real["port"], "protocol": real.get("protocol") or "TCP"}
        suffix = f":{port['name']}/{port['protocol']}"
        metadata = {"name": meta.key_of(obj) + suffix, "labels": {SERVICE_LABEL: service_of(obj) + suffix}}
        parts = {"metadata": metadata, "ports": [port], "endpoints": list(_endpoints(obj))}
        shown[meta.key_of(obj) + suffix] = {"kind": "EndpointSlice", **parts}
    return shown


def _endpoints(obj: Object) -> Iterator[Object]:
    for entry in obj.get("endpoints") or ():
        conditions = {"ready": (entry.get("conditions") or {}).get("ready") is not False}
        for address in entry.get("addresses") or ():
            yield {"addresses": [address], "conditions": conditions, "nodeName": entry.get("nodeName") or ""}
