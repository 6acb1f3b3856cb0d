"""The records of cluster.local, from Services and EndpointSlices, by Kubernetes' DNS specification 1.1.0, and
those of clusterset.local, from the Services that a member of a federation has imported (KEP-1645).

Names are in lower case and end with a dot.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import NamedTuple

from cluster.api.meta import Object, key_of, labels_of, name_of, namespace_of
from cluster.api.views import slice_ports
from cluster.config.addresses import CLUSTER_DOMAIN
from cluster.federation.api.names import CLUSTERSET_DOMAIN, IMPORTED_SERVICE, SOURCE_CLUSTER

ZONE = f"{CLUSTER_DOMAIN}."
CLUSTERSET_ZONE = f"{CLUSTERSET_DOMAIN}."
TTL = 5


class Record(NamedTuple):
    """`value`: as in a zone file."""

    name: str
    type: str
    value: str


SOA = Record(ZONE, "SOA", f"ns.dns.{ZONE} hostmaster.{ZONE} 1 7200 1800 86400 {TTL}")
_OWN_SERVICE = f"kube-dns.kube-system.svc.{ZONE}"
_PODS = f"pod.{ZONE}"


class RecordTable:
    """`version` grows whenever a record changes."""

    def __init__(self) -> None:
        self.version = 0
        self._services: dict[str, Object] = {}
        self._slices: dict[str, dict[str, Object]] = {}
        self._by_service: dict[str, set[Record]] = {}
        self._by_name: dict[str, set[Record]] = {}
        self._below: Counter[str] = Counter()
        """How many records there are at or below each name."""
        self._replace("", {SOA, Record(ZONE, "NS", _OWN_SERVICE), Record(f"dns-version.{ZONE}", "TXT", '"1.1.0"')})

    def find(self, name: str) -> list[Record] | None:
        """None if there is no such name. A name that only has others below it exists."""
        if name in self._below:
            return sorted(self._by_name.get(name, ()))
        first, _, parent = name.partition(".")
        if _PODS in (name, parent) or name == f"svc.{ZONE}":
            return []
        if parent.partition(".")[2] == _PODS:
            address = _parse_address(first.replace("-", ".")) or _parse_address(first.replace("-", ":"))
            return None if address is None else [_address_record(name, address)]
        return None

    def service_changed(self, old: Object | None, new: Object | None) -> None:
        key = key_of(new or old or {})
        self._services.pop(key, None)
        if new is not None:
            self._services[key] = new
        self._renew(key)

    def slice_changed(self, old: Object | None, new: Object | None) -> None:
        if old is not None:
            self._slices.get(_service_of(old), {}).pop(name_of(old), None)
        if new is not None:
            self._slices.setdefault(_service_of(new), {})[name_of(new)] = new
        for key in {_service_of(each) for each in (old, new) if each is not None}:
            if not self._slices.get(key):
                self._slices.pop(key, None)
            self._renew(key)

    def _renew(self, key: str) -> None:
        service = self._services.get(key)
        slices = self._slices.get(key, {}).values()
        self._replace(key, {*_records(service, slices), *_clusterset_records(service, slices)} if service else set())

    def _replace(self, key: str, records: set[Record]) -> None:
        for record in records ^ self._by_service.pop(key, set()):
            self.version += 1
            name = record.name
            self._by_name.setdefault(name, set()).symmetric_difference_update({record})
            while name:
                self._below[name] += 1 if record in records else -1
                if not self._below[name]:
                    del self._below[name]
                    self._by_name.pop(name, None)
                name = name.partition(".")[2]
        if records:
            self._by_service[key] = records


def _service_of(slice: Object) -> str:
    return f"{namespace_of(slice)}/{labels_of(slice).get('kubernetes.io/service-name', '')}"


def _records(service: Object, slices: Iterable[Object]) -> Iterator[Record]:
    spec, name = service.get("spec") or {}, f"{name_of(service)}.{namespace_of(service)}.svc.{ZONE}"
    if spec.get("type") == "ExternalName":
        yield Record(name, "CNAME", f"{spec['externalName'].rstrip('.')}.")
    elif address := _parse_address(spec.get("clusterIP", "")):
        yield from _host_records(name, name, address, spec.get("ports") or ())
        if name == _OWN_SERVICE:
            yield _address_record(f"ns.dns.{ZONE}", address)  # the server that the SOA record names
    else:
        for slice in slices:
            for host, address in _ready_hosts(slice):
                yield from _host_records(name, f"{host}.{name}", address, slice_ports(slice))


def _clusterset_records(service: Object, slices: Iterable[Object]) -> Iterator[Record]:
    """Yields the records of an import. Its addresses have their reverse records in cluster.local already."""
    if not (imported := labels_of(service).get(IMPORTED_SERVICE, "").lower()):
        return
    spec, name = service.get("spec") or {}, f"{imported}.{namespace_of(service)}.svc.{CLUSTERSET_ZONE}"
    if own := _parse_address(spec.get("clusterIP", "")):
        hosts = [(name, own, spec.get("ports") or ())]
    else:
        hosts = [
            (f"{host}.{cluster}.{name}", address, slice_ports(slice))
            for slice in slices
            if (cluster := labels_of(slice).get(SOURCE_CLUSTER, "").lower())
            for host, address in _ready_hosts(slice)
        ]
    yield from (record for each in hosts for record in _host_records(name, *each) if record.type != "PTR")


def _ready_hosts(slice: Object) -> Iterator[tuple[str, IPv4Address | IPv6Address]]:
    for endpoint in slice.get("endpoints") or ():
        if (endpoint.get("conditions") or {}).get("ready") is not False:
            for address in filter(None, map(_parse_address, endpoint.get("addresses") or ())):
                yield endpoint.get("hostname") or str(address).replace(".", "-").replace(":", "-"), address


def _host_records(
    service: str, host: str, address: IPv4Address | IPv6Address, ports: Iterable[Object]
) -> Iterator[Record]:
    yield _address_record(service, address)
    yield _address_record(host, address)
    yield Record(f"{address.reverse_pointer}.", "PTR", host)
    for port in ports:
        target = f"0 100 {port.get('port') or 0} {host}"
        yield Record(service, "SRV", target)  # as CoreDNS: members of a StatefulSet find their peers by it
        if port.get("name"):
            yield Record(f"_{port['name']}._{port.get('protocol', 'TCP').lower()}.{service}", "SRV", target)


def _address_record(name: str, address: IPv4Address | IPv6Address) -> Record:
    return Record(name, "A" if address.version == 4 else "AAAA", str(address))


def _parse_address(text: str) -> IPv4Address | IPv6Address | None:
    try:
        return None if "%" in text else ip_address(text)
    except ValueError:
        return None
