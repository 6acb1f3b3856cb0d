"""What users have done to a simulated world, kept so that a replay can repeat it without one of these inputs.

The trace has the notes of faults and the users' writes to the API. It only observes, so the run stays the same.

It also has the state of each stream of random numbers at those inputs. A replay that has left out an input draws more
or fewer numbers, and so all later chance would fall differently. It therefore puts each stream back to where the
original had it at the next input. Say that a worker's power cut is left out at 10 s, and the store's leader is killed
at 60 s. The members then draw the same timeouts as in the original. `placements.py` does that for the nodes of pods.
"""

from array import array
from collections import deque
from collections.abc import Callable, Container, Mapping
from random import Random
from typing import Any, NamedTuple

from cluster.bus.wire import pack
from cluster.journal.records import Record
from cluster.sim.placements import Placements
from cluster.world.host import ApiWrite

_MOST_WRITE_BYTES, _MOST_CHANCE_BYTES = 16_000_000, 8_000_000
_MOST_NOTES = 10_000
_SAME_INPUT = 1.0
"""Inputs within so many seconds share one state. A replay's requests take other milliseconds than the original's."""
_TWISTER = 3
"""The version of the state of Python's Mersenne Twister."""


class TracedWrite(NamedTuple):
    """A traced write is one write of a user, with its time and its writer.

    `packed` has the fields of an `ApiWrite`."""

    time: float
    writer: str
    packed: bytes


class Chance(NamedTuple):
    """The state of each stream of random numbers at a time, by the stream's name."""

    time: float
    states: Mapping[str, bytes]


class InputTrace:
    """The trace keeps a world's latest inputs, and the chance at each of them.

    `streams` returns the streams by name. The writes of the `programs` in the world are no inputs."""

    def __init__(
        self, time: Callable[[], float], streams: Callable[[], Mapping[str, Random]], programs: Container[str]
    ) -> None:
        self._time = time
        self._streams = streams
        self._programs = programs
        self.placements = Placements(time)
        self._notes: deque[Record] = deque()
        self._writes: deque[TracedWrite] = deque()
        self._write_bytes = 0
        self._chances: deque[Chance] = deque()
        self._forgotten = -1.0
        """The time of the latest input that was dropped for lack of room."""

    def add_fault_note(self, note: Record) -> None:
        self._keep_chance()
        self._notes.append(note)
        if len(self._notes) > _MOST_NOTES:
            self._forgotten = max(self._forgotten, self._notes.popleft()[0])

    def add_write(self, writer: str, write: ApiWrite) -> None:
        if writer in self._programs:
            return
        self._keep_chance()
        self._writes.append(TracedWrite(self._time(), writer, pack(tuple(write))))
        self._write_bytes += len(self._writes[-1].packed)
        while self._write_bytes > _MOST_WRITE_BYTES:
            oldest = self._writes.popleft()
            self._write_bytes -= len(oldest.packed)
            self._forgotten = max(self._forgotten, oldest.time)

    def _keep_chance(self) -> None:
        now = self._time()
        if self._chances and now < self._chances[-1].time + _SAME_INPUT:
            return
        states = {name: array("I", stream.getstate()[1]).tobytes() for name, stream in self._streams().items()}
        self._chances.append(Chance(now, states))
        size = sum(map(len, states.values()))
        while len(self._chances) * size > _MOST_CHANCE_BYTES:
            self._chances.popleft()

    def data(self) -> dict[str, Any]:
        """Returns the trace as plain values, which can be sent to another process."""
        return {
            "notes": list(self._notes),
            "writes": [tuple(write) for write in self._writes],
            "chances": [tuple(chance) for chance in self._chances],
            "placements": [tuple(placement) for placement in self.placements.made],
            "forgotten": self._forgotten,
        }


def restore(streams: Mapping[str, Random], chance: Chance) -> None:
    for name, state in chance.states.items():
        if name in streams:
            streams[name].setstate((_TWISTER, tuple(array("I", state)), None))
