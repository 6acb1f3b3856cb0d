"""Configuration of a member of the engine `raftos`. The defaults are those of the package."""

from dataclasses import dataclass

from cluster.base.errors import UsageError

SERIALIZERS = ("msgpack", "json")


@dataclass(frozen=True, slots=True)
class Config:
    """`members`: names of all members."""

    members: tuple[str, ...]
    keepalive: float = 2.0
    """Seconds between keepalives on an idle watch stream."""
    heartbeat: float = 0.3
    """raftos: heartbeat_interval."""
    missed: int = 5
    """raftos: step_down_missed_heartbeats; a leader without a majority for this number of heartbeats steps down."""
    spread: float = 3.0
    """raftos: election_interval_spread; the election timeout is random, between 1 and `spread` times heartbeat *
    missed."""
    serializer: str = "msgpack"
    """`msgpack`, the default of the package, or `json`. With msgpack, a byte 0x0A in a record breaks the log."""
    writeback: float = 5.0
    """Seconds after which written data is flushed, as by a kernel (Linux: vm.dirty_writeback_centisecs). raftos never
    syncs its files, so a power failure loses newer data."""
    max_request_bytes: int = 3 << 19
    """Largest transaction (etcd: --max-request-bytes, 1.5 MiB)."""

    def __post_init__(self) -> None:
        checks = (
            (bool(self.members) and len(set(self.members)) == len(self.members), "members", "names, each once"),
            (not any(":" in name for name in self.members), "members", "names without a colon"),
            (self.keepalive > 0, "keepalive", "more than 0 s"),
            (self.heartbeat > 0, "heartbeat", "more than 0 s"),
            (self.missed > 0, "missed", "more than 0"),
            (self.spread >= 1, "spread", "1 or more"),
            (self.serializer in SERIALIZERS, "serializer", f"one of {', '.join(SERIALIZERS)}"),
            (self.writeback > 0, "writeback", "more than 0 s"),
            (0 < self.max_request_bytes <= 16 << 20, "max_request_bytes", "1 to 16 MiB"),
        )
        for holds, name, right in checks:
            if not holds:
                raise UsageError(f"{name}={getattr(self, name)!r} is not possible", place="store", remedy=right)
