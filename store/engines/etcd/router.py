"""Choose the member for each request, and retry when that is safe: reads until their deadline, writes rarely.

A write is retried only when certainly no attempt was applied. A write without an answer raises an indefinite Timeout,
or Dropped as soon as etcd is in a later term than when the write was sent: the new leader does not know proposals that
were on their way to the old one, and etcd does not tell the client.
"""

import asyncio
from dataclasses import dataclass

from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from store.engines.etcd.errors import RpcError, status_error
from store.engines.etcd.messages import STATUS, header_of, status_of
from store.engines.etcd.transport import Transport

READ_ATTEMPT = 0.25
"""Seconds after which a read goes to another member. Doubled each round."""
PAUSE, LONGEST_PAUSE = 0.01, 0.16
"""Seconds between two rounds over all members."""
BACKOFF = Backoff(PAUSE, LONGEST_PAUSE)
TERM_CHECK_S = 0.3
"""Seconds without an answer to a write after which the members' terms are checked, and the interval of these checks."""
FAILBACK_DELAY_S = 5.0
"""Seconds after leaving the preferred member until a read tries it again."""


@dataclass(slots=True)
class _PendingWrite:
    """A write without an answer. `before`: the last response before it was sent. `term`: etcd's term at that time, or 0
    until it is known."""

    timeout: asyncio.Timeout
    before: bytes
    term: int = 0
    later_term: int = 0
    """The later term that was found, which ends the waiting."""


def _clearer(earlier: StatusError | None, error: StatusError) -> StatusError:
    """That one member has no leader says more than that the next one cannot be reached."""
    unreachable = error.definite and error.reason in ("ServiceUnavailable", "Timeout")
    return earlier if unreachable and earlier is not None and earlier.reason == "NoQuorum" else error


class EtcdRouter:
    """`near`: the preferred member, as an index of `transport.endpoints`. It also serves serializable reads."""

    def __init__(self, transport: Transport, near: int) -> None:
        self.near = near
        self._current = near
        self._switched_at = 0.0
        """When the current member was chosen."""
        self._answer = b""
        """The last response to a write. Its header has the term."""
        self._unanswered: list[_PendingWrite] = []
        self._term_checker: asyncio.Task[None] | None = None
        self._transport = transport
        self._names = tuple(e.name for e in transport.endpoints)

    async def first(self, method: str, body: bytes, within: float) -> bytes:
        """Open a stream, return its first message and close it. For requests that may be repeated."""
        at = self._current
        try:
            async with asyncio.timeout(within):
                stream = await self._transport.duplex(at, method, body, within)
                try:
                    return await stream.next()
                finally:
                    stream.close()
        except TimeoutError:
            raise StatusError("Timeout", f"{self._names[at]}: no answer within {within:g} s", definite=True) from None
        except RpcError as failure:
            raise status_error(failure, self._names[at], write=False) from None

    async def ask(self, at: int, method: str, body: bytes, within: float, *, require_leader: bool = False) -> bytes:
        """Send a read to one member, without a retry."""
        try:
            return await self._transport.unary(at, method, body, within, require_leader=require_leader)
        except RpcError as failure:
            raise status_error(failure, self._names[at], write=False) from None

    async def read(self, method: str, body: bytes, within: float, serializable: bool) -> bytes:
        """Try the preferred member for a serializable read, else the current one; then the others."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + within
        at = self.near if serializable or self._failback_due(loop.time()) else self._current
        attempt, delays, tries = READ_ATTEMPT, BACKOFF.delays(), 0
        error: StatusError | None = None
        while True:
            left = deadline - loop.time()
            timeout = left if len(self._names) == 1 else min(left, attempt)
            try:
                answer = await self._transport.unary(at, method, body, timeout, require_leader=not serializable)
            except RpcError as failure:
                error = _clearer(error, status_error(failure, self._names[at], write=False))
            else:
                if not serializable and at != self._current:
                    self._current, self._switched_at = at, loop.time()
                return answer
            if not (error.retry or error.reason == "Timeout") or loop.time() >= deadline:
                raise error
            at = (at + 1) % len(self._names)
            tries += 1
            if tries % len(self._names) == 0:
                await self._pause(next(delays), deadline, error)
                attempt *= 2

    async def write(self, method: str, body: bytes, within: float) -> bytes:
        """Retry only after definite errors that a retry may solve."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + within
        delays, tries = BACKOFF.delays(), 0
        error: StatusError | None = None
        while True:
            at = self._current
            left = deadline - loop.time()
            try:
                return await self._attempt(at, method, body, left)
            except RpcError as failure:
                error = _clearer(error, status_error(failure, self._names[at], write=True))
            if self._current == at and (error.retry or not error.definite):
                self._current, self._switched_at = (at + 1) % len(self._names), loop.time()
            if not (error.definite and error.retry) or loop.time() >= deadline:
                raise error
            tries += 1
            if tries % len(self._names) == 0:
                await self._pause(next(delays), deadline, error)

    def _failback_due(self, now: float) -> bool:
        """Whether to try the preferred member again. True at most once per `FAILBACK_DELAY_S`."""
        if self._current == self.near or now - self._switched_at < FAILBACK_DELAY_S:
            return False
        self._switched_at = now
        return True

    async def _attempt(self, at: int, method: str, body: bytes, within: float) -> bytes:
        """Send a write once. Indefinite StatusError Dropped when etcd is in a later term and has not answered."""
        loop = asyncio.get_running_loop()
        write: _PendingWrite | None = None
        try:
            async with asyncio.timeout(None) as write_timeout:
                write = _PendingWrite(write_timeout, self._answer)
                timer = loop.call_later(TERM_CHECK_S, self._watch_term, write)
                try:
                    answer = await self._transport.unary(at, method, body, within, require_leader=True)
                finally:
                    timer.cancel()
                    if write in self._unanswered:
                        self._unanswered.remove(write)
        except TimeoutError:
            later_term = write.later_term if write else 0
            text = f"{self._names[at]} did not answer, and etcd is in term {later_term} now; it may have been applied"
            raise StatusError("Dropped", text) from None
        self._answer = answer
        return answer

    def _watch_term(self, write: _PendingWrite) -> None:
        write.term = header_of(write.before).term
        self._unanswered.append(write)
        if self._term_checker is None or self._term_checker.done():
            self._term_checker = asyncio.create_task(self._check_terms())

    async def _check_terms(self) -> None:
        """While writes have no answer: check whether a later leader was elected."""
        while self._unanswered:
            writes = list(self._unanswered)
            requests = [self._transport.unary(at, STATUS, b"", TERM_CHECK_S) for at in range(len(self._names))]
            answers = await asyncio.gather(*requests, return_exceptions=True)
            found = [status_of(answer) for answer in answers if isinstance(answer, bytes)]
            term = max((status.term for status in found if status.leader), default=0)
            for write in writes:
                write.term = write.term or term
                if term > write.term and write in self._unanswered:
                    write.later_term = term
                    self._unanswered.remove(write)
                    write.timeout.reschedule(asyncio.get_running_loop().time())
            await asyncio.sleep(TERM_CHECK_S)

    async def _pause(self, pause: float, deadline: float, error: StatusError) -> None:
        """Wait before the next round over all members. Raises `error` when the deadline comes first."""
        left = deadline - asyncio.get_running_loop().time()
        if left <= pause:
            raise error
        await asyncio.sleep(pause)
