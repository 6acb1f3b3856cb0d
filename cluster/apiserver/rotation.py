"""Does for clients on the bus what a balancer does for those over HTTPS: it takes an unready apiserver out of rotation.

A client that knows several apiservers says so in each request. While this one is out of rotation, it refuses those
requests and ends those watches, and the client moves on. A client that knows only this apiserver is not concerned.
"""

import asyncio
from collections.abc import Awaitable, Callable

from cluster.base.errors import StatusError
from cluster.base.ticks import until_tick
from cluster.journal.decisions.failed_requests import FAILING
from cluster.journal.decisions.values import Decision, record
from cluster.world.host import Host

FALL, RISE = 3, 2
"""So many checks in a row take a server out of rotation, and put it back. These are haproxy's defaults."""
_SUBJECT = "readiness:apiserver"


class Rotation:
    def __init__(
        self, host: Host, check: Callable[[], Awaitable[bool]], pause: float, *, is_aligned: bool = False
    ) -> None:
        self._host = host
        self._check = check
        self._pause = pause
        self._is_aligned = is_aligned
        self._is_in = True
        self._has_clients = asyncio.Event()
        self._streams: dict[asyncio.Timeout, None] = {}

    def admit(self) -> None:
        """Raises ServiceUnavailable while this apiserver is out of rotation."""
        self._has_clients.set()
        if not self._is_in:
            raise self._refusal()

    async def serve_stream(self, run: Callable[[], Awaitable[None]]) -> None:
        """Runs a stream, and ends it with ServiceUnavailable when this apiserver is out of rotation."""
        self.admit()
        limit = asyncio.timeout(None)
        try:
            async with limit:
                self._streams[limit] = None
                await run()
        except TimeoutError:
            raise self._refusal() from None
        finally:
            self._streams.pop(limit, None)

    async def run(self) -> None:
        """Runs for ever."""
        await self._has_clients.wait()
        while True:
            await self._until_checks_in_a_row(FALL, passed=False)
            self._is_in = False
            self._host.mark("apiserver-out-of-rotation")
            record(self._host, Decision(_SUBJECT, "apiserver-unready", {"checks": FALL}, (FAILING,), waits=True))
            streams, self._streams = self._streams, {}
            for limit in streams:
                limit.reschedule(asyncio.get_running_loop().time())
            await self._until_checks_in_a_row(RISE, passed=True)
            self._is_in = True
            record(self._host, Decision(_SUBJECT, "apiserver-ready", {"checks": RISE}))

    async def _until_checks_in_a_row(self, count: int, *, passed: bool) -> None:
        # The checks with the other result change nothing, and so they are the routine.
        timer = self._host.routine.without_quorum() if passed else self._host.routine.with_quorum()
        seen = 0
        while seen < count:
            now = asyncio.get_running_loop().time()
            await timer.sleep(until_tick(now, self._pause) if self._is_aligned else self._pause)
            has_passed = await self._check()
            if has_passed:
                timer.note_success()
            seen = seen + 1 if has_passed == passed else 0

    def _refusal(self) -> StatusError:
        return StatusError("ServiceUnavailable", f"{self._host.name} is not ready, because it cannot use the store")
