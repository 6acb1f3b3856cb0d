"""Turns a state into an answer: its steps with causes before effects, the roots of its parts, and its headline."""

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import NamedTuple

from capstan.why.answer import YOU, Answer, Claim, Difference, Origin, Root, Step
from capstan.why.chain import Graph, Link, Part, State
from capstan.why.evidence import Fault
from capstan.why.indexes.changes import Write, kind_of
from capstan.why.states.in_force import concerning, still_acting
from capstan.why.words import fault_claims, fault_clause, heal_text, returned_names
from cluster.base.wording import listed
from cluster.config.node_hosts import node_of_host
from cluster.journal.decisions.overload import QUOTA

_ORIGINS: tuple[Origin, ...] = ("fault", "machine", "foreign", "request", "end of record", "start")
"""An answer has the first of these that one of its chains reaches."""
_MAX_CLAUSES = 3
"""A headline names at most so many causes that are no faults."""


class Cause(NamedTuple):
    """What a chain ends at. `words` can follow "because" where the roots' own do not say it all, or there are none."""

    roots: tuple[Root, ...] = ()
    words: str = ""
    is_exhaustion: bool = False

    @property
    def is_fault(self) -> bool:
        return bool(self.roots) and self.roots[0].kind == "fault"


class Rank(NamedTuple):
    """What makes a part less important, the weightiest first. A headline names only the parts of the lowest rank."""

    is_remark: bool
    is_under_way: bool
    is_unexplained: bool


class Explained(NamedTuple):
    """A part of a difference with its cause."""

    part: Part
    cause: Cause

    @property
    def named_roots(self) -> list[Link]:
        """The part's own roots, unless a fault explains it better."""
        return [*(link for link in self.part.roots if link.root in self.cause.roots), *self._routes]

    @property
    def _routes(self) -> list[Link]:
        return [self.part.route] if self.part.route else []

    @property
    def causes(self) -> list[Cause]:
        """The part's cause, and then the field that has exposed its pods to that."""
        return [self.cause, *(Cause((link.root,)) for link in self._routes if link.root)]

    @property
    def rank(self) -> Rank:
        is_explained = any(cause.roots or cause.is_exhaustion for cause in self.causes)
        return Rank(self.part.is_remark, self.part.is_under_way, is_unexplained=not is_explained)


def answer_of(subject: str, state: State, machines: Mapping[str, str]) -> Answer:
    graph, ends = _graph_of(state)
    explained = _by_importance(Explained(part, _cause_of_part(part, graph, machines)) for part in state.parts)
    named = [link for each in explained for link in each.named_roots]
    links = graph.behind([*named, *ends])
    faults = sorted(_faults_among(links), key=attrgetter("since"))
    steps = list(_in_order(links, graph))
    end = max([state.lasts_at or 0.0, *(step.time for step in steps)])
    healed = [fault for fault in faults if not _is_ended_by_kubelet(fault, steps)]
    steps = sorted([*_heals(healed, end, graph, machines), *steps], key=attrgetter("time"))
    if explained:
        headline, roots = _of_parts(state, explained, _outer_cause(links, graph, machines))
    else:
        headline, roots = _of_state(state, graph, machines)
    blamed = [fault for fault in faults if fault.id in (root.fault for root in roots)]
    headline += _aftermath(blamed, state.lasts_at) or _returns(blamed, graph, machines)
    differences = _differences(explained)
    if not explained and (state.waits or state.is_lacking):
        differences = (Difference("to be ready", state.text, roots=roots),)
    origin, _ = _beginnings(links)
    answer = Answer(subject, headline, tuple(steps), origin, tuple(fault.id for fault in faults), differences, roots)
    blamed = [_as_named(fault, graph, machines) for fault in blamed]
    return replace(answer, claims=tuple(_claims(state, links, blamed, machines)))


def _graph_of(state: State) -> tuple[Graph, list[Link]]:
    """Returns the graph of all that the state refers to, and the links from which its chains lead back."""
    of_parts = [link for part in state.parts for link in (*part.losses, *part.links, *part.context)]
    ends = [*state.links, *of_parts, *state.consequences]
    fields: list[Link] = []
    for part in state.parts:
        fields += [link for link in (*part.roots, part.route) if link is not None]
    graph = Graph([*ends, *fields], state.lasts_at)
    graph.drop_start(ends)
    return graph, ends


