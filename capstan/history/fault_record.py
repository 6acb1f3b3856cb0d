"""What a run records of one fault: its entry, its times and its evidence."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from capstan.history.effects import Absence, Direction
from cluster.faults.power import VolumeLoss

Proof = Literal["confirmed", "not confirmed", "nothing to hit", "out of reach"]
"""Whether a fault took effect. "confirmed": it hit messages, requests or processes; "not confirmed": it let them all
pass; "nothing to hit": there were none; "out of reach": this machine cannot apply it to all that it names."""


@dataclass(frozen=True, slots=True)
class LinkCount:
    """Messages that a fault hit and let pass on one link between hosts. For disk faults `src` and `dst` are host and
    folder, for API faults user and verb."""

    src: str
    dst: str
    hit: int
    passed: int
    out_of_reach: str = ""
    """Why the fault cannot be applied to `src`. No hit elsewhere confirms such a fault."""


@dataclass(frozen=True, slots=True)
class Eviction:
    """What came of the eviction of one pod, which is named NAMESPACE/NAME. If the API has refused it until the end,
    `budgets` has the names of the PodDisruptionBudgets that cover the pod."""

    pod: str
    node: str
    evicted: bool
    budgets: tuple[str, ...] = ()
    had_to_wait: bool = False
    """Whether a budget has refused it before it was accepted."""


@dataclass(frozen=True, slots=True)
class ClientPlace:
    """Where a cut has put a client whose workload names no machine. `side` counts the fault's `groups` from 0.

    The client had the links of `beside`, which is a store member, an apiserver or a pod on `machine`, or "outside".
    It has no `side` if the cut divided nothing that it asks."""

    client: str
    side: int | None
    beside: str
    machine: str = ""


@dataclass(frozen=True, slots=True)
class FaultRecord:
    """The record of one fault. `id`: unique in the run ("s3"). `until`: None if it lasted to the end. `targets`:
    hosts or machines, resolved. `groups`: the sides of a partition. `args`: the action's resolved arguments. `rules`:
    ids of its rules, as the journal's `drop` records name them. `error`: why it could not be injected.
    `effect`: what it hit, or why it hit nothing, in words."""

    id: str
    action: str
    name: str
    """The entry's own name, or a short description: "partition master-0 | master-1,master-2"."""
    place: str
    since: float
    until: float | None
    targets: tuple[str, ...] = ()
    groups: tuple[tuple[str, ...], ...] = ()
    args: Mapping[str, Any] = field(default_factory=dict)
    rules: tuple[str, ...] = ()
    links: tuple[LinkCount, ...] = ()
    proof: Proof = "nothing to hit"
    error: str = ""
    effect: str = ""
    installing: float = 0.0
    healing: float = 0.0
    """Seconds after `since` and before `until` in which its rules were in force in some processes only."""
    may_miss: bool = False
    """Whether the entry has `mayMiss`, so that a miss leaves the run unknown only if no fault has hit."""
    evictions: tuple[Eviction, ...] = ()
    """The pods that a `drain` or an `evict` has tried to evict."""
    objects: tuple[tuple[str, str], ...] = ()
    """The kind and the name, with its namespace, of each object that a `delete` has deleted."""
    healed_at_once: bool = False
    """Whether the fault was undone the moment it was in force."""
    planned: float = 0.0
    """The seconds of its entry's `for`."""
    losses: tuple[VolumeLoss, ...] | None = None
    """What each volume lost when the fault ended the real containers of machines. It is None if it ended none, and in
    the runs of earlier releases."""
    on_containers: bool = False
    """Whether this is a fault of machines that has been applied to their containers too."""
    directions: tuple[Direction, ...] | None = None
    """The links that its rules have named. It is None in the runs of earlier releases."""
    absences: tuple[Absence, ...] | None = None
    """When the hosts that it has ended or stopped did not run. It is None until the journal has been read."""
    text: str = ""
    """What was done, if `name` does not say it: the description of a named entry, or a command as it was typed."""
    passing_rules: tuple[str, ...] = ()
    """The rules besides `rules` that it has installed for a moment, such as the one that restarts a container."""
    places: tuple[ClientPlace, ...] = ()
    """The sides of the clients without a machine. The cut has not concerned one that is not listed. Earlier releases
    listed none."""
