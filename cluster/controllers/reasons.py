"""How a reconciler says why it writes or waits. `controller_words` has the sentence of each rule."""

from dataclasses import replace
from typing import Any

from cluster.api import meta, views
from cluster.controllers.plan import Create, Object, Update, Write
from cluster.controllers.view import View
from cluster.journal.decisions.values import Aspect, Awaited, Counted, Decision, Saw, Trigger, saw, subject_of


def decided[W: Write](write: W, rule: str, /, *because: Trigger, **facts: Any) -> W:
    """Returns the write with its reason. The decision's subject is the object that is written."""
    return replace(write, decision=Decision(written_subject(write), rule, facts, because))


def waiting(obj: Object, rule: str, /, *because: Trigger, **facts: Any) -> Decision:
    """A wait is noted again when its facts change, so they must not count down."""
    return Decision(subject_of(obj["kind"], obj), rule, facts, because, waits=True)


def written_subject(write: Write) -> str:
    if isinstance(write, Create | Update):
        return subject_of(write.obj["kind"], write.obj)
    return subject_at(write.kind, write.namespace, write.name)


def subject_at(kind: str, namespace: str, name: str) -> str:
    plain = kind.partition(".")[0]  # a custom kind's key ends with its group
    return subject_of(plain, {"metadata": {"namespace": namespace, "name": name}})


def seen(obj: Object, *aspects: Aspect) -> Saw:
    return saw(obj["kind"], obj, *aspects)


def missed(view: View, kind: str, namespace: str, name: str) -> Saw:
    """Says that the object was gone."""
    return Saw(subject_at(kind, namespace, name), view.last_sync_revision(kind), ("removed",))


def awaited(obj: Object, aspect: Aspect) -> Awaited:
    return Awaited(subject_of(obj["kind"], obj), aspect)


def counted(owner: Object, place: str = "") -> Counted:
    return Counted(subject_of(owner["kind"], owner), meta.revision_of(owner), place)


def until_available(workload: Object, pod: Object) -> Decision:
    """Returns the wait of a rollout for a pod that uses up its maxUnavailable or maxSurge."""
    request = seen(workload, "created", "spec")
    if meta.deleting(pod):
        return waiting(workload, "rollout-awaits-removal", request, awaited(pod, "removed"), pod=meta.name_of(pod))
    if views.pod_ready(pod):
        seconds = workload["spec"].get("minReadySeconds") or 0
        return waiting(workload, "rollout-awaits-min-ready", request, pod=meta.name_of(pod), seconds=seconds)
    return waiting(workload, "rollout-awaits-pod", request, awaited(pod, "ready"), pod=meta.name_of(pod))