def _faults_among(links: Iterable[Link]) -> list[Fault]:
    """A fault has a link for each of its targets."""
    return list({link.fault.id: link.fault for link in links if link.fault}.values())


def _as_named(fault: Fault, graph: Graph, machines: Mapping[str, str]) -> Fault:
    if graph.lasts_at is None or not fault.returns:
        return fault
    return concerning(fault, graph.targets_of(fault), machines, graph.lasts_at)


def _claims(
    state: State, links: Sequence[Link], named: Sequence[Fault], machines: Mapping[str, str]
) -> Iterator[Claim]:
    yield from state.claims
    yield from (claim for part in state.parts for claim in part.claims)
    yield from (claim for link in links for claim in link.claims)
    if (at := state.lasts_at) is not None:
        yield from (claim for fault in named if fault.is_in_force(at) for claim in fault_claims(fault, machines, at))


def _in_order(links: Sequence[Link], graph: Graph) -> Iterator[Step]:
    """A wait that a later fault has kept up is shown after that fault."""
    times: dict[Hashable, float] = {}
    shown: set[str] = set()
    for link in links:
        time = max([link.step.time, *(times[cause] for cause in graph.causes[link.key] if cause in times)])
        times[link.key] = time
        if link.fault is not None:
            if link.fault.id in shown:
                continue
            shown.add(link.fault.id)
        yield link.step if time == link.step.time else replace(link.step, time=time)


def _is_ended_by_kubelet(fault: Fault, steps: Sequence[Step]) -> bool:
    """The pause of a master's program ends with the process that its kubelet has stopped."""
    stops = (step for step in steps if step.rule == "container-stopped" and fault.is_in_force(step.time))
    is_pause = any(effect.kind == "stopped" for effect in fault.effects)
    return is_pause and any(node_of_host(step.host).startswith("master-") for step in stops)


def _heals(faults: Sequence[Fault], end: float, graph: Graph, machines: Mapping[str, str]) -> Iterator[Step]:
    for fault in faults:
        returns = _as_named(fault, graph, machines).returned(end)
        for time in sorted(set(returns.values()) - {fault.until}):
            names = returned_names([name for name in returns if returns[name] == time], machines)
            yield Step(time, YOU, f"ended the fault for {names}: {fault.text}", "return", facts={"id": fault.id})
        if fault.until is not None and fault.since < fault.until <= end and (text := heal_text(fault)):
            yield Step(fault.until, YOU, text, "heal", facts={"id": fault.id})


def _beginnings(links: Sequence[Link]) -> tuple[Origin, list[Link]]:
    in_time = sorted(links, key=attrgetter("step.time"))
    for origin in _ORIGINS:
        if found := [link for link in in_time if link.origin == origin]:
            return origin, found
    return "end of record", []


# ── causes ───────────────────────────────────────────────────────────────────────────────────────────────────


def _behind(graph: Graph, ends: Sequence[Link]) -> list[Link]:
    """Why a pod exists is not why it fails, so that counts only where there is nothing else."""
    return graph.behind(ends, with_starts=False) or graph.behind(ends)


def _cause_of_part(part: Part, graph: Graph, machines: Mapping[str, str]) -> Cause:
    cause = _obstacle(part, graph, machines)
    loss = _outer_cause(_behind(graph, part.losses), graph, machines)
    if loss is None or not loss.is_fault or not cause.roots or cause.words:
        return cause
    return Cause(tuple(dict.fromkeys((*cause.roots, *loss.roots))))


def _obstacle(part: Part, graph: Graph, machines: Mapping[str, str]) -> Cause:
    own = tuple(link.root for link in part.roots if link.root)
    if own and part.is_certain:
        return Cause(own)
    links = _behind(graph, part.links)
    if outer := _outer_cause(links, graph, machines):
        if part.is_beside_fault and outer.is_fault and not outer.words:
            return Cause((*own, *outer.roots))
        return outer if outer.roots else outer._replace(roots=own)
    request = _act(links)
    if own and not (request and part.yields_to_request):
        return Cause(own)
    return request or (Cause() if part.is_under_way else _nearest_wait(links))


