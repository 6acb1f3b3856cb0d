"""Watches the user's code during one boot of its host. `rewriting` puts the calls of these methods into that code."""

import asyncio
from collections.abc import Callable, Iterable
from types import CoroutineType, TracebackType
from typing import Any, NoReturn

from cluster.base.errors import UsageError
from cluster.own_hosts.mistakes import called_from, own_line, waiting_lines

MOST_ROUNDS = 500_000
"""Rounds of loops while the host's clock stands still. A round that awaits takes a few callbacks, and at two million of
those the simulator gives up without being able to name a line."""
MOST_IN_A_SECOND = 50_000
"""Messages, decisions and printed lines of one host, and so many callbacks. A real process could hardly make more."""
_ROUNDS_PER_LOOK = 1000
"""The clock is read only so often, which keeps loops fast."""


class _Rate:
    """Counts events in seconds of a clock."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._second_began = clock()
        self._count = 0

    def add(self) -> int:
        """Returns the number of events in this second."""
        now = self._clock()
        if now >= self._second_began + 1:
            self._second_began, self._count = now, 0
        self._count += 1
        return self._count


class Guard:
    """Counts what one boot of the user's code does, and keeps its tasks.

    `on_failure` gets an exception that has ended a task or a callback, and that the program has not taken."""

    EXITS = (SystemExit, asyncio.CancelledError)
    """A task that ends with one of these has no exception that `_ended` could take."""

    def __init__(self, clock: Callable[[], float], on_failure: Callable[[BaseException], None]) -> None:
        self._clock = clock
        self._on_failure = on_failure
        self._rounds = 0
        self._looked_at = clock()
        self._outputs, self._callbacks = _Rate(clock), _Rate(clock)
        self._tasks: dict[asyncio.Future[Any], TracebackType | None] = {}
        """The line that has started each task that has not ended."""
        self._stopped: Exception | None = None
        self.on_tasks: Callable[[int], None] = lambda count: None
        """The guard calls this with the number of tasks whenever one has started."""

    def stop(self, error: Exception) -> None:
        """Makes each further round, task and callback of this boot fail with the error. Any thread may call it."""
        self._stopped, self._rounds = error, MOST_ROUNDS

    def fail(self, error: BaseException) -> None:
        """Ends the host, even if its code catches the error."""
        self._on_failure(error)

    def refuse(self, text: str, remedy: str) -> NoReturn:
        """Raises UsageError, and ends the host even if its code catches that."""
        error = UsageError(text, remedy=remedy)
        self.stop(error)  # a loop that catches it would never let the host end
        self.fail(error)
        raise error

    def _raise_if_stopped(self) -> None:
        if self._stopped is not None:
            self.fail(self._stopped)
            raise self._stopped

    def count_round(self) -> None:
        """Raises UsageError in every further round too, so that no `except` inside the loop keeps it going."""
        self._rounds += 1
        if self._rounds % _ROUNDS_PER_LOOK and self._rounds < MOST_ROUNDS:
            return
        self._raise_if_stopped()
        now = self._clock()
        if now != self._looked_at:
            self._looked_at, self._rounds = now, 0
        elif self._rounds >= MOST_ROUNDS:
            remedy = "let each round await a message or `asyncio.sleep` of more than 0 seconds"
            self.refuse("this loop never lets time pass", remedy)

    def count_output(self) -> None:
        if self._outputs.add() > MOST_IN_A_SECOND:
            text = f"this host has made over {MOST_IN_A_SECOND:,} messages, records and printed lines in a second"
            self.refuse(text, "look for a loop without a pause, or for messages that multiply")

    def discard(self, result: object) -> None:
        """Takes the result of a call that is a statement. Python would only warn of a coroutine, and go on."""
        self.not_awaited(result)
        if isinstance(result, asyncio.Future):  # such as that of `gather`, which takes the exceptions of its tasks
            self.watch_task(result)

    @staticmethod
    def not_awaited(result: Any) -> Any:
        """Returns the result of a call that the code can no longer await. Raises UsageError if it is a coroutine."""
        if type(result) is CoroutineType:
            result.close()
            remedy = "write `await` before it, or give it to asyncio.create_task()"
            raise UsageError(f"this call of {result.__name__} does nothing", remedy=remedy)
        return result

    def check_exit(self, error: BaseException) -> None:
        """Takes one of the `EXITS` that leaves a function, and reports it if it is about to leave its task.

        A SystemExit ends the host, and only cancels its task. A CancelledError in a task that was not cancelled comes
        from awaiting another that was."""
        task, passed = asyncio.current_task(), error.__traceback__
        if task is None or passed is None or getattr(task.get_coro(), "cr_frame", None) is not passed.tb_frame:
            return
        if isinstance(error, SystemExit):
            self.fail(called_from(error, self._tasks.get(task)))
            raise asyncio.CancelledError from None
        if not task.cancelling():
            self.fail(called_from(error, self._tasks.get(task)))

    @staticmethod
    def in_order(value: Any) -> Any:
        """Returns a set as a sorted list. The order of a set of strings differs in each process of Python."""
        if type(value) not in (set, frozenset):
            return value
        try:
            return sorted(value)
        except TypeError:
            return sorted(value, key=_place_in_order)

    @staticmethod
    def start_in_order(awaitables: Any) -> Any:
        """Starts the coroutines for `asyncio.as_completed`, which would do so in the order of their addresses."""
        if isinstance(awaitables, asyncio.Future) or not isinstance(awaitables, Iterable):
            return awaitables  # asyncio says what is wrong with it
        unique = dict.fromkeys(awaitables)
        return [asyncio.ensure_future(each) if asyncio.iscoroutine(each) else each for each in unique]

    @staticmethod
    def pop(value: Any) -> Any:
        if type(value) is not set or not value:
            return value.pop()
        try:
            first = min(value)
        except TypeError:
            first = min(value, key=_place_in_order)
        value.remove(first)
        return first

    def watch_task(self, task: Any) -> Any:
        """asyncio keeps no reference to a task, and says nothing of its exception until the task is collected."""
        self._raise_if_stopped()
        if isinstance(task, asyncio.Future) and task not in self._tasks:
            self._tasks[task] = own_line()
            task.add_done_callback(self._ended)
            self.on_tasks(len(self._tasks))
        return task

    def waiting_at(self) -> TracebackType | None:
        """Returns the lines at which the oldest task waits."""
        waits = (waiting_lines(task.get_coro()) for task in self._tasks if isinstance(task, asyncio.Task))
        return next(filter(None, waits), None)

    def _ended(self, task: asyncio.Future[Any]) -> None:
        started_at = self._tasks.pop(task)
        if _has_untaken_exception(task):
            # A task that awaits this one is woken only after this callback, perhaps through further futures.
            task.get_loop().call_later(1e-3, self._report, task, started_at)

    def _report(self, task: asyncio.Future[Any], started_at: TracebackType | None) -> None:
        if _has_untaken_exception(task) and (error := task.exception()):
            self._on_failure(called_from(error, started_at))

    def watch_callback(self, callback: Any) -> Any:
        self._raise_if_stopped()
        if not callable(callback):
            return callback
        if self._callbacks.add() > MOST_IN_A_SECOND:
            text = f"this host has scheduled over {MOST_IN_A_SECOND:,} callbacks in a second"
            self.refuse(text, "look for a loop without a pause, or for a callback that schedules itself at once")
        scheduled_at = own_line()

        def call(*arguments: Any, **keywords: Any) -> None:
            try:
                callback(*arguments, **keywords)
            except (Exception, SystemExit) as error:
                self._on_failure(called_from(error, scheduled_at))

        return call


def _place_in_order(item: object) -> tuple[int, str]:
    """A task's `repr` has a number that counts all tasks of the process. In the simulator its hash is its age."""
    return (hash(item), "") if isinstance(item, asyncio.Task) else (0, repr(item))


def _has_untaken_exception(task: asyncio.Future[Any]) -> bool:
    """asyncio keeps this flag for its own warning, and has no public way to ask without taking the exception."""
    return bool(task._log_traceback)  # noqa: SLF001
