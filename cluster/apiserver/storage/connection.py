"""How long a request waits for a store that cannot serve it, and with which error it ends.

    a read                             504 after `store_read_timeout`
    a write that cannot be proposed    504 after `store_write_timeout`; the member is unreachable, or knows no leader
    a write that was proposed          500 after `store_proposal_timeout`, when the member gives up
    a write that cannot reach a leader 500 at a multiple of that timeout, since etcd's client has tried it so often

A request whose own time is shorter ends then, with 504. etcd's client repeats the first two, so they succeed if the
store returns in time.
"""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from math import floor, inf

from cluster.apiserver import errors
from cluster.apiserver.call import LEAST
from cluster.apiserver.storage.member_monitor import RECENT, MemberMonitor, MemberState
from cluster.apiserver.storage.slow_member import SlowMember
from cluster.base.errors import StatusError
from cluster.config.spec import Timing


class StoreConnection:
    """Sends requests to the store. Each `request` is called with the keyword `timeout`.

    `on_full` is called for the first write that the store refuses because of its quota, and `on_room` for the first
    that it takes after that."""

    def __init__(
        self,
        timing: Timing,
        monitor: MemberMonitor | None = None,
        on_full: Callable[[], None] | None = None,
        on_room: Callable[[], None] | None = None,
        slow_member: SlowMember | None = None,
    ) -> None:
        self._slow_member = slow_member
        self._on_full, self._on_room = on_full, on_room
        self._is_full = False
        self.timing = timing
        self.monitor = monitor
        self.answered_at = -inf
        """When a quorum has last answered, on the loop's clock."""
        self.is_slow = False
        """Whether the last request took longer than a health check may. Answers and changes then prove no health."""

    def has_just_answered(self) -> bool:
        return _now() - self.answered_at < RECENT

    def note_change(self) -> None:
        """The watch has delivered a change, to which a quorum has agreed."""
        if self.monitor is not None and self.monitor.note_change() and not self.is_slow:
            self.answered_at = _now()

    def _note_duration(self, began: float) -> None:
        seconds = _now() - began
        self.is_slow = seconds >= self.timing.store_health_timeout
        if seconds > self.timing.raft_heartbeat and self.monitor is not None:
            self.monitor.note_slow_answer()

    @property
    def has_slow_disk(self) -> bool:
        return self.monitor is not None and self.monitor.has_slow_disk

    def _note_answer(self, began: float) -> None:
        self._note_duration(began)
        if not self.is_slow:
            self.answered_at = _now()

    async def read[T](self, request: Callable[..., Awaitable[T]], timeout: float) -> T:
        began, timeout = _now(), min(timeout, self.timing.store_read_timeout)
        try:
            timeout = await self._wait_for_member(MemberState.HAS_LEADER, timeout)
            if self._slow_member is not None and self.has_slow_disk:
                request = partial(self._slow_member.read, request)
            answer = await request(timeout=timeout)
        except StatusError as error:
            if not _is_outage(error):
                raise
            self._note_duration(began)
            raise errors.store_failed("Timeout", error, definite=True) from None
        self._note_answer(began)
        return answer

    async def write[T](self, request: Callable[..., Awaitable[T]], timeout: float) -> T:
        """The error is definite only if the write certainly was not applied, whatever its status code."""
        timeout = min(timeout, self.timing.store_write_timeout)
        reason, end = "Timeout", -inf
        depositions = self._depositions()
        began, deadline = _now(), _now() + timeout
        try:
            timeout = await self._wait_for_member(MemberState.HEARS_LEADER, timeout)
            if self.monitor is not None and self.monitor.state is MemberState.HEARS_LEADER:
                given_up_at = self._end_of_attempt(began)
                if given_up_at < deadline:
                    reason, timeout = "InternalError", given_up_at - _now()
                timeout = await self._wait_for_member(MemberState.HAS_LEADER, timeout)
            # Without a required member it is not known whether the write is proposed, or still waits for a leader.
            if timeout > self.timing.store_proposal_timeout and self._has_required_member():
                reason, timeout = "InternalError", self.timing.store_proposal_timeout
            end = _now() + timeout
            if self._depositions() != depositions:
                # A paused leader appends the writes that have waited for it, before it learns of the new term.
                raise StatusError("ServiceUnavailable", "the write was lost with a deposed leader")
            if self._slow_member is not None and self.has_slow_disk:
                request = partial(self._slow_member.write, request)
            answer = await request(timeout=timeout)
        except StatusError as error:
            if error.reason == "NoSpace" and not self._is_full:
                self._note_room(is_full=True)
            if not _is_outage(error):
                raise
            if self._has_required_member():
                # A member does not learn that a proposal was lost with its leader, and waits for it to the end.
                await asyncio.sleep(max(0.0, end - _now()))
            self._note_duration(began)
            raise errors.store_failed(reason, error, definite=error.definite) from None
        self._note_answer(began)
        if self._is_full:
            self._note_room(is_full=False)
        return answer

    def _note_room(self, *, is_full: bool) -> None:
        self._is_full = is_full
        if callback := self._on_full if is_full else self._on_room:
            callback()

    def _depositions(self) -> int:
        return self.monitor.deposed_while_paused if self.monitor is not None else 0

    def _has_required_member(self) -> bool:
        return self.monitor is not None and bool(self.monitor.required)

    def _end_of_attempt(self, began: float) -> float:
        """Returns when the member gives up the present attempt of a write that has waited for it since `began`."""
        attempt = self.timing.store_proposal_timeout
        return began + attempt * (floor((_now() - began) / attempt) + 1)

    async def _wait_for_member(self, state: MemberState, timeout: float) -> float:
        """Returns what is left of `timeout` once the required member has reached `state`. Raises ServiceUnavailable."""
        monitor = self.monitor
        if monitor is None or monitor.is_at_least(state):
            return timeout
        deadline = _now() + timeout
        if await monitor.wait_for(state, deadline):
            return max(LEAST, deadline - _now())
        if monitor.state is MemberState.LEADERLESS:
            raise StatusError("ServiceUnavailable", f"{monitor.required} has no leader")
        if monitor.state is MemberState.HEARS_LEADER:
            raise StatusError("ServiceUnavailable", f"{monitor.required} cannot reach its leader")
        raise StatusError("ServiceUnavailable", f"{monitor.required} does not answer")


def _is_outage(error: StatusError) -> bool:
    return error.retry or error.reason in ("Timeout", "Dropped")


def _now() -> float:
    return asyncio.get_running_loop().time()
