"""Allocates the cluster addresses and node ports of Services.

An allocation is a key in the store that must not exist before. It is created in the transaction that writes the
Service, so that two apiservers cannot allocate one address twice."""

from collections import Counter
from collections.abc import Collection, Iterable
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import IPv4Network, ip_address
from random import Random

from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, name_of
from cluster.api.validation.field_errors import FieldError
from cluster.apiserver import errors as apiserver_errors
from cluster.apiserver.call import Call
from cluster.apiserver.registry.strategy import PreparedWrite
from cluster.apiserver.storage.cacher import Cacher
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError
from cluster.world.host import Host

IPS, PORTS = "/registry/ranges/serviceips/", "/registry/ranges/servicenodeports/"
_WITH_NODE_PORTS = ("NodePort", "LoadBalancer")
HEALTH = "healthCheckNodePort"
RANDOM_TRIES = 64
"""Random choices before a free one is searched for in order."""


@dataclass(frozen=True, slots=True)
class ServiceRanges:
    """`node_ports`: first and last."""

    addresses: IPv4Network
    node_ports: tuple[int, int]

    @property
    def first_address(self) -> str:
        """That of the Service default/kubernetes."""
        return str(self.addresses[1])


def allocate(service: Object, taken: Collection[str], ranges: ServiceRanges, rng: Random) -> Object:
    """The Service with an address and node ports where it needs some. `taken`: keys that others are known to hold.
    Invalid for an address or port outside its range, or when none is free."""
    spec = dict(service.get("spec") or {})
    if spec.get("type") == "ExternalName":
        for name in ("clusterIP", "clusterIPs"):
            spec.pop(name, None)
        return {**service, "spec": spec}
    address = spec.get("clusterIP") or ""
    if not address:
        address = _free_address(service, taken, ranges, rng)
    elif address != "None":
        _check_address(service, address, ranges)
    spec["clusterIP"], spec["clusterIPs"] = address, [address]
    if spec.get("ports"):
        spec["ports"] = _ports(service, spec, taken, ranges, rng)
    if spec.get("type") == "LoadBalancer" and spec.get("externalTrafficPolicy") == "Local":
        spec[HEALTH] = _health_port(service, spec, taken, ranges, rng)
    else:
        spec.pop(HEALTH, None)
    return {**service, "spec": spec}


def allocation_keys(service: Object | None) -> tuple[str, ...]:
    """The keys that a Service holds, sorted."""
    spec = (service or {}).get("spec") or {}
    found = set()
    if spec.get("type") != "ExternalName" and spec.get("clusterIP") not in (None, "", "None"):
        found.add(IPS + spec["clusterIP"])
    found.update(f"{PORTS}{port['nodePort']}" for port in spec.get("ports") or () if port.get("nodePort"))
    if spec.get(HEALTH):
        found.add(f"{PORTS}{spec[HEALTH]}")
    return tuple(sorted(found))


def already_allocated(service: Object, lost: Iterable[str]) -> StatusError:
    """For allocations that other Services hold."""
    errors = []
    for key in lost:
        value = key.rpartition("/")[2]
        if key.startswith(IPS):
            text = f'Invalid value: ["{value}"]: failed to allocate IP {value}: provided IP is already allocated'
            errors.append(FieldError("spec.clusterIPs", "FieldValueInvalid", text))
        else:
            ports = [port.get("nodePort") for port in service["spec"].get("ports") or ()]
            path = f"ports[{ports.index(int(value))}].nodePort" if int(value) in ports else HEALTH
            text = f"Invalid value: {value}: provided port is already allocated"
            errors.append(FieldError(f"spec.{path}", "FieldValueInvalid", text))
    return apiserver_errors.invalid(KINDS["Service"], name_of(service), errors)


def _free_address(service: Object, taken: Collection[str], ranges: ServiceRanges, rng: Random) -> str:
    size = ranges.addresses.num_addresses
    for _ in range(RANDOM_TRIES):
        address = str(ranges.addresses[rng.randrange(2, size - 1)])
        if IPS + address not in taken:
            return address
    for at in range(2, size - 1):
        address = str(ranges.addresses[at])
        if IPS + address not in taken:
            return address
    raise _invalid(service, "spec.clusterIPs", "Internal error: failed to allocate a serviceIP: range is full")


def _check_address(service: Object, address: str, ranges: ServiceRanges) -> None:
    try:
        inside = ip_address(address) in ranges.addresses
    except ValueError:
        inside = False
    if not inside:
        text = (
            f'Invalid value: ["{address}"]: failed to allocate IP {address}: the provided IP ({address}) is not in the '
            f"valid range. The range of valid IPs is {ranges.addresses}"
        )
        raise _invalid(service, "spec.clusterIPs", text)


