"""All that a student's raft core imports: the product's messages, and its `Stored` and `Ready` with fewer fields."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from store.raft.confchange import decode, encode
from store.raft.config import Config
from store.raft.messages import (
    CONFIGURATION,
    Append,
    AppendReply,
    Configuration,
    Entry,
    HardState,
    InstallSnapshot,
    Message,
    SnapshotReply,
    Vote,
    VoteReply,
)

__all__ = [
    "CONFIGURATION",
    "Append",
    "AppendReply",
    "Config",
    "Configuration",
    "Entry",
    "HardState",
    "InstallSnapshot",
    "Ready",
    "Snapshot",
    "SnapshotReply",
    "Stored",
    "Vote",
    "VoteReply",
    "decode",
    "encode",
]


@dataclass(frozen=True, slots=True)
class Snapshot:
    """The state of the state machine after the entry with this index and term, and the members at that entry."""

    index: int = 0
    term: int = 0
    data: bytes = b""
    configuration: Configuration = Configuration(())


@dataclass(frozen=True, slots=True)
class Stored:
    """The contents of the disk at the start."""

    hard: HardState = HardState()
    entries: Sequence[Entry] = ()
    snapshot: Snapshot = Snapshot()


@dataclass(slots=True)
class Ready:
    """The work that a core hands to its shell."""

    hard: HardState | None = None
    """The shell stores this term and vote."""
    entries: list[Entry] = field(default_factory=list)
    """The shell stores these entries. They replace the log on the disk from the first one's index on."""
    immediate: list[Message] = field(default_factory=list)
    """The shell sends these messages at once."""
    messages: list[Message] = field(default_factory=list)
    """The shell sends these messages once the writes of this Ready and of all earlier ones are durable."""
    committed: list[Entry] = field(default_factory=list)
    """The shell applies these entries to the state machine."""
    read_states: list[tuple[int | None, ...]] = field(default_factory=list)
    """For (context, index), the shell serves that read once the index is applied. It refuses (context, None)."""
    snapshot: Snapshot | None = None
    """The shell stores it after `hard`, and restores the state machine from it if it is ahead of what is applied."""
    discard: int = 0
    """The stored entries up to this index are removed, after `snapshot` and before `entries` are stored."""

    @property
    def _writes(self) -> bool:
        """Returns whether it has anything for the disk."""
        return bool(self.hard or self.entries or self.snapshot or self.discard)
