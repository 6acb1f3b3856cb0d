"""What the explainer knows of a run or of a running cluster."""

import math
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from capstan.history.effects import Effect
from capstan.history.record import Operation
from capstan.history.restores import Restores
from capstan.history.run import Run, SecretFilter
from capstan.scenario.actions import FIRST
from capstan.why.indexes.objects import ObjectSource
from cluster.journal.decisions.values import CHANGE, DECISION
from cluster.journal.records import Record


@dataclass(frozen=True, slots=True)
class Fault:
    """`text` is the fault as the user would state it, such as "poweroff worker-1".

    `rules` are the ids by which the journal names it, and `subjects` the objects that it has changed."""

    id: str
    action: str
    text: str
    since: float
    until: float | None
    effects: tuple[Effect, ...] = ()
    rules: tuple[str, ...] = ()
    subjects: tuple[str, ...] = ()
    ending: str = ""
    """See `Nature.ending`."""
    holds: tuple[Effect, ...] = ()
    """What it keeps from running until it ends. Unlike `effects`, these include the hosts that were down already."""
    containers: tuple[str, ...] = ()
    """The names to which a fault of pods is confined. It is empty if the fault names none."""
    returns: tuple[tuple[str, float], ...] = ()
    """The targets for which it has ended before it was healed, each with that time."""

    def may_hit(self, container: str) -> bool:
        """The record does not say which container is a pod's first."""
        return not self.containers or container in self.containers or FIRST in self.containers

    def is_in_force(self, at: float) -> bool:
        return self.since <= at and (self.until is None or at < self.until)

    @property
    def held(self) -> set[str]:
        """The targets for which it can end one by one."""
        closing = (effect for effect in self.effects if effect.kind in ("cordoned", "tainted"))
        return {name for effect in (*self.holds, *closing) for name in effect.targets}

    def returned(self, at: float) -> dict[str, float]:
        return {name: time for name, time in self.returns if time <= at}

    def ended_for(self, returns: Mapping[str, float]) -> Fault:
        """Returns the fault with effects that last only until each target's return. It is over after the last one."""
        if not returns:
            return self
        effects, holds = (tuple(_until(returns, each)) for each in (self.effects, self.holds))
        until = max(returns.values()) if self.held <= returns.keys() else self.until
        return replace(self, until=until, effects=effects, holds=holds, returns=tuple(returns.items()))

    def without(self, names: Collection[str]) -> Fault:
        """Returns the part of the fault that concerns its other targets."""
        if not names:
            return self
        effects, holds = (tuple(_without(names, each)) for each in (self.effects, self.holds))
        rest = replace(self, effects=effects, holds=holds, returns=())
        return rest.ended_for({name: time for name, time in self.returns if name not in names})


def _until(returns: Mapping[str, float], effects: Iterable[Effect]) -> Iterator[Effect]:
    for effect in effects:
        by_end: dict[float, list[str]] = {}
        for name in effect.targets:
            by_end.setdefault(min(effect.until, returns.get(name, math.inf)), []).append(name)
        # What a target has suffered after its return is the work of a later fault.
        yield from (replace(effect, targets=tuple(by_end[end]), until=end) for end in by_end if effect.since <= end)


def _without(names: Collection[str], effects: Iterable[Effect]) -> Iterator[Effect]:
    for effect in effects:
        if targets := tuple(name for name in effect.targets if name not in names):
            yield replace(effect, targets=targets)


@dataclass(frozen=True, slots=True)
class Evidence:
    """`notes` are the journal's records that explain something, in the order of time. `now` is their end.

    `machines` has the machine of each host, and `foreign` the program of each host that records no reasons."""

    notes: Sequence[Record]
    faults: Sequence[Fault]
    machines: Mapping[str, str]
    now: float
    foreign: Mapping[str, str] = field(default_factory=dict)
    operations: Sequence[Operation] = ()
    since: float = -math.inf
    """Notes from before this time may be missing, because a cluster keeps only the latest."""
    engine: str = "raft"
    objects: ObjectSource | None = None
    """The API objects. This is None where they cannot be read, and answers then rest on the notes alone."""
    run: Run | None = None
    """The checks need the whole run to tell which of the `operations` were lost."""
    secrets: Callable[[], SecretFilter | None] = lambda: None
    """Returns the filter of the answers. For a cluster it reads the store, so it is called only for an answer."""
    added: Sequence[str] = ()
    """The kinds of the hosts that the user has added."""
    traffic: Callable[[], Iterable[Record]] = tuple
    """Returns records among which are the sendings and arrivals of those hosts' messages, if any are at hand."""
    node_grace: float = 0.0
    """Seconds of silence after which a node is marked NotReady."""
    has_gaps: bool = False
    """Says that notes could not be written, as on a full disk, so that any of them may be missing."""
    restores: Restores = field(default_factory=Restores)
    """The faults that have restored the store."""

    @property
    def has_reasons(self) -> bool:
        """It is false for a run or a cluster of an earlier release."""
        if self.engine != "raft" and not any(host.startswith("apiserver-") for host in self.machines):
            return True  # such a store notes no decision in any release, which the answers say themselves
        if self.machines and not any(host.startswith(("store-", "apiserver-")) for host in self.machines):
            return True  # added hosts need not decide anything
        return any(map(_is_of_this_release, self.notes))


def _is_of_this_release(note: Record) -> bool:
    """A student's Raft notes only its roles, and says there that they are not explained."""
    return note[4] in (DECISION, CHANGE) or (note[4] == "role" and note[5].get("explained") is False)
