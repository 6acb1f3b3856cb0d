"""Records when containers' log files grow, so that their lines have times.

Beside LOG is LOG.times. Whenever inotify reports that LOG has grown, at most every PAUSE seconds, 16 bytes are added
there: its size and nanoseconds since 1970 (`nodes/runtime/logtimes.py` reads them). Without inotify lines have no
times.
"""

import os
import selectors
import struct
import time
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

PAUSE = 0.005
TIMES = ".times"
NOTE = struct.Struct("<QQ")
IN_MODIFY = 0x2


@dataclass(slots=True)
class _Watch:
    log: int
    times: int
    descriptor: int
    size: int = 0

    def record(self) -> None:
        size = os.fstat(self.log).st_size
        if size > self.size:
            self.size = size
            with suppress(OSError):  # if the disk is full the log has no times
                os.write(self.times, NOTE.pack(size, time.time_ns()))


class LogTimestamps:
    def __init__(self, selector: selectors.BaseSelector) -> None:
        self.selector = selector
        self._watches: dict[str, _Watch] = {}
        self._by_descriptor: dict[int, _Watch] = {}
        self._inotify: Any = None
        self._resume = 0.0
        """When to listen to inotify again (monotonic); 0: it does."""
        with suppress(ImportError, OSError, AttributeError):
            from inotify_simple import INotify

            self._inotify = INotify(nonblocking=True)
            selector.register(self._inotify, selectors.EVENT_READ, self.ready)

    def watch(self, id: str, path: str) -> None:
        """Record the growth of a log that exists."""
        if self._inotify is None or path == os.devnull:
            return
        try:
            log = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
            times = os.open(path + TIMES, os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, 0o644)
            descriptor = self._inotify.add_watch(path, IN_MODIFY)
        except OSError:  # no watches or descriptors are left: this log has no times
            return
        watch = self._watches[id] = self._by_descriptor[descriptor] = _Watch(log, times, descriptor)
        watch.record()

    def ended(self, id: str) -> None:
        """Its container has ended."""
        watch = self._watches.pop(id, None)
        if watch is None:
            return
        watch.record()
        self._by_descriptor.pop(watch.descriptor, None)
        with suppress(OSError):  # the file may be gone, and its descriptor with it
            self._inotify.rm_watch(watch.descriptor)
        os.close(watch.log)
        os.close(watch.times)

    def ready(self, events: int) -> None:
        """A log has grown."""
        for event in self._inotify.read(timeout=0):
            watch = self._by_descriptor.get(event.wd)
            if watch is not None:
                watch.record()
        self.selector.unregister(self._inotify)
        self._resume = time.monotonic() + PAUSE

    def pause(self) -> float | None:
        """Seconds that the selector may wait; None: no limit."""
        if not self._resume:
            return None
        left = self._resume - time.monotonic()
        if left > 0:
            return left
        self._resume = 0.0
        self.selector.register(self._inotify, selectors.EVENT_READ, self.ready)
        return None

    def close(self) -> None:
        """Close only the descriptors: for a forked child."""
        for watch in self._watches.values():
            os.close(watch.log)
            os.close(watch.times)
        if self._inotify is not None:
            self._inotify.close()
