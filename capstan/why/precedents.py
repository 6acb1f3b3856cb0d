"""Says what came before a step of the user's own hosts, where the causes that they have named lead to no fault.

Capstan cannot know why a user's code did something, but the journal has the order of events. So this follows each
message back to its sending, and from there the last messages that the sender had got, until it meets hosts that a fault
had touched. All it finds has happened before the step in Lamport's sense, and so could have influenced it. It is worded
with "after", never with "because", and it is no root.

For example, a client decides `return` because of a reply from server-0, which has named no cause for that reply. Its
journal shows that it had decided `lead` earlier, and that a partition had dropped its messages since. The answer has
the partition, the decision, a dropped message, the sending of the reply and the client's decision.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from operator import attrgetter
from typing import NamedTuple

from capstan.why.answer import Answer, Message, Step
from capstan.why.causes import Causes
from capstan.why.chain import Link, State, derived, fault_link
from capstan.why.conclusion import answer_of
from capstan.why.evidence import Fault
from capstan.why.indexes.decisions import Noted
from capstan.why.indexes.own_messages import Moment, Passage, order_of
from capstan.why.indexes.processes import Downtime
from capstan.why.obstacles import Obstacle
from capstan.why.words import fault_clause
from cluster.base.wording import listed
from cluster.journal.decisions.values import Received, Silence

_MOST_HOSTS = 12
"""The search looks at so many hosts, the nearest first. A report asks hundreds of questions, of up to 200 hosts."""
_MOST_FAULTS = 2
"""Every earlier fault has happened before the step, so only those are named that have touched a host last."""
_CAVEAT = "The record shows only this order."


@dataclass(frozen=True, slots=True, eq=False)
class _Visit:
    """A host at a moment. It has then `sent` a message, which the host of the visit `later` has `got`."""

    at: Moment
    sent: Passage | None = None
    got: Passage | None = None
    later: _Visit | None = None


class _Touch(NamedTuple):
    """The last `time` at which a fault had acted on a host before a visit. `link` makes the step that says how."""

    time: float
    fault: Fault
    link: Callable[[], Link]
    lamport: int = 0


class _Placed(NamedTuple):
    """A step with its Lamport time, which orders the steps of one instant."""

    lamport: int
    link: Link


class Precedents:
    def __init__(self, causes: Causes) -> None:
        self._causes, self._indexes = causes, causes.indexes
        self._added = causes.indexes.added

    def added_to(self, answer: Answer, state: State) -> Answer:
        """Returns the answer with what came before its last step of an own host, unless it has a better explanation."""
        is_explained = answer.faults or any(root.kind != "request" for root in answer.roots)
        if not self._added or is_explained:
            return answer
        noted = state.own_decision
        if noted is not None:
            if noted.decision.because and all(isinstance(each, Silence) for each in noted.decision.because):
                return answer  # it says already that no fault was in the way
            start = Moment(noted.host, noted.time, order_of(noted.boot, noted.lamport))
        elif step := next(filter(self._is_own, reversed(answer.steps)), None):
            start = self._moment_of(step)
        else:
            return answer
        placed, faults = self._before(start, noted)
        if not placed:
            return answer
        links = [self._as_stated(each.link, answer) for each in sorted(placed, key=attrgetter("lamport"))]
        machines = self._indexes.evidence.machines
        longer = answer_of(answer.subject, replace(state, history=[*links, *state.history]), machines)
        if not faults:
            return replace(answer, steps=longer.steps)
        after = listed(list(dict.fromkeys(fault_clause(fault, machines) for fault in faults)))
        if noted is None:
            headline = f"{answer.headline} The last step of {start.host} came after {after}. {_CAVEAT}"
        elif answer.origin == "start":  # its headline says that nothing has changed since then
            headline = f"{state.text}. That came after {after}. {_CAVEAT}"
        else:
            headline = f"{answer.headline} That came after {after}. {_CAVEAT}"
        return replace(answer, headline=headline, steps=longer.steps, origin="fault", faults=longer.faults)

    def _as_stated(self, link: Link, answer: Answer) -> Link:
        """A decision that the answer has already keeps its causes. Any other one is shown without them."""
        is_stated = any((step.host, step.facts) == (link.step.host, link.step.facts) for step in answer.steps)
        return self._causes.decided(link.key) if is_stated and isinstance(link.key, Noted) else link

    def _moment_of(self, step: Step) -> Moment:
        """A workload's final reader has a name of its own, and sends from its client's host."""
        return Moment(step.host.removesuffix("-final") if step.rule == "operation" else step.host, step.time)

    def _is_own(self, step: Step) -> bool:
        """An operation counts if one of the user's hosts has answered its client."""
        if step.rule == "operation":
            return bool(self._arrivals(self._moment_of(step)))
        return step.host in self._added and (step.rule == "change" or bool(step.subject))

    def _before(self, start: Moment, noted: Noted | None) -> tuple[list[_Placed], list[Fault]]:
        """Searches behind the messages that the decision names, and only then behind its host."""
        named = list(self._named_sendings(noted)) if noted else []
        if start.host not in self._added:  # it is a workload's client, whose last message is the reply
            named = list(islice(self._senders(_Visit(start)), 1))
        touched = self._touched(named) or self._touched([_Visit(start)])
        if not touched:
            return self._one_message_back(start, noted, named), []
        links: list[_Placed] = []
        earlier: dict[_Visit, _Visit | None] = {}
        for touch, visit in touched:
            links.append(_Placed(touch.lamport, touch.link()))
            earlier.setdefault(visit, None)
            while visit.later is not None:
                earlier[visit.later] = earlier.get(visit.later) or visit
                visit = visit.later
        for each, sender in earlier.items():
            links += self._steps_of(each, sender.got if sender else None)
        faults = sorted((touch.fault for touch, _ in touched), key=attrgetter("since"))
        return links, faults

    def _one_message_back(self, start: Moment, noted: Noted | None, named: Sequence[_Visit]) -> list[_Placed]:
        """Without any fault the search would not end anywhere, so the answer gets only the nearest sender."""
        if noted is not None and noted.decision.because:
            is_followed = any(isinstance(link.key, Noted) for link in self._causes.decided(noted).causes())
            return [] if is_followed or not named else self._steps_of(named[-1], None)
        here = _Visit(start)
        sender = next(self._senders(here), None)
        return [] if sender is None else [*self._steps_of(sender, None), *self._steps_of(here, sender.got)]

    # ── the search ───────────────────────────────────────────────────────────────────────────────────────────

    def _named_sendings(self, noted: Noted) -> Iterator[_Visit]:
        for trigger in noted.decision.because:
            if isinstance(trigger, Received):
                if sent := self._indexes.messages.sending(trigger.peer, noted.host, trigger.id):
                    yield _Visit(sent.at, sent)

    def _arrivals(self, moment: Moment) -> list[Passage]:
        """Returns the last message from each own host that this boot had got, the latest first."""
        arrivals = self._indexes.messages.last_got(moment, self._booted(moment))
        return [arrival for arrival in arrivals if arrival.peer in self._added]

    def _booted(self, moment: Moment) -> float:
        ended = self._indexes.processes.last_end(moment.host, math.nextafter(moment.time, -math.inf))
        return -math.inf if ended is None else ended.until

    def _senders(self, visit: _Visit) -> Iterator[_Visit]:
        for arrival in self._arrivals(visit.at):
            if sent := self._indexes.messages.sending(arrival.peer, arrival.at.host, arrival.id):
                yield _Visit(sent.at, sent, arrival, visit)

    def _touched(self, starts: Sequence[_Visit]) -> list[tuple[_Touch, _Visit]]:
        """Returns the faults that have acted last, each with the visit that is fewest messages away from a start."""
        if not self._indexes.evidence.faults:
            return []
        visits = list(starts[:_MOST_HOSTS])
        seen = {visit.at.host for visit in visits}
        nearest: dict[str, tuple[_Touch, _Visit]] = {}
        latest: dict[str, float] = {}
        for visit in visits:  # it grows meanwhile
            for touch in self._touches(visit):
                nearest.setdefault(touch.fault.id, (touch, visit))
                latest[touch.fault.id] = max(touch.time, latest.get(touch.fault.id, -math.inf))
            for sender in self._senders(visit):
                if len(visits) >= _MOST_HOSTS:
                    break
                if sender.at.host not in seen:
                    seen.add(sender.at.host)
                    visits.append(sender)
        return [nearest[id] for id in sorted(latest, key=latest.__getitem__, reverse=True)[:_MOST_FAULTS]]

    # ── how a fault touches a host ───────────────────────────────────────────────────────────────────────────

    def _touches(self, visit: _Visit) -> Iterator[_Touch]:
        """Yields the most direct ones first."""
        moment = visit.at
        host, time, processes = moment.host, moment.time, self._indexes.processes
        for downtime in self._last_downtimes(host, time):
            if downtime.until <= time and (fault := processes.fault_behind(downtime)):
                yield _Touch(downtime.until, fault, partial(self._back_from, downtime))
        # A hit has only a time. One in the instant of a sending may be on that message, but it may follow a decision.
        hit_until = time if visit.sent else math.nextafter(time, -math.inf)
        for hits, last in self._indexes.obstacles.hits_before(host, hit_until):
            yield _Touch(last, hits.fault, partial(self._hit, Obstacle(hits.span, hits)), moment.lamport)
        for fault in processes.faults_on(host, -math.inf, time, "clock moved"):
            yield _Touch(min(time, fault.until or math.inf), fault, partial(fault_link, fault))
        yield from self._repeated(moment)
        for peer in self._indexes.messages.receivers(host):
            yield from self._missed(moment, peer)

    def _repeated(self, moment: Moment) -> Iterator[_Touch]:
        for copy in self._indexes.messages.last_repeats(moment):
            sent = self._indexes.messages.sending(copy.peer, moment.host, copy.id)
            if sent and (fault := self._indexes.obstacles.behind_copy(copy.peer, moment.host, sent.at.time)):
                text, message = (
                    f"got `{copy.kind}` from {copy.peer} once more",
                    Message(copy.peer, moment.host, copy.kind),
                )
                link = partial(derived, _about_messages(copy, text, [message]), [fault_link(fault)])
                yield _Touch(copy.at.time, fault, link, copy.at.lamport)

    def _last_downtimes(self, host: str, time: float) -> Iterator[Downtime]:
        return islice(self._indexes.processes.downtimes(host, -math.inf, time), _MOST_FAULTS)

    def _missed(self, moment: Moment, peer: str) -> Iterator[_Touch]:
        """A host is also touched by the loss of a peer to which it has sent something."""
        for downtime in self._last_downtimes(peer, moment.time):
            while_down = moment._replace(time=min(moment.time, math.nextafter(downtime.until, -math.inf)))
            sent = self._indexes.messages.last_sent(while_down, peer)
            if sent is None or sent.at.time < downtime.since:
                continue
            if fault := self._indexes.processes.fault_behind(downtime):
                yield _Touch(sent.at.time, fault, partial(self._sent_in_vain, sent, downtime), sent.at.lamport)

    # ── the steps ────────────────────────────────────────────────────────────────────────────────────────────

    def _hit(self, obstacle: Obstacle) -> Link:
        return self._causes.obstructed([obstacle])[0]

    def _back_from(self, downtime: Downtime) -> Link:
        if not downtime.is_pause:
            return self._causes.started(downtime.host, math.nextafter(downtime.until, math.inf))
        text = f"went on after it had stood still for {downtime.until - downtime.since:.1f} s"
        return derived(Step(downtime.until, downtime.host, text, "resume"), [self._causes.down(downtime)])

    def _sent_in_vain(self, sent: Passage, downtime: Downtime) -> Link:
        text = f"sent `{sent.kind}` to {sent.peer}, which was {'paused' if downtime.is_pause else 'down'}"
        message = Message(sent.at.host, sent.peer, sent.kind, missed=True)
        return derived(_about_messages(sent, text, [message]), [self._causes.down(downtime)])

    def _steps_of(self, visit: _Visit, got: Passage | None) -> list[_Placed]:
        """Returns what a host had last decided and got when it sent a message. At the start it has sent none."""
        if visit.sent is None:
            if got is None:
                return []
            message = Message(got.peer, got.at.host, got.kind)
            step = _about_messages(got, f"got `{got.kind}` from {got.peer}", [message])
            return [_Placed(got.at.lamport, derived(step))]
        sent, text = visit.sent, f"sent `{visit.sent.kind}` to {visit.sent.peer}"
        messages = [Message(sent.at.host, sent.peer, sent.kind)]
        got = got or next(iter(self._indexes.messages.last_got(visit.at, self._booted(visit.at))), None)
        if got is not None:
            text += f", after it had got `{got.kind}` from {got.peer}"
            messages.insert(0, Message(got.peer, got.at.host, got.kind))
        noted = self._indexes.own.before(visit.at)
        decided = [_Placed(noted.lamport, Link(noted, self._causes.decided(noted).step))] if noted else []
        return [*decided, _Placed(sent.at.lamport, derived(_about_messages(sent, text, messages)))]


def _about_messages(passage: Passage, text: str, messages: Sequence[Message]) -> Step:
    step = Step(passage.at.time, passage.at.host, text, "after")
    return replace(step, peers=(passage.peer,), kinds=(passage.kind,), messages=tuple(messages))
