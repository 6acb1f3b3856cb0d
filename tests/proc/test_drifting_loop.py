"""The event loop with a clock that drifts, compared with true time."""

import asyncio
import time

import pytest

from cluster.proc.drifting_loop import DriftingLoop, run

pytestmark = pytest.mark.proc


def test_the_loops_time_is_true_time_scaled_and_never_jumps() -> None:
    loop = DriftingLoop()

    async def body() -> None:
        for rate in (1.0, 4.0, 0.5):
            before = loop.time()
            loop.set_rate(rate)
            first, own, second = time.monotonic(), loop.time(), time.monotonic()
            assert own >= before
            await asyncio.sleep(0.2)
            third, shown, last = time.monotonic(), loop.time() - own, time.monotonic()
            assert shown >= 0.2  # by its own clock it has waited long enough
            assert last - first >= 0.2 / rate - 0.001  # and no less than that is
            assert (third - second) * rate - 0.001 <= shown <= (last - first) * rate + 0.001

    run(body(), loop)


@pytest.mark.fast
def test_a_change_of_the_rate_applies_to_running_timers() -> None:
    loop = DriftingLoop()
    came: list[float] = []

    async def body() -> None:
        done = asyncio.Event()
        start = loop.time()

        def ring() -> None:
            came.append(loop.time() - start)
            done.set()

        loop.call_later(100.0, ring)
        loop.set_rate(1000.0)
        async with asyncio.timeout(60_000.0):
            await done.wait()

    began = time.monotonic()
    run(body(), loop)
    assert came[0] >= 100.0
    assert time.monotonic() - began < 50.0
