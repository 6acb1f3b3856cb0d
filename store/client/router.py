"""Sends requests to the right member: to the leader, or to the preferred one; and retries them.

A read is tried again on other members until its deadline. Its attempts are short, so that it finds a new leader soon.
A leader may also be merely slow, so one attempt stays open at a member that has not answered in time.

A write is sent again only after a definite refusal that is
worth a retry (NotLeader, NoQuorum, TooManyRequests), or after Dropped if the leader confirms that it was not applied. A
write without an answer is never sent again: it raises Timeout, which is indefinite, when its time is over, or earlier
when another member turns out to lead.

A write names the term of the leader that it is sent to, and no other leader accepts it. A client that knows no leader
names term 0 and gets the present one from the refusal; so does a client whose leader is replaced.
"""

import asyncio
from collections.abc import Sequence
from math import inf
from typing import Any, NamedTuple

from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.journal.decisions.failed_requests import FailedRequests, symptom_of
from cluster.world.host import Address

READ_ATTEMPT = 0.25
"""Seconds after which a read is tried on another member."""
WRITE_SUSPECT_AFTER_S = 0.12
"""Seconds without an answer to a write after which the client asks the other members for the leader."""
PROBE = 0.05
"""Seconds to wait for their answers. Half of it is the pause before the next attempt."""
PAUSE = 0.01
"""Seconds between attempts while there is no leader; doubles up to `LONGEST_PAUSE`."""
LONGEST_PAUSE = 0.16
BACKOFF = Backoff(PAUSE, LONGEST_PAUSE)
MEMBER_REFRESH_INTERVAL_S = 1.0
"""While there are requests, the list of members is refreshed about every so many seconds."""


class MemberStatus(NamedTuple):
    """One member as it sees itself. `leader`: "" while it knows none. `compacted`: the oldest revision that can be
    read. With the engine `eventual` there is no leader, and every role is "replica"."""

    name: Address
    role: str
    term: int
    leader: Address
    commit: int
    applied: int
    revision: int
    compacted: int
    members: tuple[Address, ...]
    """The voters, as far as this member knows."""
    learners: tuple[Address, ...] = ()
    last: int = 0
    """Index of the log's last entry. This and the following fields are 0 if the engine does not have them."""
    disk_id: int = 0
    """Raft's id of the member's disk (store/raft/__init__.py)."""
    size: int = 0
    """Bytes of keys and values with their history."""
    quota: int = 0
    """What `size` may reach; 0: no limit."""
    alarms: tuple[str, ...] = ()
    snapshot: int = 0
    """Index of the newest snapshot."""
    snapshot_bytes: int = 0
    wal_bytes: int = 0
    wal_segments: int = 0
    awaits_retransmission: bool = False
    """Whether its own connection to the leader is still stalled after a cut."""
    has_slow_disk: bool = False
    """Whether its syncs take longer than a heartbeat. Only a member with the option `blocking_sync` says so."""


