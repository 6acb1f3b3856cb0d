"""Counts the moments of a simulated run, and makes its choices (cluster/world/choices.py).

The chooser draws no random number, so a run is the same as without it until the first choice changes something. A
policy may add choices while the run goes on. What `made` lists in the end repeats that run without the policy.

A choice of messages looks at each message when it is sent, so it can fall between two messages of one broadcast. Say
that server-0 sends `append` to server-1 and then to server-2, and is isolated at the second of these. The first still
arrives, and the second is lost. A kill at that moment comes after the sending, so both arrive.

The scenario's own clients stand beside the hosts that they call, so no choice touches their messages.

A user's choice is listed for the next whole microsecond, and is then made as any listed one. So a scenario that lists
it from the start does exactly the same.
"""

from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextvars import copy_context
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from cluster.journal.decisions import own_words, values
from cluster.journal.records import DROP, Record
from cluster.journal.shown_states import UP, ShownStates
from cluster.sim.host import InFlightMessage, Wire
from cluster.sim.under_way import SentMessages, UnderWay, on_network
from cluster.sim.world import SimWorld
from cluster.world.choices import (
    CHANGE,
    DECISION,
    DELAY,
    DELIVER,
    DUPLICATE,
    HEAL,
    HOLD,
    ISOLATE,
    KILL,
    LOSS,
    MESSAGE,
    OF_CLIENTS,
    OF_MESSAGES,
    PAUSE,
    REORDER,
    START,
    SYNC,
    TIME,
    TIMEOUT,
    UNSYNCED_AFTER,
    UNTIL_HEALING,
    Choice,
    Moment,
)

_AFTER_TIES = 1e-7
"""A choice ends so much later than its length says. Its order among the hosts' timers then does not depend on when its
own timer was set, which differs between a policy's run and its repetition."""
MOST_HELD = 1000
"""A HOLD loses the further messages, as a full queue does."""

Policy = Callable[[Moment, Any], Iterable[Choice]]
"""Gets each moment with its detail, and returns the choices to make there. The detail is the packed body of a message,
the facts of a decision, or the new value of a change."""


@dataclass(slots=True, eq=False)
class Made:
    """A choice that has been made. `hits` counts what it has changed, by link or by host."""

    choice: Choice
    id: str
    since: float
    until: float | None = None
    hits: Counter[tuple[str, str]] = field(default_factory=Counter)
    held: list[InFlightMessage] = field(default_factory=list)
    timer: Any = None
    is_healed: bool = False
    """Whether a later choice has ended it."""

    def meets(self, moment: Moment) -> bool:
        """Returns whether the choice applies to the message that is this moment."""
        choice = self.choice
        if choice.is_of_one_message:
            return moment == choice.message
        if choice.messages is None:
            return (moment.host in choice.hosts) != (moment.to in choice.hosts)
        return moment.host != moment.to and choice.messages.include(moment.name, moment.host, moment.to)


