"""Creates the first objects of a cluster: four namespaces, the Service default/kubernetes with its endpoints, a
StorageClass for each kind of disk, and the two PriorityClasses of the system.

Idempotent: every apiserver does it when it starts, also several at once. Objects that exist are not changed.
"""

import asyncio
from collections.abc import Sequence

from cluster.api.core.volume_views import IS_DEFAULT, LOCAL_DRIVER, NETWORK_DRIVER
from cluster.api.kinds import KINDS
from cluster.api.meta import Object, dict_or_empty, key_of
from cluster.api.pod_templates import TEMPLATES
from cluster.apiserver.admission.priority import SYSTEM_PRIORITIES
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.call import Call
from cluster.apiserver.registry.service_allocator import ServiceRanges
from cluster.apiserver.registry.writes import WriteVerbs
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError

NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")
PAUSE = 0.2
"""Seconds between attempts while the store does not answer."""


def initial_objects(ranges: ServiceRanges, advertise: str = "") -> list[Object]:
    """In the order of creation. `advertise`: the address behind the Service, "" for none."""
    found: list[Object] = [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}} for name in NAMESPACES]
    labels = {"component": "apiserver", "provider": "kubernetes"}
    port = {"name": "https", "port": 443, "targetPort": 6443, "protocol": "TCP"}
    found.append(
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {"name": "kubernetes", "namespace": "default", "labels": labels},
            "spec": {"clusterIP": ranges.first_address, "ports": [port]},
        }
    )
    return [*found, *service_endpoints([advertise])] if advertise else found


def service_endpoints(addresses: Sequence[str]) -> list[Object]:
    """The endpoints of the Service, as both kinds that have them."""
    port = {"name": "https", "port": 6443, "protocol": "TCP"}
    place = {"name": "kubernetes", "namespace": "default"}
    unmirrored = {"endpointslice.kubernetes.io/skip-mirror": "true"}
    return [
        {
            "apiVersion": "v1",
            "kind": "Endpoints",
            "metadata": {**place, "labels": unmirrored},
            "subsets": [{"addresses": [{"ip": address} for address in addresses], "ports": [port]}],
        },
        {
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": {**place, "labels": {"kubernetes.io/service-name": "kubernetes"}},
            "addressType": "IPv4",
            "endpoints": [{"addresses": [address], "conditions": {"ready": True}} for address in addresses],
            "ports": [port],
        },
    ]


def storage_classes() -> list[Object]:
    """`standard`, the default: a disk of the machine where its first pod runs. `network`: a disk that follows its
    pods."""
    common = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "reclaimPolicy": "Delete"}
    standard = {"name": "standard", "annotations": {IS_DEFAULT[0]: "true"}}
    return [
        {
            **common,
            "metadata": standard,
            "provisioner": LOCAL_DRIVER,
            "volumeBindingMode": "WaitForFirstConsumer",
        },
        {
            **common,
            "metadata": {"name": "network"},
            "provisioner": NETWORK_DRIVER,
            "volumeBindingMode": "Immediate",
            "allowVolumeExpansion": True,
        },
    ]


def _priority_classes() -> list[Object]:
    return [
        {
            "apiVersion": "scheduling.k8s.io/v1",
            "kind": "PriorityClass",
            "metadata": {"name": name},
            "value": value,
            "description": f"For pods of the system that the {name.split('-')[1]} cannot work without.",
        }
        for name, value in SYSTEM_PRIORITIES.items()
    ]


def _named_runtime_classes(cache: WatchCache) -> list[Object]:
    """Returns a RuntimeClass for each name that a stored template has, so that its pods are still admitted."""
    names = set()
    for kind, path in TEMPLATES.items():
        for stored in cache.objects(kind):
            template = stored.obj
            for key in path:
                template = dict_or_empty(template.get(key))
            names.add(dict_or_empty(template.get("spec")).get("runtimeClassName"))
    common = {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "handler": "capstan"}
    return [{**common, "metadata": {"name": name}} for name in sorted(filter(None, names))]


async def bootstrap(
    writes: WriteVerbs, cache: WatchCache, ranges: ServiceRanges, timeout: float, advertise: str = ""
) -> None:
    """Until all of them exist. Where they do, nothing is sent to the store: a restarted apiserver must be able to serve
    its cache without a quorum."""

    async def ensure(objects: list[Object]) -> None:
        for obj in objects:
            if cache.get(obj["kind"], key_of(obj)) is not None:
                continue
            created = await _create(writes, obj, timeout)
            while not created:
                await asyncio.sleep(PAUSE)
                created = await _create(writes, obj, timeout)

    # Releases that stored no PriorityClass of the system also ran pods whose RuntimeClass did not exist.
    if any(cache.get("PriorityClass", name) is None for name in SYSTEM_PRIORITIES):
        await ensure(_named_runtime_classes(cache))

    # The classes need none of the others, and must not make a boot longer.
    classes = (*storage_classes(), *_priority_classes())
    await asyncio.gather(ensure(initial_objects(ranges, advertise)), *(ensure([each]) for each in classes))


async def _create(writes: WriteVerbs, obj: Object, timeout: float) -> bool:
    call = Call(Arguments({"object": obj}), asyncio.get_running_loop().time() + timeout)
    try:
        await writes.create(KINDS[obj["kind"]], call)
    except StatusError as error:
        # It may have been created. The next attempt finds out.
        if error.details.get("storeFailed"):
            return False
        if error.reason == "NoSpace":  # until an administrator makes room
            await asyncio.sleep(timeout)
            return False
        # Another apiserver was first: its object has the name, and for the Service the address.
        if error.reason not in ("AlreadyExists", "Invalid"):
            raise
        return error.reason == "AlreadyExists"
    return True
