"""Administration as an rpc service: a member's status, membership changes, leadership transfer, and backups.

The raft node decides which membership changes are valid. This service also refuses a change after which too few voters
would answer (etcd: --strict-reconfig-check).

    store.status          []                    a `MemberStatus` (store/client/router.py)
    store.log             []                    {last, commit, terms} of the log (store/server/trace.py)
    process.terminate     {}                    None, once it has tried to hand its leadership over
    store.member.list     []                    (leader, its term, commit, last index, rows of a `MemberInfo`:
                                                store/client/admin.py)
    store.member.add      [term, name]          [] once it is committed, as a learner
    store.member.promote  [term, name]          []
    store.member.remove   [term, name]          []
    store.member.replace  [term, voter, learner]  []
    store.move-leader     [term, name or ""]    the new leader
    store.backup.open     [revision, cluster]   (id, index, term, revision, created)
    store.backup.read     [id, page]            (bytes, is it the last one)

`term`: of the leader that the request is for (store/server/commands.py). The bus may repeat a request: the second copy
gets the answer of the first.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from typing import Any

from cluster.base.errors import StatusError
from cluster.bus.retransmission import Connections
from cluster.bus.rpc import Request, Responder, Rpc
from cluster.world.host import Host
from cluster.world.program_exit import TERMINATE
from store.backup import BackupHead, write_backup
from store.config import Config
from store.raft import confchange
from store.raft.messages import Configuration
from store.raft.node import ChangeRefusedError, FollowerStatus, Node, NotLeaderError, Role
from store.server.commands import ArraySchema, bad_request
from store.server.interface import RaftMember
from store.server.state_machine import StateMachine
from store.server.storage import Storage
from store.server.trace import term_starts
from store.slow_disk.delays import DiskDelays

REMEMBERED = 1000
"""The latest requests, by which second copies are recognized."""
POLL_INTERVAL = 0.01
"""Seconds between two checks whether a change is committed."""
PAGE_BYTES = 1 << 20
IDLE = 30.0
"""Seconds after which a backup is dropped if no page of it was read."""
MAX_BACKUPS = 4

_NOTHING = ArraySchema("a request", **{})
_NAME = ArraySchema("a request", term=int, name=str)
_NAMES = ArraySchema("store.member.replace", term=int, old=str, new=str)
_OPEN = ArraySchema("store.backup.open", revision=int, cluster=str)
_READ = ArraySchema("store.backup.read", id=int, page=int)


class AdminService:
    """Changes the members through the raft node, and then has the member look at it."""

    def __init__(
        self,
        host: Host,
        config: Config,
        member: RaftMember,
        node: Node,
        storage: Storage,
        connections: Connections | None = None,
        delays: DiskDelays | None = None,
    ) -> None:
        self._connections = connections
        self._delays = delays
        self._host = host
        self._config = config
        self._member = member
        self._node = node
        self._storage = storage
        self._loop = asyncio.get_running_loop()
        self._answers: dict[tuple[str, int, int, int], asyncio.Task[Any]] = {}
        self._backups: dict[int, BackupSession] = {}
        self._backup_number = 0
        self._is_terminating = False

    def register(self, rpc: Rpc) -> None:
        rpc.serve_fast("store.status", self.status)
        rpc.serve_fast("store.log", self._log_outline)
        for kind, work in (
            (TERMINATE, self._terminate),
            ("store.member.list", self.list_members),
            ("store.member.add", self.add),
            ("store.member.promote", self.promote),
            ("store.member.remove", self.remove),
            ("store.member.replace", self.replace),
            ("store.move-leader", self.move_leader),
            ("store.backup.open", self.open_backup),
            ("store.backup.read", self.read_backup),
        ):
            rpc.serve(kind, self._once(work))

    def _once(self, work: Callable[[Request], Awaitable[Any]]) -> Callable[[Request], Awaitable[Any]]:
        async def handler(request: Request) -> Any:
            key, answers = (request.src, request.boot, request.id, request.place), self._answers
            task = answers.get(key)
            if task is None:
                task = answers[key] = asyncio.ensure_future(work(request))
                if len(answers) > REMEMBERED:
                    del answers[next(iter(answers))]
            return await asyncio.shield(task)

        return handler

    # ── status ───────────────────────────────────────────────────────────────────────────────────────────────

    def status(self, request: Request, answer: Responder) -> None:
        if self._is_terminating:  # an apiserver uses its own member only while that answers
            raise StatusError("ServiceUnavailable", f"{self._host.name} is shutting down")
        machine, storage = self._member.machine, self._storage
        status, space, snapshot = self._node.status(), machine.space, storage.snapshots.newest
        # Digests cover the sizes of messages, so the last two fields are left out where they cannot be true.
        stall = [] if self._connections is None else [self._connections.awaits_retransmission(status.leader)]
        if self._delays is not None and self._delays.is_slow:
            stall = [any(stall), True]
        answer.ok(
            (
                status.id,
                str(status.role),
                status.term,
                status.leader,
                status.commit,
                status.applied,
                space.revision,
                space.compacted,
                status.configuration.voters,
                status.configuration.learners,
                status.last,
                storage.disk_id,
                space.size,
                machine.quota,
                machine.alarms,
                snapshot.index if snapshot is not None else 0,
                storage.snapshots.size(snapshot) if snapshot is not None else 0,
                storage.log.total,
                storage.log.count,
                *stall,
            )
        )

    def _log_outline(self, request: Request, answer: Responder) -> None:
        status = self._node.status()
        answer.ok({"last": status.last, "commit": status.commit, "terms": term_starts(self._node)})

    async def list_members(self, request: Request) -> Any:
        """As the leader sees them. `role`: voter, learner, or leaving (until a joint configuration is left)."""
        _NOTHING.check(request.body)
        self._member.term_guard.require_leader()
        status, now = self._node.status(), self._loop.time()
        followers = {follower.id: follower for follower in status.followers}
        configuration = status.configuration
        rows = []
        for name in configuration.members:
            role = "voter" if name in configuration.voters else "learner"
            if name in configuration.outgoing and name not in configuration.voters:
                role = "leaving"
            follower = followers.get(name)
            if follower is None:
                rows.append((name, role, configuration.disk_id_of(name), status.last, 0.0, 0))
            else:
                silent = max(0.0, now - follower.last_contact)
                rows.append((name, role, configuration.disk_id_of(name), follower.match, silent, follower.arrived))
        return (status.id, status.term, status.commit, status.last, rows)

    # ── membership ───────────────────────────────────────────────────────────────────────────────────────────

    async def add(self, request: Request) -> Any:
        name = self._new_name(request)
        return await self._change(lambda now: confchange.with_learner(now, name))

    async def promote(self, request: Request) -> Any:
        """Conflict with details.match and details.last: it has not caught up yet."""
        (name,) = self._member_names(request, _NAME)
        return await self._change(lambda now: confchange.with_learner_promoted(now, name), name)

    async def remove(self, request: Request) -> Any:
        (name,) = self._member_names(request, _NAME)
        return await self._change(lambda now: confchange.without_member(now, name))

    async def replace(self, request: Request) -> Any:
        """In one step, through a joint configuration. Conflict as for `promote`."""
        old, new = self._member_names(request, _NAMES)
        return await self._change(lambda now: confchange.with_voter_replaced(now, old, new), new)

    def _new_name(self, request: Request) -> str:
        _NAME.check(request.body)
        name: str = request.body[1]
        self._member.term_guard.check(request.body[0])
        if len(name.split()) != 1:
            raise bad_request(f"store.member.add: {name!r} is not a host's name")
        if name in self._node.status().configuration.members:
            raise StatusError("AlreadyExists", f"{name} is a member already")
        return name

    def _member_names(self, request: Request, shape: ArraySchema) -> list[str]:
        shape.check(request.body)
        self._member.term_guard.check(request.body[0])
        names: list[str] = request.body[1:]
        members = self._node.status().configuration.members
        for name in names:
            if name not in members:
                raise StatusError("NotFound", f"{name} is no member, they are {', '.join(members)}")
        return names

    async def _change(self, target_of: Callable[[Configuration], Configuration], learner: str = "") -> Any:
        """Propose the change and wait until it is committed. StatusError ServiceUnavailable while another change is
        under way, Conflict when it is refused, Dropped (indefinite) when the leadership is lost before the outcome is
        known."""
        member, node = self._member, self._node
        status = node.status()
        settled = node.term_at(status.commit) == status.term
        if not settled or node.configuration_at(status.commit) != status.configuration or status.configuration.outgoing:
            raise StatusError("ServiceUnavailable", "another change of the members is not finished yet")
        try:
            target = target_of(status.configuration)
            self._check_majority(target)
            index = node.propose_configuration(target, self._loop.time())
        except NotLeaderError as error:
            raise member.term_guard.to_status_error(error) from None
        except ChangeRefusedError as refusal:
            match = next((f.match for f in status.followers if f.id == learner), 0)
            raise StatusError("Conflict", str(refusal), {"match": match, "last": status.last}) from None
        member.schedule_turn()
        await self._wait_committed(index, status.term)
        return []

    async def _wait_committed(self, index: int, term: int) -> None:
        node = self._node
        while True:
            status = node.status()
            if status.commit >= index and node.term_at(index) == term:
                if not node.configuration_at(status.commit).outgoing:
                    return
            elif status.term != term or status.role is not Role.LEADER:
                text = f"{status.id} lost its leadership; the members may or may not have been changed"
                raise StatusError("Dropped", text)
            await asyncio.sleep(POLL_INTERVAL)

    def _check_majority(self, target: Configuration) -> None:
        """A majority of the new voters must have answered this leader lately, or nothing could be committed any more,
        not even the next change. (A follower that has not answered since the election is not counted.)"""
        if not target.voters:
            raise StatusError("Conflict", "it is the last voter: a cluster without one has lost its data")
        if set(target.voters) == set(self._node.status().configuration.voters):
            return
        up = [name for name in target.voters if name in self._answering()]
        need = len(target.voters) // 2 + 1
        if len(up) < need:
            silent = ", ".join(name for name in target.voters if name not in up)
            raise StatusError(
                "Conflict",
                f"{len(target.voters)} voters would be left, {need} of them must answer and {len(up)} "
                f"{'does' if len(up) == 1 else 'do'}; {silent} must be started, or removed, first",
                {"voters": list(target.voters), "answering": up, "needed": need},
            )

    def _answering(self) -> list[str]:
        elected, now = self._member.role_changed_at, self._loop.time()

        def answers(follower: FollowerStatus) -> bool:
            return elected < follower.last_contact and now < follower.last_contact + self._config.election

        return [self._host.name, *(f.id for f in self._node.status().followers if answers(f))]

    # ── leadership transfer ──────────────────────────────────────────────────────────────────────────────────

    async def move_leader(self, request: Request) -> Any:
        """Conflict when the new leader cannot take over, or has not within an election timeout (Raft thesis 3.10): then
        this one goes on. Nothing can be written meanwhile."""
        _NAME.check(request.body)
        self._member.term_guard.check(request.body[0])
        return await self._hand_over(request.body[1])

    async def _terminate(self, request: Request) -> None:
        """As etcd does at SIGTERM, it first turns its clients away, and then hands over if it leads and can."""
        self._is_terminating = True
        if self._node.status().role is Role.LEADER:
            with suppress(StatusError):
                await self._hand_over("")

    async def _hand_over(self, to: str) -> str:
        """Without a name, the voter with the longest log takes over. Returns the new leader."""
        member, node = self._member, self._node
        status, answering = node.status(), self._answering()
        if to == status.id:
            return to
        if not to:
            best = sorted((f for f in status.followers if f.voter and f.id in answering), key=lambda f: -f.match)
            if not best:
                raise StatusError("Conflict", f"no other voter answers {status.id}")
            to = best[0].id
        if to not in status.configuration.voters:
            raise StatusError("NotFound", f"{to} is no voter, they are {', '.join(status.configuration.voters)}")
        if to not in answering:
            raise StatusError("Conflict", f"{to} does not answer {status.id}; start it first")
        try:
            node.transfer_leader(to, self._loop.time())
        except NotLeaderError as error:
            raise member.term_guard.to_status_error(error) from None
        except ChangeRefusedError as refusal:
            raise StatusError("Conflict", str(refusal)) from None
        member.schedule_turn()
        end = self._loop.time() + 2 * self._config.election
        while node.leader != to:
            await asyncio.sleep(POLL_INTERVAL)
            if self._loop.time() >= end:
                leads = f"{node.leader} leads" if node.leader else "there is no leader"
                raise StatusError("Conflict", f"{to} has not taken over in time; {leads}")
        return to

    # ── backups ──────────────────────────────────────────────────────────────────────────────────────────────

    async def open_backup(self, request: Request) -> Any:
        """The state as soon as it has that revision, which the client got from the leader."""
        _OPEN.check(request.body)
        revision, cluster = request.body
        machine, node = self._member.machine, self._node
        while machine.space.revision < revision:
            if 0 < request.deadline <= self._loop.time():
                raise StatusError("FutureRevision", f"{self._host.name} is not at revision {revision} yet")
            await asyncio.sleep(POLL_INTERVAL)
        if len(self._backups) >= MAX_BACKUPS:
            raise StatusError("TooManyRequests", f"{len(self._backups)} backups are being taken")
        index = node.status().applied
        term = node.term_at(index) or node.term
        head = BackupHead(cluster, index, term, machine.space.revision, self._host.clock.now())
        self._backup_number += 1
        number = self._backup_number
        self._backups[number] = BackupSession(head, machine, self._loop.time())
        self._loop.call_later(IDLE, self._drop_if_idle, number)
        return (number, head.index, head.term, head.revision, head.created)

    def _drop_if_idle(self, number: int) -> None:
        backup = self._backups.get(number)
        if backup is None:
            return
        wait = backup.used + IDLE - self._loop.time()
        if wait > 0:
            self._loop.call_later(wait, self._drop_if_idle, number)
        else:
            del self._backups[number]

    async def read_backup(self, request: Request) -> Any:
        """Pages from 0 on; the last one may be read again. NotFound: the backup was dropped, open another."""
        _READ.check(request.body)
        number, page = request.body
        backup = self._backups.get(number)
        if backup is None:
            raise StatusError(
                "NotFound", f"{self._host.name} has no backup {number} (any more); start the backup again"
            )
        backup.used = self._loop.time()
        return backup.read(page)


class BackupSession:
    """A backup that is being read. Its bytes are made page by page, while the member goes on."""

    def __init__(self, head: BackupHead, machine: StateMachine, now: float) -> None:
        self.used = now
        self._pieces: Iterator[bytes] = write_backup(head, machine.dump())
        self._page = -1
        self._last: tuple[bytes, bool] = (b"", False)

    def read(self, page: int) -> tuple[bytes, bool]:
        if page == self._page + 1 and not self._last[1]:
            self._page = page
            self._last = self._next()
        elif page != self._page:
            raise bad_request(f"page {page} of a backup was requested after page {self._page}")
        return self._last

    def _next(self) -> tuple[bytes, bool]:
        found, size = [], 0
        for piece in self._pieces:
            found.append(piece)
            size += len(piece)
            if size >= PAGE_BYTES:
                return b"".join(found), False
        return b"".join(found), True