class Chooser:
    """Makes the `choices` in a world that has not started yet, until `stop`. Create it outside of any host's turn."""

    def __init__(self, world: SimWorld, choices: Sequence[Choice] = ()) -> None:
        self.world = world
        self.made: list[Made] = []
        self.in_force: list[Made] = []
        self.counts: dict[tuple[str, str, str, str], int] = {}
        """The number of moments so far, by the first four fields of a `Moment`."""
        self.states = ShownStates()
        self.policy: Policy | None = None
        self.listed_now = 0
        """While the policy is asked, this is the number of listed choices that are about to be made too."""
        self.on_begin: list[Callable[[Made], None]] = []
        self.on_end: list[Callable[[Made], None]] = []
        self.on_request: Callable[[Choice], bool] = lambda choice: False
        """Carries out a client's READ or WRITE, and returns whether that is possible."""
        self.sent: SentMessages | None = None
        """Knows the names of the messages. It is there only if a choice may need them."""
        self.is_steered = False
        """Whether a user may add choices at any time, also after `stop`."""
        self._network, self._loop, self._context = world.network, world.loop, copy_context()
        self._due: dict[Moment, list[Choice]] = {}
        self._on_messages: list[Made] = []
        self._queues: dict[Wire, deque[tuple[InFlightMessage, Made | None]]] = {}
        """The messages that wait behind a delayed one, each with the choice that delays it, if any."""
        self._stopped_by: dict[str, Made] = {}
        for choice in choices:
            self._due.setdefault(choice.at, []).append(choice)
        for moment in self._due:
            if moment.event == TIME:
                self._loop.call_at(moment.seconds + _AFTER_TIES, self._pass, moment, context=self._context)
        if any(choice.under_way or choice.action in (DELIVER, HOLD) for choice in choices):
            self.sent = SentMessages(self._unarrived)
        self._network.chooser = self

    def let_user_steer(self) -> SentMessages:
        self.is_steered = True
        self.sent = self.sent or SentMessages(self._unarrived)
        return self.sent

    def add(self, choice: Choice) -> float:
        """Lists a choice for a time of `next_moment`, and returns the time at which it will have been made."""
        self._due.setdefault(choice.at, []).append(choice)
        self._loop.call_at(choice.at.seconds + _AFTER_TIES, self._pass, choice.at, context=self._context)
        return choice.at.seconds + _AFTER_TIES

    def next_moment(self) -> Moment:
        return Moment(TIME, seconds=round(self._loop.now + 1e-6, 6))

    def forget_listed(self) -> None:
        """Drops the listed choices whose moments have not come."""
        self._due.clear()

    def stop(self) -> None:
        """Makes no further choice, and lets all further messages pass."""
        if not self.is_steered:
            self._network.chooser = None
        self._due.clear()
        self.policy = None

    def end_all(self) -> None:
        for made in list(self.in_force):
            self._end(made)

    def end_after(self, made: Made, seconds: float) -> None:
        """Gives a choice that is in force another length, which must not be over yet."""
        made.choice = made.choice._replace(seconds=seconds)
        if made.timer is not None:
            made.timer.cancel()
        if seconds != UNTIL_HEALING:
            made.timer = self._loop.call_at(made.since + seconds + _AFTER_TIES, self._end, made, context=self._context)

    # ── moments, as the network reports them ─────────────────────────────────────────────────────────────────

    def intercept(self, message: InFlightMessage) -> bool:
        """Returns True if it has dealt with the message, and False if that is to be sent as usual."""
        wire: Wire = message[0]
        key = MESSAGE, wire.src, message[2], wire.link.dst
        number = self.counts[key] = self.counts.get(key, 0) + 1
        if self.sent is not None:
            self.sent.add(number, message)
        if not (self._due or self.policy or self._on_messages or self._queues):  # as in a cluster that is only up
            return False
        moment = Moment(*key, number)
        chosen = self._choices_at(moment, message[8])
        if not (chosen or self._on_messages or self._queues):
            return False
        for choice in chosen:
            if _is_before_sending(choice):
                self._begin(choice)
        self._carry(message, moment)
        for choice in chosen:
            if not _is_before_sending(choice):
                self._begin(choice)
        return True

    def before_sync(self, host: str) -> None:
        self._pass(self._count(SYNC, host))

    def noted(self, record: Record) -> None:
        _, _, host, _, event, data = record
        if event == values.DECISION:
            rule = data["rule"].removeprefix(own_words.PREFIX)
            self._pass(self._count(DECISION, host, rule), data["facts"].get(own_words.FACTS))
            return
        for name, (_, value) in self.states.apply(record).items():
            if name != UP:
                self._pass(self._count(CHANGE, host, name), value)
        if event == "boot":  # the host's task does not exist yet, so a kill could not end it
            self._loop.call_soon(self._pass, self._count(START, host), context=self._context)

    def held(self) -> Iterator[InFlightMessage]:
        for made in self._on_messages:
            yield from made.held
        for queue in self._queues.values():
            yield from (message for message, _ in queue)

    def under_way(self) -> list[UnderWay]:
        """Returns the messages between hosts that have not arrived, the held ones last, and else the oldest first."""
        held = [UnderWay(each, None, made.held.remove) for made in self._on_messages for each in made.held]
        for queue in self._queues.values():
            held += [UnderWay(entry[0], None, partial(_remove_entry, queue, entry)) for entry in queue]
        return [*on_network(self._network), *sorted(held, key=self._order)]

    def _order(self, each: UnderWay) -> int:
        return 0 if self.sent is None else self.sent.of(each.message).order

    def _unarrived(self) -> Iterable[InFlightMessage]:
        return (*(each.message for each in on_network(self._network)), *self.held())

    def taken_by(self, choice: Choice) -> list[UnderWay]:
        """Returns the messages under way that a choice names. Of a message and its copies, that is the first."""
        assert self.sent is not None
        named = [(self.sent.of(each.message).name, each) for each in self.under_way()]
        if choice.messages is None:
            return [each for name, each in named if name == choice.under_way][:1]
        return [each for name, each in named if choice.messages.include(name.name, name.host, name.to)]

    def ended_by(self, choice: Choice) -> list[Made]:
        """Returns the choices in force that a HEAL or a START ends."""
        lasting = [made for made in self.in_force if not made.choice.is_instant]
        if choice.messages is not None:
            return [made for made in lasting if made.choice.messages == choice.messages]
        if not choice.hosts:
            return lasting
        actions = (ISOLATE,) if choice.action == HEAL else (KILL, PAUSE)
        return [m for m in lasting if m.choice.action in actions and set(m.choice.hosts) & set(choice.hosts)]

    def _count(self, event: str, host: str, name: str = "", to: str = "") -> Moment:
        key = event, host, name, to
        number = self.counts[key] = self.counts.get(key, 0) + 1
        return Moment(event, host, name, to, number)

    def _choices_at(self, moment: Moment, detail: Any) -> Sequence[Choice]:
        listed = self._due.pop(moment, ())
        self.listed_now = len(listed)
        return listed if self.policy is None else (*listed, *self.policy(moment, detail))

    def _pass(self, moment: Moment, detail: Any = None) -> None:
        for choice in self._choices_at(moment, detail):
            self._begin(choice)

    # ── beginning and ending ─────────────────────────────────────────────────────────────────────────────────

    def _begin(self, choice: Choice) -> None:
        made = Made(choice, f"c{len(self.made) + 1}", self._loop.now)
        self.made.append(made)
        self.in_force.append(made)
        for callback in self.on_begin:
            callback(made)
        self._carry_out(made)
        if choice.is_instant:
            made.timer = self._loop.call_soon(self._end, made, context=self._context)
        else:
            self.end_after(made, choice.seconds)

    def _carry_out(self, made: Made) -> None:
        choice = made.choice
        if choice.action == DELIVER or choice.under_way is not None or (choice.action == HOLD and choice.messages):
            self._take_under_way(made)
        elif _is_before_sending(choice):
            self._on_messages.append(made)
        elif choice.action == HEAL:
            for each in self.ended_by(choice):
                made.hits[each.id, ""] += 1
                each.is_healed = True
                self._end(each)
        elif choice.action == START:
            self._start(made)
        elif choice.action in OF_CLIENTS:
            if self._context.copy().run(self.on_request, choice):
                made.hits[choice.hosts[0], ""] += 1
        else:
            for host in choice.hosts:
                self._strike(made, host)

    def _start(self, made: Made) -> None:
        """A choice that has stopped several hosts ends when the last of them is back."""
        stopping = self.ended_by(made.choice)
        for host in made.choice.hosts:
            if host in self.world.hosts() and not self.is_running(host):
                self._stopped_by.pop(host, None)
                self.world.bring_back(host)
                if self.is_running(host):
                    made.hits[host, ""] += 1
        for each in stopping:
            if each not in self._stopped_by.values():
                self._end(each)

    def is_running(self, host: str) -> bool:
        boot = self._network.hosts[host].boot
        return boot is not None and boot.parked is None

    def _strike(self, made: Made, host: str) -> None:
        choice, world = made.choice, self.world
        if host not in world.hosts():
            return
        if choice.action == KILL:
            has_hit = world.crash_now(host, UNSYNCED_AFTER[choice.disk])
        elif choice.action == PAUSE:
            has_hit = world.pause_now(host)
        else:
            has_hit = world.advance_clocks(host, choice.seconds)
        if has_hit:
            made.hits[host, ""] += 1
        if has_hit and choice.action != TIMEOUT:
            self._stopped_by[host] = made

    def _end(self, made: Made) -> None:
        if made.until is not None:
            return
        made.until = self._loop.now
        self.in_force.remove(made)
        if made in self._on_messages:
            self._on_messages.remove(made)
            self._release(made)
        for host in made.choice.hosts:
            if self._stopped_by.get(host) is made:
                del self._stopped_by[host]
                self.world.bring_back(host)
        for callback in self.on_end:
            callback(made)

    # ── messages ─────────────────────────────────────────────────────────────────────────────────────────────

    def _take_under_way(self, made: Made) -> None:
        action = made.choice.action
        if action in (HOLD, DUPLICATE):
            self._on_messages.append(made)
        is_only_travelling = action == HOLD and made.choice.messages is not None  # the others wait already
        for each in self.taken_by(made.choice):
            if is_only_travelling and each.arrives is None:
                continue
            wire: Wire = each.message[0]
            made.hits[wire.src, wire.link.dst] += 1
            if action != DUPLICATE:
                each.take(each.message)
            if action == LOSS:
                self._drop(each.message, made.id)
            elif action != DELIVER:
                made.held.append(each.message)
            elif not self._is_lost_in_cut(each.message):
                self._loop.post(self._loop.now, each.message)
        self._release_queues()
        for emptied in [each for each in self._on_messages if each is not made and _has_lost_its_message(each)]:
            self._end(emptied)

    def _is_lost_in_cut(self, message: InFlightMessage) -> bool:
        """A message that a user lets go does not cross a cut that has begun meanwhile."""
        wire: Wire = message[0]
        link = Moment(MESSAGE, wire.src, message[2], wire.link.dst)
        cut = next((each for each in self._on_messages if each.choice.action == ISOLATE and each.meets(link)), None)
        if cut is not None:
            cut.hits[link.host, link.to] += 1
            self._drop(message, cut.id)
        return cut is not None

    def _drop(self, message: InFlightMessage, why: str) -> None:
        wire, _, kind, boot, id, _, _, lamport, _ = message
        self._network.record((self._loop.now, lamport, wire.src, boot, DROP, kind, wire.link.dst, id, why))

    def _carry(self, message: InFlightMessage, moment: Moment) -> None:
        """Sends the message under the oldest choice that meets it. A HOLD takes only what the others leave."""
        wire: Wire = message[0]
        is_of_client = not wire.length
        meeting = [] if is_of_client else [each for each in self._on_messages if each.meets(moment)]
        made = min(meeting, key=lambda each: each.choice.action == HOLD, default=None)
        if made is None:
            self._send_in_order(message, None)
            return
        made.hits[moment.host, moment.to] += 1
        action = made.choice.action
        is_kept = action in (REORDER, DUPLICATE) or (action == HOLD and len(made.held) < MOST_HELD)
        if is_kept:
            made.held.append(message)
        if action == DUPLICATE:
            self._send_in_order(message, None)
        elif action == DELAY:
            self._send_in_order(message, made)
        elif not is_kept:
            self._drop(message, made.id)
        self._note_hindrance(made, moment)

    def _note_hindrance(self, made: Made, moment: Moment) -> None:
        """Notes the fault behind a silence for `why`. It leaves out the length of a delay, which may change."""
        boot = self._network.hosts[moment.host].boot
        if boot is None or boot.hindrances is None or made.choice.action == DUPLICATE:
            return
        is_lost = made.choice.action in (LOSS, ISOLATE)
        boot.hindrances.add(made.id, "dropped" if is_lost else "delayed", moment.host, moment.to, moment.name)

    def _send_in_order(self, message: InFlightMessage, delayed_by: Made | None) -> None:
        wire: Wire = message[0]
        if delayed_by is None and wire not in self._queues:
            self._network.transmit(message)
        else:
            self._queues.setdefault(wire, deque()).append((message, delayed_by))

    def _release(self, ended: Made) -> None:
        self._release_queues()
        held, ended.held = ended.held, []
        for message in held:
            if ended.choice.action != HOLD or not self._is_lost_in_cut(message):
                self._network.transmit(message)

    def _release_queues(self) -> None:
        for wire, queue in list(self._queues.items()):
            while queue and _is_free(queue[0][1]):
                self._network.transmit(queue.popleft()[0])
            if not queue:
                del self._queues[wire]


def _is_before_sending(choice: Choice) -> bool:
    return choice.under_way is None and (choice.action in OF_MESSAGES or choice.action == ISOLATE)


def _has_lost_its_message(made: Made) -> bool:
    keeps = made.choice.action in (HOLD, REORDER, DUPLICATE)
    return keeps and made.choice.is_of_one_message and bool(made.hits) and not made.held


def _remove_entry(queue: deque[Any], entry: object, message: InFlightMessage) -> None:
    queue.remove(entry)


def _is_free(delayed_by: Made | None) -> bool:
    return delayed_by is None or delayed_by.until is not None
