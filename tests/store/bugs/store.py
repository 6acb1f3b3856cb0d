"""Planted bugs in the parts around the raft core: member, storage, key space, watches, leases.

Must not contain correct code. As in tests/store/raft/bugs.py, `install` is given pytest's MonkeyPatch.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from cluster.sim.disk import SimDisk
from store.member import Member
from store.mvcc.lessor import Lessor
from store.mvcc.rows import PUT
from store.mvcc.space import Space
from store.mvcc.watchers import Watcher, Watchers
from store.raft.messages import Entry, SnapshotMeta
from store.raft.node import RoleChange
from store.server import kv_service
from store.server.pending import PendingEntry, PendingRequests
from store.server.sessions import Session, Sessions
from store.server.state_machine import StateMachine
from store.server.storage import Storage
from store.server.term_guard import TermGuard, not_leader
from store.wal import format as wal_format
from store.wal.log import WriteAheadLog
from tests.store.raft.bugs import Bug, Patch

PLANTED: dict[str, Bug] = {}


def planted(name: str, rule: str, section: str) -> Callable[[Callable[[Patch], None]], Callable[[Patch], None]]:
    def register(install: Callable[[Patch], None]) -> Callable[[Patch], None]:
        PLANTED[name] = Bug(name, rule, section, install)
        return install

    return register


# ── the disk ─────────────────────────────────────────────────────────────────────────────────────────────────


@planted("no-sync", "what is acknowledged was synced", "3.8")
def no_sync(patch: Patch) -> None:
    async def sync(segments: WriteAheadLog) -> None:
        return None

    patch.setattr(WriteAheadLog, "sync", sync)
    patch.setattr(WriteAheadLog, "try_sync", lambda segments: True)


@planted("torn-tail-kept", "a torn tail is cut before anything is appended", "store/wal")
def torn_tail_kept(patch: Patch) -> None:
    """The next record goes after the garbage, so it is lost at the start after the next."""

    async def truncate(disk: SimDisk, name: str, size: int) -> None:
        return None

    patch.setattr(SimDisk, "truncate", truncate)


@planted("no-checksums", "no record is believed that does not match its checksum", "store/wal")
def no_checksums(patch: Patch) -> None:
    def look(data: bytes, at: int, sequence: int) -> tuple[str, int]:
        body = at + wal_format.HEADER_SIZE
        if body > len(data):
            return "a record that is cut short", 0
        type, length, _, _ = wal_format._HEADER.unpack_from(data, at)
        size = length + wal_format.OVERHEAD
        if at + size > len(data) or type & ~wal_format.MASKED not in (
            wal_format.HEAD,
            wal_format.BATCH,
            wal_format.MARK,
        ):
            return "a record that is cut short", 0
        return "", size

    patch.setattr(wal_format, "_check_record", look)


@planted("vote-not-stored", "term and vote are in the record that is synced", "3.8")
def vote_not_stored(patch: Patch) -> None:
    right = Storage.append

    def append(storage: Storage, hard: Any, entries: Sequence[Entry]) -> None:
        right(storage, hard if entries else None, entries)

    patch.setattr(Storage, "append", append)


# ── applying and answering ───────────────────────────────────────────────────────────────────────────────────


@planted("applied-twice", "a request that the network repeats happens once", "6.3")
def applied_twice(patch: Patch) -> None:
    patch.setattr(Session, "mark_seen", lambda session, serial: True)


@planted("sessions-not-in-snapshots", "what has happened is in the snapshot with the state", "6.3")
def sessions_not_in_snapshots(patch: Patch) -> None:
    patch.setattr(Sessions, "copy_rows", lambda sessions: [])


@planted("snapshot-of-later-state", "a snapshot holds the state at its index", "5.1")
def snapshot_of_later_state(patch: Patch) -> None:
    """Told to be older than it is, so that its last entries are applied once more."""
    right = Storage.save_snapshot

    async def save(storage: Storage, meta: SnapshotMeta, parts: Iterator[bytes]) -> None:
        await right(storage, replace(meta, index=meta.index - 1) if meta.index > 1 else meta, parts)

    patch.setattr(Storage, "save_snapshot", save)


# ── reads ────────────────────────────────────────────────────────────────────────────────────────────────────


@planted("leader-reads-its-state", "a leader must not answer reads from its state without asking anybody", "6.4")
def leader_reads_its_state(patch: Patch) -> None:
    def read(member: Member, read: Any) -> None:
        member.term_guard.require_leader()
        read.serve()

    patch.setattr(Member, "read", read)


@planted("followers-answer-linearizable-reads", "only who leads answers linearizable reads", "6.4")
def followers_answer(patch: Patch) -> None:
    patch.setattr(Member, "read", lambda member, read: read.serve())


# ── watches ──────────────────────────────────────────────────────────────────────────────────────────────────


@planted("watch-resumes-late", "a watch from revision n tells n", "etcd: watch")
def watch_resumes_late(patch: Patch) -> None:
    right = Watchers.add

    def add(watchers: Watchers, watcher: Watcher) -> None:
        watcher.next += watcher.next > 2
        right(watchers, watcher)

    patch.setattr(Watchers, "add", add)


@planted(
    "watch-forgets-at-restore", "watchers go on from where they are when a snapshot replaces the state", "etcd: watch"
)
def watch_forgets_at_restore(patch: Patch) -> None:
    patch.setattr(Watchers, "reset", lambda watchers: None)


@planted("compacted-before-told", "watchers are told before a compaction takes away what they are owed", "etcd: watch")
def compacted_before_told(patch: Patch) -> None:
    def compact(machine: StateMachine, op: Any) -> Any:
        machine.space.compact(op[3])
        machine.space.reclaim(1 << 30)
        return []

    right = StateMachine.__init__

    def init(machine: StateMachine, *args: Any) -> None:
        right(machine, *args)
        machine._rare[4] = lambda op: compact(machine, op)

    patch.setattr(StateMachine, "__init__", init)


@planted("watch-chunk-skips", "a watcher that is behind gets its history in chunks without gaps", "etcd: watch")
def watch_chunk_skips(patch: Patch) -> None:
    right = Space.rows_since

    def rows_since(space: Space, revision: int, limit: int = 0) -> Any:
        found = right(space, revision, limit)
        return found[1:] if limit and len(found) > 1 else found

    patch.setattr(Space, "rows_since", rows_since)


# ── leases ───────────────────────────────────────────────────────────────────────────────────────────────────


@planted("lease-shortened-by-new-leader", "a new leader gives every lease its full time again", "etcd: lessor.Promote")
def lease_shortened(patch: Patch) -> None:
    right = Lessor.promote

    def promote(lessor: Lessor, leases: Any, now: float, extend: float = 0.0) -> None:
        right(lessor, [(id, 0) for id, _ in leases], now, extend)

    patch.setattr(Lessor, "promote", promote)


@planted("lease-keepalive-lost", "a keep-alive gives a lease its full time again", "etcd: lessor.Renew")
def lease_keepalive_lost(patch: Patch) -> None:
    def keepalive(lessor: Lessor, id: int, now: float) -> int:
        lessor._check_leading()
        return lessor._ttl.get(id, 1)

    patch.setattr(Lessor, "keepalive", keepalive)


@planted("lease-keepalive-too-late", "a lease whose end is on its way is not kept alive", "etcd: lessor.Renew")
def lease_keepalive_too_late(patch: Patch) -> None:
    right = Lessor.keepalive

    def keepalive(lessor: Lessor, id: int, now: float) -> int:
        lessor._revoking.pop(id, None)
        return right(lessor, id, now)

    patch.setattr(Lessor, "keepalive", keepalive)


@planted(
    "lease-not-told-to-new-leader", "a new leader ends leases that another one has granted", "etcd: lessor.Promote"
)
def lease_not_told(patch: Patch) -> None:
    right = Lessor.promote
    patch.setattr(Lessor, "promote", lambda lessor, leases, now, extend=0.0: right(lessor, (), now, extend))


@planted("snapshot-without-leases", "a snapshot holds the leases", "5.1")
def snapshot_without_leases(patch: Patch) -> None:
    right = Space.dump
    patch.setattr(Space, "dump", lambda space: right(space)._replace(leases=(0, ())))


@planted("answered-before-commit", "a write is answered when its entry is applied", "3.6")
def answered_before_commit(patch: Patch) -> None:
    right = PendingRequests.track

    def proposed(waiting: PendingRequests, first: int, term: int, batches: Sequence[PendingEntry]) -> None:
        right(waiting, first, term, batches)
        for index in range(first, first + len(batches)):
            batch = waiting._batches[index]
            if all(operation[0] == PUT and not operation[6] for operation in batch.operations):
                batch.resolve([index] * len(batch.operations))

    patch.setattr(PendingRequests, "track", proposed)


# ── definite answers ─────────────────────────────────────────────────────────────────────────────────────────


@planted("lost-leadership-refuses", "what may still commit is not refused for certain", "6.3")
def lost_leadership_refuses(patch: Patch) -> None:
    """A leader that steps down tells its clients that nothing has happened."""
    right = Member._on_role_change

    def role_changed(member: Member, change: RoleChange) -> None:
        right(member, change)
        if change.role.value != "leader":
            refuse_all(member)

    def refuse_all(member: Member) -> None:
        for index in sorted(member._waiting._batches):
            batch = member._waiting.pop(index)
            assert batch is not None
            batch.refuse(not_leader(member.host.name, "", 0))

    patch.setattr(Member, "_on_role_change", role_changed)


@planted(
    "any-term-taken",
    "a leader takes no write that is addressed to another leadership",
    "docs/contributing/decisions.md",
)
def any_term_taken(patch: Patch) -> None:
    """So the copy of a write that was refused for certain happens once its member leads."""
    patch.setattr(kv_service, "names_term", lambda body, term: term is not None)


@planted(
    "forgotten-boot-refuses",
    "what an earlier boot may have taken is not refused for certain",
    "docs/contributing/decisions.md",
)
def forgotten_boot_refuses(patch: Patch) -> None:
    patch.setattr(TermGuard, "reject", lambda leaderships, named: leaderships.not_leader())
