"""An asyncio event loop on virtual time in which every callback has an owner.

If no callback is ready, time jumps to the next timer; without any timer it raises `Deadlock`. Everything of asyncio
works (sleep, timeout, Queue, TaskGroup, create_task) but executors, threads and sockets.
"""

import asyncio
import gc
import sys
import warnings
from asyncio import _enter_task, _leave_task, events
from collections import deque
from collections.abc import Callable, Collection, Coroutine
from contextlib import suppress
from contextvars import Context, copy_context
from heapq import heapify, heappop, heappush
from math import inf, nextafter
from typing import Any, Final

from cluster.sim.owner import OWNER, Owner
from cluster.sim.task import SimTask

LIVELOCK = 2_000_000
"""Callbacks at one instant after which the run is stopped, because something never lets time pass."""

# Compiled code reads a constant directly, but looks up every other global name and every method when it needs them.
_Future: Final[Any] = asyncio.Future
_new_task: Final[Any] = asyncio.Task.__new__
_init_task: Final[Any] = asyncio.Task.__init__
_copy_context: Final = copy_context
_get_owner: Final = OWNER.get
_run_in: Final[Any] = Context.run
_push: Final[Any] = heappush


class Deadlock(Exception):
    """No callback is ready and no timer is set, but the scenario has not ended."""


class Livelock(Exception):
    """Callbacks go on at one instant without end."""


class SimHandle:
    """What call_soon and call_at return, with the public methods of asyncio.Handle and TimerHandle. The loop sets its
    attributes: there is one for each callback, and `__init__` would be a third of its cost."""

    __slots__ = ("due", "args", "callback", "context", "is_cancelled", "owner")

    due: float
    args: tuple[Any, ...]
    callback: Callable[..., Any]
    context: Context
    is_cancelled: bool
    owner: Owner | None

    def cancel(self) -> None:
        self.is_cancelled = True

    def cancelled(self) -> bool:
        return self.is_cancelled

    def when(self) -> float:
        return self.due


def _no_network(message: Any) -> None:
    raise RuntimeError(f"there is no network for {message!r}")


def _stop_none(names: Collection[str]) -> bool:
    return False


def _true_time(owner: Owner, local: float) -> float:
    """The true time at which the owner's clock reaches `local`."""
    when = (local - owner.offset) / owner.rate
    while owner.offset + when * owner.rate < local:
        when = nextafter(when, inf)
    return when


def _is_dead(owner: Owner | None) -> bool:
    return owner is not None and owner.dead


def _close_coroutine(task: SimTask) -> None:
    coroutine = task.get_coro()
    if coroutine is not None:  # since Python 3.12, a task that ended eagerly has none
        coroutine.close()


def _close(tasks: list[SimTask]) -> None:
    for task in tasks:
        with suppress(Exception, BaseExceptionGroup, asyncio.CancelledError):  # a `finally` may raise anything
            _close_coroutine(task)


def set_rate(loop: SimLoop, owner: Owner, rate: float) -> None:
    """The owner's clock goes on from where it is, `rate` times as fast, and so do its timers."""
    _set_clock(loop, owner, rate, owner.offset + loop.now * (owner.rate - rate))


def advance_clock(loop: SimLoop, owner: Owner, seconds: float) -> None:
    """Lets the owner's clock jump ahead. The timers that it passes are due at once."""
    loop.drifting = True
    _set_clock(loop, owner, owner.rate, owner.offset + seconds)


def timers_of(loop: SimLoop, owner: Owner) -> list[float]:
    """Returns the seconds on the owner's clock until each of its timers."""
    own = [item for _, _, item in loop.heap if type(item) is SimHandle and item.owner is owner]
    return [(handle.due - loop.now) * owner.rate for handle in own if not handle.is_cancelled]


def _set_clock(loop: SimLoop, owner: Owner, rate: float, offset: float) -> None:
    old_rate, old_offset = owner.rate, owner.offset
    owner.rate, owner.offset = rate, offset
    for at, (when, tie, handle) in enumerate(loop.heap):
        if type(handle) is SimHandle and handle.owner is owner:
            when = max(loop.now, _true_time(owner, old_offset + when * old_rate))
            handle.due = when
            loop.heap[at] = (when, tie, handle)
    heapify(loop.heap)


