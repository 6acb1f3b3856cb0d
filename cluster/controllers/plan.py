"""The actions that a reconciler returns. `plan_executor` executes them in order and stops at the first that fails.

The built-in controllers give their reasons in a write's `decision` and a plan's `waits`, for `capstan why`. Both may be
left out, and neither counts when plans are compared.
"""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.journal.decisions.values import Decision

Object = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Create:
    obj: Object
    decision: Decision | None = field(default=None, compare=False, repr=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Update:
    """Replaces the object; its metadata.resourceVersion is the precondition. `subresource`: "", "status", "approval" or
    "finalize"."""

    obj: Object
    subresource: str = ""
    decision: Decision | None = field(default=None, compare=False, repr=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Patch:
    """A patch, by default a JSON merge patch. metadata.uid and metadata.resourceVersion in it are preconditions.

    Consecutive strategic patches of one kind are for different objects, and may be sent at the same time."""

    kind: str
    namespace: str
    name: str
    patch: Object
    subresource: str = ""
    type: Literal["merge", "strategic"] = "merge"
    decision: Decision | None = field(default=None, compare=False, repr=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Delete:
    """`uid`: a precondition. `grace`: seconds, None for the object's own."""

    kind: str
    namespace: str
    name: str
    uid: str = ""
    propagation: Literal["", "Background", "Foreground", "Orphan"] = ""
    grace: int | None = None
    decision: Decision | None = field(default=None, compare=False, repr=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Emit:
    """An Event about `about`."""

    about: Object
    type: Literal["Normal", "Warning"]
    reason: str
    message: str


@dataclass(frozen=True, slots=True)
class Verify:
    """Continues only if a linearizable read confirms the cache. Else the plan fails, and the next one sees the result
    of the read.

    `gone`: no object of that name has this uid. `alive`: one has, and is not being deleted. `unchanged`: it has this
    resourceVersion ("": it does not exist)."""

    kind: str
    namespace: str
    name: str
    expect: Literal["gone", "alive", "unchanged"]
    uid: str = ""
    resource_version: str = ""


@dataclass(frozen=True, slots=True)
class Purge:
    """Deletes all objects in a namespace; continues only if there were none."""

    namespace: str


@dataclass(frozen=True, slots=True)
class Recount:
    """Replaces an object's status by `status(object, [(kind, object), ...])` with all objects of `kinds(object)` in its
    namespace. All are read live, the object first, so that a change meanwhile causes a Conflict and a new count."""

    kind: str
    namespace: str
    name: str
    kinds: Callable[[Object], Sequence[str]]
    status: Callable[[Object, Sequence[tuple[str, Object]]], Object]


@dataclass(frozen=True, slots=True)
class Ask:
    """Sends requests, all at the same time, and continues with the actions that `then` returns for the answers. The
    answer to a request that failed is its StatusError."""

    requests: tuple[Callable[[Client], Awaitable[Object]], ...]
    then: Callable[[Sequence[Object | StatusError]], Sequence[Action]]
    decision: Decision | None = field(default=None, compare=False, repr=False, kw_only=True)
    """The reason for the first request, if that is a write."""


@dataclass(frozen=True, slots=True)
class Elsewhere:
    """Carries out actions in the other of the two clusters between which a federation's controller works."""

    actions: tuple[Action, ...]


Write = Create | Update | Patch | Delete
Action = Write | Emit | Verify | Purge | Recount | Ask | Elsewhere


@dataclass(frozen=True, slots=True)
class Plan:
    actions: tuple[Action, ...] = ()
    requeue_after: float | None = None
    """Seconds until the key is reconciled again even without a change."""
    _counted: int = field(default=0, compare=False, repr=False)
    """The number of objects that the reconciler took from counts, without reading them. The pause of a paced controller
    grows with them too, because it also limits how often the status of a large set is written."""
    waits: tuple[Decision, ...] | None = field(default=(), compare=False, repr=False, kw_only=True)
    """All that the key waits for now. A wait that the next plan lacks has ended. None keeps them as they are."""


DONE = Plan()


@dataclass(slots=True)
class PlanBuilder:
    """Collects the actions of a Plan."""

    actions: list[Action] = field(default_factory=list)
    requeue_after: float | None = None
    waits: list[Decision] = field(default_factory=list, compare=False, repr=False, kw_only=True)

    def add(self, action: Action) -> None:
        self.actions.append(action)

    def requeue_in(self, seconds: float) -> None:
        """Of several calls the earliest time counts."""
        if self.requeue_after is None or seconds < self.requeue_after:
            self.requeue_after = seconds

    def build(self) -> Plan:
        return Plan(tuple(self.actions), self.requeue_after, waits=tuple(self.waits))
