"""Gives each Gateway an address of its own: a Service whose ports lead to ports of the controller's pods.

The pods have no leader, so each derives the same Services and the same ports from the Gateways alone.
"""

from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from zlib import crc32

from cluster.addons.ingress import GATEWAY_OF, NAME
from cluster.addons.workload import NAMESPACE
from cluster.api import meta
from cluster.api.meta import Object
from cluster.api.networking.gateway import GROUP

OWNER, GENERATION = GATEWAY_OF, "capstan.dev/gateway-generation"
"""These annotations of a Service hold the key of its Gateway and the generation that it was made from."""
_POD_PORTS = range(21_100, 29_100)
"""The pods listen for Gateways on these ports, above those that stand for 1 to 1023 and below the NodePorts."""


@dataclass(frozen=True, slots=True)
class Entrance:
    """An Entrance is one port of one Gateway. `secrets` has the key of a certificate's Secret for the hostname of each
    listener."""

    gateway: str
    port: int
    scheme: str
    secrets: Mapping[str, str] = field(default_factory=dict)


def free_port(entrance: Entrance, *taken: Container[int]) -> int:
    """Returns the port of the pods for an entrance, or 0 if all are taken. It follows from a hash, so that it stays
    when other Gateways come and go."""
    first = crc32(f"{entrance.gateway}:{entrance.port}:{entrance.scheme}".encode())
    ports = (_POD_PORTS[(first + step) % len(_POD_PORTS)] for step in range(len(_POD_PORTS)))
    return next((port for port in ports if not any(port in some for some in taken)), 0)


def service_name(gateway: Object) -> str:
    return f"gateway-{meta.name_of(gateway).replace('.', '-')[:40]}-{crc32(meta.key_of(gateway).encode()):08x}"


def service_for(gateway: Object, entrances: Mapping[int, Entrance], type: str) -> Object:
    """Returns the Service of a Gateway. `entrances` has the Gateway's own, by the port of the pods."""
    infrastructure, name = gateway["spec"].get("infrastructure", {}), meta.name_of(gateway)
    labels = {**infrastructure.get("labels", {}), f"{GROUP}/gateway-name": name[:63].rstrip("-.")}
    marks = {OWNER: meta.key_of(gateway), GENERATION: str(meta.generation_of(gateway))}
    annotations = {**infrastructure.get("annotations", {}), **marks}
    ports = [
        {"name": f"{each.scheme}-{each.port}", "protocol": "TCP", "port": each.port, "targetPort": target}
        for target, each in entrances.items()
    ]
    return {
        **{"apiVersion": "v1", "kind": "Service"},
        "metadata": {
            "name": service_name(gateway),
            "namespace": NAMESPACE,
            "labels": labels,
            "annotations": annotations,
        },
        "spec": {"type": type, "selector": {"k8s-app": NAME}, "ports": ports},
    }


def address_of(service: Object) -> str:
    """Returns the address that clients should use, or "" if the Service has none yet."""
    spec = service.get("spec", {})
    if spec.get("type") != "LoadBalancer":
        return str(spec.get("clusterIP", ""))
    return str((service.get("status", {}).get("loadBalancer", {}).get("ingress") or [{}])[0].get("ip", ""))


def leads_to(service: Object, wanted: Object) -> bool:
    """Returns whether a Service has the selector and the ports that it should have."""
    spec, goal = service.get("spec", {}), wanted["spec"]
    ports = [{name: port.get(name) for name in goal["ports"][0]} for port in spec.get("ports") or ()]
    return bool((ports, spec.get("selector")) == (goal["ports"], goal["selector"]))


def service_writes(wanted: Iterable[Object], services: Mapping[str, Object]) -> Iterator[tuple[str, Object]]:
    """Yields the HTTP method and the object of each write that brings the Gateways' Services up to date."""
    left = {k: s for k, s in services.items() if meta.namespace_of(s) == NAMESPACE and OWNER in meta.annotations_of(s)}
    for goal in wanted:
        left.pop(meta.key_of(goal), None)
        if (service := services.get(meta.key_of(goal))) is None:
            yield "POST", goal
        elif goal is not service and not meta.deleting(service) and (changed := _updated(service, goal)) != service:
            yield "PUT", changed
    yield from (("DELETE", service) for service in left.values() if not meta.deleting(service))


def _updated(service: Object, goal: Object) -> Object:
    """Returns the Service as it should be. Labels and annotations that others have added stay until the Gateway
    changes, and so do NodePorts."""
    spec, metadata = dict(service["spec"]), dict(service["metadata"])
    is_current = meta.annotations_of(service).get(GENERATION) == meta.annotations_of(goal)[GENERATION]
    for name in ("labels", "annotations"):
        metadata[name] = {**(metadata.get(name) or {} if is_current else {}), **goal["metadata"][name]}
    if not leads_to(service, goal):
        kept = {port["port"]: {"nodePort": port["nodePort"]} for port in spec.get("ports") or () if "nodePort" in port}
        spec["ports"] = [port | kept.get(port["port"], {}) for port in goal["spec"]["ports"]]
        spec["selector"] = goal["spec"]["selector"]
    return {**service, "metadata": metadata, "spec": {**spec, "type": goal["spec"]["type"]}}
