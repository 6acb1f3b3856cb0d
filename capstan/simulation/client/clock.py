"""Puts the timers of some tasks on another clock, while all other tasks of their event loop keep real time.

Capstan sleeps and sets time limits through asyncio, in a loop that may be its user's own and of any class. So four
public methods of that loop are wrapped, for as long as a clock is in use there.
"""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import Context, ContextVar, copy_context
from typing import Any, Protocol

_WRAPPED = ("time", "call_at", "call_later", "call_soon")


class Timer:
    """What `call_at` returns, with the public methods of asyncio.TimerHandle."""

    def __init__(self, when: float, callback: Callable[..., object], args: tuple[Any, ...], context: Context) -> None:
        self.context = context
        self._when = when
        self._call: tuple[Callable[..., object], tuple[Any, ...]] | None = callback, args

    def when(self) -> float:
        return self._when

    def cancel(self) -> None:
        self._call = None

    def cancelled(self) -> bool:
        return self._call is None

    def run(self) -> None:
        if self._call is not None:
            self._call[0](*self._call[1])


class Clock(Protocol):
    def now(self) -> float: ...

    def add_timer(self, timer: Timer) -> None: ...

    def note_callback(self) -> None:
        """Is called whenever a task on this clock has become ready to run."""


_CLOCK: ContextVar[Clock | None] = ContextVar("clock", default=None)


def present_clock() -> Clock | None:
    return _CLOCK.get()


@contextmanager
def on_clock(clock: Clock | None) -> Iterator[None]:
    """Puts this block, and the tasks that it starts, on a clock. None is real time."""
    before = _CLOCK.get()
    _CLOCK.set(clock)
    try:
        yield
    finally:
        _CLOCK.set(before)


async def sleep_in_real_time(seconds: float) -> None:
    with on_clock(None):
        await asyncio.sleep(seconds)


class _Wrapper:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.users = 0
        self._real_time, self._real_call_at, self._real_call_later = loop.time, loop.call_at, loop.call_later
        self._real_call_soon = loop.call_soon

    def time(self) -> float:
        clock = _CLOCK.get()
        return self._real_time() if clock is None else clock.now()

    def call_at(self, when: float, callback: Callable[..., object], *args: Any, context: Context | None = None) -> Any:
        if (clock := _CLOCK.get()) is None:
            return self._real_call_at(when, callback, *args, context=context)
        timer = Timer(when, callback, args, context or copy_context())
        clock.add_timer(timer)
        return timer

    def call_later(
        self, delay: float, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> Any:
        if (clock := _CLOCK.get()) is None:
            return self._real_call_later(delay, callback, *args, context=context)
        return self.call_at(clock.now() + delay, callback, *args, context=context)

    def call_soon(self, callback: Callable[..., object], *args: Any, context: Context | None = None) -> Any:
        if (clock := _CLOCK.get() if context is None else context.get(_CLOCK)) is not None:
            clock.note_callback()
        return self._real_call_soon(callback, *args, context=context)


def wrap(loop: asyncio.AbstractEventLoop) -> Callable[[], None]:
    """Lets tasks of this loop use other clocks. Returns the function that ends this."""
    wrapper = getattr(loop.time, "__self__", None)
    if not isinstance(wrapper, _Wrapper):
        wrapper = _Wrapper(loop)
        vars(loop).update({name: getattr(wrapper, name) for name in _WRAPPED})
    wrapper.users += 1

    def unwrap() -> None:
        wrapper.users -= 1
        for name in () if wrapper.users else _WRAPPED:
            delattr(loop, name)

    return unwrap
