"""An answer as values. The terminal, JSON, Mermaid and the pages only render it."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple

YOU = "you"
YOUR_MACHINE = "your machine"

Origin = Literal["fault", "machine", "request", "start", "foreign", "end of record", "no reasons"]
"""Where a chain begins: at a fault, a real machine that was too busy, a user's request, the cluster's start, a program
that records no reasons, or the end of what is recorded. A run of an earlier release has "no reasons"."""


@dataclass(frozen=True, slots=True)
class Message:
    """Something that one host has learnt from another, or has `missed`. `label` is its kind, or the changed object."""

    sender: str
    receiver: str
    label: str
    missed: bool = False


@dataclass(frozen=True, slots=True)
class Step:
    """One link of a chain. `time` is in seconds since the run began, or since 1970 on a running cluster.

    `host` is "you" for a fault or a request, and "your machine" for its load. `peers` are the hosts whose messages it
    has got or missed, and `kinds` are the patterns of those messages."""

    time: float
    host: str
    text: str
    rule: str
    subject: str = ""
    facts: Mapping[str, Any] = field(default_factory=dict)
    revision: int = 0
    peers: tuple[str, ...] = ()
    kinds: tuple[str, ...] = ()
    waits: bool = False
    messages: tuple[Message, ...] = ()


@dataclass(frozen=True, slots=True)
class Root:
    """What a chain ends at. `text` can follow the word "because".

    A "fault" has its id in `fault`. A root in a "manifest" is the `field` of the object `subject`, as in
    "spec.template.spec.containers[0].image", or that object as a whole. A "program" is the container in that field,
    which fails for reasons of its own. A "request" is something that the user has done to `subject`, such as deleting
    it. `other` is a second object that takes part, such as one that the field names and that does not exist."""

    kind: Literal["fault", "manifest", "program", "request", "machine"]
    text: str
    fault: str = ""
    subject: str = ""
    field: str = ""
    other: str = ""


@dataclass(frozen=True, slots=True)
class Difference:
    """A part of what the subject `wants` and does not have, which concerns `count` pods, nodes or other things.

    It has no `roots` if its reason is unknown."""

    wants: str
    has: str
    count: int = 1
    roots: tuple[Root, ...] = ()


Condition = Literal[
    "running",
    "not running",
    "down",
    "paused",
    "off",
    "leading",
    "ready",
    "not ready",
    "cordoned",
    "tainted",
    "in force",
]
"""A host or a pod that is "not running" is down or paused. "ready" and "not ready" are what the API shows."""


@dataclass(frozen=True, slots=True)
class Claim:
    """What a sentence says to hold at a `time`, as a value. It is made in the same place as that sentence.

    The `subject` is a host, a machine, an object, or the ID of a fault. `taint` is the key, if the sentence has one."""

    subject: str
    condition: Condition
    time: float
    taint: str = ""


Verdict = Literal["confirmed", "redundant", "withdrawn", "found", "undecided"]
"""What a replay says of a root. Without one that is "redundant" the difference stays, because another is enough too.
One that is "found" is an input that the answer had not named."""


@dataclass(frozen=True, slots=True)
class Replay:
    """What has happened without the `roots`. The verdict is about the first of them, and `text` says it in words.

    `differences` are those that the subject had in the replay."""

    roots: tuple[Root, ...]
    verdict: Verdict
    text: str
    differences: tuple[Difference, ...] = ()


@dataclass(frozen=True, slots=True)
class Answer:
    """The `steps` have causes before effects. `faults` has the ids of the faults among them.

    `differences` has the largest part first, and is empty if all is as wanted. `roots` are those that the headline
    names. `in_force` has the other faults that touch the subject at that time, as the user would state them."""

    subject: str
    headline: str
    steps: tuple[Step, ...]
    origin: Origin
    faults: tuple[str, ...] = ()
    differences: tuple[Difference, ...] = ()
    roots: tuple[Root, ...] = ()
    in_force: tuple[str, ...] = ()
    as_of: float | None = field(default=None, compare=False)
    """The time of the state that the headline describes, if that is before the end of the record."""
    replays: tuple[Replay, ...] | None = None
    """The replays are None unless the answer has been verified."""
    untried: int = 0
    """The number of earlier inputs that the search for other roots has left out."""
    claims: tuple[Claim, ...] = ()
    """What the answer says of hosts, machines, nodes, pods and faults at the moment that was asked about."""


class Reaction(NamedTuple):
    """Something that the cluster has done about a loss. `Explainer.explain(subject, at=time)` says why."""

    subject: str
    time: float
    kind: Literal["replaced pod", "marked node", "new leader"]
