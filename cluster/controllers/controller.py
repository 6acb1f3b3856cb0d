"""A controller as a value: the kinds it watches, the keys that a change maps to, and its reconcile function."""

import math
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from functools import cache
from random import Random
from typing import Any

from cluster.api import meta
from cluster.config.feature_gates import FeatureGates
from cluster.config.spec import Timing
from cluster.controllers import indexes
from cluster.controllers.plan import Object, Plan
from cluster.controllers.view import View
from cluster.journal.timer_notes import Timer


@dataclass(frozen=True, slots=True)
class Failure:
    """Why the last plan for this key failed. `verb`: of the failed action ("create", "delete", ...)."""

    verb: str
    kind: str
    reason: str
    message: str


@dataclass(frozen=True, slots=True)
class Context:
    """`now`: seconds since 1970, for timestamps. `monotonic`: seconds that never jump, for the times of observations.
    `memory`: the result of the controller's `memory()`, which lasts for one leadership."""

    now: float
    timing: Timing
    rng: Random
    monotonic: float = 0.0
    failure: Failure | None = None
    memory: Any = None
    takeover_revision: int = 0
    """The store's revision when this manager began to lead. A kind whose `last_sync_revision` is lower may lack writes
    of the leader before."""
    is_disabled: Callable[[str], bool] = frozenset[str]().__contains__
    """Returns whether a control run has switched off the mechanism of this name."""
    feature_gates: FeatureGates = field(default_factory=dict)


KeyFunc = Callable[[View, str, Object | None, Object | None], Iterable[str]]
"""(view, kind, old, new) -> the keys to reconcile. `old` None: added (or a resync), `new` None: deleted."""


def _no_memory() -> None:
    return None


def _observe_nothing(memory: Any, kind: str, old: Object | None, new: Object | None, monotonic: float) -> None:
    """Most controllers need only the caches."""


@dataclass(frozen=True, slots=True)
class Controller:
    """A leader makes a new `memory`, and calls `observe` for each existing object and then for every change."""

    name: str
    kinds: tuple[str, ...]
    keys: KeyFunc
    reconcile: Callable[[View, str, Context], Plan]
    workers: int = 4
    memory: Callable[[], Any] = _no_memory
    observe: Callable[[Any, str, Object | None, Object | None, float], None] = _observe_nothing
    all_kinds: bool = False
    """It gets changes of all other kinds too, also of those that are defined later. For a kind that no controller has
    in `kinds`, the objects have only their metadata."""
    extra_keys: tuple[str, ...] = field(default=())
    """Keys that belong to no object; reconciled at the start of each term and at each resync."""
    event_source: str = ""
    """The component that its Events name, where Kubernetes calls it otherwise than `name`."""
    paced: bool = False
    """A key stands for a whole set, which is read each time: the changes of a large one are taken in groups."""
    timers: Callable[[str, Context], Iterable[Timer]] | None = None
    """Returns the timers of a key that run after it was reconciled, for the map."""
    client: str = ""
    """The name of another controller whose limit on requests it shares, where the two are one in Kubernetes."""
    qps_factor: int = 1
    burst_factor: int = 1
    """Kubernetes gives it so many times the manager's rate of requests, and so many times its burst."""
    longest_backoff: float = math.inf
    """Kubernetes retries a failed key of this controller after at most so many seconds, and sooner than others."""

    @property
    def observes(self) -> bool:
        return self.observe is not _observe_nothing


def workload_keys(owner_kind: str) -> KeyFunc:
    """For controllers of workloads: the key of a changed workload, of the owner of a changed object, and of every
    workload that may adopt a changed orphan."""

    def keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
        if kind == owner_kind:
            yield meta.key_of(new or old or {})
            return
        if new is not None and (reference := meta.controller_of(new)) is not None:
            if old is None or meta.owners_of(old) == meta.owners_of(new):  # by far the most frequent change
                if reference["kind"] == owner_kind:
                    yield f"{meta.namespace_of(new)}/{reference['name']}"
                return
        owned = False
        for obj in (old, new):
            reference = meta.controller_of(obj) if obj is not None else None
            if obj is not None and reference is not None:
                owned = owned or obj is new
                if reference["kind"] == owner_kind:
                    yield f"{meta.namespace_of(obj)}/{reference['name']}"
        if new is not None and not owned:
            for candidate in indexes.may_select(view, owner_kind, new):
                yield meta.key_of(candidate)

    return keys


def fields_changed(old: Object | None, new: Object | None, *paths: str) -> bool:
    """Whether a value at one of the dotted paths differs; true if the object was added or deleted."""
    if old is None or new is None:
        return True
    for path in paths:
        before: Any = old
        after: Any = new
        for part in _parts(path):
            before = before.get(part) if isinstance(before, dict) else None
            after = after.get(part) if isinstance(after, dict) else None
        if before != after:
            return True
    return False


@cache
def _parts(path: str) -> tuple[str, ...]:
    return tuple(path.split("."))
