"""Says where a call of the apiserver goes, which certificates it trusts, and why it can fail."""

import base64
from collections.abc import Iterator
from dataclasses import dataclass
from ipaddress import IPv4Address
from typing import Literal, NamedTuple

from cluster.api.meta import Object, labels_of, name_of, namespace_of
from cluster.api.views import slice_ports
from cluster.apiserver.admission.review import Sources, maps
from cluster.config.address_plan import is_in_cluster, is_users_machine

Reason = Literal[
    "no-service", "no-port", "no-endpoints", "timeout", "refused", "unreachable", "reset", "tls", "status", "malformed"
]
DEADLINE_EXCEEDED = "context deadline exceeded"
NO_NETWORK = "dial tcp: connect: network is unreachable"


class CallFailed(ValueError):
    """A call got no usable answer. The text follows Kubernetes' wording, and `reason` says the same to programs."""

    def __init__(self, reason: Reason, text: str) -> None:
        super().__init__(text)
        self.reason: Reason = reason


@dataclass(frozen=True, slots=True)
class Tls:
    """The terms of a TLS connection.

    The server's certificate must be for `name`; without a name it is not verified. It must be signed by `ca` (PEM), or
    else by the cluster's `authority`, or else by one that the machine trusts. The apiserver presents the certificate
    `client`. `authority` and `client` are names in the cluster's folder of certificates."""

    name: str = ""
    ca: bytes = b""
    authority: str = ""
    client: str = ""


@dataclass(frozen=True, slots=True)
class Backend:
    """A server to call. A `confined` connection ends at a pod or a worker of this cluster, or is refused."""

    host: str
    port: int
    tls: Tls | None = None
    confined: bool = True

    @property
    def address(self) -> str:
        return f"{self.host}:{self.port}"


class Endpoint(NamedTuple):
    """A ready endpoint of a Service. `pod` is "namespace/name", or "" if the endpoint names no pod."""

    ip: str
    port: int
    pod: str


def is_cluster_address(host: str) -> bool:
    """Returns whether a pod or a node can have this address. A name cannot, nor can any alias of the user's machine."""
    try:
        IPv4Address(host)
    except ValueError:
        return False
    return is_in_cluster(host) and not is_users_machine(host) and not host.startswith(("127.0.", "127.255."))


def ca_bundle(holder: Object) -> bytes:
    """Returns the field caBundle as PEM. Raises CallFailed."""
    try:
        return base64.b64decode(holder.get("caBundle") or "", validate=True)
    except ValueError:
        raise CallFailed("tls", "unable to load root certificates: caBundle is not base64") from None


def ready_endpoints(sources: Sources, namespace: str, name: str, port: int | str) -> list[Endpoint]:
    """Returns the endpoints behind a Service's port, given by number or by name. Raises CallFailed if it has none."""
    service = sources.find("Service", f"{namespace}/{name}")
    if service is None:
        raise CallFailed("no-service", f'service "{name}" not found')
    if isinstance(port, int):
        wanted = [each for each in maps((service.get("spec") or {}).get("ports")) if each.get("port") == port]
        if not (wanted := list(filter(_is_tcp, wanted))):
            raise CallFailed("no-port", f'no service port {port} found for service "{name}"')
        port = str(wanted[0].get("name") or "")
    slices = sources.in_namespace("EndpointSlice", namespace)
    own = sorted((each for each in slices if labels_of(each).get("kubernetes.io/service-name") == name), key=name_of)
    if found := [endpoint for each in own for endpoint in _ready_in(each, port)]:
        return found
    raise no_endpoints(name)


def no_endpoints(service: str) -> CallFailed:
    return CallFailed("no-endpoints", f'no endpoints available for service "{service}"')


def _is_tcp(port: Object) -> bool:
    return port.get("protocol") in (None, "TCP")


def _ready_in(endpoint_slice: Object, port_name: str) -> Iterator[Endpoint]:
    ports = (each.get("port") for each in slice_ports(endpoint_slice) if (each.get("name") or "") == port_name)
    if not (port := next(ports, None)):
        return
    for each in maps(endpoint_slice.get("endpoints")):
        if each.get("addresses") and (each.get("conditions") or {}).get("ready") is not False:
            target = each.get("targetRef") or {}
            pod = f"{target.get('namespace') or namespace_of(endpoint_slice)}/{target.get('name')}"
            yield Endpoint(str(each["addresses"][0]), port, pod if target.get("kind") == "Pod" else "")
