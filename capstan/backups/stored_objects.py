"""Reads the objects of a key space that no store serves, and fits them to another subnet and certificate authority."""

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass
from ipaddress import IPv4Network
from typing import Any

from cluster.api.meta import Object
from cluster.api.views import node_address
from cluster.base.errors import UsageError
from cluster.bus.wire import WireError, pack, unpack
from cluster.config.address_plan import AddressPlan
from cluster.config.addresses import POD_RANGES, service_cidr
from cluster.pki.encryption_at_rest import ENCRYPTED_PREFIX
from store.mvcc.rows import KeyRow
from store.mvcc.space import Space
from store.mvcc.values import prefix_end

REGISTRY = "/registry/"
IPS = "/registry/ranges/serviceips/"
"""Below this prefix an apiserver keeps one key for each ClusterIP, with the name of its Service as the value."""
_MASTER_LEASES = "/masterleases/"
"""Each apiserver registers its address below this prefix. After a move it registers the new one."""
NETWORK_KINDS = ("services", "endpoints", "endpointslices", "nodes", "networkpolicies")
"""Every address in these is moved. In other kinds only the status is: the rest is a user's text, and a changed pod
template would start a rollout."""
Write = tuple[bytes, bytes | None]
"""A key and its new value, or None to delete it."""
_POD_OCTETS = range(16, 16 + POD_RANGES)
_ADDRESS = re.compile(r"(?<![\d.])127\.(\d{1,3})\.(\d{1,3})(\.\d{1,3}(?:/(?:1[6-9]|2\d|3[0-2]))?)(?![\d.])")
_OF_MEMBER = re.compile(
    r"(?<![\d.])10\.(19[2-9]|2[01]\d|22[0-3])\.(\d{1,3})(\.\d{1,3}(?:/(?:19|2\d|3[0-2]))?)(?![\d.])"
)
"""A private address of a federation's member. Those of other private clusters do not depend on the subnet."""


def _rows(space: Space, prefix: str) -> Iterator[KeyRow]:
    return space.walk(prefix.encode(), prefix_end(prefix.encode()))


def _decoded(value: bytes) -> Object | None:
    try:
        found = None if value.startswith(ENCRYPTED_PREFIX) else unpack(value)
    except WireError:
        return None
    return found if isinstance(found, dict) and isinstance(found.get("metadata"), dict) else None


def objects(space: Space, plural: str) -> dict[str, Object]:
    """The objects of a built-in kind by [NAMESPACE/]NAME. An encrypted one is {}."""
    prefix = f"{REGISTRY}{plural}/"
    return {row[0].decode(errors="replace")[len(prefix) :]: _decoded(row[1]) or {} for row in _rows(space, prefix)}


def _service_addresses(space: Space) -> dict[str, str]:
    """NAMESPACE/NAME by ClusterIP, from the allocations, which are never encrypted."""
    found = {row[0].decode(errors="replace")[len(IPS) :]: row[1].decode(errors="replace") for row in _rows(space, IPS)}
    return {ip: service for ip, service in found.items() if _ADDRESS.fullmatch(ip) or _OF_MEMBER.fullmatch(ip)}


def service_subnets(space: Space) -> dict[str, int]:
    """The subnet of each Service whose address shows one, by NAMESPACE/NAME."""
    return {service: AddressPlan.around(address).subnet for address, service in _service_addresses(space).items()}


@dataclass(frozen=True, slots=True)
class AddressMove:
    """The writes that take stored objects from the subnets `sources` to another one. `left` names the objects in which
    an old address stays as text."""

    sources: tuple[int, ...]
    writes: tuple[Write, ...] = ()
    left: tuple[str, ...] = ()


def apply_writes(space: Space, writes: Iterable[Write]) -> None:
    """Makes all of them in one revision."""
    revision = space.revision + 1
    for key, value in writes:
        row = space.row(key)
        if value is None:
            space.delete(key, None, revision)
        else:
            space.write(key, value, row[5] if row else 0, revision)


def plan_root_ca(space: Space, certificate: str) -> Iterator[Write]:
    """Puts the certificate into the ConfigMap with which the pods of each namespace verify the apiserver.

    A controller does that too, but a pod may start first, read the old certificate once, and never reach the API."""
    for row in _rows(space, f"{REGISTRY}configmaps/"):
        if row[0].endswith(b"/kube-root-ca.crt"):
            obj = _decoded(row[1])  # an encrypted one is deleted, and pods wait for the controller
            if obj is None or obj.get("data") != {"ca.crt": certificate}:
                yield row[0], None if obj is None else pack({**obj, "data": {"ca.crt": certificate}})


