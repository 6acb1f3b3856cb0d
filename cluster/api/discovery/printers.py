"""How `kubectl get` prints EndpointSlices."""

from cluster.api.meta import Object, name_of
from cluster.api.printers import Printer, age, format_few


def _endpoint_slice(found: Object, now: float) -> list[str]:
    ports = [str(port.get("port") or "*") for port in found.get("ports") or ()]
    addresses = [address for endpoint in found.get("endpoints") or () for address in endpoint.get("addresses") or ()]
    unset = "<unset>"
    return [
        name_of(found),
        found.get("addressType") or "",
        format_few(ports) if ports else unset,
        format_few(addresses) if addresses else unset,
        age(found, now),
    ]


ENDPOINT_SLICE = Printer(("NAME", "ADDRESSTYPE", "PORTS", "ENDPOINTS", "AGE"), _endpoint_slice)
