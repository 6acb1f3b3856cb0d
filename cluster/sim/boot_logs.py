"""Keeps what a master's programs would have written to their logs, so that their kubelet can serve it."""

from collections import deque
from collections.abc import Iterable

from cluster.config.node_hosts import STATIC_PODS
from cluster.journal.records import DELIVER, DROP, SEND, Record
from cluster.journal.text import ERROR, INFO, WARNING, describe, level_of, timestamp
from cluster.sim.host import EPOCH
from cluster.world.host import Address, LogPart

KEPT_LINES = 1000
"""Of each boot, the last so many lines are kept. As on a kubelet, only the last two boots of a host have any."""
_LEVELS = {INFO: "INFO", WARNING: "WARNING", ERROR: "ERROR"}


class BootLogs:
    def __init__(self, journal: Iterable[Record]) -> None:
        """The programs may have started before their kubelet, and `journal` has what they have noted since."""
        self._notes: dict[tuple[Address, int], deque[tuple[int, Record]]] = {}
        self._count = 0
        for record in journal:
            if record[4] not in (SEND, DELIVER, DROP):
                self.take(record)

    def take(self, note: Record) -> None:
        _, _, host, boot, event, data = note
        if level_of(event, data) < INFO and event not in ("boot", "exit"):
            return
        if host.rpartition("-")[0] not in STATIC_PODS or event in ("crash", "exited", "pause", "resume", "poweroff"):
            return  # a process does not learn of these
        if (host, boot) not in self._notes:
            self._notes.pop((host, boot - 2), None)
            self._notes[host, boot] = deque(maxlen=KEPT_LINES)
        self._count += 1
        self._notes[host, boot].append((self._count, note))

    def read(self, host: Address, boot: int, position: int) -> LogPart:
        notes = self._notes.get((host, boot), ())
        return LogPart([_line(note) for number, note in notes if number > position], self._count)


def _line(note: Record) -> str:
    time, _, host, boot, event, data = note
    level, text = level_of(event, data), describe(event, data)
    if event == "boot":
        level, text = INFO, f"started (boot {boot})"
    elif event == "exit":
        level, text = ERROR, f"ended: {data['error']}"
    return f"{timestamp(EPOCH + time)} {_LEVELS[level]:7} {host} {text}"
