"""A thread that its caller can leave behind when the user's code blocks in it.

Python can interrupt a blocking call only in the main thread, and a `ThreadPoolExecutor` waits for its threads when the
program ends.
"""

import gc
import threading  # noqa: TID251
import weakref
from collections.abc import Callable
from concurrent.futures import Future, InvalidStateError
from contextlib import suppress
from queue import SimpleQueue
from typing import Any

_Job = tuple[Future[Any], Callable[[], Any]]


class ExpendableThread:
    """Calls functions one after the other, in a thread that ends with this object."""

    def __init__(self) -> None:
        self._worker = _Worker()
        self._worker.start()
        self._end = weakref.finalize(self, self._worker.jobs.put, None)

    @property
    def error(self) -> Exception | None:
        """Why the thread was abandoned. Every call that is not over, and every later one, fails with this."""
        return self._worker.error

    def submit[T](self, function: Callable[..., T], *arguments: Any) -> Future[T]:
        future: Future[T] = Future()
        self._worker.pending.add(future)
        if self.error is None:
            self._worker.jobs.put((future, lambda: function(*arguments)))
        else:
            self._worker.settle(future, None, self.error)
        return future

    def shutdown(self) -> None:
        """Waits until all calls have ended, or until the thread is abandoned."""
        self.submit(lambda: None).exception()
        self._end()
        if self.error is None:
            self._worker.join()


def raise_in(thread: int, kind: type[BaseException]) -> None:
    """Raises an exception in another thread, as soon as that executes Python code again."""
    import ctypes  # a browser's Python may lack it, and few programs get here

    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(kind))


def abandon(thread: int, error: Exception) -> bool:
    """Makes the calls of the thread with this ID fail. Returns False if that is no `ExpendableThread`."""
    for worker in threading.enumerate():
        if isinstance(worker, _Worker) and worker.ident == thread:
            worker.abandon(error)
            return True
    return False


class _Worker(threading.Thread):
    def __init__(self) -> None:
        super().__init__(name="capstan", daemon=True)
        self.jobs: SimpleQueue[_Job | None] = SimpleQueue()
        self.pending: set[Future[Any]] = set()
        self.error: Exception | None = None
        self._was_collecting = False

    def run(self) -> None:
        while self.error is None and self._do(self.jobs.get()):
            pass

    def _do(self, job: _Job | None) -> bool:
        """Returns False for the order to end. While the thread waits, it holds nothing of its last job."""
        if job is None:
            return False
        future, function = job
        self._was_collecting = gc.isenabled()
        try:
            self.settle(future, function(), None)
        except BaseException as error:
            self.settle(future, None, error)
        return True

    def settle(self, future: Future[Any], result: Any, error: BaseException | None) -> None:
        self.pending.discard(future)
        with suppress(InvalidStateError):  # the call has returned after it was abandoned
            if error is None:
                future.set_result(result)
            else:
                future.set_exception(error)

    def abandon(self, error: Exception) -> None:
        self.error = error
        if self._was_collecting:
            gc.enable()  # a simulation switches the collector off until it returns
        for future in list(self.pending):
            self.settle(future, None, error)
