"""The objects that a cluster had at one moment, and the way back to them through the API, so that watches go on."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence

from capstan.manifests.access import DEFINITION, unless_missing
from capstan.scenario.targets.target import LEASES
from cluster.api.kinds import KINDS, kind_key
from cluster.api.meta import (
    Object,
    controller_of,
    deleting,
    finalizers_of,
    name_of,
    namespace_of,
    revision_of,
    uid_of,
)
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client

Place = tuple[str, str, str]
"""Kind, name, namespace."""

DERIVED = ("Lease", "Event", "Endpoints", "EndpointSlice")
"""Kinds that the cluster keeps up to date by itself."""
IN_EVERY_NAMESPACE = (("ServiceAccount", "default"), ("ConfigMap", "kube-root-ca.crt"))
CLEANUP = "customresourcecleanup.apiextensions.k8s.io"
AT_A_TIME = 64


def place_of(obj: Object) -> Place:
    return kind_key(obj), name_of(obj), namespace_of(obj)


class Baseline:
    def __init__(self, client: Client) -> None:
        self._client = client
        self._kept: dict[Place, Object] = {}
        self._revisions: dict[Place, int] = {}
        """At which each was last seen to be as it was kept."""
        self._refusal = ""

    async def take(self) -> None:
        kept = {}
        for kind, first in {kind_key(o): o for o in (await self._client.list_all())["items"]}.items():
            for item in (await self._client.list(kind))["items"]:
                obj = {"apiVersion": first["apiVersion"], "kind": first["kind"], **item}
                if not deleting(obj):
                    kept[place_of(obj)] = obj
        self._kept, self._revisions = kept, {place: revision_of(obj) for place, obj in kept.items()}

    async def restore(self, within: float, workers: Collection[str] | None = None) -> None:
        """Repeats until a list shows no difference: controllers go on working meanwhile. If the cluster's `workers`
        are given, the Node of one that has joined stays, and that of one that has left does not come back."""
        if workers is not None:
            await self._follow(workers)
        now = asyncio.get_running_loop().time
        began, self._refusal = now(), ""
        while True:
            live = {place_of(obj): obj for obj in (await self._client.list_all())["items"]}
            extra = [obj for place, obj in live.items() if deleting(obj) or not self._belongs(place, live)]
            changed = [
                obj
                for place, obj in self._kept.items()
                if revision_of(live.get(place, {})) != self._revisions[place] and not _is_derived(obj)
            ]
            left = []
            for rank in sorted(set(map(_rank, extra))):
                left += await self._each(self._remove, [obj for obj in extra if _rank(obj) == rank])
            left += await self._each(self._put_back, changed)
            if not left:
                return
            if now() - began > within:
                names = ", ".join(f"{obj['kind']} {name_of(obj)}" for obj in left[:5])
                text = f"the cluster is not reset after {within:g} s: {names}{self._refusal}"
                raise UsageError(text, remedy="stop the controller under test before the test ends", status=1)
            await asyncio.sleep((now() - began) / 20)

    async def _follow(self, workers: Collection[str]) -> None:
        for place in [p for p in self._kept if p[0] == "Node" and p[1].startswith("worker-") and p[1] not in workers]:
            del self._kept[place]
        for name in [name for name in workers if ("Node", name, "") not in self._kept]:
            if node := await unless_missing(self._client.get("Node", name)):
                self._kept[place_of(node)], self._revisions[place_of(node)] = node, revision_of(node)

    def _belongs(self, place: Place, live: Mapping[Place, Object], depth: int = 0) -> bool:
        """Whether it was kept, or the cluster makes it for something that was."""
        kind, name, namespace = place
        if place in self._kept:
            return True
        if (kind, name) in IN_EVERY_NAMESPACE:
            return ("Namespace", namespace, "") in self._kept
        if kind == "Endpoints":
            return ("Service", name, namespace) in self._kept
        if (kind, namespace) == ("Lease", "kube-system"):
            return name in LEASES.values()
        if (kind, namespace) == ("Lease", "kube-node-lease"):
            return ("Node", name, "") in self._kept
        owner = controller_of(live.get(place, {}))
        if not owner or not _is_derived(live[place]) or depth > 3:
            return False
        return self._belongs((owner["kind"], owner["name"], namespace), live, depth + 1)

    async def _each(self, action: Callable[[Object], Awaitable[bool]], objects: Sequence[Object]) -> list[Object]:
        """Those that need another look."""
        slots = asyncio.Semaphore(AT_A_TIME)

        async def attempt(obj: Object) -> bool:
            try:
                async with slots:
                    return await action(obj)
            except StatusError as error:
                if error.reason not in ("NotFound", "Conflict"):
                    self._refusal = f" ({error.message})"
                return True

        again = await asyncio.gather(*map(attempt, objects))
        return [obj for obj, needed in zip(objects, again, strict=True) if needed]

    async def _remove(self, obj: Object) -> bool:
        kind, name, namespace = place_of(obj)
        if not deleting(obj) or obj["metadata"].get("deletionGracePeriodSeconds"):
            obj = await self._client.delete(kind, name, namespace, uid=uid_of(obj), grace=0, propagation="Background")
        staying = [finalizer for finalizer in finalizers_of(obj) if finalizer == CLEANUP]
        if staying != finalizers_of(obj):
            await self._client.patch(kind, name, {"metadata": {"finalizers": staying}}, namespace=namespace)
        if kind == "Namespace":
            whole = await self._client.get(kind, name)
            if set(whole["spec"].get("finalizers") or ()) - {"kubernetes"}:
                await self._client.update({**whole, "spec": {"finalizers": ["kubernetes"]}}, subresource="finalize")
        return kind != "Event"

    async def _put_back(self, kept: Object) -> bool:
        place = place_of(kept)
        try:
            live = await self._client.get(*place)
        except StatusError as error:
            if error.reason != "NotFound":
                raise
            self._kept[place] = await self._client.create(_content(kept))
            return True
        if _content(live) == _content(kept):
            self._revisions[place] = revision_of(live)
            return False
        wanted = _content(kept)
        wanted["metadata"]["resourceVersion"] = live["metadata"]["resourceVersion"]
        try:
            await self._client.update(wanted)
        except StatusError as error:
            if error.reason != "Invalid":
                raise
            await self._remove(live)  # a field that cannot be changed back
        return True


def _is_derived(obj: Object) -> bool:
    owner = controller_of(obj)
    of_workload = owner and kind_key(owner) in KINDS and owner["apiVersion"].startswith(("apps/", "batch/"))
    return obj["kind"] in DERIVED or bool(of_workload)


def _rank(obj: Object) -> int:
    """Webhooks could refuse the rest; owners would replace their dependents; the others wait for their contents."""
    if obj["apiVersion"].startswith("admissionregistration."):
        return 0
    return 3 if obj["kind"] in (DEFINITION, "Namespace", "Pod") else 2 if controller_of(obj) else 1


def _content(obj: Object) -> Object:
    """What a user sets."""
    fields = ("name", "namespace", "labels", "annotations", "finalizers", "ownerReferences")
    meta = {name: obj["metadata"][name] for name in fields if obj["metadata"].get(name)}
    content = {**{name: value for name, value in obj.items() if name != "status"}, "metadata": meta}
    if obj["kind"] == "Node":
        taints = [t for t in obj["spec"].get("taints") or () if not t["key"].startswith("node.kubernetes.io/")]
        content["spec"] = {**obj["spec"], "taints": taints}
    if obj["kind"] == "Deployment":
        notes = meta.get("annotations", {}).items()
        meta["annotations"] = {key: value for key, value in notes if key != "deployment.kubernetes.io/revision"}
    if obj.get("aggregationRule"):
        content["rules"] = []
    return content
