"""Planted bugs of the apiserver."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from cluster.api import meta as m
from cluster.api.kinds import Kind
from cluster.apiserver.registry import strategy, subresources
from cluster.apiserver.registry.strategy import PreparedWrite
from cluster.apiserver.rotation import Rotation
from cluster.apiserver.storage.broadcaster import WatchBroadcaster
from cluster.apiserver.storage.cacher import Cacher
from cluster.apiserver.storage.objects import ObjectStorage, ObjectWrite, WriteResult
from cluster.apiserver.storage.watch_cache import WatchCache, WatchCacheEvent
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register

BUGS: dict[str, Bug] = {}
planted = register("apiserver", BUGS)
Object = dict[str, Any]


# ── writing ────────────────────────────────────────────────────────────────────────────────────────────────────


@planted(
    "lost-update",
    "an update that names a resourceVersion is refused when the object has changed since",
    "Kubernetes API conventions: concurrency control",
    scenario="registers",
    check="linearizable",
)
def lost_update(patch: Patch) -> None:
    right = strategy.check_preconditions

    def check(kind: Kind, old: Object, uid: str, resource_version: str) -> None:
        right(kind, old, uid, "")

    patch.setattr(strategy, "check_preconditions", check)


@planted(
    "create-overwrites",
    "a create is refused when the name exists, also for generated names",
    "Kubernetes API conventions: names",
    scenario="names",
    check="created-once",
)
def create_overwrites(patch: Patch) -> None:
    """A create expects the current version instead of an absent key."""
    right = ObjectStorage.commit

    async def commit(storage: ObjectStorage, write: ObjectWrite, timeout: float) -> WriteResult:
        if write.expected == 0 and write.obj is not None:
            found = await storage.get(write.kind, write.key, timeout)
            write = replace(write, expected=found.revision if found else 0)
        return await right(storage, write, timeout)

    patch.setattr(ObjectStorage, "commit", commit)


@planted(
    "status-overwrites-spec",
    "an update of the status subresource changes only the status",
    "Kubernetes API conventions: spec and status",
    scenario="names",
    check="status-apart",
)
def status_overwrites_spec(patch: Patch) -> None:
    right = subresources.set_status

    def set_status(kind: Kind, old: Object, given: Object) -> PreparedWrite:
        return right(kind, {**old, "spec": given.get("spec", old.get("spec"))}, given)

    patch.setattr(subresources, "set_status", set_status)


@planted(
    "bound-again",
    "a pod that is bound to a node cannot be bound again",
    "Kubernetes: BindingREST.setPodHostAndAnnotations",
    scenario="names",
    check="bound-once",
)
def bound_again(patch: Patch) -> None:
    right = subresources.bind

    def bind(kind: Kind, old: Object, node: str, uid: str, now: float) -> PreparedWrite:
        free = {**old, "spec": {k: v for k, v in old["spec"].items() if k != "nodeName"}}
        return right(kind, free, node, uid, now)

    patch.setattr(subresources, "bind", bind)


# ── deleting ───────────────────────────────────────────────────────────────────────────────────────────────────


@planted(
    "vanishing-pod",
    "a deleted pod with a node gets a deletionTimestamp, and is removed after its kubelet has stopped it",
    "Kubernetes: Termination of Pods",
    scenario="gentle",
    check="deletion-announced",
)
def vanishing_pod(patch: Patch) -> None:
    patch.setattr(strategy, "_grace", lambda kind, old, asked: 0)


@planted(
    "finalizers-ignored",
    "a deleted object with finalizers is removed with the last of them",
    "Kubernetes: Finalizers",
    scenario="names",
    check="finalizers-held",
)
def finalizers_ignored(patch: Patch) -> None:
    right = strategy.removable

    def removable(obj: Object) -> bool:
        meta = {k: v for k, v in obj["metadata"].items() if k != "finalizers"}
        return right({**obj, "metadata": meta})

    patch.setattr(strategy, "removable", removable)


@planted(
    "namespace-goes-early",
    "a deleted namespace is removed after its spec.finalizers",
    "Kubernetes: Namespaces (finalizers)",
    scenario="namespaces",
    check="namespaces-emptied",
)
def namespace_goes_early(patch: Patch) -> None:
    def removable(obj: Object) -> bool:
        held = m.finalizers_of(obj) or obj["metadata"].get("deletionGracePeriodSeconds")
        return m.deleting(obj) and not held

    patch.setattr(strategy, "removable", removable)


# ── reading ────────────────────────────────────────────────────────────────────────────────────────────────────


@planted(
    "stale-list",
    "a list without a resourceVersion returns the most recent state",
    "Kubernetes API concepts: resourceVersion unset means most recent",
    scenario="registers",
    check="linearizable",
)
def stale_list(patch: Patch) -> None:
    async def fresh(feed: Cacher, timeout: float) -> None:
        await feed.ready()

    patch.setattr(Cacher, "fresh", fresh)


@planted(
    "watch-resumes-late",
    "a watch from version n sends every event after n, including the first",
    "Kubernetes API concepts: efficient detection of changes",
    scenario="watching",
    check="watch-tells-all",
)
def watch_resumes_late(patch: Patch) -> None:
    right = WatchCache.since

    def since(cache: WatchCache, kind: str, revision: int) -> Sequence[WatchCacheEvent]:
        return right(cache, kind, revision)[1:]

    patch.setattr(WatchCache, "since", since)


@planted(
    "no-410",
    "a watch from a version that is not in the cache any more gets 410 Gone",
    "Kubernetes API concepts: 410 Gone",
    scenario="watching",
    check="watch-tells-all",
)
def no_410(patch: Patch) -> None:
    right = WatchCache.since

    def since(cache: WatchCache, kind: str, revision: int) -> Sequence[WatchCacheEvent]:
        return right(cache, kind, max(revision, cache._kind_caches[kind].oldest_revision))

    patch.setattr(WatchCache, "since", since)


@planted(
    "bookmark-ahead",
    "a bookmark names a version up to which all events have been sent",
    "Kubernetes API concepts: watch bookmarks",
    scenario="watching",
    check="watch-tells-all",
)
def bookmark_ahead(patch: Patch) -> None:
    right = WatchBroadcaster.bookmark
    patch.setattr(WatchBroadcaster, "bookmark", lambda hub, revision: right(hub, revision + 3))


@planted(
    "watches-outlive-quorum",
    "the watches of an apiserver without a quorum end, so that their clients move to another",
    "Kubernetes: the watch on etcd requires a leader, and the balancer checks /readyz",
    scenario="minority",
    check="proxies-follow",
)
def watches_outlive_quorum(patch: Patch) -> None:
    patch.setattr(Cacher, "on_no_leader", lambda cacher: None)
    patch.setattr(Rotation, "serve_stream", lambda rotation, run: run())
