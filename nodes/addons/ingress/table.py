"""What one pod of the controller knows: objects, the routes that follow from them, and the endpoints of backends."""

from collections import defaultdict

from cluster.addons.ingress import NAME
from cluster.addons.workload import NAMESPACE
from cluster.api import meta, views
from cluster.api.meta import Object
from cluster.config.address_plan import is_in_cluster
from nodes.addons.ingress.entrances import address_of
from nodes.addons.ingress.gateways import add_gateways
from nodes.addons.ingress.ingresses import add_ingresses
from nodes.addons.ingress.routes import Backend, Routes
from nodes.proxy.table import Endpoint, ServiceTable


class IngressTable:
    def __init__(self) -> None:
        self.objects: dict[str, dict[str, Object]] = defaultdict(dict)
        self.routes = Routes()
        self._slices = ServiceTable("", "")

    def changed(self, kind: str, old: Object | None, new: Object | None) -> bool:
        """Whether `rebuild` is due."""
        if kind == "EndpointSlice":
            self._slices.slice(old, new)
        elif new is None:
            del self.objects[kind][meta.key_of(old or {})]
        else:
            self.objects[kind][meta.key_of(new)] = new
        return kind != "EndpointSlice"

    def rebuild(self, now: str) -> None:
        self.routes = Routes(unavailable_ports=self.routes.unavailable_ports)
        add_ingresses(self.routes, self.objects, self._address())
        add_gateways(self.routes, self.objects, self._address(), now)

    def endpoints(self, backend: Backend) -> list[Endpoint]:
        """LookupError says why there are none."""
        if (service := self.objects["Service"].get(backend.service)) is None:
            raise LookupError(f"there is no Service {backend.service}")
        ports = [p for p in views.service_ports(service) if backend.port in (p.port, p.name) and p.protocol == "TCP"]
        if not ports:
            raise LookupError(f"the Service {backend.service} has no port {backend.port}")
        if found := [each for each in self._slices.usable(backend.service, ports[0]) if is_in_cluster(each.ip)]:
            return found
        raise LookupError(f"the Service {backend.service} has no ready endpoint")

    def _address(self) -> str:
        return address_of(self.objects["Service"].get(f"{NAMESPACE}/{NAME}", {}))
