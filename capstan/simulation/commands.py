"""Finds the users' commands in the log of inputs, and the place at which going back has to cut that log.

A *command* is one run of `capstan`, kubectl or Helm, one call in Python, or one click. Each of its inputs has its ID in
the field `command`. Time cannot tell commands apart: a fault takes no time, and on a stopped cluster the next command
begins in the very instant in which a write was answered. So a *cut* counts inputs.

    position  time   command  input
    40        6.035  a        send deployment.create
    41        6.039  a        action "create deployment/web"
    42        6.039  b        join
    43        6.039  b        poweroff worker-2

Undoing b keeps 42 inputs and ends at 6.039 s. Undoing a then keeps 40, and ends at 6.035 s.

No undo leaves a part of a command behind. Commands whose changes alternate in the log are therefore undone together.
"""

from collections.abc import Hashable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NamedTuple

from capstan.simulation.input_log import CHOOSE, MARK, Input
from cluster.bus.rpc_batching import BATCH_SUFFIX
from cluster.world.choices import Choice

NO_COMMAND = ""
"""The ID of the inputs of a program that the cluster itself has started."""
API_WRITES = ("create", "update", "patch", "delete", "evict")
STORE_WRITES = (
    *(f"store.{verb}" for verb in ("put", "delete", "txn", "compact", "quota", "move-leader")),
    *(f"store.lease.{verb}" for verb in ("grant", "revoke")),
    *(f"store.member.{verb}" for verb in ("add", "promote", "remove", "replace")),
)
"""These change the store past the API."""
_CHANGE_NOTHING = frozenset(
    ("join", "leave", "leash", "own", "release", "attend", "ended", "processes", "closed", MARK)
    + ("send", "http", "http-input", "note", "note-fault")
)
"""Any other operation is a change. A request is one only once its `action` says that it was not refused."""
_ROUNDING = 1e-9
"""Seconds by which a time may be off after a subtraction."""
_SHOWN = 0.001
"""Times are shown rounded down to this."""


class Cut(NamedTuple):
    """A moment of a timeline: its first `position` inputs have been applied, and the clock is at `time`."""

    position: int
    time: float


@dataclass(slots=True)
class Command:
    """A command that has changed the cluster, with the moment `before` it and the position of its `last` change.

    `operation` is that of its first change."""

    before: Cut
    last: int
    operation: str


def commands_in(inputs: Iterable[Input]) -> list[Command]:
    """Returns the commands that have changed the cluster since `up`, in the order of their last changes.

    A command begins with its first input, since even a read can move the time. If it has only read until another
    command made a change, as `kubectl edit` does, it begins after that change."""
    found: dict[Hashable, Command] = {}
    reading: dict[Hashable, Cut] = {}
    writing: dict[Hashable, Cut] = {}
    instants: dict[float, int] = {}
    faults: set[str] = set()
    up = None
    for position, (time, _, message, _) in enumerate(inputs):
        id, op = message.get("command"), message["op"]
        if position == 0:
            up = id
        instants.setdefault(time, position)
        if id is None and op == "action":  # a lesson's, whose program has no calls
            began = message["action"]["began"]
            id = "at", began
            writing.setdefault(id, Cut(instants.get(began, position), began if began in instants else time))
        if id in (None, NO_COMMAND, up):
            continue
        start = reading.setdefault(id, Cut(position, time))
        if _asks_to_write(message):
            writing.setdefault(id, start)
        if op in _CHANGE_NOTHING:
            continue
        if op == "end" and message["key"] not in faults:  # it clears up after a fault that was refused
            continue
        if "fault" in message:
            faults.add(message["fault"]["key"])
        # The end of a command's own fault, as after `strike --for`, belongs to the time and is no further change.
        if id in found and op != "action":
            continue
        found.setdefault(id, Command(writing.get(id, start), position, op)).last = position
        reading.clear()
        instants.clear()
    return sorted(found.values(), key=lambda command: command.last)


def may_change(message: Mapping[str, Any]) -> bool:
    """Returns whether an input may change the cluster, or notes that something has. A malformed one is dropped."""
    if message["op"] not in _CHANGE_NOTHING or message["op"] == "note-fault":
        return True
    with suppress(KeyError, TypeError, AttributeError):
        return _asks_to_write(message)
    return False


def _asks_to_write(message: Mapping[str, Any]) -> bool:
    if message["op"] == "http":
        return bool(message["request"]["method"] != "GET")
    if message["op"] != "send":
        return False
    kind: str = message["kind"]
    return kind.removesuffix(BATCH_SUFFIX) in STORE_WRITES or kind.partition(".")[2].startswith(API_WRITES)


def latest_commands(inputs: Iterable[Input]) -> list[Command]:
    """Returns what one undo takes back, the earliest first: the latest command, and those that alternate with it."""
    undone: list[Command] = []
    for command in reversed(commands_in(inputs)):
        if undone and command.last < undone[0].before.position:
            break
        undone = sorted([*undone, command], key=lambda each: each.before)
    return undone


def cut_after(inputs: Iterable[Input], time: float) -> Cut:
    """Returns the last moment of that time, from which a step would have begun."""
    cut = Cut(0, time)
    for position, entry in enumerate(inputs, 1):
        if entry.time > time + _ROUNDING:
            break
        if _chooses_after(entry, time):
            return Cut(cut.position, entry.time)
        cut = Cut(position, max(time, entry.time))
    return cut


def cut_before(inputs: Iterable[Input], time: float) -> Cut:
    """Returns the moment before the actions of that time. The inputs at 0 start the cluster, so they always stay.

    An earlier write that was answered at that time stays too, even if the time was rounded down for showing it."""
    cut = Cut(0, time)
    for position, entry in enumerate(inputs, 1):
        if entry.time >= time + _SHOWN:
            break
        if _chooses_after(entry, time):
            return Cut(cut.position, min(cut.time, entry.time))
        if entry.time == 0 or entry.time < time - _ROUNDING or has_begun_before(entry, time):
            cut = Cut(position, max(time, entry.time))
    return cut


def _chooses_after(entry: Input, time: float) -> bool:
    """A choice is made a little later than its input has come."""
    return entry.message["op"] == CHOOSE and Choice.from_row(entry.message["choice"]).at.seconds + 1e-7 > time


def has_begun_before(entry: Input, time: float) -> bool:
    """Returns whether the input notes an action that was under way at that time."""
    return entry.message["op"] == "action" and float(entry.message["action"]["since"]) < time - _ROUNDING
