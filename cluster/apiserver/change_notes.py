"""Notes which writer has changed which aspect of an object, for `capstan why`.

Only the apiserver that makes a write knows its writer, and it may die or be cut off before the store answers. So every
apiserver also notes what its watch shows of the kinds through which chains of causes pass.
"""

from collections.abc import Iterable

from cluster.api.kinds import KINDS
from cluster.api.meta import Object, controller_of
from cluster.api.views import pod_node
from cluster.apiserver.aspects import changed_aspects
from cluster.apiserver.call import Call
from cluster.apiserver.storage.objects import ObjectWrite
from cluster.apiserver.storage.watch_cache import WatchCache, WatchCacheEvent
from cluster.config.cluster_names import split
from cluster.journal.decisions.values import CHANGE, Change, WriterKind
from cluster.journal.reasons import UNANSWERED, WITNESSED
from cluster.world.host import ApiWrite, Host

WITNESSED_KINDS = frozenset(("Pod", "Node", "Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "Job"))
MAX_UNANSWERED = 1024
_COMPONENTS = frozenset(
    ("apiserver", "controller-manager", "scheduler", "kubelet", "proxy")
    + ("cloud-controller-manager", "federation-manager", "federation-agent")
)
_USERS_TOOLS = ("kubectl", "helm", "k9s", "curl", "capstan")
_MAX_AGENT = 64


class ChangeNotes:
    def __init__(self, host: Host, cache: WatchCache) -> None:
        self._host = host
        self._cache = cache
        self._unanswered: set[tuple[str, str]] = set()
        """The objects, of any kind, whose next change this apiserver witnesses because its own write got no answer."""

    def written(self, write: ObjectWrite, old: Object | None, revision: int, call: Call) -> None:
        self._note(CHANGE, write, old, revision, call)
        if self._host.trace_write is None or write.kind.kind == "Event":
            return
        writer, by = writer_of(call, self._host.name)
        if by != "component" and not writer.startswith("system:"):
            self._host.trace_write(writer, ApiWrite(write.kind.key, call.verb, revision, old, write.obj))

    def unanswered(self, write: ObjectWrite, old: Object | None, call: Call) -> None:
        if len(self._unanswered) >= MAX_UNANSWERED:
            self._unanswered.clear()
        kind = write.kind.key
        if self._note(UNANSWERED, write, old, write.expected, call) and kind not in WITNESSED_KINDS:
            self._unanswered.add((kind, write.key))
            self.witness(self._cache.changes_from(kind, write.key, write.expected))  # the watch may have been faster

    def witness(self, events: Iterable[WatchCacheEvent]) -> None:
        rows = []
        for event in events:
            if event.kind in WITNESSED_KINDS or (event.kind, event.key) in self._unanswered:
                self._unanswered.discard((event.kind, event.key))
                old = event.old.obj if event.old else None
                new = event.new.obj if event.new else None
                if change := _change(event.kind, event.key, old, new, event.revision):
                    rows.append(list(change))
        if rows:
            self._host.note(WITNESSED, {"changes": rows})

    def _note(self, event: str, write: ObjectWrite, old: Object | None, revision: int, call: Call) -> bool:
        """Returns whether the write changes an aspect."""
        if write.kind.kind == "Event":
            return False
        change = _change(write.kind.key, write.key, old, write.obj, revision)
        if change is None:
            return False
        data = change._asdict()
        data["writer"], data["by"] = writer_of(call, self._host.name)
        data["verb"] = call.verb or change.verb
        self._host.note(event, data)
        return True


def writer_of(call: Call, apiserver: str) -> tuple[str, WriterKind]:
    if call.user is None:
        host = call.client or apiserver
        component = split(host)[1].rpartition("-")[0]
        return host, "component" if component in _COMPONENTS else "user"
    if call.client != call.user.name or call.client.startswith("system:"):
        return call.client, "foreign"  # one of Kubernetes' own programs, or a program in a pod
    # An operator that runs beside the cluster has the user's own kubeconfig.
    program = call.agent.partition("/")[0][:_MAX_AGENT]
    if program and not program.lower().startswith(_USERS_TOOLS):
        return program, "foreign"
    return call.client, "user"


def _change(kind: str, key: str, old: Object | None, new: Object | None, revision: int) -> Change | None:
    """Returns the change without its writer, or None if no aspect differs."""
    aspects = changed_aspects(kind, old, new)
    obj = new or old
    if not aspects or obj is None:
        return None
    verb = "update" if old else "create"
    return Change(
        f"{obj.get('kind', kind)}/{key}",
        obj["metadata"].get("uid", ""),
        revision,
        "",
        verb if new else "delete",
        aspects,
        _owner(obj),
        pod_node(obj) if kind == "Pod" else "",
        "unknown",
    )


def _owner(obj: Object) -> str:
    owner = controller_of(obj)
    if owner is None:
        return ""
    kind, name, namespace = owner.get("kind", ""), owner.get("name"), obj["metadata"].get("namespace")
    is_global = kind in KINDS and not KINDS[kind].namespaced
    return f"{kind}/{name}" if is_global or not namespace else f"{kind}/{namespace}/{name}"