def _ports(service: Object, spec: Object, taken: Collection[str], ranges: ServiceRanges, rng: Random) -> list[Object]:
    if spec.get("type") not in _WITH_NODE_PORTS:
        return [{k: v for k, v in port.items() if k != "nodePort"} for port in spec["ports"]]
    low, high = ranges.node_ports
    used = {port["nodePort"] for port in spec["ports"] if port.get("nodePort")}
    shared = {port["port"]: port["nodePort"] for port in reversed(spec["ports"]) if port.get("nodePort")}
    result = []
    for at, port in enumerate(spec["ports"]):
        number = port.get("nodePort")
        if not number and spec.get("allocateLoadBalancerNodePorts") is False:
            result.append(port)
            continue
        if not number:  # the protocols of one port share a node port
            number = shared[port["port"]] = shared.get(port["port"]) or _free_port(service, used, taken, ranges, rng)
            used.add(number)
        elif not low <= number <= high:
            text = (
                f"Invalid value: {number}: provided port is not in the valid range. The range of valid ports is "
                f"{low}-{high}"
            )
            raise _invalid(service, f"spec.ports[{at}].nodePort", text)
        result.append({**port, "nodePort": number})
    return result


def _health_port(service: Object, spec: Object, taken: Collection[str], ranges: ServiceRanges, rng: Random) -> int:
    used, (low, high) = {port.get("nodePort") for port in spec.get("ports") or ()}, ranges.node_ports
    number: int = spec.get(HEALTH) or _free_port(service, used, taken, ranges, rng)
    if number in used or not low <= number <= high:
        raise _invalid(service, f"spec.{HEALTH}", f"Invalid value: {number}: must be a free port in {low}-{high}")
    return number


def _free_port(service: Object, used: set[int], taken: Collection[str], ranges: ServiceRanges, rng: Random) -> int:
    low, high = ranges.node_ports
    for _ in range(RANDOM_TRIES):
        number = rng.randint(low, high)
        if number not in used and f"{PORTS}{number}" not in taken:
            return number
    for number in range(low, high + 1):
        if number not in used and f"{PORTS}{number}" not in taken:
            return number
    raise _invalid(service, "spec.ports", "Internal error: failed to allocate a nodePort: range is full")


def _invalid(service: Object, path: str, text: str) -> StatusError:
    return apiserver_errors.invalid(KINDS["Service"], name_of(service), [FieldError(path, "FieldValueInvalid", text)])


class ServiceAllocator:
    def __init__(self, host: Host, cache: WatchCache, cacher: Cacher, ranges: ServiceRanges) -> None:
        self._host = host
        self._cache = cache
        self._cacher = cacher
        self._ranges = ranges
        self._held: Counter[str] = Counter()
        """The keys that the cached Services held at the revision `_held_at`."""
        self._held_at = self._reset_at = -1

    def allocate(self, kind: Kind, outcome: PreparedWrite, old: Object | None, taken: set[str]) -> PreparedWrite:
        """The outcome with allocations. `taken`: those that others hold, which the first call fills from the cache."""
        if kind.kind != "Service" or outcome.obj is None:
            return outcome
        held = allocation_keys(old)
        if outcome.remove:
            return PreparedWrite(outcome.obj, True, (), held)
        if not taken:
            taken.update(self._all_held())
            taken.difference_update(held)
        obj = allocate(outcome.obj, taken, self._ranges, self._host.rng)
        wanted = allocation_keys(obj)
        claims = tuple(claim for claim in wanted if claim not in held)
        return PreparedWrite(obj, False, claims, tuple(claim for claim in held if claim not in wanted))

    def _all_held(self) -> Iterable[str]:
        """Returns the keys that the cached Services hold, and reads only those that changed since the last call."""
        cache, changes = self._cache, None
        if self._reset_at == cache.reset_revision and self._held_at <= cache.revision:
            with suppress(StatusError):  # the window no longer has them all
                changes = cache.since("Service", self._held_at)
        if changes is None:
            self._held = Counter(key for stored in cache.objects("Service") for key in allocation_keys(stored.obj))
        for change in changes or ():
            self._held.update(allocation_keys(change.new.obj if change.new else None))
            for key in allocation_keys(change.old.obj if change.old else None):
                self._held[key] -= 1
                if not self._held[key]:
                    del self._held[key]
        self._held_at, self._reset_at = cache.revision, cache.reset_revision
        return self._held.keys()

    def exclude_lost_claims(self, requested: Object, chosen: Object, lost: tuple[str, ...], taken: set[str]) -> None:
        """Other Services hold `lost`: choose again without them. Invalid if `requested` names one of them."""
        named = [claim for claim in lost if claim in allocation_keys(requested)]
        if named:
            raise already_allocated(chosen, named)
        taken.update(lost)

    async def refresh_taken(self, call: Call, taken: set[str]) -> bool:
        """Wait until the cache is as new as the store, and let the next call fill `taken` again."""
        await self._cacher.fresh(call.time_left())
        taken.clear()
        return True
