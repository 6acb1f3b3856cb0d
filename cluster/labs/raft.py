"""All that a student's raft core imports: the product's messages, and its `Stored` and `Ready` with fewer fields."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from store.raft.config import Config
from store.raft.messages import Append, AppendReply, Entry, HardState, Message, Vote, VoteReply

__all__ = ["Append", "AppendReply", "Config", "Entry", "HardState", "Ready", "Stored", "Vote", "VoteReply"]


@dataclass(frozen=True, slots=True)
class Stored:
    """What the disk had at the start."""

    hard: HardState = HardState()
    entries: Sequence[Entry] = ()


@dataclass(slots=True)
class Ready:
    """Work for the shell."""

    hard: HardState | None = None
    """To store."""
    entries: list[Entry] = field(default_factory=list)
    """To store. They replace the log on the disk from the first one's index on."""
    immediate: list[Message] = field(default_factory=list)
    """To send at once."""
    messages: list[Message] = field(default_factory=list)
    """To send when all that was written up to and with this Ready is durable."""
    committed: list[Entry] = field(default_factory=list)
    """To apply."""
    read_states: list[tuple[int | None, ...]] = field(default_factory=list)
    """(context, index): serve that read when the index is applied; (context, None): refuse it."""