class SimLoop(asyncio.AbstractEventLoop):
    def __init__(self) -> None:
        self.now = 0.0
        self.ready: deque[SimHandle] = deque()
        self._make_ready: Callable[[SimHandle], None] = self.ready.append
        self.heap: list[tuple[float, int, Any]] = []
        """Time, order, and a handle or a message."""
        self.tie = 0
        """The order of the last item that went into the heap."""
        self.carry: Callable[[Any], None] = _no_network
        """Takes every message that was posted, at its time."""
        self.stop_spinning: Callable[[Collection[str]], bool] = _stop_none
        """Gets the names of the hosts that keep time from passing. If it has stopped any, there is no Livelock."""
        self.drifting = False
        """Whether any owner's clock has ever drifted."""
        self.serial = 0
        self.horizon = inf
        """Time does not pass this. A callback may lower it to `now`, which ends the run once this instant is over."""
        self._stopping = False
        self._running = False
        self._closed = False
        self._failure: BaseException | None = None

    @property
    def failure(self) -> BaseException | None:
        """The first exception that was not caught. It stops the loop, and `run_until_complete` raises it."""
        return self._failure

    def fail(self, error: BaseException) -> None:
        self._failure = self._failure or error
        self._stopping = True

    # ── time and callbacks ───────────────────────────────────────────────────────────────────────────────────

    def time(self) -> float:
        """The clock of the owner whose turn it is; outside of every host: true time."""
        if not self.drifting:
            return self.now
        owner = _get_owner()
        return self.now if owner is None else owner.offset + self.now * owner.rate

    def call_soon(self, callback: Any, *args: Any, context: Context | None = None) -> Any:  # type: ignore[override]
        handle = SimHandle()
        handle.callback = callback
        handle.args = args
        if context is None:
            handle.context = _copy_context()
            handle.owner = _get_owner()
        else:
            handle.context = context
            handle.owner = context.get(OWNER)
        handle.is_cancelled = False
        handle.due = self.now
        self._make_ready(handle)
        return handle

    def call_later(self, delay: float, callback: Any, *args: Any, context: Context | None = None) -> Any:  # type: ignore[override]
        """After `delay` seconds on the clock of the callback's owner."""
        now = self.now
        if self.drifting:
            owner = _get_owner() if context is None else context.get(OWNER)
            now = now if owner is None else owner.offset + now * owner.rate
        return self._set_timer(now + delay, callback, args, context)

    def call_at(self, when: float, callback: Any, *args: Any, context: Context | None = None) -> Any:  # type: ignore[override]
        """`when` on the clock of the callback's owner."""
        return self._set_timer(when, callback, args, context)

    def _set_timer(self, when: float, callback: Any, args: tuple[Any, ...], context: Context | None) -> SimHandle:
        handle = SimHandle()
        handle.callback = callback
        handle.args = args
        if context is None:
            handle.context = _copy_context()
            handle.owner = _get_owner()
        else:
            handle.context = context
            handle.owner = context.get(OWNER)
        handle.is_cancelled = False
        if self.drifting and handle.owner is not None:
            when = _true_time(handle.owner, when)
        handle.due = when
        self.tie += 1
        _push(self.heap, (when, self.tie, handle))
        return handle

    def post(self, when: float, message: tuple[Any, ...]) -> None:
        """Pass `message` to `carry` at `when`, true time. It has no owner and cannot be cancelled. (A callback for each
        would cost as much as everything else that the network does.)"""
        self.tie += 1
        _push(self.heap, (when, self.tie, message))

    def release(self, owner: Owner) -> None:
        """Run the callbacks that were parked while `owner` was paused, in their order."""
        parked, owner.parked = owner.parked or [], None
        self.ready.extend(parked)

    def call_soon_threadsafe(self, callback: Any, *args: Any, context: Context | None = None) -> Any:  # type: ignore[override]
        raise RuntimeError("no threads in the simulated world")

    def run_in_executor(self, executor: Any, func: Any, *args: Any) -> Any:  # type: ignore[override]
        raise RuntimeError("no threads in the simulated world")

    # ── tasks and futures ────────────────────────────────────────────────────────────────────────────────────

    def create_future(self) -> asyncio.Future[Any]:
        future: asyncio.Future[Any] = _Future(loop=self)
        return future

    def create_task(  # type: ignore[override]
        self, coro: Coroutine[Any, Any, Any], *, name: str | None = None, context: Context | None = None
    ) -> Any:
        task: Any = _new_task(SimTask)
        self.serial += 1
        task.serial = self.serial  # before asyncio puts the task into a set
        task.owner = _get_owner() if context is None else context.get(OWNER)
        _init_task(task, coro, loop=self, name=name, context=context)
        return task

    def tasks_of(self, owner: Owner) -> list[SimTask]:
        return [t for t in asyncio.all_tasks(self) if isinstance(t, SimTask) and t.owner is owner]

    # ── running ──────────────────────────────────────────────────────────────────────────────────────────────

    def run_until_complete(self, future: Any) -> Any:
        main = asyncio.ensure_future(future, loop=self)

        def ended(_: Any) -> None:
            self._stopping = True

        main.add_done_callback(ended)
        try:
            self.run_forever()
        finally:
            main.remove_done_callback(ended)
        if self._failure is not None and not (main.done() and not main.cancelled() and main.exception()):
            main.cancel()
            raise self._failure
        return main.result()

    def run_until(self, horizon: float) -> None:
        """Runs all that is due until then, the last instant included. How a run is cut into calls changes nothing.

        Raises Livelock. After a `failure` it does nothing."""
        self.horizon = horizon
        try:
            self.run_forever()
            if self._failure is None:
                self.now = max(self.now, self.horizon)
        finally:
            self.horizon = inf

    def stop(self) -> None:
        self._stopping = True

    def run_forever(self) -> None:
        if self._running:
            raise RuntimeError("the loop is running")
        self._running, self._stopping = True, self._failure is not None
        before, task = _take_thread(self)
        try:
            self._spin()
        finally:
            self._running = False
            _return_thread(before, task)

    def _spin(self) -> None:
        ready, heap, pop, popleft, now = self.ready, self.heap, heappop, self.ready.popleft, self.now
        carry = self.carry
        left = LIVELOCK
        while not self._stopping:
            try:
                if ready:
                    handle = popleft()
                    left -= 1
                    if not left:
                        self._end_livelock(handle)
                        left = LIVELOCK
                elif heap:
                    when, tie, timed = pop(heap)
                    if when > now:
                        if when > self.horizon:
                            _push(heap, (when, tie, timed))
                            return
                        self.now = now = when
                        left = LIVELOCK
                    if type(timed) is tuple:
                        carry(timed)
                        continue
                    handle = timed
                elif self.horizon < inf:
                    return
                else:
                    raise Deadlock(f"nothing is ready and no timer is set at {self.now:.6f} s")
                if handle.is_cancelled:
                    continue
                owner = handle.owner
                if owner is not None:
                    if owner.dead:
                        continue
                    if owner.parked is not None:
                        owner.parked.append(handle)
                        continue
                args = handle.args
                if not args:
                    _run_in(handle.context, handle.callback)
                elif len(args) == 1:
                    _run_in(handle.context, handle.callback, args[0])
                else:
                    _run_in(handle.context, handle.callback, *args)
            except SystemExit, KeyboardInterrupt, Deadlock, Livelock:
                raise
            except BaseException as error:
                self.fail(error)

    def _end_livelock(self, last: SimHandle) -> None:
        """Raises Livelock unless its cause can be stopped. After so many callbacks, only those that spin are ready."""
        names = {last.owner.name} if last.owner is not None else set()
        names.update(handle.owner.name for handle in self.ready if handle.owner is not None)
        if not self.stop_spinning(names):
            raise Livelock(f"{LIVELOCK} callbacks at {self.now:.6f} s, the last {last.callback!r}")

    def free(self, killed: list[list[SimTask]]) -> None:
        """Free the memory of dead owners' tasks in the middle of a run, and empty `killed`. Their `finally` blocks run,
        but what these schedule or raise is dropped, so the run goes on as it would have."""
        others = asyncio.all_tasks(self).difference(*killed)  # a task that waits for ever looks like garbage
        timers = [timer for timer in self.heap if type(timer[2]) is tuple or not _is_dead(timer[2].owner)]
        ready, serial, hook, running = list(self.ready), self.serial, sys.unraisablehook, events._get_running_loop()
        sys.unraisablehook = lambda _: None
        events._set_running_loop(None)
        try:
            with warnings.catch_warnings(action="ignore"):
                while killed:
                    Context().run(_close, killed.pop())
                self.heap.clear()
                self.ready.clear()
                Context().run(gc.collect)
                self.heap[:] = sorted(timers)
                self.ready.clear()
                self.ready.extend(ready)
        finally:
            self.serial, sys.unraisablehook = serial, hook
            events._set_running_loop(running)
        del others

    def discard(self, tasks: list[SimTask]) -> None:
        """End tasks after the run, also those of killed owners: cancel them and run them to their end."""
        for task in tasks:
            task._log_destroy_pending = False  # type: ignore[attr-defined]  # noqa: SLF001
            if task.owner is not None:
                task.owner.dead, task.owner.parked = False, None
            task.cancel()
        before, outer = _take_thread(self)
        try:
            for _ in range(100 * len(tasks) + 100):
                if not self.ready:
                    break
                handle = self.ready.popleft()
                if not handle.is_cancelled:
                    handle.context.run(handle.callback, *handle.args)
        finally:
            _return_thread(before, outer)
        for task in tasks:
            if not task.done():
                # Its next step was dropped with its owner, so it could not be cancelled.
                with suppress(RuntimeError, BaseExceptionGroup):  # a `finally` that awaits; a task group that ends
                    _close_coroutine(task)
            elif not task.cancelled():
                task.exception()  # retrieved, so that asyncio does not report it

    # ── the rest of asyncio's interface ──────────────────────────────────────────────────────────────────────

    def is_running(self) -> bool:
        return self._running

    def is_closed(self) -> bool:
        return self._closed

    def close(self) -> None:
        self._closed = True
        self.ready.clear()
        self.heap.clear()

    def get_debug(self) -> bool:
        return False

    async def shutdown_asyncgens(self) -> None:
        return None

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        error, message = context.get("exception"), context.get("message", "")
        # Python 3.14 also reports the error of shielded work whose caller has left. A run must not depend on that.
        if isinstance(error, BaseException) and "never retrieved" not in message and "in shielded" not in message:
            self.fail(error)


def _take_thread(loop: Any) -> tuple[Any, Any]:
    """Returns the loop and the task that ran before. Since Python 3.14, a thread has one current task for all loops."""
    before = events._get_running_loop()
    task = None if before is None else asyncio.current_task(before)
    if before is not None and task is not None:
        _leave_task(before, task)
    events._set_running_loop(loop)
    return before, task


def _return_thread(loop: Any, task: Any) -> None:
    events._set_running_loop(loop)
    if task is not None:
        _enter_task(loop, task)
