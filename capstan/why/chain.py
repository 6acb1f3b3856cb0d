"""The links of a chain of causes, the state that they lead to, and the graph that they form."""

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass

from capstan.why.answer import YOU, Claim, Origin, Root, Step
from capstan.why.evidence import Fault
from capstan.why.indexes.decisions import Noted
from capstan.why.states.exhaustion import exhaustion_clause, is_exhaustion

MAX_LINKS = 400
"""A crash loop of an hour is one long chain. The links nearest to the question are kept."""


@dataclass(frozen=True, slots=True, eq=False)
class Link:
    """A step, and how to find its causes. Links with the same `key` are one.

    A link with an `origin` begins a chain, and its `clause` can follow the word "because". One that `starts_pod`
    says why a pod exists, which is not why that pod fails or waits later."""

    key: Hashable
    step: Step
    causes: Callable[[], Sequence[Link]] = tuple
    origin: Origin | None = None
    clause: str = ""
    fault: Fault | None = None
    starts_pod: bool = False
    root: Root | None = None
    claims: Sequence[Claim] = ()
    target: str = ""


@dataclass(frozen=True, slots=True)
class Part:
    """A part of the difference between what a subject `wants` and what it `has`, for `count` pods or nodes.

    `links` are what the record has about it, and `root` is the field that would explain it. A fault behind the links
    explains it better, unless the root `is_certain`. With `yields_to_request`, so does a deletion of the user's.
    A root that `is_beside_fault` is named together with that fault, since the difference needs both.

    A part that `is_under_way` needs only time. One that `is_belief` is something that the API does not show yet, and
    it `is_guess` if the record does not show it either. One that `is_remark` is as the manifest wants it, and is
    mentioned since it may be what the user asks about."""

    wants: str
    has: str
    links: Sequence[Link] = ()
    root: Link | None = None
    count: int = 1
    is_certain: bool = False
    is_beside_fault: bool = False
    yields_to_request: bool = False
    is_under_way: bool = False
    is_belief: bool = False
    is_guess: bool = False
    is_remark: bool = False
    losses: Sequence[Link] = ()
    """The losses that have made these pods necessary. A fault behind them is a further root."""
    context: Sequence[Link] = ()
    """These are shown among the steps, and are no roots."""
    alike: Sequence[Link] = ()
    """The same root at further objects, such as the other nodes that are cordoned."""
    claims: Sequence[Claim] = ()
    route: Link | None = None
    """The field that has sent these pods to a broken node. It is a root beside whatever has broken that node."""

    @property
    def roots(self) -> list[Link]:
        return [self.root, *self.alike] if self.root else []

    @property
    def keeps_root(self) -> bool:
        """Says that the root is named even if a fault lies behind the links."""
        return self.is_certain or self.is_beside_fault


@dataclass(frozen=True, slots=True)
class State:
    """What holds for a subject, as the first half of a sentence. `history` has led to it, and `waits` keep it so.
    The waits of other subjects for this one are its `consequences`, which the headline ignores. So are its own
    past waits.

    Where the subject could be compared with what it wants, the headline explains the `parts` of that difference. A
    state that `is_settled` has none, and `latest` can follow "It" to tell what its history ends with."""

    text: str
    history: Sequence[Link] = ()
    waits: Sequence[Link] = ()
    consequences: Sequence[Link] = ()
    parts: Sequence[Part] = ()
    is_settled: bool = False
    is_lacking: bool = False
    """Says that something is wrong although nothing is awaited."""
    latest: str = ""
    own_decision: Noted | None = None
    """The decision of one of the user's own hosts, if the state is that this host has made it."""
    lasts_at: float | None = None
    """The moment at which something is in the subject's way. Mere history has none."""
    claims: Sequence[Claim] = ()

    @property
    def links(self) -> list[Link]:
        return [*self.history, *self.waits]


def fault_link(fault: Fault, target: str = "") -> Link:
    """Returns the link for a fault.

    `target` is the host, the node or the pod through which the fault acts on this chain, if that is known."""
    step = Step(fault.since, YOU, fault.text, "fault", facts={"id": fault.id, "action": fault.action})
    return Link(("fault", fault.id, target), step, origin="fault", fault=fault, target=target)


def derived(
    step: Step,
    causes: Sequence[Link] = (),
    origin: Origin | None = None,
    clause: str = "",
    claims: Sequence[Claim] = (),
) -> Link:
    """Returns the link for a step that is no decision and no write."""
    return Link((step.time, step.host, step.text), step, lambda: causes, origin, clause, claims=claims)


class Graph:
    """A state that lasts, and is not mere history, is asked about at the time `lasts_at`."""

    def __init__(self, ends: Sequence[Link], lasts_at: float | None = None) -> None:
        self.lasts_at = lasts_at
        self._ends = ends
        self._links = {link.key: link for link in ends}
        self.causes: dict[Hashable, list[Hashable]] = {}
        queue = list(self._links.values())
        for link in queue:
            self.causes[link.key] = []
            for cause in link.causes() if len(queue) < MAX_LINKS else ():
                self.causes[link.key].append(cause.key)
                if cause.key not in self._links:
                    self._links[cause.key] = cause
                    queue.append(cause)

    def targets_of(self, fault: Fault) -> set[str]:
        """Returns those through which the fault has made the state, leaving aside why its pods exist."""
        links = self.behind(self._ends, with_starts=False)
        return {link.target for link in links if link.fault and link.fault.id == fault.id} - {""}

    def behind(self, ends: Sequence[Link], *, with_starts: bool = True) -> list[Link]:
        """Returns the links with all of their causes before them. Waits for each other form a cycle, which is cut."""
        ordered: list[Link] = []
        seen: set[Hashable] = set()
        stack = [(link.key, False) for link in reversed(ends)]
        while stack:
            key, is_done = stack.pop()
            if is_done:
                ordered.append(self._links[key])
            elif key not in seen and (with_starts or not self._links[key].starts_pod):
                seen.add(key)
                stack.append((key, True))
                stack.extend((cause, False) for cause in reversed(self.causes[key]))
        return ordered

    def exhaustion(self, links: Sequence[Link], *, is_alone: bool) -> str:
        """Returns the clause for the exhausted resource among the links that is nearest to the question, or ""."""
        keys = {link.key for link in links}
        nearest = [link for key, link in self._links.items() if key in keys]
        for link in nearest:
            if is_exhaustion(link.step):
                effects = (each.step for each in nearest if link.key in self.causes[each.key])
                return exhaustion_clause(link.step, effects, is_alone=is_alone)
        return ""

    def drop_start(self, ends: Sequence[Link]) -> None:
        """Leaves out what only the cluster's start has caused, where a link has a better cause beside it."""
        of_start: set[Hashable] = set()
        for link in self.behind(ends):
            causes = self.causes[link.key]
            if better := [cause for cause in causes if cause not in of_start]:
                self.causes[link.key] = better
            elif causes or link.origin == "start":
                of_start.add(link.key)
