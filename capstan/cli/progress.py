"""What a long computation is doing, on standard error every few seconds; nothing for a short one."""

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

EVERY = 3.0
"""Seconds."""


@contextmanager
def progress(doing: Callable[[], str]) -> Iterator[None]:
    began, done = time.monotonic(), threading.Event()

    def report() -> None:
        with suppress(MemoryError):  # the computation meets it too, and says so
            while not done.wait(EVERY):
                print(f"{doing()} ({time.monotonic() - began:.0f} s)", file=sys.stderr, flush=True)

    thread = threading.Thread(target=report, daemon=True)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
