"""Choices: the things that a simulated run does otherwise than chance would have, as values and as text.

A run is a scenario, a seed and a list of choices. Each choice is made at a *moment*, which has a name that does not
depend on the clock: the second message `vote` from server-0 to server-1 keeps its name if all before it takes longer.
Moments are counted from the start of the run, across the boots of a host.

A search chooses when a message is sent. A user chooses on a stopped cluster, so that moment is a time, and the message
is under way already. It then goes by the name of its sending.
"""

import math
import re
from typing import Any, NamedTuple

from cluster.base.errors import UsageError
from cluster.base.units import format_duration, parse_duration

MESSAGE, SYNC, DECISION, CHANGE, START, TIME = "message", "sync", "decision", "change", "start", "time"
"""The events that are moments."""
LOSS, DELAY, REORDER, DUPLICATE = "loss", "delay", "reorder", "duplicate"
ISOLATE, KILL, PAUSE, TIMEOUT = "isolate", "kill", "pause", "timeout"
HOLD, DELIVER, HEAL, READ, WRITE = "hold", "deliver", "heal", "read", "write"
OF_MESSAGES = (LOSS, DELAY, REORDER, DUPLICATE, HOLD)
OF_HOSTS = (ISOLATE, KILL, PAUSE, TIMEOUT)
OF_CLIENTS = (READ, WRITE)
NO_FAULTS = (DELIVER, START, HEAL, *OF_CLIENTS)
"""START is an action too, which ends a kill or a pause."""
ACTIONS = (*OF_MESSAGES, *OF_HOSTS, *NO_FAULTS)
CHOSEN_CLIENT = "user-client-"
"""The client of a READ or a WRITE has this name, with the number of its request."""
EVERYTHING = "all"
"""The subject of a HEAL that ends all choices."""
UNSYNCED_AFTER = {"keep": "kept", "synced": "lost", "torn": "any"}
"""Maps the `disk` of a kill to what becomes of the writes that were not synced."""
UNTIL_HEALING = math.inf
_FATES = {LOSS: "lost", DELAY: "delayed", REORDER: "delayed and may be overtaken", DUPLICATE: "repeated"}
_FATES |= {HOLD: "held back", DELIVER: "delivered"}
_DISKS = {"keep": "", "synced": ", loses what it has not synced", "torn": ", loses a part of what it has not synced"}

_WORD, _HOST, _NUMBER = r"[\w.:-]+", r"[\w.-]+", r"[1-9]\d{0,8}"
_HOSTS = rf"{_HOST}(?:, ?{_HOST})*"
_MESSAGE = re.compile(rf"({_WORD}) ({_NUMBER}) from ({_HOST}) to ({_HOST})", re.ASCII)
_OF_HOST = re.compile(rf"(?:({SYNC}|{START})|({DECISION}|{CHANGE}) (\S+)) ({_NUMBER}) of ({_HOST})", re.ASCII)
_MESSAGES = re.compile(rf"(?:({_WORD}) )?messages(?: from ({_HOSTS}))?(?: to ({_HOSTS}))?", re.ASCII)
_ONE_MESSAGE = "vote 2 from server-0 to server-1"


class Moment(NamedTuple):
    """The `number`th event of its kind on a `host`, from 1.

    `name` is the kind of a message, the rule of a decision or the name of a shown value, and `to` is the receiver of a
    message. A moment of TIME has only its `seconds` since the start of the run."""

    event: str
    host: str = ""
    name: str = ""
    to: str = ""
    number: int = 0
    seconds: float = 0.0

    def __str__(self) -> str:
        if self.event == TIME:
            return _time_text(self.seconds)
        if self.event == MESSAGE:
            return f"{self.name} {self.number} from {self.host} to {self.to}"
        what = f"{self.event} {self.name}" if self.name else self.event
        return f"{what} {self.number} of {self.host}"


