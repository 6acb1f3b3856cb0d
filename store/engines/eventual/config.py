"""Configuration of a replica of the engine `eventual`."""

from dataclasses import dataclass

from cluster.base.errors import UsageError
from store.engines.eventual.replica import STRIDE, ReplicaSettings


@dataclass(frozen=True, slots=True)
class Config:
    """`members`: names of all replicas, in the same order on each."""

    members: tuple[str, ...]
    keepalive: float = 2.0
    """Seconds between keepalives on an idle watch stream."""
    gossip: float = 1.0
    """Seconds between two comparisons with a peer (anti-entropy). Each interval is random, from half of this value
    up."""
    retry: float = 0.3
    """Seconds between attempts to reach a peer that does not answer."""
    patience: float = 0.5
    """Seconds to wait for a peer's answer. After that the peer counts as unreachable, and hints are kept for it."""
    max_ahead: float = 10.0
    """Seconds by which a write's timestamp may be ahead of the local clock. Later ones are refused until then."""
    grace: float = 3600.0
    """Minimum seconds to keep a tombstone. Has to exceed the longest delay of a message."""
    max_hints: int = 10_000
    """Maximum keys to remember for an unreachable peer. With more, all are dropped, and anti-entropy finds the
    differences."""
    max_conflicts: int = 10_000
    """Maximum conflicts to remember in detail. Older ones are only counted."""
    keep_revisions: int = 10_000
    """Compact automatically to about this number of changes (0: never)."""
    max_request_bytes: int = 3 << 19
    """Largest transaction (etcd: --max-request-bytes, 1.5 MiB)."""
    max_pending: int = 20_000
    """Maximum pending transactions. More are refused with TooManyRequests."""
    max_message_bytes: int = 1 << 20
    """Approximate maximum bytes of records in one message to a peer."""
    snapshot_batches: int = 10_000
    """Log records between two snapshots."""
    wal_segment_bytes: int = 4 << 20
    watch_chunk: int = 1_000
    show: bool = False
    """Whether the replica shows its values and the writes that have lost, as added hosts show their states."""

    def __post_init__(self) -> None:
        names = self.members
        checks = (
            (bool(names) and len(set(names)) == len(names), "members", "names, each once"),
            (len(names) < STRIDE, "members", f"fewer than {STRIDE}"),
            (self.keepalive > 0, "keepalive", "more than 0 s"),
            (self.gossip > 0, "gossip", "more than 0 s"),
            (self.retry > 0, "retry", "more than 0 s"),
            (self.patience > 0, "patience", "more than 0 s"),
            (self.max_ahead > 0, "max_ahead", "more than 0 s"),
            (self.grace >= 0, "grace", "0 s or more"),
            (self.max_hints >= 0, "max_hints", "0 or more"),
            (self.max_conflicts > 0, "max_conflicts", "more than 0"),
            (self.keep_revisions >= 0, "keep_revisions", "0 or more"),
            (0 < self.max_request_bytes <= 16 << 20, "max_request_bytes", "1 to 16 MiB"),
            (self.max_pending > 0, "max_pending", "more than 0"),
            (0 < self.max_message_bytes <= 32 << 20, "max_message_bytes", "1 to 32 MiB"),
            (self.snapshot_batches > 0, "snapshot_batches", "more than 0"),
            (self.wal_segment_bytes > 0, "wal_segment_bytes", "more than 0"),
            (self.watch_chunk > 0, "watch_chunk", "more than 0"),
        )
        for holds, name, right in checks:
            if not holds:
                raise UsageError(f"{name}={getattr(self, name)!r} is not possible", place="store", remedy=right)

    def rules(self, name: str) -> ReplicaSettings:
        """The settings of one replica. UsageError if `name` is no member."""
        if name not in self.members:
            raise UsageError(f"{name!r} is no member", place="store", remedy=f"one of {', '.join(self.members)}")
        return ReplicaSettings(
            self.members.index(name),
            self.max_ahead,
            self.grace,
            self.keep_revisions,
            self.max_conflicts,
            self.watch_chunk,
        )
