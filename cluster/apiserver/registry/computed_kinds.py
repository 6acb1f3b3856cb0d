"""Objects computed for each request: ComponentStatuses, and the server's own APIServices, ServiceCIDR and IPAddresses.

Source: Kubernetes, registry/core/componentstatus and kube-aggregator's local APIServices.
"""

import asyncio
import math
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any

from cluster.api.coordination.holder import holder_of
from cluster.api.kind import Kind
from cluster.api.meta import Object, parse_time, set_condition, timestamp
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc

LEADERS = {"controller-manager": "kube-controller-manager", "scheduler": "kube-scheduler"}
"""Component -> the Lease that its leader renews."""
MEMBER_TIMEOUT = 2.0
"""Seconds for a member of the store to answer."""
PRIORITIES = {"": 18000, "apiregistration.k8s.io": 18000, "events.k8s.io": 17750, "apps": 17800, "autoscaling": 17500}
"""groupPriorityMinimum of some groups (Kubernetes: aggregator's apiVersionPriorities)."""
OTHERS, CUSTOM = 17000, 1000
AUTOMANAGED = "kube-aggregator.kubernetes.io/automanaged"


class ComputedKinds:
    """`members`: hosts of the store; none where only the store as a whole can be checked (`revision`). `kinds`: all
    that are served."""

    def __init__(
        self,
        rpc: Rpc,
        cache: WatchCache,
        members: Collection[str],
        revision: Callable[[float], Any],
        kinds: Callable[[], Iterable[Kind]],
        service_cidr: str = "",
    ) -> None:
        self._rpc = rpc
        self._cache = cache
        self._members = members
        self._revision = revision
        self._kinds = kinds
        self._service_cidr = service_cidr
        self._began = rpc.host.clock.now()

    async def list_objects(self, kind: Kind, timeout: float) -> list[Object]:
        """The computed objects of a kind. `timeout`: seconds."""
        if kind.key == "ComponentStatus":
            return await self.component_statuses(min(timeout, MEMBER_TIMEOUT))
        if kind.key == "ServiceCIDR":
            return [_service_cidr(self._service_cidr, timestamp(self._began))]
        if kind.key == "IPAddress":
            services = [stored.obj for stored in self._cache.objects("Service")]
            return [_ip_address(each) for each in services if each["spec"].get("clusterIP") not in (None, "", "None")]
        return api_services(self._kinds(), timestamp(self._began))

    async def component_statuses(self, timeout: float) -> list[Object]:
        now = self._rpc.host.clock.now()
        found = {name: self._leader(lease, now) for name, lease in LEADERS.items()}
        names = sorted(self._members) or ["etcd-0"]
        health = await asyncio.gather(*(self._member(name, timeout) for name in names))
        found |= dict(zip(names, health, strict=True))
        return [component_status(name, *found[name]) for name in sorted(found)]

    def _leader(self, name: str, now: float) -> tuple[str, str]:
        """(error, message) about the Lease kube-system/NAME."""
        stored = self._cache.get("Lease", f"kube-system/{name}")
        return lease_health(None if stored is None else stored.obj, now)

    async def _member(self, name: str, timeout: float) -> tuple[str, str]:
        try:
            if self._members:
                await self._rpc.call(name, "store.status", [], timeout=timeout)
            else:
                await self._revision(timeout)
        except StatusError as error:
            return error.message, ""
        return "", "ok"


def lease_health(lease: Object | None, now: float) -> tuple[str, str]:
    """(error, message): is there a leader, and has it renewed the Lease in time?"""
    spec = (lease or {}).get("spec") or {}
    holder, renewed = holder_of(lease), spec.get("renewTime")
    if not holder or not renewed:
        return "there is no leader", ""
    age = now - parse_time(renewed)
    if age > spec.get("leaseDurationSeconds", 15):
        return f"{holder} leads, but renewed its Lease {math.floor(age)}s ago", ""
    return "", "ok"


def component_status(name: str, error: str, message: str) -> Object:
    condition = {"type": "Healthy", "status": "False" if error else "True"}
    condition |= {key: text for key, text in (("message", message or error), ("error", "")) if text}
    meta = {"name": name, "creationTimestamp": None}
    return {"apiVersion": "v1", "kind": "ComponentStatus", "metadata": meta, "conditions": [condition]}


def _service_cidr(cidr: str, stamp: str) -> Object:
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "ServiceCIDR",
        "metadata": {"name": "kubernetes", "uid": "servicecidr-kubernetes", "creationTimestamp": stamp},
        "spec": {"cidrs": [cidr]},
        "status": {"conditions": set_condition((), "Ready", "True", "", "Services get addresses from it", stamp)},
    }


def _ip_address(service: Object) -> Object:
    meta, address = service["metadata"], service["spec"]["clusterIP"]
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "IPAddress",
        "metadata": {"name": address, "uid": f"ip-{meta['uid']}", "creationTimestamp": meta["creationTimestamp"]},
        "spec": {"parentRef": {"resource": "services", "namespace": meta["namespace"], "name": meta["name"]}},
    }


# ── APIServices ──────────────────────────────────────────────────────────────────────────────────────────────


def api_services(kinds: Iterable[Kind], stamp: str) -> list[Object]:
    """One for each group version that is served."""
    places: dict[tuple[str, str], Kind] = {}
    ranks: dict[str, int] = {}
    for kind in kinds:
        if (kind.group, kind.version) not in places:
            places[kind.group, kind.version] = kind
    found = []
    for (group, version), kind in places.items():
        rank = ranks[group] = ranks.get(group, 16) - 1
        found.append(_api_service((group, version), kind.custom, rank, stamp))
    return sorted(found, key=lambda obj: str(obj["metadata"]["name"]))


def _api_service(place: tuple[str, str], custom: bool, rank: int, stamp: str) -> Object:
    group, version = place
    condition: Mapping[str, Any] = {
        "type": "Available",
        "status": "True",
        "reason": "Local",
        "message": "Local APIServices are always available",
        "lastTransitionTime": stamp,
    }
    spec: Object = {
        "group": group,
        "version": version,
        "groupPriorityMinimum": CUSTOM if custom else PRIORITIES.get(group, OTHERS),
        "versionPriority": max(1, rank),
    }
    name = f"{version}.{group}"
    labels = {AUTOMANAGED: "true" if custom else "onstart"}
    return {
        "apiVersion": "apiregistration.k8s.io/v1",
        "kind": "APIService",
        "metadata": {"name": name, "uid": f"apiservice-{name}", "creationTimestamp": stamp, "labels": labels},
        "spec": {key: value for key, value in spec.items() if value != ""},
        "status": {"conditions": [condition]},
    }
