"""Decisions and their triggers, and their form in the journal.

A *subject* is "KIND/KEY" for an object, as in "Pod/default/web-0" and "Node/worker-1", or a role such as
"leader:store", "leader:scheduler" and "leader:controller-manager".
"""

from collections.abc import Mapping
from typing import Any, Literal, NamedTuple

from cluster.world.host import Address, Host

DECISION = "decision"
CHANGE = "change"
"""An apiserver notes this event for each write that changes an aspect of an object. Its fields are those of
`Change`."""

Aspect = Literal[
    "created", "spec", "labels", "owner", "taints", "bound", "ready", "pressure", "ended", "deleting", "removed"
]
"""What can change in an object. "ready" is a pod's or a node's condition Ready, or the ready endpoints of a slice.
"ended" is a pod's final phase, and "deleting" the beginning of a grace period. "owner" is the uid of its controller."""
WriterKind = Literal["component", "user", "foreign", "unknown"]
"""A foreign program records no reasons. The writer is unknown if its apiserver died before the store had answered."""


class Change(NamedTuple):
    """A write by `writer`, which is a host or a user. `owner` is the subject that controls the object, and `node` is a
    pod's node. `aspects` has the new value of each aspect that has changed, or True where it is not kept."""

    subject: str
    uid: str
    revision: int
    writer: str
    verb: str
    aspects: Mapping[Aspect, Any]
    owner: str = ""
    node: str = ""
    by: WriterKind = "component"


class Saw(NamedTuple):
    """The component had the object at `revision`. The cause is the last change of one of `aspects` up to there.
    For an object that is gone, `revision` is one that the component's cache had reached."""

    subject: str
    revision: int
    aspects: tuple[Aspect, ...]


class Counted(NamedTuple):
    """The component has found too few or too many objects of `owner`, whose own revision it names. The cause is the
    loss of one, or a change of the owner. `place` is the pod's subject or the node, where only that one counts."""

    owner: str
    revision: int
    place: str = ""


class Silence(NamedTuple):
    """A timer has run out after `seconds` without a message from `peer` whose kind matches the pattern `kind`.
    With `through_store`, that message would have reached the component as a write and a watch."""

    peer: Address
    kind: str
    seconds: float
    through_store: bool = False


class Earlier(NamedTuple):
    """The latest earlier decision of `host` about `subject` by `rule`, among those that have the facts `facts`.
    The component's own host is "". Another host's decision has reached it as a message of the kind `message`."""

    host: Address
    subject: str
    rule: str
    facts: Mapping[str, Any] = {}
    message: str = ""


class Started(NamedTuple):
    """The component's own process has started. The cause is what has ended the one before, or the cluster's start."""


class Struck(NamedTuple):
    """The fault rule with this id has acted on the subject itself, as when it kills or pauses a container."""

    rule: str


class Awaited(NamedTuple):
    """The component waits until this aspect of `subject` changes."""

    subject: str
    aspect: Aspect


class Received(NamedTuple):
    """A message of `kind` has arrived, which `peer` had sent in that `boot` with that `id`. Earlier releases did not
    record the id. `lamport` is the Lamport time of its sending, or in the simulator that of its arrival.

    The cause is the last decision about the same subject that the peer had made before it sent the message."""

    peer: Address
    kind: str
    boot: int
    lamport: int
    id: int = 0


Trigger = Saw | Counted | Silence | Earlier | Started | Struck | Awaited | Received
_TRIGGERS = {kind.__name__: kind for kind in (Saw, Counted, Silence, Earlier, Started, Struck, Awaited, Received)}


class Decision(NamedTuple):
    """`rule` is the key of its sentence, which is filled from `facts`. Each of `because` was necessary for it.

    A decision that `waits` says why something is not done yet. It is recorded once, and holds until the component's
    next decision about the subject, or until what it awaits has happened."""

    subject: str
    rule: str
    facts: Mapping[str, Any] = {}
    because: tuple[Trigger, ...] = ()
    waits: bool = False
    revision: int = 0
    """It is the revision of the decision's write, or 0 without a write, or -1 if the write's answer was lost."""


def subject_of(kind: str, obj: Mapping[str, Any]) -> str:
    metadata = obj["metadata"]
    namespace = metadata.get("namespace")
    return f"{kind}/{namespace}/{metadata['name']}" if namespace else f"{kind}/{metadata['name']}"


def saw(kind: str, obj: Mapping[str, Any], *aspects: Aspect) -> Saw:
    return Saw(subject_of(kind, obj), int(obj["metadata"].get("resourceVersion") or 0), aspects)


def record(host: Host, decision: Decision) -> None:
    subject, rule, facts, triggers, waits, revision = decision  # `_asdict` would double the cost
    because = []
    for trigger in triggers:
        row: list[Any] = [type(trigger).__name__, *trigger]
        if type(trigger) is Saw:
            row[3] = list(trigger.aspects)  # as it is when it has been read from a file
        because.append(row)
    data = {"subject": subject, "rule": rule, "facts": facts, "because": because, "waits": waits, "revision": revision}
    host.note(DECISION, data)


def decision_of(data: Mapping[str, Any]) -> Decision:
    """Reads what `record` has noted."""
    because = tuple(_TRIGGERS[name](*fields) for name, *fields in data["because"])
    return Decision(**{**data, "because": because})
