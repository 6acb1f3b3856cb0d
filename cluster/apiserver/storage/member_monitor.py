"""Follows the state of the store's member that this apiserver watches.

Under kubeadm an apiserver knows only its own machine's member, which forwards requests to the leader. Our store's
client sends them to the leader itself. So a request first waits here until that member could have forwarded it.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from enum import IntEnum
from math import inf

from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.config.spec import Timing
from cluster.journal.decisions.failed_requests import FailedRequests
from cluster.world.host import Address, Host
from cluster.world.routine import RoutineTimer
from store.engines import Store

RECENT = 0.25
"""Seconds for which an answer of the store stands for its state. Less would cost more requests a second round trip."""
LEADERLESS_ELECTIONS = 3
"""etcd ends the watches that need a leader after so many election timeouts without one."""
RECONNECT_FACTOR, RECONNECT_JITTER = 1.6, 0.2


class MemberState(IntEnum):
    UNREACHABLE = 0
    LEADERLESS = 1
    HEARS_LEADER = 2
    """The member knows a leader, but what it forwards does not arrive there."""
    HAS_LEADER = 3


class MemberMonitor:
    """`own` is the member on this machine, or "" for an apiserver that may use all members."""

    def __init__(self, host: Host, store: Store, own: Address, timing: Timing, failures: FailedRequests) -> None:
        self._failures = failures
        self._store = store
        self._own = own
        self._timing = timing
        self._rng = host.rng
        self._with_quorum = host.routine.with_quorum()
        self._without_quorum = host.routine.without_quorum()
        self._loop = asyncio.get_running_loop()
        self._backoff = Backoff(timing.store_reconnect_start, timing.store_reconnect_max, RECONNECT_FACTOR)
        self.watched = own or store.members[0]
        self.state = MemberState.UNREACHABLE
        self.deposed_while_paused = 0
        """How often the member has fallen silent as the leader, and has come back without its leadership."""
        self.has_slow_disk = False
        """Whether the required member, or the only one, has said so at the last probe."""
        self.on_slow_disk: Callable[[], None] | None = None
        """Is called whenever `has_slow_disk` becomes true."""
        self._was_leader = False
        self._has_answered = False
        self._suspects_disk = False
        self._valid_until = -inf
        self._trusted_until = -inf
        self._change_due = -inf
        """The time by which a member that has a leader delivers its next change."""
        self._leaderless_since = inf
        self._refusals = 0
        self._redial_at = -inf
        self._timer: asyncio.TimerHandle | None = None
        self._wanted = asyncio.Event()
        self._probed = asyncio.Event()

    @property
    def required(self) -> Address:
        """Returns the member without which this apiserver cannot serve. There is none once that member is removed.
        Nor does a store of one member need this detour, since every request goes to that member anyway."""
        members = self._store.members
        return self._own if len(members) > 1 and self._own in members else ""

    def serving_member(self) -> Address:
        """Returns the member that `has_slow_disk` is about."""
        return self.required or self._store.members[0]

    def is_at_least(self, state: MemberState) -> bool:
        if not self.required:
            return True
        is_known = self._loop.time() < self._valid_until or self._skipping_timer() is not None
        return self.state >= state and is_known

    def _skipping_timer(self) -> RoutineTimer | None:
        """Returns the timer that skips the probes, if there is one. Further probes would then change nothing."""
        if self.state is MemberState.HAS_LEADER:
            return self._with_quorum if self._with_quorum.is_skipping() else None
        if not self.required or not self._without_quorum.is_skipping():
            return None
        # The watch cache gives up only after `on_no_leader` has been called for `store_watch_retry`.
        reported_after = (LEADERLESS_ELECTIONS + 2) * self._timing.raft_election + self._timing.store_watch_retry
        return self._without_quorum if self._loop.time() - self._leaderless_since > reported_after else None

    async def wait_for(self, state: MemberState, deadline: float | None) -> bool:
        """Returns whether the required member has reached `state` by `deadline`."""
        try:
            async with asyncio.timeout_at(deadline):
                while not self.is_at_least(state):
                    if self.state is MemberState.HAS_LEADER:  # otherwise it is probed often enough
                        self._wanted.set()
                    await self._probed.wait()
                    if self.state >= state:
                        break  # however old that is by now, or a busy loop would never get past this
        except TimeoutError:
            return False
        return True

    def invalidate(self) -> None:
        """Makes the next request wait for a new probe."""
        self._valid_until = self._trusted_until = self._change_due = -inf
        self._wanted.set()

    def note_slow_answer(self) -> None:
        """A lone member is not probed until its disk is suspected."""
        if len(self._store.members) == 1 and not self.has_slow_disk:
            self._suspects_disk = True
            self._wanted.set()

    def note_change(self) -> bool:
        """The watched member has delivered a change, and so has a leader. Returns whether that stands for a probe."""
        if not self._timing.idle_store_probe or self.state is not MemberState.HAS_LEADER:
            return False
        now = self._loop.time()
        self._change_due = now + self._timing.leader_renew + self._timing.raft_heartbeat
        if not self.required or self._timer is None or now >= self._trusted_until:
            return True
        self._valid_until = self._change_due
        self._timer.cancel()
        self._timer = self._loop.call_at(min(self._valid_until, self._trusted_until), self._wanted.set)
        return True

    async def run(self, on_no_leader: Callable[[], None]) -> None:
        """Runs for ever, and calls `on_no_leader` again and again while etcd would end or refuse a watch."""
        timing = self._timing
        while True:
            pause = timing.store_watch_retry  # a lone member leads, but others may join it
            if len(self._store.members) > 1:
                await self._probe()
                is_awaited = self.required and self.state is not MemberState.HAS_LEADER
                until_change = self._change_due - self._loop.time()
                pause = timing.raft_heartbeat if is_awaited else max(timing.raft_election, until_change)
                if self._loop.time() - self._leaderless_since >= LEADERLESS_ELECTIONS * timing.raft_election:
                    on_no_leader()
            else:
                self.state = MemberState.HAS_LEADER
                if self._suspects_disk or self.has_slow_disk:
                    await self._ask_about_disk()
                    pause = timing.raft_election
            self._wanted.clear()
            self._probed.set()
            self._probed.clear()
            await self._wait_until_wanted(pause)

    async def _wait_until_wanted(self, pause: float) -> None:
        if timer := self._skipping_timer():
            timer.call_later(pause, self._wanted.set)
            await self._wanted.wait()
            return
        self._timer = self._loop.call_later(pause, self._wanted.set)
        await self._wanted.wait()
        self._timer.cancel()
        self._timer = None

    async def _ask_about_disk(self) -> None:
        try:
            status = await self._store.status(self.serving_member(), timeout=self._timing.store_health_timeout)
        except StatusError:
            self.has_slow_disk = False
        else:
            self._note_disk(is_slow=status.has_slow_disk)
        self._suspects_disk = False

    def _note_disk(self, *, is_slow: bool) -> None:
        was_slow, self.has_slow_disk = self.has_slow_disk, is_slow
        if is_slow and not was_slow and self.on_slow_disk is not None:
            self.on_slow_disk()

    async def _probe(self) -> None:
        before, asked = self.state, self._loop.time()
        self.state = await self._ask()
        now = self._loop.time()
        if self.required:
            self._note_state(before, now - asked)
        self._valid_until = max(now + RECENT, self._change_due)
        self._trusted_until = now + self._timing.idle_store_probe
        self._leaderless_since = min(self._leaderless_since, now) if self.state is MemberState.LEADERLESS else inf

    def _note_state(self, before: MemberState, seconds: float) -> None:
        if self.state is MemberState.UNREACHABLE:
            self._failures.failed(self.required, "silent", "store.", seconds)
        elif self.state is not MemberState.HAS_LEADER:
            self._failures.failed(self.required, "leaderless", "store.", seconds)
        elif before is not MemberState.HAS_LEADER:
            self._failures.served(self.required)

    async def _ask(self) -> MemberState:
        if self._loop.time() < self._redial_at and self.required:
            return MemberState.UNREACHABLE
        member, timeout = self.required or self.watched, self._timing.store_health_timeout
        is_paused_leader = self._was_leader and self.state is MemberState.UNREACHABLE and not self._refusals
        try:
            status = await self._store.status(member, timeout=timeout)
            if is_paused_leader and status.role == "leader":  # it may not have read the others' messages yet
                await asyncio.sleep(self._timing.raft_heartbeat)
                status = await self._store.status(member, timeout=timeout)
        except StatusError as error:
            # A member that has never answered is only starting, together with this apiserver.
            if error.reason != "Timeout" and self._has_answered:
                self._refusals += 1
                jitter = self._rng.uniform(1 - RECONNECT_JITTER, 1 + RECONNECT_JITTER)
                self._redial_at = self._loop.time() + jitter * self._backoff.delay(self._refusals)
            return MemberState.UNREACHABLE
        if is_paused_leader and status.role != "leader":
            self.deposed_while_paused += 1
        self._was_leader = status.role == "leader"
        self._has_answered, self._refusals = True, 0
        self._note_disk(is_slow=status.has_slow_disk and bool(self.required))
        if status.awaits_retransmission:
            return MemberState.HEARS_LEADER
        needs_none = status.role == "replica"
        return MemberState.HAS_LEADER if status.leader or needs_none else MemberState.LEADERLESS

    async def follow_membership(self) -> None:
        """Runs for ever. Only the others can tell that a member which does not serve was removed, and the store's
        client takes the list of members from their status."""
        while self._own:
            await self._probed.wait()
            if self.required and self.state is not MemberState.HAS_LEADER:
                for member in self._store.members:
                    if member != self._own:
                        with suppress(StatusError):
                            await self._store.status(member, timeout=self._timing.raft_election)
                await asyncio.sleep(self._timing.raft_election)