class Router:
    """The members as one client knows them. `prefer`: the first to try."""

    def __init__(self, rpc: Rpc, members: Sequence[Address], prefer: Address | None) -> None:
        self.members = tuple(members)
        self.watch_index = self._near = self.members.index(prefer) if prefer in self.members else 0
        self.forwarder: Address = ""
        """The member through which a client of etcd would write. That loses a write which it forwards to a leader that
        has just died, so such a write is not sent again here either."""
        self.failures = FailedRequests(rpc)
        self._prefer = prefer
        self._rpc = rpc
        self._loop = asyncio.get_running_loop()
        self._next = self._near
        self._refresh_at = self._loop.time() + MEMBER_REFRESH_INTERVAL_S
        self._refreshing: asyncio.Task[MemberStatus | None] | None = None
        self._commit = 0
        """Of the status that `members` is from. An older one is ignored: the commit index never goes back."""
        self._leader: Address = ""
        """"" while no leader is known, or it has not answered."""
        self._term = 0
        """Of the newest known leader."""
        self._writes: dict[asyncio.Future[Any], tuple[Address, float]] = {}
        """Writes without an answer, oldest first: (receiver, when it was sent)."""
        self._timer_set = False
        self._probing: asyncio.Task[None] | None = None

    async def status(self, member: Address, timeout: float) -> MemberStatus:
        answer = await self._rpc.call(member, "store.status", [], timeout=timeout)
        fields: list[Any] = [tuple(value) if type(value) is list else value for value in answer]
        found = MemberStatus(*fields)
        self.observe(found)
        return found

    async def log_outline(self, member: Address, timeout: float) -> dict[str, Any]:
        """Returns `last`, `commit` and `terms` of a Raft member's log, as in store/server/trace.py."""
        outline: dict[str, Any] = await self._rpc.call(member, "store.log", [], timeout=timeout)
        return outline

    def observe(self, found: MemberStatus) -> None:
        """Take over members and leader from a status. Not with the engine `eventual`: its revisions differ between
        replicas, so a client stays with those that it has."""
        if found.role == "replica":
            self._refresh_at = inf
        else:
            if found.leader and found.commit >= self._commit:  # such a status makes the next refresh needless
                self._refresh_at = max(self._refresh_at, self._loop.time() + MEMBER_REFRESH_INTERVAL_S)
            self.set_members(found.members, found.commit)
            if found.leader in self.members:
                self._observe_leader(found.leader, found.term)

    def _observe_leader(self, leader: Address, term: int) -> None:
        """Ignored if it is of an earlier term than the known one."""
        if term >= self._term:
            self._leader, self._term = leader, term

    def set_members(self, new: Sequence[Address], commit: int) -> None:
        """`commit`: the commit index of the member that `new` is from."""
        old = self.members
        if commit < self._commit or not new:
            return
        self._commit = commit
        if set(new) == set(old):
            return
        watched, following = old[self.watch_index], old[self._next]
        self.members = members = (*[name for name in old if name in new], *[name for name in new if name not in old])
        self._near = members.index(self._prefer) if self._prefer in members else 0
        self.watch_index = members.index(watched) if watched in members else self._near
        self._next = members.index(following) if following in members else self._near
        if self._leader not in members:
            self._leader = ""

    def _refresh_members(self, member: Address) -> None:
        """In the background: `status` takes over what the member answers."""
        self._refresh_at = max(self._refresh_at, self._loop.time() + MEMBER_REFRESH_INTERVAL_S)
        self._refreshing = self._loop.create_task(self._try_status(member))

    async def call_nearest(self, kind: str, body: Any, within: float) -> Any:
        """To the preferred member; if it does not answer, to the others in turn."""
        asked = [self.members[self._near]]
        began = self._loop.time()
        try:
            answer = await self._call_in_turn(kind, body, within, asked)
        except StatusError as error:
            for member in asked:
                self._note_failure(error, member, began, kind)
            raise
        if self.failures.is_failing:
            self.failures.served_locally(asked[-1], kind)
        return answer

    async def _call_in_turn(self, kind: str, body: Any, within: float, asked: list[Address]) -> Any:
        """Begins with the member in `asked`, and appends each further one."""
        try:
            return await self._rpc.call_batched(asked[0], kind, body, min(within, READ_ATTEMPT))
        except StatusError as error:
            if error.reason not in ("Timeout", "ServiceUnavailable") or within <= READ_ATTEMPT:
                raise
        deadline = self._loop.time() + within - READ_ATTEMPT
        for turn in range(1, len(self.members) + 1):
            left = deadline - self._loop.time()
            last = turn == len(self.members)  # the preferred one again, with all that is left
            name = self.members[(self._near + turn) % len(self.members)]
            asked.append(name)
            try:
                answer = await self._rpc.call_batched(name, kind, body, left if last else min(left, READ_ATTEMPT))
                if self._refresh_at < inf:
                    self._refresh_members(name)  # the preferred one may be no member any more
                return answer
            except StatusError as error:
                if error.reason not in ("Timeout", "ServiceUnavailable") or last or self._loop.time() >= deadline:
                    raise
        raise StatusError("Timeout", f"no member answered {kind} within {within:g} s")

    async def call_leader(self, kind: str, body: Any, within: float, *, write: bool) -> Any:
        """The first attempt is nearly always the only one. Requests of one turn of the loop travel in one message."""
        target = self._leader or self.members[self._next]
        began = self._loop.time()
        if began >= self._refresh_at and not self._rpc.host.routine.with_peer(target).is_skipping():
            self._refresh_members(target)
        state: RetryState | None = None
        try:
            if write:
                answer = await self._write(target, kind, body, within)
            else:
                answer = await self._rpc.call_batched(target, kind, body, min(within, READ_ATTEMPT))
        except StatusError as error:
            self._note_failure(error, target, began)
            if not self._should_retry(error, target, body, write):
                raise
            state = RetryState(within, began + within, error)
        if state is None:
            if self.failures.is_failing:
                self.failures.served(target)
            return answer
        # Compiled code that is abandoned while it waits in an `except` block leaves its exception in the thread.
        if state.failure.reason == "Timeout":
            state.silent = target
        if state.failure.reason == "Dropped":
            await self._ensure_not_applied(body, state)
        try:
            return await self._retry_until_deadline(kind, body, state, write)
        finally:
            state.end_long_attempt()

    async def _retry_until_deadline(self, kind: str, body: Any, state: RetryState, write: bool) -> Any:
        loop = self._loop
        delays = BACKOFF.delays()
        tries, term = 0, 0
        while True:
            if self._leader and self._term > term:
                term = self._term  # a leader that has not been tried
            else:
                tries += 1
                if tries % len(self.members) == 0:  # all were tried, or two members each name the other as leader
                    await asyncio.sleep(min(next(delays), max(0.0, state.deadline - loop.time())))
            left = state.deadline - loop.time()
            if left <= 0:
                raise state.final_error(kind)
            target = self._leader or self.members[self._next]
            try:
                if write:
                    answer = await self._write(target, kind, body, left)
                else:
                    answer = await self._read_again(target, kind, body, left, state)
                self.failures.served(target)
                return answer
            except StatusError as error:
                self._note_failure(error, target, state.deadline - left)
                if not self._should_retry(error, target, body, write):
                    raise
                state.record(error)
                if error.reason == "Dropped":
                    await self._ensure_not_applied(body, state)

    async def _read_again(self, target: Address, kind: str, body: Any, left: float, state: RetryState) -> Any:
        if target == state.silent and left > READ_ATTEMPT and state.long_attempt is None:
            state.long_attempt = self._rpc.call_batched(target, kind, body, left)
        try:
            return await self._rpc.call_batched(target, kind, body, min(left, READ_ATTEMPT))
        except StatusError as error:
            if error.reason != "Timeout":
                raise
            if target != state.silent:
                state.end_long_attempt()
                state.silent = target
            attempt = state.long_attempt
            if attempt is None or not attempt.done():
                raise
        state.long_attempt = None
        return attempt.result()

    def _note_failure(self, error: StatusError, target: Address, sent: float, kind: str = "store.") -> None:
        if error.reason == "NotLeader" and error.details.get("leader"):
            return  # this is how every client finds the leader
        if error.reason in ("Timeout", "ServiceUnavailable", "NotLeader", "NoQuorum"):
            self.failures.failed(target, symptom_of(error), kind, self._loop.time() - sent)

    def _should_retry(self, error: StatusError, target: Address, body: Any, write: bool) -> bool:
        """May the request be sent once more? Sets `_leader` or `_next` to the member to try."""
        if write and self._is_lost_by_forwarder(error, target):
            return False
        timed_out = error.reason == "Timeout"
        refused = (error.definite and error.retry) or error.reason == "Dropped"
        if not (refused or timed_out):
            return False
        self._choose_member(error, target, body, write)
        return refused or (timed_out and not write)

    def _is_lost_by_forwarder(self, error: StatusError, target: Address) -> bool:
        is_forwarded = self.forwarder in self.members and target != self.forwarder
        return is_forwarded and target == self._leader and error.reason == "ServiceUnavailable"

    def _choose_member(self, error: StatusError, target: Address, body: Any, write: bool) -> None:
        hint = error.details.get("leader")
        if type(hint) is str and hint and hint not in self.members and error.reason != "Timeout":
            self.members = (*self.members, hint)  # a new member
        if self._leader == target:
            self._leader = ""
        if hint in self.members:
            term = error.details.get("term", self._term)  # there is none during a transfer, or with the engine raftos
            if type(term) is int and (hint != target or (write and term != body[0])):
                self._observe_leader(hint, term)
        if not self._leader:
            at = self.members.index(target) if target in self.members else -1
            self._next = (at + 1) % len(self.members)

    async def _ensure_not_applied(self, body: Any, state: RetryState) -> None:
        """The leader has changed after a write was sent, or was restarted and has forgotten it. The present leader
        knows whether it was applied: if not, that is as good as a refusal. If it may have been, or there is no answer,
        raise the error."""
        error, left = state.failure, state.deadline - self._loop.time()
        try:
            happened = await self.call_leader("store.happened", [self._rpc.host.name, body[1]], left, write=False)
        except StatusError:
            raise error from None
        if happened is not False:
            self._rpc.host.mark("dropped-write-in-doubt")
            raise error
        self._rpc.host.mark("dropped-write-retried")
        state.record(StatusError("NotLeader", f"{error.message}; it has not", error.details))

    async def _write(self, target: Address, kind: str, body: Any, within: float) -> Any:
        """One attempt. Without an answer, `_check_writes` looks for another leader, after which no answer can come."""
        body[0] = term = self._term if target == self._leader else 0
        waiter = self._rpc.call_batched(target, kind, body, within)
        if not self._timer_set:
            self._set_timer(WRITE_SUSPECT_AFTER_S)
        self._writes[waiter] = (target, self._loop.time())
        try:
            answer = await waiter
        finally:
            del self._writes[waiter]
        self._observe_leader(target, term)
        return answer

    def _set_timer(self, wait: float) -> None:
        """There is one timer for all writes."""
        self._timer_set = True
        self._loop.call_later(wait, self._check_writes)

    def _check_writes(self) -> None:
        self._timer_set = False
        if not self._writes:
            return
        _, sent = next(iter(self._writes.values()))  # the oldest
        wait = sent + WRITE_SUSPECT_AFTER_S - self._loop.time()
        if wait > 0:
            self._set_timer(wait)
        elif self._probing is None or self._probing.done():
            self._probing = self._loop.create_task(self._probe())

    async def _probe(self) -> None:
        """While a member does not answer writes, ask the others for the leader; if it is another one, the writes time
        out."""
        while len(self.members) > 1:
            late = self._loop.time() - WRITE_SUSPECT_AFTER_S
            suspects = {waiter: target for waiter, (target, sent) in self._writes.items() if sent <= late}
            if not suspects:
                break
            silent = suspects.values()
            tasks = [asyncio.ensure_future(self._try_status(name)) for name in self.members if name not in silent]
            answers = [answer for task in tasks if (answer := await task) is not None]
            term = max((answer.term for answer in answers), default=0)
            leader = next((a.name for a in answers if a.role == "leader" and a.term == term), "")
            for waiter, target in suspects.items():
                if leader not in ("", target) and not waiter.done():
                    text = f"{target} has not answered a write, and {leader} leads now; it may have happened"
                    self._rpc.host.mark("write-abandoned")
                    waiter.set_exception(StatusError("Timeout", text, {"leader": leader}))
            await asyncio.sleep(PROBE / 2)
        if self._writes and not self._timer_set:
            self._set_timer(WRITE_SUSPECT_AFTER_S)

    async def _try_status(self, name: Address) -> MemberStatus | None:
        try:
            return await self.status(name, PROBE)
        except StatusError:
            return None

    def rotate_watch_member(self, member: Address) -> None:
        """The next watch goes to the member after this one."""
        if self.members[self.watch_index] == member:
            self.watch_index = (self.watch_index + 1) % len(self.members)
            if self._refresh_at < inf:
                self._refresh_members(self.members[self.watch_index])


class RetryState:
    """The deadline of a request, and the errors of its attempts. None of them had an effect, since a write without an
    answer is not tried again; so for the final error a refusal counts more than a timeout."""

    def __init__(self, within: float, deadline: float, error: StatusError) -> None:
        self.within = within
        self.deadline = deadline
        self.failure = error
        self._refusal: StatusError | None = None
        self.silent: Address = ""
        """The last member at which an attempt has timed out."""
        self.long_attempt: asyncio.Future[Any] | None = None
        """The attempt of a read that stays open at that member."""
        self.record(error)

    def end_long_attempt(self) -> None:
        attempt, self.long_attempt = self.long_attempt, None
        if attempt is not None and not attempt.cancel():
            attempt.exception()  # or asyncio would log that it was never retrieved

    def record(self, error: StatusError) -> None:
        self.failure = error
        if error.definite:
            self._refusal = error

    def final_error(self, kind: str) -> StatusError:
        if self._refusal is not None:
            text = f"{kind} was refused for {self.within:g} s: {self._refusal.message}"
            return StatusError("NoQuorum", text)
        return self.failure
