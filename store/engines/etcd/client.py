"""A client of a real etcd cluster with the interface of `StoreClient`.

Revisions are those of etcd. The members are called `etcd-0`, `etcd-1`, ... in the order of their URLs.
"""

import asyncio
from collections.abc import Sequence

from cluster.base.errors import StatusError
from cluster.config.spec import Etcd
from cluster.world.host import Address, Host
from store.client.client import Conflicts, LeaseInfo, MemberStatus
from store.engines.etcd import messages
from store.engines.etcd.router import EtcdRouter
from store.engines.etcd.transport import Transport
from store.engines.etcd.watch import EtcdWatch, WatchSpec
from store.mvcc.values import Compare, Delete, Op, Put, Range, RangeResult, TxnResult


class EtcdClient:
    """`prefer`: the member for serializable reads and watches, and the first choice for all else; a member on the
    host's own machine takes precedence. `timeout`: default for all calls, in seconds. UsageError in the simulator,
    which has no sockets, and for unusable certificate or password files."""

    def __init__(self, host: Host, config: Etcd, *, prefer: Address | None = None, timeout: float = 1.0) -> None:
        self.timeout = timeout
        self._transport = Transport(config, host.links)
        self.members: tuple[Address, ...] = tuple(e.name for e in self._transport.endpoints)
        machines = [e.machine for e in self._transport.endpoints]
        near = self.members.index(prefer) if prefer in self.members else 0
        self._router = EtcdRouter(self._transport, machines.index(host.machine) if host.machine in machines else near)
        self._watched = self._router.near
        self._ids: dict[int, Address] = {}
        """etcd's ids of members, as far as known, to their names."""

    def close(self) -> None:
        """Close all connections."""
        self._transport.close()

    # ── reading ──────────────────────────────────────────────────────────────────────────────────────────────

    async def range(
        self,
        key: bytes,
        end: bytes | None = None,
        *,
        revision: int = 0,
        limit: int = 0,
        read: str = "linearizable",
        keys_only: bool = False,
        count_only: bool = False,
        timeout: float | None = None,
        member: Address | None = None,
    ) -> RangeResult:
        """Like `StoreClient.range`. Further errors: Forbidden, Unauthorized."""
        query = Range(key, end, limit, keys_only, count_only, revision)
        return await self.read(query, read=read, timeout=timeout, member=member)

    async def read(
        self, query: Range, *, read: str = "linearizable", timeout: float | None = None, member: Address | None = None
    ) -> RangeResult:
        """Like `range`, with sorting and filters (see `Range`)."""
        serializable, within = read == "serializable", self._within(timeout)
        body = messages.range_request(query, serializable=serializable)
        try:
            if member is not None:
                answer = await self._router.ask(
                    self.members.index(member), messages.RANGE, body, within, require_leader=not serializable
                )
            else:
                answer = await self._router.read(messages.RANGE, body, within, serializable)
        except StatusError as error:
            if error.reason == "Compacted":
                error.details["compacted"] = await self._compacted(query.key, within)
            raise
        return messages.range_result(answer)

    async def revision(self, *, timeout: float | None = None) -> int:
        """The current revision, by a linearizable read."""
        found = await self.read(Range(b"\0", None, 1, False, True), timeout=timeout)
        return found.revision

    async def _compacted(self, key: bytes, within: float) -> int:
        """The oldest readable revision, or 0 if it cannot be determined. etcd names it only when a watch starts too
        early."""
        try:
            async with asyncio.timeout(within), self.watch(key, revision=1, progress=False) as batches:
                async for _ in batches:
                    pass
        except (TimeoutError, StatusError) as error:
            if isinstance(error, StatusError):
                return int(error.details.get("compacted", 0))
        return 0

    # ── writing ──────────────────────────────────────────────────────────────────────────────────────────────

    async def txn(
        self,
        compares: Sequence[Compare],
        success: Sequence[Op],
        failure: Sequence[Op] = (),
        *,
        timeout: float | None = None,
    ) -> TxnResult:
        """Like `StoreClient.txn`: apply `success` if every compare holds, else `failure`, at one revision."""
        body = messages.txn_request(compares, success, failure)
        if messages.writes(success) or messages.writes(failure):
            answer = await self._router.write(messages.TXN, body, self._within(timeout))
        else:
            answer = await self._router.read(messages.TXN, body, self._within(timeout), False)
        return messages.txn_result(answer)

    async def put(
        self, key: bytes, value: bytes, *, prev: bool = False, lease: int = 0, timeout: float | None = None
    ) -> TxnResult:
        """Like `txn`. StatusError NoSpace when the quota is exceeded, NotFound for an unknown lease."""
        return await self.txn((), (Put(key, value, prev, lease),), timeout=timeout)

    async def delete(
        self, key: bytes, end: bytes | None = None, *, prev: bool = False, timeout: float | None = None
    ) -> TxnResult:
        return await self.txn((), (Delete(key, end, prev),), timeout=timeout)

    async def compact(self, revision: int, *, timeout: float | None = None) -> None:
        """Remove versions that were overwritten before `revision`. StatusError Compacted if it is compacted already."""
        await self._router.write(messages.COMPACT, messages.compact_request(revision), self._within(timeout))

    async def alarm(self, action: str = "list", *, timeout: float | None = None) -> tuple[str, ...]:
        """List the active alarms, or raise or clear NOSPACE first. etcd raises it again with the next write if the
        quota is still exceeded (etcd: alarm disarm)."""
        within = self._within(timeout)
        active, answering = messages.alarms_of(await self._router.read(messages.ALARM, b"", within, False))
        if action == "raise":
            await self._router.write(messages.ALARM, messages.alarm_request(True, answering), within)
        elif action == "clear":
            for member in [member for member, name in active if name == "NOSPACE"]:
                await self._router.write(messages.ALARM, messages.alarm_request(False, member), within)
        elif action == "list":
            return tuple(dict.fromkeys(name for _, name in active))
        else:
            raise StatusError("BadRequest", f"alarm action {action!r}: one of list, raise, clear")
        return await self.alarm(timeout=timeout)

    # ── leases ───────────────────────────────────────────────────────────────────────────────────────────────

    async def lease_grant(self, ttl: int, id: int = 0, *, timeout: float | None = None) -> LeaseInfo:
        """Grant a lease of `ttl` seconds, or of etcd's minimum. With `id` 0 etcd chooses the id. StatusError
        AlreadyExists."""
        answer = await self._router.write(messages.GRANT, messages.grant_request(ttl, id), self._within(timeout))
        found, granted, _, _ = messages.lease_of(answer)
        return LeaseInfo(found, granted, granted)

    async def lease_revoke(self, id: int, *, timeout: float | None = None) -> int:
        """End the lease and delete its keys. Returns how many it had. StatusError NotFound."""
        count = len((await self.lease(id, keys=True, timeout=timeout)).keys)
        await self._router.write(messages.REVOKE, messages.id_request(id), self._within(timeout))
        return count

    async def lease_keepalive(self, id: int, *, timeout: float | None = None) -> int:
        """Renew the lease, and return its TTL in seconds. StatusError NotFound if it has expired."""
        answer = await self._router.first(messages.KEEP_ALIVE, messages.id_request(id), self._within(timeout))
        _, left, _, _ = messages.lease_of(answer)
        if left <= 0:
            raise StatusError("NotFound", f"no lease {id}")
        return left

    async def lease(self, id: int, *, keys: bool = False, timeout: float | None = None) -> LeaseInfo:
        """A lease, with its keys if `keys`. StatusError NotFound."""
        body = messages.id_request(id, keys=keys)
        answer = await self._router.read(messages.TIME_TO_LIVE, body, self._within(timeout), False)
        _, left, granted, attached = messages.lease_of(answer)
        if left < 0:
            raise StatusError("NotFound", f"no lease {id}")
        return LeaseInfo(id, granted, left, attached)

    async def leases(self, *, timeout: float | None = None) -> tuple[tuple[int, int], ...]:
        """(id, granted TTL) of all leases. etcd lists only ids, so each lease is requested; those that expire meanwhile
        are left out."""
        answer = await self._router.read(messages.LEASES, b"", self._within(timeout), False)
        ids = messages.leases_of(answer)
        found = await asyncio.gather(*(self.lease(id, timeout=timeout) for id in ids), return_exceptions=True)
        rows: list[tuple[int, int]] = []
        for lease in found:
            if isinstance(lease, LeaseInfo):
                rows.append((lease.id, lease.granted))
            elif not isinstance(lease, StatusError) or lease.reason != "NotFound":
                raise lease
        return tuple(rows)

    # ── watching ─────────────────────────────────────────────────────────────────────────────────────────────

    def watch(
        self,
        key: bytes,
        end: bytes | None = None,
        *,
        revision: int = 0,
        prev: bool = False,
        progress: bool = True,
        filters: Sequence[str] = (),
        member: Address | None = None,
    ) -> EtcdWatch:
        """Like `StoreClient.watch`: all events from `revision` on (0: from the next one), in order. When the member has
        no leader any more, the watch ends with StreamBroken."""
        at = self._watched if member is None else self.members.index(member)
        if not set(filters) <= {"noput", "nodelete"}:
            raise ValueError(f"unknown filters {filters!r}")
        spec = WatchSpec(key, end, revision, prev, progress, tuple(filters))
        watch = EtcdWatch(self._transport, at, spec, self.timeout)
        if member is None:
            watch.on_broken = self._watch_next_member
        return watch

    def _watch_next_member(self, member: Address) -> None:
        """Send the next watch to another member than this one."""
        if self.members[self._watched] == member:
            self._watched = (self._watched + 1) % len(self.members)

    # ── single members ───────────────────────────────────────────────────────────────────────────────────────

    async def status(self, member: Address, *, timeout: float | None = None) -> MemberStatus:
        """The state of one member. `leader`: its name, or etcd's id in hexadecimal if the member is not among the URLs.
        `compacted` is always 0, because etcd does not report it."""
        within = self._within(timeout)
        found = await self._status(member, within)
        if found.leader and found.leader not in self._ids:
            others = [name for name in self.members if name not in self._ids.values()]
            await asyncio.gather(*(self._status(name, within) for name in others), return_exceptions=True)
        leader = self._ids.get(found.leader, f"{found.leader:x}") if found.leader else ""
        role = "leader" if found.leader == found.member else "learner" if found.learner else "follower"
        if not found.leader:
            role = "candidate"
        return MemberStatus(
            name=member,
            role=role,
            term=found.term,
            leader=leader,
            commit=found.committed,
            applied=found.applied,
            revision=found.revision,
            compacted=0,
            members=self.members,
            size=found.size,
        )

    async def _status(self, member: Address, within: float) -> messages.StatusResponse:
        answer = await self._router.ask(self.members.index(member), messages.STATUS, b"", within)
        found = messages.status_of(answer)
        self._ids[found.member] = member
        return found

    async def hash(self, member: Address, revision: int = 0, *, timeout: float | None = None) -> tuple[int, str]:
        """(revision, hash of all keys and versions at that revision). Equal on all members with the same compacted
        revision (etcd: HashKV)."""
        body = messages.compact_request(revision)  # HashKVRequest has the same single field
        at = self.members.index(member)
        answer = await self._router.ask(at, messages.HASH_KV, body, self._within(timeout))
        digest, newest, _ = messages.hash_of(answer)
        return revision or newest, f"{digest:08x}"

    async def conflicts(self, member: Address, limit: int = 0, *, timeout: float | None = None) -> Conflicts:
        """StatusError MethodNotAllowed: etcd has no conflicts."""
        raise StatusError("MethodNotAllowed", f"{member}: etcd has no conflicts")

    def _within(self, timeout: float | None) -> float:
        return self.timeout if timeout is None else timeout
