"""The main loop of a replica. All changes that have arrived since the last turn are one batch: one log record, one
sync.

Reads and answers wait while a batch is being synced. Otherwise a crash could undo a change that was already visible,
and its revision, dot and timestamp would be used again for another one. `replica` decides what a change does; `service`
and `replication` handle clients and peers.
"""

import asyncio
from collections.abc import Callable, Sequence
from typing import Any

from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.bus.wire import WireError
from cluster.journal.decisions.conflicts import writes_dropped
from cluster.journal.decisions.values import record
from cluster.world.host import Host
from store.engines.eventual.config import Config
from store.engines.eventual.disk import Journal, RecoveredJournal
from store.engines.eventual.replica import COMMIT, Replica
from store.engines.eventual.replication import Replicator
from store.engines.eventual.service import EventualService
from store.engines.eventual.values import Conflict
from store.server.fatal_errors import halt_on_disk_error
from store.snapshot.format import SnapshotError
from store.teaching.replica_state import ReplicaState

__all__ = ["Config", "EventualMember", "run"]

Change = Callable[[], Callable[[], None]]
"""A function that changes the replica, and returns a callback for when the change is durable."""


async def run(host: Host, config: Config) -> None:
    """Run until cancelled. Raises WalError or SnapshotError for damaged files, DiskFailedError when the disk fails."""
    with halt_on_disk_error(host, "refused-to-start"):
        journal, recovered = await Journal.open(host.disk, config.wal_segment_bytes)
        member = EventualMember(host, config, journal, recovered)
    rpc = Rpc(host, keepalive=config.keepalive)
    EventualService(rpc, config, member)
    peers = Replicator(rpc, config, member)
    tasks = [asyncio.ensure_future(member.work()), *peers.start()]
    done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)
    for task in tasks:
        task.cancel()
    for task in done:
        with halt_on_disk_error(host, "disk-failed"):
            task.result()


class EventualMember:
    """`publish` is called after every durable change, `on_write` with the keys that clients have written. `hints`:
    number of hints for each peer."""

    def __init__(self, host: Host, config: Config, journal: Journal, recovered: RecoveredJournal) -> None:
        self.host = host
        self.config = config
        self.replica = Replica(config.rules(host.name))
        self.publish: Callable[[], None] = lambda: None
        self.on_write: Callable[[Sequence[bytes]], None] = lambda keys: None
        self.misses_peer: Callable[[], bool] = lambda: False
        self.hints: Callable[[], dict[str, int]] = dict
        self._loop = asyncio.get_running_loop()
        self._journal = journal
        self._changes: list[Change] = []
        self._reads: list[Callable[[], None]] = []
        self._busy = True
        self._waker: asyncio.Future[None] | None = None
        self._saving: asyncio.Task[None] | None = None
        self._recover(recovered)
        self._shown = ReplicaState(host) if config.show else None
        self._show()
        self.replica.on_conflict = self._note_conflict  # those in the log were noted by an earlier boot
        if not self.replica.identity:
            self.replica.begin(f"{host.name}.{host.boot}")

    def _recover(self, recovered: RecoveredJournal) -> None:
        replica, place = self.replica, f"snapshot/{self._journal.saved}"
        try:
            if recovered.state is not None:
                replica.load(recovered.state)
            place = "wal/"
            for items in recovered.batches:
                for item in items:
                    replica.apply_item(item)
        except (WireError, StatusError, TypeError, ValueError, IndexError, KeyError) as error:
            raise SnapshotError(place, f"the state cannot be restored ({type(error).__name__}: {error})") from error
        replica.collect()  # discard updates for watchers of the previous boot
        self.host.note(
            "recovered",
            {
                "identity": replica.identity,
                "revision": replica.space.revision,
                "keys": len(replica.space),
                "batches": len(recovered.batches),
                "torn": recovered.torn,
            },
        )

    def _note_conflict(self, lost: Conflict, value: bytes | None) -> None:
        # A replica's identity is the name of its member and the number of a boot.
        loser, winner = (stamp.replica.rpartition(".")[0] for stamp in (lost.lost, lost.won))
        record(self.host, writes_dropped(lost.key, value, lost.writes, loser, winner))
        if self._shown is not None:
            self._shown.add_loss(lost, value)

    def _show(self) -> None:
        if self._shown is not None:
            self._shown.show(self.replica.records.values())

    @property
    def batches(self) -> int:
        """Number of durable batches."""
        return self._journal.number

    # ── changes and reads ────────────────────────────────────────────────────────────────────────────────────

    def submit_change(self, change: Change) -> None:
        """Run `change` in the next batch; it has to handle its own StatusErrors. StatusError TooManyRequests when too
        many are pending."""
        if len(self._changes) >= self.config.max_pending:
            raise StatusError("TooManyRequests", f"{self.config.max_pending} changes are pending")
        self._changes.append(change)
        self._wake()

    def when_durable(self, read: Callable[[], None]) -> None:
        """Call `read` when the current state is durable: at once, unless a batch is being synced."""
        if self._busy:
            self._reads.append(read)
        else:
            read()

    def read_durable[T](self, read: Callable[[], T]) -> asyncio.Future[T]:
        """The result of `read`, called as by `when_durable`."""
        future: asyncio.Future[T] = self._loop.create_future()

        def settle() -> None:
            if not future.done():
                future.set_result(read())

        self.when_durable(settle)
        return future

    def apply_change[T](self, change: Callable[[], T]) -> asyncio.Future[T]:
        """Submit a change, and return its result when it is durable. StatusError TooManyRequests."""
        future: asyncio.Future[T] = self._loop.create_future()

        def work() -> Callable[[], None]:
            result = change()

            def settle() -> None:
                if not future.done():
                    future.set_result(result)

            return settle

        self.submit_change(work)
        return future

    def _wake(self) -> None:
        if self._waker is not None and not self._waker.done():
            self._waker.set_result(None)

    # ── the loop ─────────────────────────────────────────────────────────────────────────────────────────────

    async def work(self) -> None:
        """Run the main loop, until cancelled or until the disk fails."""
        while True:
            self._busy = True
            changes, self._changes = self._changes, []
            outcomes = [change() for change in changes]
            self.replica.maybe_compact()
            items = self.replica.take()
            if items:
                await self._journal.append(items)
                self._show()
            self._busy = False
            for outcome in outcomes:
                outcome()
            if items:
                self._notify(items)
            reads, self._reads = self._reads, []
            for read in reads:
                read()
            self._maintain()
            if not self._changes:
                self._waker = self._loop.create_future()
                await self._waker
                self._waker = None

    def _notify(self, items: Sequence[Any]) -> None:
        keys = [key for item in items if item[0] == COMMIT for key, _ in item[6]]
        if keys:
            self.on_write(keys)
        self.publish()

    def _maintain(self) -> None:
        if self._saving is not None and self._saving.done():
            self._saving.result()
            self._saving = None
        if self._saving is None and self._journal.number - self._journal.saved >= self.config.snapshot_batches:
            self._saving = self._loop.create_task(self._save(self._journal.number, self.replica.dump()))
            self._saving.add_done_callback(lambda _: self._wake())

    async def _save(self, number: int, state: bytes) -> None:
        """Write a snapshot in the background."""
        await self._journal.save(number, state)
        self.host.note("snapshot", {"batches": number, "bytes": len(state)})
