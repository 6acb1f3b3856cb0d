"""The client for administration: membership changes, leadership transfer, backups.

    admin = AdminClient(rpc, store.router)
    await admin.join("store-3", within=30.0)        its process runs already: learner, caught up, voter

A membership change without an answer may have happened: the client looks at the members, and tries again if it has not.
A leader lists a change as soon as it is in its log, so the client also waits until that leader has committed it.
Processes and files are the caller's part (capstan/cli/store).
"""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from typing import Any, NamedTuple

from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.world.host import Address
from store.backup import BackupHead
from store.client.router import Router

TIMEOUT = 5.0
ATTEMPT = 1.0
"""Seconds for one attempt to change the members."""
PAUSE = 0.1
"""Seconds between two attempts, or two checks whether a learner has caught up."""
MAX_PROMOTION_LAG = 1000
"""Entries that a learner may lag when it is promoted. Raft's own limit, a tenth of the log, grows with the log."""


class MemberInfo(NamedTuple):
    """One member as the leader sees it. `role`: voter, learner, or leaving. `match`: it has the log up to this index.
    `silent`: seconds since it answered. `arrived`: bytes of a snapshot that is being sent to it."""

    name: Address
    role: str
    disk_id: int
    match: int
    silent: float
    arrived: int


class Membership(NamedTuple):
    """`term`: in which `leader` leads. `last`: index of its last entry."""

    leader: Address
    term: int
    last: int
    members: tuple[MemberInfo, ...]

    def role(self, name: Address) -> str:
        """ "" if it is no member."""
        return next((member.role for member in self.members if member.name == name), "")

    @property
    def voters(self) -> tuple[Address, ...]:
        return tuple(member.name for member in self.members if member.role == "voter")