def _outer_cause(links: Sequence[Link], graph: Graph, machines: Mapping[str, str]) -> Cause | None:
    """Returns the faults, the full store, the exhausted resource or the busy machine behind the links."""
    origin, beginnings = _beginnings(links)
    exhaustion = graph.exhaustion(links, is_alone=origin != "fault")
    if origin == "fault":
        faults = [_as_named(fault, graph, machines) for fault in _faults_among(beginnings)]
        if graph.lasts_at is not None:
            faults = still_acting(faults, graph.targets_of, machines, graph.lasts_at)
        roots = (Root("fault", fault_clause(fault, machines), fault.id) for fault in faults)
        return Cause((*roots, *_interventions(links, beginnings[0].step.time)), exhaustion)
    if full := next((link for link in links if link.origin and link.step.subject == QUOTA), None):
        return Cause((Root("request", full.clause, subject=QUOTA),))
    if exhaustion:
        return Cause((), exhaustion, is_exhaustion=True)
    return Cause((Root("machine", beginnings[0].clause),)) if origin == "machine" else None


def _interventions(links: Sequence[Link], since: float) -> Iterator[Root]:
    """Yields what the user has done to nodes after a fault, such as declaring one out of service."""
    for link in links:
        is_later_request = link.origin == "request" and link.step.time > since and bool(link.clause)
        if is_later_request and kind_of(link.step.subject) == "Node":
            yield Root("request", link.clause, subject=link.step.subject)


def _act(links: Sequence[Link]) -> Cause | None:
    """Returns the latest act of a user or of a foreign program that can harm. To create or to scale cannot."""
    for link in sorted(links, key=attrgetter("step.time"), reverse=True):
        if link.origin not in ("request", "foreign") or not link.clause:
            continue
        if not isinstance(link.key, Write) or _can_harm(link.key):
            return Cause((Root("request", link.clause, subject=link.step.subject),))
    return None


def _can_harm(write: Write) -> bool:
    if write.touches(("created",)):
        return False
    return kind_of(write.change.subject) == "Node" or write.touches(
        ("deleting", "removed", "labels", "owner", "ready", "ended")
    )


def _nearest_wait(links: Sequence[Link]) -> Cause:
    """Returns the wait or the step at which the record ends, which is all that can be said without a root."""
    if waits := [link for link in links if link.step.waits]:
        return Cause((), _words_of(waits[0].step))
    origin, beginnings = _beginnings(links)
    if links and not beginnings:
        return Cause((), _words_of(links[0].step))
    clauses = [link.clause for link in beginnings if link.clause and origin == "end of record"]
    return Cause((), clauses[-1] if clauses else "")


def _words_of(step: Step) -> str:
    return f"{step.host} {step.text.rstrip('.')}"


# ── headlines ────────────────────────────────────────────────────────────────────────────────────────────────


def _by_importance(explained: Iterable[Explained]) -> list[Explained]:
    return sorted(explained, key=lambda each: (each.rank, -each.part.count))


def _differences(explained: Sequence[Explained]) -> tuple[Difference, ...]:
    parts = (
        Difference(
            each.part.wants,
            each.part.has,
            each.part.count,
            tuple(root for cause in each.causes for root in cause.roots),
        )
        for each in explained
        if not each.part.is_remark
    )
    return tuple(dict.fromkeys(parts))


def _of_parts(state: State, explained: Sequence[Explained], earlier: Cause | None) -> tuple[str, tuple[Root, ...]]:
    """Parts that only need time, or have no root, are left to the steps where another part has one.

    `earlier` has led to the state without being in its way, like the fault after which a pod was created."""
    first = explained[0]
    causes = [cause for each in explained if each.rank == first.rank for cause in each.causes]
    if because := _because(causes):
        end = "" if because.endswith(".") else "."  # a quoted message may have its own
        return f"{state.text} because {because}{end}", _roots(causes)
    if not first.part.is_under_way:
        return f"{state.text}, and the record does not say why.", ()
    under_way = f"{state.text}. The next step is under way, and no obstacle is recorded."
    if earlier is None:
        return under_way, ()
    return f"{under_way} It came to this because {_because([earlier])}.", earlier.roots


