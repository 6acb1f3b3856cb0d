"""Ends a worker process when its command has ended, even by SIGKILL and in the middle of the worker's job.

A thread waits for that. Linux's PDEATHSIG does not exist on macOS, and it also fires when only the thread ends that has
started the worker.
"""

import os
import threading  # noqa: TID251
import time  # noqa: TID251
from collections.abc import Callable

_LOOK_EVERY = 0.5
"""Seconds."""


def end_with_parent() -> None:
    """Ends this process soon after the one that is its parent now."""
    parent = os.getppid()

    def wait() -> None:
        while os.getppid() == parent:
            time.sleep(_LOOK_EVERY)

    _end_after(wait)


def end_with_pool_owner() -> None:
    """Ends a worker of `multiprocessing` with the process that has made it, which need not be its parent."""
    import multiprocessing  # such a worker has imported it already

    if (owner := multiprocessing.parent_process()) is not None:
        _end_after(owner.join)


def _end_after(wait: Callable[[], None]) -> None:
    def run() -> None:
        wait()
        os._exit(1)

    threading.Thread(target=run, name="capstan-lifeline", daemon=True).start()
