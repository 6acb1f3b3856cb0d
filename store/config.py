"""The configuration of a store member, validated once."""

from dataclasses import dataclass

from cluster.base.errors import UsageError


@dataclass(frozen=True, slots=True)
class Config:
    """`members`: the hosts that found the cluster, this one included, by name; they count until there is a
    configuration on the disk. Empty: this member joins an existing cluster (store.member.add)."""

    members: tuple[str, ...]
    peers: str = "store-*"
    """Hosts that may be members, as an fnmatch pattern. Raft messages of other hosts are ignored."""
    heartbeat: float = 0.1
    """Seconds between two heartbeats of a leader."""
    election: float = 1.0
    """The least election timeout in seconds; each is drawn from [1, 2) times this, or up to `election_max`."""
    patience: float = 5.0
    """The election timeout grows up to this many times where members are late (1: never)."""
    keepalive: float = 2.0
    """Seconds between two keep-alives of a watch stream without events."""
    snapshot_entries: int = 10_000
    """A snapshot is saved after so many applied entries ..."""
    snapshot_bytes: int = 32 << 20
    """... or after so many bytes of log, or as many as the last snapshot has if that is more."""
    retain_entries: int = 1_000
    """Entries before a snapshot that are kept in memory for followers that lag a little ..."""
    retain_bytes: int = 8 << 20
    """... but at most so many bytes of them."""
    commit_delay: float = 0.001
    """Seconds that a leader waits for the next Append to carry a new commit index before it sends the index alone."""
    wal_segment_bytes: int = 16 << 20
    keep_revisions: int = 10_000
    """The leader compacts the key space so that about so many revisions stay readable (0: not by revisions)."""
    keep_seconds: float = 0.0
    """The leader compacts the key space so that its history of about so many seconds stays readable (0: not by age)."""
    quota_bytes: int = 2 << 30
    """Bytes of keys and values with their history; a write that would exceed them is refused (etcd:
    --quota-backend-bytes)."""
    lease_min_ttl: int = 1
    """Seconds; a shorter time to live is raised to this (etcd: minimum lease TTL)."""
    lease_clock_error: float = 0.05
    """How much faster one member's clock may run than another's, as a fraction, for lease reads (0: none)."""
    max_request_bytes: int = 3 << 19
    """Largest transaction (etcd: --max-request-bytes, 1.5 MiB)."""
    max_pending: int = 20_000
    """Operations under way; more are refused with TooManyRequests."""
    batch_operations: int = 1_000
    """Most operations in one log entry."""
    max_append_bytes: int = 1 << 20
    snapshot_chunk_bytes: int = 1 << 20
    watch_chunk: int = 1_000
    """A watcher that is behind gets about so many events of history at once."""
    trace: float = 0.0
    """Seconds between two notes of the log's position in the journal (0: none)."""
    keep_bytes: int = 32 << 20
    """Fewer than `keep_revisions` stay readable if their old versions have more bytes than about this (0: no limit)."""
    snapshot_share: float = 1.0
    """The part of the last snapshot's size that counts for `snapshot_bytes`. A smaller one keeps less log in memory,
    and saves a large state more often."""
    retransmit: float = 0.0
    """TCP's first wait in seconds before it sends again, by which a cut stalls the connections between members
    (cluster/bus/retransmission.py). With 0 members exchange single messages, and rejoin as soon as a cut ends."""
    pre_vote: bool = True
    """Whether a member finds out that it could win before it begins a term (etcd: --pre-vote)."""
    blocking_sync: bool = False
    """Whether Raft stands still while the log is synced, as etcd's does. A stalled disk then holds up heartbeats."""
    sync_tolerance: float = 0.0
    """With `blocking_sync`, the seconds of each sync for which Raft still goes on. Short timeouts need that, or the
    ordinary syncs of a busy computer would cause elections."""
    gather_period: float = 0.0
    """Seconds between the ticks at which Kubernetes' Leases are renewed (cluster/base/ticks.py). The leader gathers
    the renewals of a tick for 0.4 heartbeats, and makes one entry of them (0: it never waits)."""
    show: bool = False
    """Whether the member shows its role, term, vote, commit index and log, as added hosts show their states."""
    paper: bool = False
    """Whether Raft is as plain as in its paper (`store.raft.config.Config.paper`), on connections that never stall."""
    commit_own_term: bool = True
    """Whether a leader commits by counting only entries of its own term. If not, committed entries can be lost."""
    logs: str = ""
    """The logs with which the members of a new cluster begin (cluster/config/initial_logs.py)."""
    term: int = 0
    """The term in which they begin (0: the highest in `logs`)."""
    check_quorum: bool = True
    """Whether a leader steps down when no majority answers, and voters ignore campaigns while they have a leader. Lease
    reads rest on that, so without it they are confirmed like other linearizable reads."""
    election_max: float = 0.0
    """The longest election timeout in seconds (0: twice the least). With it `patience` does not apply."""

    @property
    def longest_election(self) -> float:
        """The longest election timeout that a member draws, unless `patience` has let the timeouts grow."""
        return self.election_max or 2 * self.election

    @property
    def election_scale(self) -> float:
        """The seconds by which waits for an election are measured. No timeout is longer than twice this."""
        return max(self.election, self.longest_election / 2)

    def __post_init__(self) -> None:
        checks = (
            (len(set(self.members)) == len(self.members), "members", "names, each once"),
            (self.heartbeat > 0, "heartbeat", "more than 0 s"),
            (self.election >= 2 * self.heartbeat, "election", f"at least two heartbeats of {self.heartbeat} s"),
            (round(self.longest_election - self.election, 9) >= 0, "election_max", f"at least {self.election} s"),
            (self.patience >= 1, "patience", "1 or more"),
            (self.keepalive > 0, "keepalive", "more than 0 s"),
            (self.snapshot_entries > 0, "snapshot_entries", "more than 0"),
            (self.snapshot_bytes > 0, "snapshot_bytes", "more than 0"),
            (self.snapshot_share > 0, "snapshot_share", "more than 0"),
            (self.retain_entries >= 0, "retain_entries", "0 or more"),
            (self.retain_bytes >= 0, "retain_bytes", "0 or more"),
            (0 <= self.commit_delay <= self.heartbeat, "commit_delay", "0 s to a heartbeat"),
            (self.wal_segment_bytes > 0, "wal_segment_bytes", "more than 0"),
            (self.keep_revisions >= 0, "keep_revisions", "0 or more"),
            (self.keep_bytes >= 0, "keep_bytes", "0 or more"),
            (self.keep_seconds >= 0, "keep_seconds", "0 or more"),
            (self.quota_bytes > 0, "quota_bytes", "more than 0"),
            (self.lease_min_ttl > 0, "lease_min_ttl", "more than 0 s"),
            (0 <= self.lease_clock_error < 1, "lease_clock_error", "from 0 (none) to less than 1"),
            (self.batch_operations > 0, "batch_operations", "more than 0"),
            (0 < self.max_request_bytes <= 16 << 20, "max_request_bytes", "1 to 16 MiB"),
            (self.max_pending > 0, "max_pending", "more than 0"),
            (self.max_append_bytes > 0, "max_append_bytes", "more than 0"),
            (0 < self.snapshot_chunk_bytes <= 32 << 20, "snapshot_chunk_bytes", "1 to 32 MiB"),
            (self.watch_chunk > 0, "watch_chunk", "more than 0"),
            (self.retransmit >= 0, "retransmit", "0 s or more"),
            (self.sync_tolerance >= 0, "sync_tolerance", "0 s or more"),
            (self.gather_period >= 0, "gather_period", "0 s or more"),
            (self.trace >= 0, "trace", "0 s or more"),
        )
        for holds, name, right in checks:
            if not holds:
                raise UsageError(f"{name}={getattr(self, name)!r} is not possible", place="store", remedy=right)
