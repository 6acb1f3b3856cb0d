"""Workload `mixed`: everything that the store offers, for the checks that compare it with the store's inside.

The first `watchers` clients watch, and the next `readers` only read. The others read in all modes, write, swap,
delete, write two keys at once, hold leases and compact. Operations on the registers also go into the run's history.
"""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from capstan.checkers.inspection import ANSWERS, WATCHES
from capstan.execution.inspection.answers import Watched, wrong_events
from capstan.execution.inspection.calls import Call, HeldLease
from capstan.workloads.client import OperationResult, WorkloadClient
from capstan.workloads.register import store_key
from cluster.base.errors import StatusError
from store.client.client import Compare, Delete, DeleteResult, Put, Range, RangeResult, TxnResult, prefix_end

UNDER_FAULTS = ("Timeout", "NotLeader", "NoQuorum", "Dropped", "TooManyRequests", "ServiceUnavailable", "NoSpace")
"""The errors that faults can cause. Any other comes from the request itself, or is a mistake of the store."""
MODES = ("linearizable", "linearizable", "lease", "lease", "serializable")
SIDE = b"/inspected/"
"""The prefix of the keys whose writes are not in the run's history."""
NEVER_WRITTEN = b"0"
ROUND_TRIP = 0.002
"""About the seconds in which a leader commits an entry while there is no fault."""


async def run_client(client: WorkloadClient) -> None:
    watchers, readers = int(client.option("watchers", 1)), int(client.option("readers", 0))
    async with asyncio.TaskGroup() as group:
        user = _User(client, group)
        if client.number < watchers:
            await user.watch()
        else:
            await user.work(only_reads=client.number < watchers + readers)


