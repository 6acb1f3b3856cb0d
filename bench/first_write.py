"""How long a store takes no writes after a fault."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress

from bench.store_loaders import LoadError
from cluster.base.errors import StatusError

EVERY = 0.01
WITHIN = 20.0


async def first_write(write: Callable[[int], Awaitable[object]], since: float) -> float:
    """Milliseconds from `since` (monotonic) until one of the writes that are sent every 10 ms is acknowledged.
    LoadError if none is within 20 s. `write` gets their numbers, and raises StatusError when it fails."""
    acknowledged = asyncio.Event()

    async def attempt(number: int) -> None:
        try:
            await write(number)
        except StatusError:
            return  # another attempt is on its way
        acknowledged.set()

    attempts: list[asyncio.Task[None]] = []
    try:
        while not acknowledged.is_set():
            if time.monotonic() - since > WITHIN:
                raise LoadError(f"no write succeeded within {WITHIN:g} s of the kill")
            attempts.append(asyncio.create_task(attempt(len(attempts))))
            with suppress(TimeoutError):
                async with asyncio.timeout(EVERY):
                    await acknowledged.wait()
        return 1000 * (time.monotonic() - since)
    finally:
        for task in attempts:
            task.cancel()
        await asyncio.gather(*attempts, return_exceptions=True)