def plan_move(space: Space, target: int) -> AddressMove:
    """Plans the move of the addresses of Services, nodes and pods into the subnet `target`.

    Raises UsageError if an object that would have to change is encrypted."""
    # After a restore by an earlier version, the nodes may be in another subnet than all Services.
    nodes = [node for node in objects(space, "nodes").values() if (node.get("spec") or {}).get("podCIDR")]
    of_nodes = {int(match[1]) for node in nodes if (match := _ADDRESS.fullmatch(node_address(node)))} - {0}
    sources = tuple(sorted({*service_subnets(space).values(), *of_nodes} - {target}))
    if not sources:
        return AddressMove(())
    mover = _Mover(space, sources, target)
    writes: list[Write] = [(row[0], None) for row in _rows(space, _MASTER_LEASES)]
    for address, service in _service_addresses(space).items():
        if (new := mover.address(address)) != address:
            writes += [((IPS + address).encode(), None), ((IPS + new).encode(), service.encode())]
    left = []
    for row in _rows(space, REGISTRY):
        name, value = row[0].decode(errors="replace").removeprefix(REGISTRY), row[1]
        plural = name.partition("/")[0]
        if value.startswith(ENCRYPTED_PREFIX) and plural in (*NETWORK_KINDS, "pods"):
            text = f"{name} is encrypted, so its addresses cannot be moved from the subnet {sources[0]} to {target}"
            raise UsageError(text, remedy=f"restore with --subnet {sources[0]}, to a new cluster", status=1)
        if mover.mark not in value or plural == "events" or (obj := _decoded(value)) is None:
            continue
        parts = obj.keys() - {"metadata"} if plural in NETWORK_KINDS else {"status"}
        moved = {key: mover.value(part) if key in parts else part for key, part in obj.items()}
        if moved != obj:
            writes.append((row[0], pack(moved)))
        if mover.is_named_in([part for key, part in obj.items() if key not in (*parts, "metadata")]):
            left.append(name)
    return AddressMove(sources, tuple(writes), tuple(left))


class _Mover:
    """Gives each address of the old subnets its place in the new one, by the plan of cluster/config/addresses.py."""

    def __init__(self, space: Space, sources: Collection[int], target: int) -> None:
        numbers = [int(n) for name in objects(space, "nodes") if (n := name.removeprefix("worker-")).isdecimal()]
        self._octets = dict.fromkeys(sources, target)
        self._pod_octets = {
            (source - 1 + step) % 254 + 1: (target - 1 + step) % 254 + 1
            for source in sources
            for step in range(max(numbers, default=0) // POD_RANGES + 1)
        }
        # Services of two subnets may have the same last octets. The one that moves gets a free address then.
        self._chosen: dict[str, str] = {}
        addresses = _service_addresses(space)
        # On loopback, an address in 10/8 is that of a real host.
        self._of_member = any(map(_OF_MEMBER.fullmatch, addresses))
        self._pattern, self.mark = (_OF_MEMBER, b"10.") if self._of_member else (_ADDRESS, b"127.")
        taken = {self.address(address) for address in addresses}
        free = (str(ip) for ip in reversed(list(IPv4Network(service_cidr(target)).hosts())) if str(ip) not in taken)
        given = {address for address in addresses if self.address(address) == address}
        for address in sorted(addresses.keys() - given):
            if self.address(address) in given:
                self._chosen[address] = next(free)
            given.add(self.address(address))

    def address(self, text: str) -> str:
        """The new form of an address or a range; any other text is returned as it is."""
        if not (match := self._pattern.fullmatch(text)):
            return text
        second, third = int(match[1]), int(match[2])
        if self._of_member:
            if (target := self._octets.get(AddressPlan.around(f"10.{second}.{third}.0").subnet)) is None:
                return text
            first = IPv4Network(AddressPlan(target, True, True).subnet_range).network_address.packed
            return f"10.{first[1]}.{first[2] + third % 32}{match[3]}"
        octets = self._pod_octets if third in _POD_OCTETS else self._octets
        return self._chosen.get(text) or (f"127.{octets[second]}.{third}{match[3]}" if second in octets else text)

    def value(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {key: self.value(item) for key, item in value.items()}
        if isinstance(value, list):
            return [self.value(item) for item in value]
        return self.address(value) if isinstance(value, str) else value

    def is_named_in(self, value: Any) -> bool:
        if isinstance(value, dict | list):
            return any(map(self.is_named_in, value.values() if isinstance(value, dict) else value))
        return isinstance(value, str) and any(self.address(m[0]) != m[0] for m in self._pattern.finditer(value))