class Messages(NamedTuple):
    """Selects messages between different hosts. A field that is empty selects all."""

    kind: str = ""
    senders: tuple[str, ...] = ()
    receivers: tuple[str, ...] = ()

    def include(self, kind: str, sender: str, receiver: str) -> bool:
        if self.kind and kind != self.kind:
            return False
        if self.senders and sender not in self.senders:
            return False
        return not self.receivers or receiver in self.receivers

    def __str__(self) -> str:
        words = [self.kind, "messages"] if self.kind else ["messages"]
        if self.senders:
            words += ["from", ", ".join(self.senders)]
        if self.receivers:
            words += ["to", ", ".join(self.receivers)]
        return " ".join(words)


class Choice(NamedTuple):
    """Does the `action` at a moment, and undoes it after so many `seconds`.

    An action of messages applies to the selected `messages` that are sent meanwhile, to the message that is
    `under_way`, or else to the one that is the moment. DELIVER takes those of a selection that are under way. Any other
    action applies to the `hosts`. For TIMEOUT, `seconds` is the jump of the clocks, and 0 lets them jump to the host's
    next timer. A READ has a key as its `request`, and a WRITE has KEY=VALUE."""

    action: str
    at: Moment
    seconds: float = UNTIL_HEALING
    hosts: tuple[str, ...] = ()
    messages: Messages | None = None
    disk: str = "keep"
    under_way: Moment | None = None
    request: str = ""
    may_be_stale: bool = False

    @classmethod
    def from_row(cls, row: list[Any]) -> Choice:
        """Reads what msgpack has made of a choice."""
        action, at, seconds, hosts, messages, disk, under_way, *rest = row
        selection = messages and Messages(messages[0], tuple(messages[1]), tuple(messages[2]))
        return cls(action, Moment(*at), seconds, tuple(hosts), selection, disk, under_way and Moment(*under_way), *rest)

    @property
    def is_of_one_message(self) -> bool:
        return self.action in (*OF_MESSAGES, DELIVER) and self.messages is None

    @property
    def message(self) -> Moment:
        """The name of the message, if the choice is of one."""
        return self.under_way or self.at

    @property
    def is_instant(self) -> bool:
        return self.action in (TIMEOUT, *NO_FAULTS) or (self.action == LOSS and self.is_of_one_message)

    @property
    def holds_all(self) -> bool:
        return self.action == HOLD and self.messages == Messages()

    @property
    def subject(self) -> str:
        if self.is_of_one_message:
            return str(self.message)
        return self.request or str(self.messages or ", ".join(self.hosts) or EVERYTHING)

    def named_hosts(self) -> list[str]:
        selection = self.messages or Messages()
        ends = (self.at.host, self.at.to, self.message.host, self.message.to)
        names = (*ends, *self.hosts, *selection.senders, *selection.receivers)
        return [name for name in dict.fromkeys(names) if name]

    def to_data(self) -> dict[str, str]:
        """Returns the entry of a scenario's `choices`."""
        data = {self.action: self.subject}
        if self.action in OF_CLIENTS:
            data["through"] = self.hosts[0]
        if self.may_be_stale:
            data["stale"] = "true"
        if self.under_way is not None or not self.is_of_one_message:
            data["at"] = str(self.at)
        if self.action == TIMEOUT:
            return data | ({"by": format_duration(self.seconds)} if self.seconds else {})
        if self.seconds != UNTIL_HEALING and not self.is_instant:
            data["for"] = format_duration(self.seconds)
        if self.disk != "keep":
            data["disk"] = self.disk
        return data

    def __str__(self) -> str:
        return ", ".join(f"{name}: {value}" for name, value in self.to_data().items())

    def sentence(self) -> str:
        """Returns what it does, for a reader who has just seen its moment."""
        length = "" if self.seconds == UNTIL_HEALING else format_duration(self.seconds)
        lasting = f"for {length}" if length else "until the healing"
        if self.action in NO_FAULTS:
            return self._sentence_without_fault()
        if self.holds_all and not length:
            return "all messages are held back until they are delivered by hand"
        if self.messages is not None:
            return f"{lasting}, {self.messages} are {_FATES[self.action]}"
        if self.is_of_one_message:
            by = f", by {length}" if length else ""
            return f"{self.under_way or f'its {self.at.name} to {self.at.to}'} is {_FATES[self.action]}{by}"
        return self._sentence_of_hosts(length, lasting)

    def _sentence_without_fault(self) -> str:
        if self.action in OF_CLIENTS:
            stale = " alone, without a majority" if self.may_be_stale else ""
            return f"a client {self.action}s {self.request} through {self.hosts[0]}{stale}"
        if self.action == DELIVER:
            return f"{self.subject} is delivered" if self.under_way else f"the {self.subject} under way are delivered"
        is_one = len(self.hosts) == 1
        if self.action == START:
            return f"{self.subject} {'runs' if is_one else 'run'} again"
        if self.hosts:
            return f"{self.subject} {'is' if is_one else 'are'} connected again"
        return f"{self.messages} travel as usual again" if self.messages else "all choices are healed"

    def _sentence_of_hosts(self, length: str, lasting: str) -> str:
        hosts = ", ".join(self.hosts)
        if self.action == ISOLATE and len(self.hosts) > 1:
            return f"{hosts} are cut off from the others {lasting}"
        if len(self.hosts) > 1:
            hosts = f"each of {hosts}"
        if self.action == TIMEOUT:
            return f"the clocks of {hosts} jump ahead " + (f"by {length}" if self.seconds else "to the next timeout")
        if self.action != KILL:
            return f"{hosts} {'stands still' if self.action == PAUSE else 'is cut off'} {lasting}"
        when = " just before a sync" if self.at.event == SYNC else ""
        later = f"after {length}" if self.seconds else "at once"
        again = f", and starts again {later}" if length else ""
        return f"{hosts} crashes{when}{_DISKS[self.disk]}{again}"