class AdminClient:
    def __init__(self, rpc: Rpc, router: Router, *, timeout: float = TIMEOUT) -> None:
        self.timeout = timeout
        self._rpc = rpc
        self._router = router

    # ── membership ───────────────────────────────────────────────────────────────────────────────────────────

    async def members(self, *, timeout: float | None = None) -> Membership:
        """As the leader sees them. StatusError NoQuorum or Timeout when there is none."""
        return (await self._members_and_commit(self.timeout if timeout is None else timeout))[0]

    async def _members_and_commit(self, within: float) -> tuple[Membership, int]:
        answer = await self._router.call_leader("store.member.list", [], within, write=False)
        leader, term, commit, last, rows = answer
        now = Membership(leader, term, last, tuple(MemberInfo(*row) for row in rows))
        self._router.set_members(now.voters, commit)
        return now, commit

    async def add(self, name: Address) -> None:
        """As a learner: it gets the log and has no vote. StatusError AlreadyExists."""
        await self._change("store.member.add", [name], lambda now: bool(now.role(name)))

    async def promote(self, name: Address) -> None:
        """A learner that has caught up becomes a voter. StatusError NotFound, or Conflict: it lags, or too few of the
        new voters would answer."""
        await self._change("store.member.promote", [name], lambda now: now.role(name) == "voter")

    async def remove(self, name: Address) -> None:
        """Any member, even the leader or one that is down. StatusError NotFound, or Conflict: too few voters that
        answer would be left."""
        await self._change("store.member.remove", [name], lambda now: not now.role(name))

    async def replace(self, old: Address, new: Address) -> None:
        """A learner that has caught up takes the place of a voter, in one step. StatusError as for `promote` and
        `remove`."""
        await self._change(
            "store.member.replace", [old, new], lambda now: now.role(new) == "voter" and not now.role(old)
        )

    async def join(self, name: Address, *, within: float, instead_of: Address = "") -> None:
        """Add `name` (unless it is a learner already), wait until it has caught up, and make it a voter, in the place
        of `instead_of` if that is given. StatusError Timeout, definite, when it has not caught up `within` seconds:
        it stays a learner then."""
        loop = asyncio.get_running_loop()
        end = loop.time() + within
        if not (await self.members()).role(name):
            await self.add(name)
        while True:
            now = await self.members()
            match = next((member.match for member in now.members if member.name == name), 0)
            refusal = f"it has {match} of {now.last} entries"
            if 0 < now.last - match <= MAX_PROMOTION_LAG or match == now.last:
                try:
                    if instead_of:
                        return await self.replace(instead_of, name)
                    return await self.promote(name)
                except StatusError as error:
                    if error.reason != "Conflict" or "match" not in error.details:
                        raise
                    refusal = error.message
            if loop.time() >= end:
                text = f"{name} is a learner and has not caught up within {within:g} s: {refusal}; "
                text += f"`store member promote {name}` when it has, or `store member remove {name}`"
                raise StatusError("Timeout", text, definite=True)
            await asyncio.sleep(PAUSE)

    async def _change(self, kind: str, body: list[str], done: Callable[[Membership], bool]) -> None:
        loop = asyncio.get_running_loop()
        end = loop.time() + self.timeout
        doubt = False
        while True:
            try:
                now = await self.members()
                if doubt and done(now):
                    if await self._is_committed(now, end):
                        return
                    continue
                await self._rpc.call(now.leader, kind, [now.term, *body], timeout=ATTEMPT)
                return await self._refresh_router()
            except StatusError as error:
                doubt = doubt or not error.definite
                if (error.definite and not error.retry) or loop.time() >= end:
                    if not doubt:
                        raise
                    return await self._settle(error, done)
            await asyncio.sleep(PAUSE)

    async def _settle(self, error: StatusError, done: Callable[[Membership], bool]) -> None:
        """Returns if an attempt without an answer has succeeded, and else raises the error as an indefinite one."""
        with suppress(StatusError):
            now = await self.members(timeout=ATTEMPT)
            if done(now) and await self._is_committed(now, asyncio.get_running_loop().time() + ATTEMPT):
                return
        raise StatusError(error.reason, error.message, error.details, definite=False)

    async def _is_committed(self, seen: Membership, end: float) -> bool:
        """Waits until the leader has committed the log that it had then. Returns False if another one leads, which may
        have dropped the change. Raises an indefinite Timeout at `end`."""
        while True:
            now, commit = await self._members_and_commit(self.timeout)
            if (now.leader, now.term) != (seen.leader, seen.term):
                return False
            if commit >= seen.last:
                return True
            if asyncio.get_running_loop().time() >= end:
                text = f"{now.leader} has not committed the change of the members; see `store member list` later"
                raise StatusError("Timeout", text)
            await asyncio.sleep(PAUSE)

    async def _refresh_router(self) -> None:
        """It should know the new members. The change is made even if no member answers now."""
        try:
            await self.members(timeout=ATTEMPT)
        except StatusError:
            return

    # ── leadership transfer ──────────────────────────────────────────────────────────────────────────────────

    async def move_leader(self, to: Address = "") -> Address:
        """To that voter, or else to the most up-to-date one; returns the new leader. StatusError NotFound, or Conflict:
        it does not answer, or has not taken over in time."""
        now = await self.members()
        before, body = now.leader, [now.term, to]
        try:
            leader: Address = await self._rpc.call(before, "store.move-leader", body, timeout=self.timeout)
        except StatusError as error:
            leader = (await self.members()).leader
            if error.definite or leader == before or to not in ("", leader):
                raise
        return leader

    # ── backups ──────────────────────────────────────────────────────────────────────────────────────────────

    async def open_backup(self, member: Address, revision: int, cluster: str) -> BackupDownload:
        """The member's state at that revision or later. StatusError FutureRevision if the member has not reached it in
        time, or TooManyRequests."""
        body = [revision, cluster]
        answer = await self._rpc.call(member, "store.backup.open", body, timeout=self.timeout)
        number, index, term, newest, created = answer
        head = BackupHead(cluster, index, term, newest, created)
        return BackupDownload(self._rpc, member, number, head)


class BackupDownload:
    """A backup that a member keeps ready. `pages` reads the file's bytes in order (store/backup.py)."""

    def __init__(self, rpc: Rpc, member: Address, number: int, head: BackupHead) -> None:
        self.head = head
        self.member = member
        self._rpc = rpc
        self._number = number

    async def pages(self, timeout: float = TIMEOUT) -> AsyncIterator[bytes]:
        """StatusError Timeout when the member does not answer (three attempts for each page)."""
        page, last = 0, False
        while not last:
            data, last = await self._page(page, timeout)
            yield data
            page += 1

    async def _page(self, page: int, timeout: float) -> Any:
        for attempt in (1, 2, 3):
            try:
                return await self._rpc.call(self.member, "store.backup.read", [self._number, page], timeout=timeout / 3)
            except StatusError as error:
                if error.reason != "Timeout" or attempt == 3:
                    raise
        raise AssertionError("unreachable")
