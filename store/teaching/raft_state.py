"""The state that a member of our Raft shows, in the same notes as added hosts (cluster/journal/shown_states.py)."""

from collections.abc import Sequence
from typing import Any

from cluster.journal.shown_states import StateNotes
from cluster.world.host import Host
from store.raft.messages import Entry, HardState
from store.raft.node import Status
from store.teaching.writes import entry_text

MOST_ENTRIES = 500
"""Later entries are only counted. Each reader of a note copies the list, and no page has room for more."""


class RaftState:
    """Follows what a member writes to its disk.

    Item i of the shown `log` is the entry with index i + 1, or None if the member has got that in a snapshot."""

    def __init__(self, host: Host) -> None:
        self._notes = StateNotes(host.note)
        self._log: list[dict[str, Any] | None] = []
        self._vote = ""
        self._was_long = False

    def restore(self, snapshot_index: int) -> None:
        """A snapshot has replaced the whole log."""
        self._log = [None] * min(snapshot_index, MOST_ENTRIES)

    def write(self, hard: HardState | None, entries: Sequence[Entry]) -> None:
        if hard is not None:
            self._vote = hard.vote
        if entries and entries[0].index <= MOST_ENTRIES:
            kept = entries[0].index - 1
            new = [{"term": entry.term, "entry": entry_text(entry)} for entry in entries[: MOST_ENTRIES - kept]]
            self._log = [*self._log[:kept], *new]  # the notes compare it with the earlier list

    def show(self, status: Status) -> None:
        state = {
            "role": str(status.role),
            "term": status.term,
            "voted_for": self._vote or None,
            "commit": status.commit,
            "log": self._log,
        }
        self._was_long = self._was_long or status.last > MOST_ENTRIES
        if self._was_long:
            state["last_index"] = status.last
        self._notes.show(state)
