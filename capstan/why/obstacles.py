"""Finds what has kept one host from hearing another during a span of time.

An obstacle is a time in which a process did not run, a rule's recorded hits on those very messages, or a wait that the
silent host has noted itself. Of these, the fewest are named that account for the span. So a fault that has only
dropped the messages to a dead host is no cause.
"""

import math
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cached_property
from operator import attrgetter
from typing import NamedTuple

from capstan.history.effects import ON_LINKS, Effect
from capstan.why.evidence import Fault
from capstan.why.indexes.decisions import STORE, TAKEOVERS, DecisionIndex, Noted
from capstan.why.indexes.processes import Downtime, Processes, component_of
from cluster.config.cluster_names import split
from cluster.config.node_hosts import kubelet_of
from cluster.faults.hindrances import Hindrance
from cluster.journal.decisions.failed_requests import FAILING
from cluster.journal.decisions.overload import ALARM_RAISED, CAPACITY, QUOTA
from cluster.journal.decisions.values import Silence
from cluster.journal.records import Record

_UNEXPLAINED_SHARE = 0.3
"""A silence counts from the last message, and its cause begins up to one period of those messages later."""
_SMALLEST_SHARE = 0.1
"""An obstacle, or a delay, that accounts for less of a silence has not caused it."""
LEADERS_MESSAGES = ("raft.append", "raftos.append_entries", "lease.renew")
"""A leader that has ended does not send these again when it is back."""
_BALLOTS = ("raft.vote*", "raft.prevote*")
_REPLICATION = ("raft.append", "raftos.append_entries", "eventual.push")
BRIEF = 0.3
"""Something that is over within so many seconds is not the reason why anything stays as it is."""
_INSTANT = 1e-5
_READS_OF_LEASE = "lease.get*"
_WRITERS = ("store", "apiserver", "kubelet", "scheduler", "controller-manager", "federation-manager")
"""A full store stops these components. A proxy only watches."""


class Span(NamedTuple):
    since: float
    until: float

    def within(self, other: Span) -> Span:
        return Span(max(self.since, other.since), min(self.until, other.until))

    @property
    def seconds(self) -> float:
        return max(0.0, self.until - self.since)


def instant(time: float) -> Span:
    return Span(time, time + _INSTANT)


@dataclass(slots=True, eq=False)
class Hits:
    """What one fault has done to the messages of one kind on one link. `longest` is the longest delay."""

    fault: Fault
    first: Hindrance
    spans: list[Span] = field(default_factory=list)
    longest: float = 0.0

    @property
    def is_cut(self) -> bool:
        return self.first.how == "dropped" and any(effect.kind == "cut" for effect in self.fault.effects)

    @property
    def is_held(self) -> bool:
        """Whether the messages wait for the fault's end, as under a choice, and not for a time of their own."""
        return self.first.how == "delayed" and not self.longest

    @property
    def span(self) -> Span:
        """The time in which the fault was in their way. A stall and a delay outlast it."""
        if self.first.how == "stalled":
            return Span(self.spans[0].since, self.spans[-1].until)
        return Span(self.fault.since, math.inf if self.fault.until is None else self.fault.until + self.longest)


class Obstacle(NamedTuple):
    span: Span
    cause: Downtime | Hits | Noted | Fault


