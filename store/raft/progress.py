"""The leader's view of one follower: what it has, what to send next, and how much at once.

probe      where the logs agree is not known: one Append with entries, then wait for the reply
replicate  it is known: Appends follow each other without waiting, up to a window of Appends and of bytes
snapshot   the follower needs entries that the log no longer has: chunks of a file, up to a window of chunks
"""

from collections import deque
from dataclasses import dataclass, field
from enum import StrEnum


class ProgressState(StrEnum):
    PROBE = "probe"
    REPLICATE = "replicate"
    SNAPSHOT = "snapshot"


PROBE, REPLICATE, SNAPSHOT = ProgressState
"""As `LEADER` in state.py."""


@dataclass(slots=True)
class Progress:
    """Indexes as in thesis figure 3.1 (matchIndex, nextIndex); times in seconds of the node's clock."""

    id: str
    next: int
    last_contact: float
    """When it last answered; at first the time of our election."""
    sent: float
    """When anything was last sent to it."""
    disk_id: int = 0
    """Only replies from this disk count. Of a learner: the disk that answered last; 0: none yet."""
    voter: bool = True
    match: int = 0
    matched_in: int = 0
    """The newest read round when `match` was acknowledged."""
    lost_index: int = 0
    """It had acknowledged everything up to there and has lost it, so its replies count no more. 0: nothing lost."""
    state: ProgressState = PROBE
    paused: bool = False
    """Probing, and the one Append is on its way."""
    due: bool = True
    """A heartbeat is due."""
    inflight: deque[tuple[int, int]] = field(default_factory=deque)
    """While replicating: last index and bytes of each Append on its way."""
    inflight_bytes: int = 0
    round: int = 0
    """The newest read round that it has answered."""
    round_sent: int = 0
    commit_sent: int = 0
    """The highest commit index that was sent to it."""
    snapshot_index: int = 0
    """The snapshot that is being sent; 0: none yet."""
    offset: int = 0
    """The next byte of it to send."""
    arrived: int = 0
    """It has all bytes before this one."""
    arrived_before: int = -1
    """`arrived` at the last heartbeat."""
    rewound: bool = False
    """The bytes after `arrived` have been sent again."""

    def blocked(self, window: int, window_bytes: int) -> bool:
        """Is the window full?"""
        if self.state is PROBE:
            return self.paused
        return len(self.inflight) >= window or self.inflight_bytes >= window_bytes

    def sent_entries(self, last: int, size: int) -> None:
        """An Append with entries up to `last` was sent."""
        if self.state is PROBE:
            self.paused = True
        else:
            self.inflight.append((last, size))
            self.inflight_bytes += size
            self.next = last + 1

    def maybe_update(self, index: int) -> bool:
        """The follower's log agrees with ours up to `index`, durably. Is that more than before?"""
        advanced = index > self.match
        if advanced:
            self.match = index
            if index >= self.next:
                self.next = index + 1
        if self.state is PROBE and index == self.match:
            self.become_replicate()
        inflight = self.inflight
        while inflight and inflight[0][0] <= index:
            self.inflight_bytes -= inflight.popleft()[1]
        return advanced

    def maybe_decrement(self, index: int, hint: int) -> None:
        """The follower rejected an Append after `index`; the logs may agree at `hint`. A late reply changes nothing."""
        if self.state is SNAPSHOT or index <= self.match:
            return
        if self.state is PROBE and index != self.next - 1:
            return
        self.become_probe(min(index, hint + 1))

    def become_probe(self, following: int) -> None:
        self.state = PROBE
        self.next = max(self.match + 1, following)
        self.paused = False
        self._nothing_sent()

    def become_replicate(self) -> None:
        """Continue after what it certainly has."""
        self.state = REPLICATE
        self.next = self.match + 1
        self._nothing_sent()

    def become_snapshot(self) -> None:
        self.state = SNAPSHOT
        self.snapshot_index = 0
        self._nothing_sent()

    def _nothing_sent(self) -> None:
        self.commit_sent = 0
        self.inflight.clear()
        self.inflight_bytes = 0

    def mark_log_lost(self) -> None:
        self.lost_index, self.match = self.match, 0

    # ── a snapshot ───────────────────────────────────────────────────────────────────────────────────────────

    def start_snapshot(self, index: int) -> None:
        self.snapshot_index = index
        self.offset = self.arrived = 0
        self.arrived_before = -1
        self.rewound = False

    def resume_snapshot_at(self, offset: int) -> None:
        """It has all bytes before `offset`. The same offset twice: the next chunk was lost. A lower one: it was
        restarted, or the file was damaged."""
        if offset > self.arrived:
            self.arrived, self.rewound = offset, False
            self.offset = max(self.offset, offset)
        elif offset < self.arrived:
            self.arrived = self.offset = offset
        elif not self.rewound:
            self.offset, self.rewound = offset, True

    def stalled(self, last: int) -> None:
        """A heartbeat is due: if nothing has arrived since the last one, send again, at least the chunk at `last`."""
        if self.arrived == self.arrived_before:
            self.offset = min(self.arrived, last)
        self.arrived_before = self.arrived
