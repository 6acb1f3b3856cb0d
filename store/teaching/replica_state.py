"""The state that a replica of `eventual` shows, in the notes of added hosts (cluster/journal/shown_states.py)."""

from collections import deque
from collections.abc import Iterable
from heapq import nlargest
from operator import attrgetter
from typing import Any

from cluster.journal.shown_states import StateNotes
from cluster.world.host import Host
from store.engines.eventual.values import Conflict, Record, Stamp
from store.teaching.writes import key_text, value_text, write_text

MOST_KEYS, MOST_LOST = 12, 8
_DAY = 86_400


class ReplicaState:
    """Shows the keys that were written last, and the last writes that this boot has seen lose."""

    def __init__(self, host: Host) -> None:
        self._notes = StateNotes(host.note)
        self._lost: deque[dict[str, str]] = deque(maxlen=MOST_LOST)

    def add_loss(self, conflict: Conflict, value: bytes | None) -> None:
        self._lost.append({"entry": write_text(conflict.key, value), "written": _stamp_text(conflict.lost)})

    def show(self, records: Iterable[Record]) -> None:
        values: dict[str, Any] = {}
        written = {}
        for record in sorted(nlargest(MOST_KEYS, records, key=attrgetter("stamp")), key=attrgetter("key")):
            key = key_text(record.key)
            values[key] = None if record.value is None else value_text(record.key, record.value)
            written[key] = _stamp_text(record.stamp)
        self._notes.show({"values": values, "written": written, "lost": list(self._lost)})


def _stamp_text(stamp: Stamp) -> str:
    """Returns the time of day (UTC) and the member, such as "00:00:01.250 at store-0"."""
    seconds, milliseconds = divmod(stamp.wall // 1000, 1000)
    minutes, seconds = divmod(seconds % _DAY, 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours:02}:{minutes:02}:{seconds:02}.{milliseconds:03} at {stamp.replica.rpartition('.')[0]}"
