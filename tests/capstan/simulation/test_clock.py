"""Some tasks of an event loop have their timers on another clock, and the others do not notice."""

import asyncio

import pytest
import uvloop

from capstan.simulation.client import clock


class Wound:
    """A clock that moves only when the test says so."""

    def __init__(self):
        self.time, self.timers, self.callbacks = 1000.0, [], 0

    def now(self):
        return self.time

    def add_timer(self, timer):
        self.timers.append(timer)

    def note_callback(self):
        self.callbacks += 1

    async def move_to(self, time):
        self.time = time
        for timer in [each for each in self.timers if each.when() <= time]:
            self.timers.remove(timer)
            timer.context.run(timer.run)
        await asyncio.sleep(0.001)


@pytest.mark.parametrize("new_loop", [asyncio.SelectorEventLoop, uvloop.new_event_loop])
def test_sleeps_and_time_limits_follow_the_clock_of_their_task(new_loop):
    wound, seen = Wound(), []

    async def on_the_clock():
        await asyncio.sleep(3600)
        seen.append(asyncio.get_running_loop().time())
        async with asyncio.timeout(5):
            await asyncio.Event().wait()

    async def main():
        loop = asyncio.get_running_loop()
        first, second = clock.wrap(loop), clock.wrap(loop)
        first()
        with clock.on_clock(wound):
            task = asyncio.create_task(on_the_clock())
        await wound.move_to(1000.0)
        await wound.move_to(4599.0)
        assert (seen, wound.callbacks) == ([], 1)
        await wound.move_to(4600.0)
        await wound.move_to(4605.0)
        assert seen == [4600.0]
        assert isinstance(task.exception(), TimeoutError)
        second()
        assert not {"time", "call_at", "call_later", "call_soon"} & set(vars(loop))

    with asyncio.Runner(loop_factory=new_loop) as runner:
        runner.run(main())
