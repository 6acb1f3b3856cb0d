"""Reads the path of the subresource `proxy`, and finds the server that it names.

The addresses come from objects that users can write. So they are checked here, and once more by the data path, which
knows the pods that really exist.
"""

import re
from dataclasses import dataclass
from random import Random
from urllib.parse import unquote

from cluster.api.kinds import KINDS
from cluster.api.meta import Object, name_of, namespace_of
from cluster.api.views import containers, node_address, pod_ip, pod_terminal
from cluster.apiserver.admission.review import Sources
from cluster.apiserver.errors import bad_request
from cluster.apiserver.outbound.backends import (
    Backend,
    Endpoint,
    Tls,
    is_cluster_address,
    no_endpoints,
    ready_endpoints,
)
from cluster.apiserver.rest.request_info import ResourceInfo
from cluster.base.errors import StatusError
from cluster.pki.names import CA, KUBELET_CLIENT

KUBELET_PORT = 10250
_PATH = re.compile(r"/api/v1/(?:namespaces/([^/]+)/(pod|service)s|nodes)/([^/]+)/proxy(/.*)?")
_NUMBER = re.compile(r"[0-9]{1,5}")


def parse_proxy_path(path: str) -> ResourceInfo | None:
    """Returns None for any other path. The `subpath` is kept as it came, with its first slash."""
    if (found := _PATH.fullmatch(path)) is None:
        return None
    namespace, kind, name, rest = found.groups("")
    return ResourceInfo(KINDS[kind.title() or "Node"], unquote(namespace), unquote(name), "proxy", rest)


@dataclass(frozen=True, slots=True)
class ProxyTarget:
    scheme: str
    name: str
    port: str

    @classmethod
    def parse(cls, info: ResourceInfo) -> ProxyTarget:
        """Reads NAME, NAME:PORT or SCHEME:NAME:PORT. Raises BadRequest."""
        match info.name.split(":") if "/" not in info.namespace + info.name else ():
            case [name]:
                return cls("", name, "")
            case [name, port] if name:
                return cls("", name, port)
            case ["" | "http" | "https" as scheme, name, port] if name:
                return cls(scheme, name, port)
        raise bad_request(f'invalid {info.kind.singular} request "{info.name[:300]}"')

    def number(self, default: int) -> int:
        if self.port and not (_NUMBER.fullmatch(self.port) and 0 < int(self.port) < 65536):
            raise bad_request(f'invalid port "{self.port[:64]}": it must be a number from 1 to 65535')
        return int(self.port or default)


def backend_of(obj: Object, target: ProxyTarget, sources: Sources, rng: Random) -> Backend:
    """Returns the server of a pod, a Service or a node. Raises BadRequest, or CallFailed if it has no endpoint."""
    tls = Tls() if target.scheme == "https" else None  # as in Kubernetes, a pod's certificate is not verified
    if obj["kind"] == "Service":
        ip, port, _ = rng.choice(_pod_endpoints(obj, target, sources))
    elif obj["kind"] == "Pod":
        declared = (port["containerPort"] for each in containers(obj) for port in each.get("ports") or ())
        ip, port = _present_ip(obj), target.number(next(declared, 443 if tls else 80))
    else:
        daemons = (obj.get("status") or {}).get("daemonEndpoints") or {}
        kubelet = (daemons.get("kubeletEndpoint") or {}).get("Port") or KUBELET_PORT
        ip, port = node_address(obj), target.number(kubelet)
        tls = Tls(name_of(obj), authority=CA, client=KUBELET_CLIENT) if port == kubelet else tls
    if not is_cluster_address(ip):
        raise StatusError("BadRequest", "address not allowed")
    return Backend(ip, port, tls)


def _present_ip(pod: Object) -> str:
    """Returns "" for a pod that has finished, whose address may be another pod's by now."""
    return "" if pod_terminal(pod) else pod_ip(pod)


def _pod_endpoints(service: Object, target: ProxyTarget, sources: Sources) -> list[Endpoint]:
    """Returns the ready endpoints that have the address of the pod that they name."""
    port = int(target.port) if _NUMBER.fullmatch(target.port) else target.port
    ready = ready_endpoints(sources, namespace_of(service), target.name, port)
    if found := [each for each in ready if (pod := sources.find("Pod", each.pod)) and _present_ip(pod) == each.ip]:
        return found
    raise no_endpoints(target.name)
