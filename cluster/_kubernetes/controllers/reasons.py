"""How a reconciler says why it writes or waits. `controller_words` has the sentence of each rule."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, TypeVar

from cluster._kubernetes.api import meta
from cluster._world.decisions.values import Aspect, Awaited, Counted, Decision, Saw, Trigger, saw, subject_of
from cluster.controllers.plan import Create, Object, Update, Write

_W = TypeVar("_W", bound=Write)


def decided(write: _W, rule: str, /, *because: Trigger, **facts: Any) -> _W:
    """Returns the write with its reason. The decision's subject is the object that is written."""
    return replace(write, decision=Decision(written_subject(write), rule, facts, because))


def waiting(obj: Object, rule: str, /, *because: Trigger, **facts: Any) -> Decision:
    """A wait is noted again when its facts change, so they must not count down."""
    return Decision(subject_of(obj["kind"], obj), rule, facts, because, waits=True)


def written_subject(write: Write) -> str:
    if isinstance(write, Create | Update):
        return subject_of(write.obj["kind"], write.obj)
    kind = write.kind.partition(".")[0]  # a custom kind's key ends with its group
    return subject_of(kind, {"metadata": {"namespace": write.namespace, "name": write.name}})


def seen(obj: Object, *aspects: Aspect) -> Saw:
    return saw(obj["kind"], obj, *aspects)


def awaited(obj: Object, aspect: Aspect) -> Awaited:
    return Awaited(subject_of(obj["kind"], obj), aspect)


def counted(owner: Object, place: str = "") -> Counted:
    return Counted(subject_of(owner["kind"], owner), meta.revision_of(owner), place)