class Obstacles:
    def __init__(self, notes: Iterable[Record], processes: Processes, decisions: DecisionIndex) -> None:
        self._processes, self._decisions = processes, decisions
        self._hits: dict[tuple[str, str], dict[tuple[str, str, str], Hits]] = {}
        for note in notes:
            hit = Hindrance(**note[5])
            if fault := processes.fault_of_rule(hit.rule, note[0]):
                on_link = self._hits.setdefault((hit.src, hit.dst), {})
                hits = on_link.setdefault((fault.id, hit.how, hit.kind), Hits(fault, hit))
                hits.spans.append(Span(note[0], note[0] + hit.covers))
                hits.longest = max(hits.longest, hit.seconds)

    @cached_property
    def _hits_of_host(self) -> dict[str, list[Hits]]:
        """Has the hits on what a host has sent, before those on what was sent to it."""
        found: dict[str, list[Hits]] = {}
        for (src, _), on_link in self._hits.items():
            found.setdefault(src, []).extend(on_link.values())
        for (src, dst), on_link in self._hits.items():
            if dst != src:
                found.setdefault(dst, []).extend(on_link.values())
        return found

    @cached_property
    def _repeating(self) -> list[tuple[Fault, Effect]]:
        """A fault that repeats messages notes no hits, unlike one that disturbs their order."""
        noted = {hits.fault.id for on_link in self._hits.values() for hits in on_link.values()}
        disturbing = (each for each in self._processes.on_links if each[1].kind == "disturbed")
        return [(fault, effect) for fault, effect in disturbing if fault.id not in noted]

    def behind_copy(self, sender: str, receiver: str, sent: float) -> Fault | None:
        """Returns the fault that has repeated a message which was sent at that time."""
        ends = [(host, self._processes.machines.get(host, host)) for host in (sender, receiver)]
        found = (fault for fault, effect in self._repeating if fault.is_in_force(sent) and _leads(effect, *ends))
        return next(found, None)

    def hits_before(self, host: str, at: float) -> Iterator[tuple[Hits, float]]:
        """Yields what faults had done to the host's messages and disk by then, each with the time of its last note."""
        for hits in self._hits_of_host.get(host, ()):
            if count := bisect_right(hits.spans, at, key=attrgetter("since")):
                yield hits, hits.spans[count - 1].since

    def behind(self, host: str, silence: Silence, span: Span) -> list[Obstacle]:
        """Returns why `host` got no message from the peer within the span."""
        if not span.seconds:
            span = instant(span.until)
        if silence.through_store and component_of(silence.peer) != "apiserver":
            found = _fewest(span, self._before_api(silence.peer, silence, span))
            found = found or _fewest(span, self._before_api(host, silence._replace(kind="lease.*"), span))
        elif silence.through_store:
            found = _fewest(span, self._before_api(host, silence, span))
            found = found or _fewest(span, self._on_link(host, silence, span))
        else:
            found = _fewest(span, self._on_link(host, silence, span))
        if silence.through_store:
            found = found or self._of_apiservers(span) or self._of_clock(silence.peer, span)
            found = found or self._of_watches(span)
        return found

    def brief(self, host: str, silence: Silence, span: Span) -> list[Obstacle]:
        """Returns the first loss of an awaited message or crash of the peer within the span, however short it was.

        Capstan's components repeat their messages, but a user's host may send one only once."""
        hits = self._lesser_hits(silence.peer, host, silence, span)
        found = [each for each in hits if _loses(each, silence)]
        crashes = (each for each in self._processes.downtimes(silence.peer, *span) if not each.is_pause)
        found += [Obstacle(Span(each.since, each.until), each) for each in crashes]
        within = [each for each in found if each.span.since <= span.until and span.since <= each.span.until]
        return sorted(within, key=attrgetter("span"))[:1]

    def _of_clock(self, peer: str, span: Span) -> list[Obstacle]:
        """A kubelet's renewal that has arrived is still no heartbeat if its time has gone back."""
        if component_of(peer) != "kubelet":
            return []
        faults = self._processes.faults_on(peer, *span, "clock moved")
        return [Obstacle(span, fault) for fault in faults[:1]]

    def _of_watches(self, span: Span) -> list[Obstacle]:
        """A write that has arrived still does not reach a component whose apiserver has stopped following the store."""
        return _fewest(
            span, [(Obstacle(Span(each.since, each.until), fault) for fault, each in self._processes.on_watches)]
        )

    def of_client(self, host: str, span: Span) -> list[Obstacle]:
        """Returns what keeps the host from acting through the API, whether or not it could note that."""
        waits = [each for each in self.waits(host, span) if not _is_for_another_cluster(each)]
        waits = [each for each in waits if not self._is_for_a_brief_fault(each)]
        full = self.full_store(span) if component_of(host) in _WRITERS else []
        groups = [[*self._downtimes(host, span), *self._isolation(host)], full, waits]
        return _fewest(span, [[each for each in group if each.span.seconds > BRIEF] for group in groups])

    def full_store(self, span: Span) -> list[Obstacle]:
        """Returns the wait for room in the store that covers most of the span, if there is one."""
        decisions = self._decisions
        if decisions.last(QUOTA, math.inf, ALARM_RAISED) is None:
            witnesses = self._processes.of_component("apiserver")  # etcd's members note nothing
        elif takeover := decisions.last(STORE, span.until, *TAKEOVERS):
            witnesses = [takeover.host]  # a member that is cut off does not learn that the alarm was cleared
        else:
            witnesses = self._processes.of_component("store")
        waits = [wait for host in witnesses for wait in decisions.waits_of(host, QUOTA, *span)]
        found = [Obstacle(Span(wait.time, decisions.end_of(wait)), wait) for wait in waits]
        return sorted(found, key=lambda obstacle: obstacle.span.within(span).seconds)[-1:]

    def _is_for_a_brief_fault(self, obstacle: Obstacle) -> bool:
        """One lost request is awaited until its timeout, while the host's other requests get through."""
        wait = obstacle.cause
        if not isinstance(wait, Noted) or wait.decision.rule != FAILING.rule:
            return False
        silences = [trigger for trigger in wait.decision.because if isinstance(trigger, Silence)]
        spans = (instant(wait.since), Span(wait.since, wait.time))
        causes = [found.cause for each in silences for span in spans for found in self.behind(wait.host, each, span)]
        return bool(causes) and all(isinstance(cause, Hits) and cause.span.seconds <= BRIEF for cause in causes)

    def of_request(self, client: str, span: Span) -> list[Obstacle]:
        """Returns why a request that a workload's client has made within the span was not served."""
        servers = [*self._processes.of_component("apiserver"), *self._processes.of_component("store")]
        silence = Silence(client, "*", span.seconds)
        hits = (found for server in servers for found in self._lesser_hits(client, server, silence, span))
        return _fewest(span, [self._downtimes(client, span), self.waits(client, span)]) or _fewest(span, [hits])

    def of_machine(self, node: str, at: float) -> list[Obstacle]:
        """Returns what has put a whole worker out of reach. Its pods go on serving if only its kubelet is."""
        span = instant(at)
        if off := self._processes.faults_on(node, at, at, "powered off", "removed"):
            return [Obstacle(span, off[0])]
        cuts = self._processes.faults_on(node, at, at, "cut")
        workers = {self._processes.machines[host] for host in self._processes.of_component("kubelet")} - {node}
        if not self.of_client(kubelet_of(node), span):
            return []
        for fault in cuts:
            if any(self._separates(fault, kubelet_of(node), kubelet_of(other)) for other in workers):
                return [Obstacle(span, fault)]
        return []

    def of_replication(self, source: str, replica: str, span: Span) -> list[Obstacle]:
        """Returns why one member of the store got no writes from another within the span."""
        for kind in _REPLICATION:
            if any(_is_of(hits, kind) for hits in self._between(source, replica)):
                return self.behind(replica, Silence(source, kind, span.seconds), span)
        return self.behind(replica, Silence(source, "*", span.seconds), span)

    def of_traffic(self, client: Sequence[str], server: Sequence[str], span: Span) -> list[Obstacle]:
        """Returns the faults that dropped the packets between two ends. Each end is a machine, and perhaps a pod on it.

        The data path notes no hits, so these are the faults whose rules name the two ends."""
        if client[0] == server[0]:
            client, server = client[1:], server[1:]  # a fault of the machine's network leaves its own traffic alone
        groups: dict[str, list[Obstacle]] = {"cut": [], "lossy": []}
        for fault, effect in self._processes.on_links:
            if effect.kind in groups and "by kind of message" not in effect.manners:
                if _leads(effect, client, server) or _leads(effect, server, client):
                    groups[effect.kind].append(Obstacle(Span(effect.since, effect.until), fault))
        return _fewest(span, groups.values())

    def of_disk(self, host: str, span: Span, timeout: float = 0.0) -> list[Obstacle]:
        return _fewest(span, [self._lesser_hits(host, host, Silence(host, "*", timeout), span)])

    def waits(self, host: str, span: Span) -> Iterator[Obstacle]:
        for subject in (STORE, "readiness:apiserver", "runtime:kubelet", CAPACITY):
            for wait in self._decisions.waits_of(host, subject, *span):
                if not self._has_ended_unnoted(wait, span):
                    yield Obstacle(Span(wait.since, self._decisions.end_of(wait)), wait)

    def _has_ended_unnoted(self, wait: Noted, span: Span) -> bool:
        """Returns whether a reader's wait for the API has outlived its obstacles.

        A client notes the end of its failures only when a request that needs the store is served. A proxy never makes
        one, and a standby may read its Lease from the apiserver's cache."""
        if wait.decision.rule != FAILING.rule:
            return False
        silences = [trigger for trigger in wait.decision.because if isinstance(trigger, Silence)]
        if component_of(wait.host) == "proxy":
            servers = self._processes.of_component("apiserver")
        elif all(silence.kind == _READS_OF_LEASE for silence in silences):
            servers = [silence.peer for silence in silences]  # a standby may know only its own machine's apiserver
        else:
            return False
        if not any(self.behind(wait.host, silence, Span(wait.since, wait.time)) for silence in silences):
            return False  # nothing is known to have begun it, so nothing is known to have ended it
        ways = (silences[0]._replace(peer=server, kind="*") for server in servers)
        return not all(self.behind(wait.host, way, span) for way in ways)

    def _on_link(self, host: str, silence: Silence, span: Span) -> Iterator[Iterable[Obstacle]]:
        """Yields the obstacles in groups, those first that let nothing through."""
        peer = silence.peer
        cuts = [hits for hits in self._between(peer, host) if hits.is_cut]
        is_answer = silence.kind.endswith("*")
        met = [hits for hits in cuts if _is_of(hits, silence.kind) and (is_answer or hits.first.src == peer)]
        pauses = self._downtimes(host, span)
        yield [*(Obstacle(hits.span, hits) for hits in met), *self._downtimes(peer, span, silence.kind), *pauses]
        yield self._lesser_hits(peer, host, silence, span)
        if silence.kind in _BALLOTS:  # a member answers these without a leader too, but votes have to be synced
            yield from (self._lesser_hits(member, member, silence, span) for member in (peer, host))
        yield self.waits(peer, span)
        yield self._lesser_hits(peer, peer, silence, span)
        if silence.kind.startswith("store."):
            yield self._resignations(peer, span)

    def _resignations(self, member: str, span: Span) -> Iterator[Obstacle]:
        """A leader that is deposed leaves the requests that it has accepted without an answer."""
        for noted in self._decisions.back_from(STORE, span.until):
            if noted.time < span.since:
                return
            if noted.host == member and noted.decision.facts.get("led"):
                yield Obstacle(span, noted)

    def _before_api(self, host: str, silence: Silence, span: Span) -> Iterator[Iterable[Obstacle]]:
        yield [*self._downtimes(host, span, silence.kind), *self._isolation(host, silence.kind)]
        apiservers = self._processes.of_component("apiserver")
        met = [found for server in apiservers for found in self._lesser_hits(host, server, silence, span)]
        yield [each for each in met if isinstance(each.cause, Hits) and self._is_inescapable(each.cause.fault, host)]
        yield self.waits(host, span)
        yield met

    def _of_apiservers(self, span: Span) -> list[Obstacle]:
        """If no apiserver could write, it does not matter which one a client has asked."""
        found = [self.of_client(server, span) for server in self._processes.of_component("apiserver")]
        return [obstacle for obstacles in found for obstacle in obstacles] if all(found) else []

    def _downtimes(self, host: str, span: Span, kind: str = "") -> Iterator[Obstacle]:
        for downtime in self._processes.downtimes(host, *span):
            is_final = kind in LEADERS_MESSAGES and not downtime.is_pause
            yield Obstacle(Span(downtime.since, math.inf if is_final else downtime.until), downtime)

    def _between(self, one: str, other: str) -> Iterator[Hits]:
        for link in dict.fromkeys([(one, other), (other, one)]):
            yield from self._hits.get(link, {}).values()

    def _isolation(self, host: str, kind: str = "lease.*") -> Iterator[Obstacle]:
        """Yields the cuts that have dropped the host's messages, and that leave it no other apiserver."""
        apiservers = self._processes.of_component("apiserver")
        cuts = [hits for server in apiservers for hits in self._between(host, server) if hits.is_cut]
        cuts.sort(key=lambda hits: (not _is_of(hits, kind), hits.first.src != host, hits.spans[0]))
        first: dict[str, Hits] = {}
        for hits in cuts:
            first.setdefault(hits.fault.id, hits)
        for hits in first.values():
            if self._is_inescapable(hits.fault, host):
                yield Obstacle(hits.span, hits)

    def _is_inescapable(self, fault: Fault, host: str) -> bool:
        return all(self._separates(fault, host, server) for server in self._processes.of_component("apiserver"))

    def _separates(self, fault: Fault, one: str, other: str) -> bool:
        machines = self._processes.machines

        def among(host: str, names: Sequence[str]) -> bool:
            return not names or host in names or machines.get(host) in names

        for effect in fault.effects:
            if effect.kind not in ON_LINKS:
                continue
            for src, dst in ((one, other), (other, one)):
                is_local = machines.get(src) == machines.get(dst)
                if is_local and src not in effect.targets and dst not in effect.receivers:
                    continue
                if among(src, effect.targets) and among(dst, effect.receivers):
                    return True
        return False

    def _lesser_hits(self, one: str, other: str, silence: Silence, span: Span) -> Iterator[Obstacle]:
        """Yields the hits within the span that have lost such a message, or held it back for long enough."""
        for hits in self._between(one, other):
            if not _is_of(hits, silence.kind) or hits.first.kind in ("lie", "flip"):
                continue
            if hits.is_held:
                if hits.spans[0].since <= span.until:
                    yield Obstacle(hits.span, hits)
                continue
            is_delay = hits.first.how == "delayed" or hits.first.kind == "slow"
            if is_delay and hits.longest < _SMALLEST_SHARE * silence.seconds:
                continue
            if any(noted.since <= span.until and span.since <= noted.until + hits.longest for noted in hits.spans):
                yield Obstacle(hits.span, hits)


