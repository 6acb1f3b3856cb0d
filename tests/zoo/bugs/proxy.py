"""Planted bugs of the proxy and its informers."""

from collections.abc import Iterable
from typing import Any

from cluster.client.cache import Cache
from nodes.proxy import table
from nodes.proxy.table import Changes, ServiceTable
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted = register("proxy", BUGS)
Object = dict[str, Any]


@planted(
    "endpoints-never-leave",
    "an endpoint that was removed from its slice gets no connections",
    "Kubernetes: Virtual IPs and Service Proxies",
    scenario="services",
    check="proxies-follow",
)
def endpoints_never_leave(patch: Patch) -> None:
    right = ServiceTable.slice

    def slice(self: ServiceTable, old: Object | None, new: Object | None) -> Changes:
        if old is not None and new is not None:
            both = [*(old.get("endpoints") or ()), *(new.get("endpoints") or ())]
            kept = {e["addresses"][0]: e for e in both if e["conditions"]["ready"]}
            new["endpoints"] = list(kept.values())
        return right(self, old, new)

    patch.setattr(ServiceTable, "slice", slice)


@planted(
    "unready-endpoints-served",
    "only ready endpoints get connections",
    "Kubernetes: Virtual IPs and Service Proxies",
    scenario="silences",
    check="proxies-follow",
)
def unready_endpoints_served(patch: Patch) -> None:
    right = table._states

    def states(entry: Object, port: int) -> list[Any]:
        return right({**entry, "conditions": {}}, port)

    patch.setattr(table, "_states", states)
    patch.setattr(table, "_is_ready", lambda entry: True)


@planted(
    "relist-not-told",
    "changes that a new list shows are reported like events",
    "Kubernetes: client-go, DeltaFIFO.Replace (Sieve: unobserved states)",
    scenario="lists",
    check="proxies-follow",
)
def relist_not_told(patch: Patch) -> None:
    right = Cache.replace

    def replace(cache: Cache, kind: str, objects: Iterable[Object], revision: int) -> None:
        stored = cache._stores[kind]
        callbacks = stored.callbacks
        if stored.objects:
            stored.callbacks = []
        right(cache, kind, objects, revision)
        stored.callbacks = callbacks

    patch.setattr(Cache, "replace", replace)