def _aftermath(named: Sequence[Fault], at: float | None) -> str:
    """Returns a sentence for a state that has outlasted all faults among its roots."""
    ends = [
        fault.until for fault in named if fault.until is not None and fault.until > fault.since and heal_text(fault)
    ]
    if at is None or not named or len(ends) < len(named) or max(ends) > at:
        return ""
    return f" {'That fault' if len(named) == 1 else 'The last of these faults'} ended {at - max(ends):.0f} s ago."


def _returns(named: Sequence[Fault], graph: Graph, machines: Mapping[str, str]) -> str:
    """Returns a sentence for the targets that a headline names, although their fault has ended for them."""
    at = graph.lasts_at
    if at is None:
        return ""
    back = {name: time for fault in named for name, time in _as_named(fault, graph, machines).returned(at).items()}
    if not back:
        return ""
    return f" For {returned_names(back, machines)}, the fault ended {at - max(back.values()):.0f} s ago."


def _roots(causes: Iterable[Cause]) -> tuple[Root, ...]:
    """One field is one root, although its pods may be described with different numbers."""
    roots = (root for cause in causes for root in cause.roots)
    found: dict[Root, Root] = {}
    for root in roots:
        found.setdefault(replace(root, text="") if root.field else root, root)
    return tuple(found.values())


def _because(causes: Sequence[Cause]) -> str:
    """All faults share one clause, in the place of the first."""
    of_faults = [cause for cause in causes if cause.is_fault]
    faults = listed(list(dict.fromkeys(root.text for root in _roots(of_faults))), "faults struck")
    exhaustion = next((cause.words for cause in of_faults if cause.words), "")
    roots, clauses = _roots(causes), []
    for cause in causes:
        if cause.is_fault:
            clauses.append(f"{faults}, and {exhaustion}" if exhaustion else faults)
        else:
            clauses += [cause.words] if cause.words else [root.text for root in cause.roots if root in roots]
    return ", and because ".join(list(dict.fromkeys(clauses))[:_MAX_CLAUSES])


def _of_state(state: State, graph: Graph, machines: Mapping[str, str]) -> tuple[str, tuple[Root, ...]]:
    ends = state.waits or state.history
    settled = f"All is as wanted: {state.text}."
    if not ends:
        return settled if state.is_settled else f"{state.text}.", ()
    is_about_start = not state.waits and any(link.starts_pod for link in ends)
    is_about_start |= state.own_decision is not None  # a host that names a new pod means its creation
    links = graph.behind(ends) if is_about_start else _behind(graph, ends)
    if outer := _outer_cause(links, graph, machines):
        start = f"{settled} It {state.latest}" if state.latest else state.text
        return f"{start} because {_because([outer])}.", outer.roots
    if state.is_settled:
        return f"{settled} {_latest_change(state, links)}".rstrip(), ()
    if state.waits or state.is_lacking:
        waits = _nearest_wait([link for link in links if link.step.waits])
        cause = waits if waits.words else _act(links) or _nearest_wait(links)
    elif _beginnings(links)[0] == "start":
        return f"{state.text}, and nothing has changed that since the cluster started.", ()
    else:
        cause = _beginning(links)
    because = _because([cause])
    return (
        f"{state.text} because {because}." if because else f"{state.text}, and the record does not say why.",
        cause.roots,
    )


def _beginning(links: Sequence[Link]) -> Cause:
    """Returns what has begun something that is no failure, which may well be a creation."""
    origin, beginnings = _beginnings(links)
    last = next((link for link in reversed(beginnings) if link.clause), None)
    if last is None:
        return Cause() if beginnings else Cause((), _words_of(links[0].step))
    if origin == "request":
        return Cause((Root("request", last.clause, subject=last.step.subject),))
    return Cause((), last.clause)


def _latest_change(state: State, links: Sequence[Link]) -> str:
    origin, beginnings = _beginnings(links)
    if origin == "start":
        return "Nothing has changed that since the cluster started."
    because = _because([_beginning(links)])
    if not because:
        return ""
    is_creation = any(isinstance(link.key, Write) and link.key.touches(("created",)) for link in beginnings[-1:])
    if is_creation and (scalings := [link.step for link in links if link.step.rule == "autoscaled"]):
        return f"The latest change is that {_words_of(max(scalings, key=attrgetter('time')))}."
    if is_creation or not state.latest:
        return f"The latest change is that {because}."
    return f"It {state.latest} because {because}."