def _time_text(seconds: float) -> str:
    """Writes the microseconds of a user's choices alike, where that reads as the same number."""
    shortest, plain = format_duration(seconds), f"{seconds:.6f}s"
    return plain if shortest.endswith("us") and parse_duration(plain) == seconds else shortest


def parse_moment(text: str) -> Moment:
    """Raises UsageError without a place."""
    text = " ".join(text.split())
    if message := _MESSAGE.fullmatch(text):
        kind, number, sender, receiver = message.groups()
        return Moment(MESSAGE, sender, kind, receiver, int(number))
    if of_host := _OF_HOST.fullmatch(text):
        bare, named, name, number, host = of_host.groups()
        return Moment(bare or named, host, name or "", number=int(number))
    if text[:1].isdecimal():
        return Moment(TIME, seconds=parse_duration(text))
    others = "`sync 3 of server-1`, `decision lead 1 of server-0`, `change role 2 of server-0`, `start 2 of server-0`"
    raise UsageError(f"{text!r} is no moment", remedy=f"such as `{_ONE_MESSAGE}`, {others} or `1.5s`")


def is_of_messages(text: str) -> bool:
    text = " ".join(text.split())
    return bool(_MESSAGE.fullmatch(text) or _MESSAGES.fullmatch(text))


def parse_messages(text: str) -> Moment | Messages:
    """Returns one message or a selection. Raises UsageError without a place."""
    text = " ".join(text.split())
    if _MESSAGE.fullmatch(text):
        return parse_moment(text)
    if selection := _MESSAGES.fullmatch(text):
        kind, senders, receivers = selection.groups("")
        return Messages(kind, _names(senders), _names(receivers))
    remedy = (
        f"name one as in `{_ONE_MESSAGE}`, or several as in `vote messages from server-0` or `messages to server-1`"
    )
    raise UsageError(f"{text!r} names no messages", remedy=remedy)


def _names(text: str) -> tuple[str, ...]:
    return tuple(text.replace(",", " ").split())