class _User:
    """One client's requests. Its leases are kept alive by tasks in `group`."""

    def __init__(self, client: WorkloadClient, group: asyncio.TaskGroup) -> None:
        assert client.context.inspector is not None
        self._client = client
        self._group = group
        self._inspector = client.context.inspector
        self._rng = client.rng
        self._now = client.context.log.now
        self._store = client.raft_store()
        self._spec = client.context.spec
        self._prefix = store_key(f"{client.workload.name or client.workload.type}-")

    def _follow_members(self) -> None:
        """Adds new members to those that the client knows, as an operator would. All of those may be replaced."""
        context, router = self._client.context, self._store.router
        if context.spec is not self._spec:
            self._spec = context.spec
            router.members = tuple(dict.fromkeys((*router.members, *context.members)))

    async def work(self, only_reads: bool) -> None:
        operations = (self._read, self._put, self._swap, self._delete, self._put_two, self._lease, self._compact)
        while True:
            await self._client.wait_turn()
            if self._inspector.ending:
                return
            self._follow_members()
            if only_reads:
                await self._read(self._client.workload.reads)
            elif not self._inspector.leases:  # or a short run might give their check nothing to judge
                await self._lease()
            else:
                await self._rng.choices(operations, (10, 6, 5, 1, 2, 1, 1))[0]()

    # ── recording ────────────────────────────────────────────────────────────────────────────────────────────

    def _begin(self, what: Any, key: bytes, **more: Any) -> Call:
        call = Call(self._client.name, what, key, self._now(), **more)
        self._inspector.calls.append(call)
        for written, value in call.writes:
            if value is not None:
                self._inspector.written_once[written, value] = 0
        return call

    async def _send(self, call: Call, request: Awaitable[Any], *also: str) -> Any:
        """Returns the answer or raises the error, and records either in the call. `also` are further errors that the
        request may cause."""
        try:
            answer = await request
        except StatusError as error:
            call.finish, call.outcome, call.error = self._now(), "fail" if error.definite else "unknown", error.reason
            self._inspector.counts[f"calls {call.outcome}"] += 1
            self._judge(error, also)
            raise
        call.finish, call.outcome, call.revision = self._now(), "ok", answer.revision
        if call.revision > self._inspector.revision:
            text = f"{call} was answered at revision {call.revision}, which no member had applied"
            self._inspector.broken(ANSWERS, "only what is committed is answered", text)
        self._inspector.counts["calls ok"] += 1
        return answer

    async def _try[Answer](self, request: Awaitable[Answer], *also: str) -> Answer | StatusError:
        try:
            return await request
        except StatusError as error:
            self._judge(error, also)
            return error

    def _judge(self, error: StatusError, also: tuple[str, ...]) -> None:
        if error.reason not in UNDER_FAULTS and error.reason not in also:
            self._inspector.broken(ANSWERS, "errors have a cause", f"{self._client.name} got {error.reason}: {error}")

    def _value(self) -> bytes:
        return b"%d" % self._client.unique_value()

    # ── registers ────────────────────────────────────────────────────────────────────────────────────────────

    async def _read(self, mode: str = "") -> None:
        """Reads one register, or all of them. The history has only the one in either case."""
        mode, name = mode or self._rng.choice(MODES), self._client.random_key()
        wanted = store_key(name)
        key, end = (wanted, None) if self._rng.random() < 0.8 else (self._prefix, prefix_end(self._prefix))
        call = self._begin("read", key, end=end, mode=mode)

        async def read() -> OperationResult:
            if mode == "serializable":
                answer = await self._read_one_member(call)
            else:
                answer = await self._send(call, self._store.range(key, end, read=mode))
            call.found = [tuple(kv) for kv in answer.kvs]
            return OperationResult(next((int(kv.value) for kv in answer.kvs if kv.key == wanted), None), call.revision)

        await self._client.perform("read", name, None, read, mode)

    async def _read_one_member(self, call: Call) -> RangeResult:
        name = self._rng.choice(self._client.context.members)
        member, timeout = self._inspector.members.get(name), self._client.workload.timeout / 2
        request = self._store.range(call.key, call.end, read=call.mode, timeout=timeout, member=name)
        answer: RangeResult = await self._send(call, request)
        if member is not None and self._inspector.members[name] is member:  # or else either boot may have answered
            call.served_by = (name, member.host.boot)
        return answer

    async def _write(self, call: Call, name: str, value: Any, request: Callable[[], Awaitable[Any]]) -> None:
        async def write() -> OperationResult:
            answer = await self._send(call, request())
            if call.what == "put":
                return OperationResult(None, call.revision)
            call.happened = _happened(answer)
            return OperationResult(call.happened, call.revision)

        await self._client.perform("write" if call.what == "put" else call.what, name, value, write)

    async def _put(self) -> None:
        name, value = self._client.random_key(), self._value()
        key = store_key(name)
        call = self._begin("put", key, writes=((key, value),))
        await self._write(call, name, int(value), partial(self._store.put, key, value))

    async def _put_two(self) -> None:
        name = self._client.random_key()
        pairs = ((store_key(name), self._value()), (SIDE + self._client.name.encode(), self._value()))
        call = self._begin("put", store_key(name), writes=pairs)
        await self._write(call, name, int(pairs[0][1]), partial(self._store.txn, (), [Put(*pair) for pair in pairs]))

    async def _swap(self) -> None:
        """Expects the value that was last applied anywhere. Values are unique, so its revision says the same."""
        name, value = self._client.random_key(), self._value()
        key = store_key(name)
        last = self._inspector.at(key, self._inspector.revision)
        expected = last[1] if last else NEVER_WRITTEN
        guard, otherwise = Compare(key, "value", "=", expected), list[Range]()
        if last and self._rng.random() < 0.5:
            guard, otherwise = Compare(key, "mod", "=", last[3]), self._rng.choice(([], [Range(key)]))
        call = self._begin("cas", key, writes=((key, value),), expected=expected)
        request = partial(self._store.txn, (guard,), (Put(key, value),), otherwise)
        await self._write(call, name, (int(expected), int(value)), request)

    async def _delete(self) -> None:
        name = self._client.random_key()
        key = store_key(name)
        call = self._begin("delete", key, writes=((key, None),))
        await self._write(call, name, None, partial(self._store.txn, (), (Delete(key),)))

    async def _compact(self) -> None:
        revision = max(1, self._inspector.revision - self._rng.choice((0, 1, 5, 30)))
        answer = await self._try(self._store.compact(revision), "Compacted", "FutureRevision")
        self._inspector.counts["compactions"] += not isinstance(answer, StatusError)

    # ── leases ───────────────────────────────────────────────────────────────────────────────────────────────

    async def _lease(self) -> None:
        requested = self._now()
        granted = await self._try(self._store.lease_grant(self._rng.choice((1, 1, 2))))
        if isinstance(granted, StatusError):
            return
        value = self._value()
        lease = HeldLease(granted.id, SIDE + b"lease-" + value, [(requested, granted.granted)])
        self._inspector.leases.append(lease)
        self._inspector.counts["leases"] += 1
        call = self._begin("put", lease.key, writes=((lease.key, value),))
        await self._try(self._send(call, self._store.put(lease.key, value, lease=lease.id), "NotFound"), "NotFound")
        self._group.create_task(self._hold(lease, granted.granted))

    async def _hold(self, lease: HeldLease, seconds: int) -> None:
        """Keeps a lease alive for a while. Then it is revoked, or left to expire."""
        for _ in range(self._rng.randrange(4)):
            await asyncio.sleep(self._until_keepalive(lease.renewals[-1][0], seconds))
            if self._inspector.ending:
                return
            requested = self._now()
            answer = await self._try(self._store.lease_keepalive(lease.id), "NotFound")
            if not isinstance(answer, StatusError):
                lease.renewals.append((requested, answer))
                self._inspector.counts["keepalives"] += 1
            elif answer.reason == "NotFound":
                return
        if self._rng.random() < 0.3:
            lease.revoked = True
            await self._try(self._store.lease_revoke(lease.id), "NotFound")

    def _until_keepalive(self, renewed: float, seconds: int) -> float:
        """Returns the wait for the next keep-alive. Some come at the last moment, and so race with the lease's end."""
        leader = self._inspector.leader()
        if leader is None or self._rng.random() < 0.6:
            return self._rng.uniform(0.2, 0.9) * seconds / self._inspector.fastest
        end = renewed + seconds / self._inspector.world.network.hosts[leader.host.name].machine.drift
        return max(0.0, end + self._rng.uniform(-ROUND_TRIP, ROUND_TRIP) - self._now())

    # ── watches ──────────────────────────────────────────────────────────────────────────────────────────────

    async def watch(self) -> None:
        """Watches from the first revision on. Now and then it leaves the watch, and goes on with a new one."""
        inspector, name, shared = self._inspector, self._client.name, self._client.shared
        everything, registers = (b"\0", b"\0"), (self._prefix, prefix_end(self._prefix))
        key, end = self._rng.choice((everything, everything, registers, (self._prefix + b"0", None)))
        watched = shared.setdefault(name, Watched(name, key, end, previous=self._rng.random() < 0.7))
        leaves = self._rng.choice((0.02, 0.001))
        inspector.watchers.setdefault(name, 2)
        while True:
            self._follow_members()
            try:
                await self._watch_once(watched, leaves)
            except StatusError as error:
                inspector.counts["watches broken"] += 1
                self._judge(error, ("Compacted", "StreamBroken"))
                if error.reason == "Compacted":
                    self._skip(error.details["compacted"])
                else:
                    await asyncio.sleep(0.02)  # members that are all down refuse at once

    async def _watch_once(self, watched: Watched, leaves: float) -> None:
        inspector, name = self._inspector, watched.client
        first = inspector.watchers[name]
        async with self._store.watch(watched.key, watched.end, revision=first, prev=watched.previous) as batches:
            async for batch in batches:
                for broken in wrong_events(inspector, watched, inspector.watchers[name], batch):
                    inspector.broken(WATCHES, *broken)
                inspector.watchers[name] = batch.revision + 1
                inspector.counts["batches watched"] += 1
                inspector.counts["events watched"] += len(batch.events)
                if self._rng.random() < leaves:
                    return

    def _skip(self, compacted: int) -> None:
        inspector, name = self._inspector, self._client.name
        if compacted <= inspector.watchers[name]:
            text = f"{name} was cancelled at revision {inspector.watchers[name]} by a compaction at {compacted}"
            inspector.broken(WATCHES, "watch", text)
        inspector.watchers[name] = compacted


def _happened(answer: TxnResult) -> bool:
    """Returns whether a swap succeeded, or a delete found its key."""
    return answer.succeeded and all(each.deleted for each in answer.responses if isinstance(each, DeleteResult))
