"""A pool of processes for a command's `--jobs`. No worker outlives the command, however that ends."""

__lazy_modules__ = ["cluster.supervisor.os_process"]

import multiprocessing
import os
import signal
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing.context import BaseContext

from cluster.base.lifeline import end_with_pool_owner
from cluster.proc.platform import can_fork_safely
from cluster.supervisor.os_process import die_with


def pool_context() -> BaseContext:
    """Returns the context of the workers. A queue that they share has to come from it."""
    return multiprocessing.get_context("fork" if can_fork_safely() else "spawn")


@contextmanager
def process_pool(jobs: int, initializer: Callable[[], None] | None = None) -> Iterator[ProcessPoolExecutor]:
    """Yields a pool of `jobs` workers. An exception, such as that of Ctrl-C, sends them SIGTERM and awaits their end.

    The first `submit` may fork, so start no thread before it."""
    pool = ProcessPoolExecutor(jobs, pool_context(), _prepare_worker, (os.getpid(), initializer))
    try:
        yield pool
    except BaseException:
        # After `pool.terminate_workers()`, `shutdown` would not wait for a worker that is cleaning up.
        for worker in multiprocessing.active_children():
            worker.terminate()
        raise
    finally:
        pool.shutdown(cancel_futures=True)


def _prepare_worker(command: int, initializer: Callable[[], None] | None) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the command too, which ends its workers
    signal.signal(signal.SIGTERM, signal.SIG_DFL)  # a fork has the command's handler, which would end only the task
    if can_fork_safely():
        die_with(command)  # this needs no thread, so the worker may fork in its turn
    else:
        end_with_pool_owner()
    if initializer is not None:
        initializer()