def _leads(effect: Effect, sender: Sequence[str], receiver: Sequence[str]) -> bool:
    """Returns whether the effect concerns the packets from an end with these names to one with those."""
    is_sent = not effect.targets or not set(sender).isdisjoint(effect.targets)
    is_received = not effect.receivers or not set(receiver).isdisjoint(effect.receivers)
    return is_sent and is_received and bool(sender or receiver)


def _loses(obstacle: Obstacle, silence: Silence) -> bool:
    """The loss of a request counts only if the silence is that of its answer."""
    hits = obstacle.cause
    if not isinstance(hits, Hits) or hits.first.how != "dropped":
        return False
    return hits.first.src == silence.peer or silence.kind.endswith("*")


def _is_for_another_cluster(obstacle: Obstacle) -> bool:
    """A host of a federation that cannot reach another cluster still works in its own."""
    triggers = obstacle.cause.decision.because if isinstance(obstacle.cause, Noted) else ()
    peers = [trigger.peer for trigger in triggers if isinstance(trigger, Silence)]
    return bool(peers) and all(split(peer)[0] for peer in peers)


def _is_of(hits: Hits, pattern: str) -> bool:
    """Replies and batches have the kind of their request, with an ending. The hits of disks and APIs have no kind."""
    kind = hits.first.kind
    return hits.first.how in ("disk", "api") or fnmatchcase(kind, pattern) or fnmatchcase(kind, f"{pattern}.*")


def _fewest(span: Span, groups: Iterable[Iterable[Obstacle]]) -> list[Obstacle]:
    """Takes from each group in turn the obstacles that account for most of what is still unexplained."""
    chosen: list[Obstacle] = []
    gaps = [span]

    def gain(obstacle: Obstacle) -> float:
        return sum(obstacle.span.within(gap).seconds for gap in gaps)

    for group in groups:
        candidates = list(group)
        while candidates:
            best = max(candidates, key=gain)
            if gain(best) <= _SMALLEST_SHARE * span.seconds:
                break
            if isinstance(best.cause, Hits):  # a long loss makes a brief pause within it needless
                chosen = [each for each in chosen if each.span.within(best.span) != each.span]
            chosen.append(Obstacle(best.span.within(span), best.cause))
            around = (Span(-math.inf, best.span.since), Span(best.span.until, math.inf))
            gaps = [rest for gap in gaps for side in around if (rest := gap.within(side)).seconds]
        if sum(gap.seconds for gap in gaps) <= _UNEXPLAINED_SHARE * span.seconds:
            break
    return chosen
