"""Ends an endless loop of a solution that runs inside one of the cluster's own processes."""

import signal
import threading
from typing import NoReturn

from capstan.course.labs.process.guards import CALL_SECONDS


class EndlessLoop(BaseException):
    """A call has used up its CPU time. A solution's `except Exception` does not catch it."""


class Stopwatch:
    """A context that raises EndlessLoop inside its block after CALL_SECONDS of CPU time.

    It has no effect outside of the main thread, where Python handles no signals."""

    def __enter__(self) -> None:
        self._armed = threading.current_thread() is threading.main_thread()
        if self._armed:
            if signal.getsignal(signal.SIGVTALRM) is not _expire:
                signal.signal(signal.SIGVTALRM, _expire)
            signal.setitimer(signal.ITIMER_VIRTUAL, CALL_SECONDS)

    def __exit__(self, *error: object) -> None:
        if self._armed:
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)


def _expire(*_: object) -> NoReturn:
    raise EndlessLoop(f"one call has computed for {CALL_SECONDS:g} s")
