"""The text log of a process: lines of time, level, component and message on its standard error, which is log/NAME.log.

It has what `logger` is given, the events of the process's journal in words, and the warnings and errors of libraries.
"""

import logging
import os
import sys
from collections.abc import Callable, Mapping
from io import TextIOWrapper
from logging.handlers import RotatingFileHandler
from typing import Any

from cluster.base.errors import UsageError
from cluster.journal.text import describe, level_of, timestamp
from cluster.proc.log_levels import LEVELS

MAX_BYTES, FILES = 10_000_000, 5
"""Of one file, and how many a process has: NAME.log, and the older NAME.log.1 to .4."""
_LONGEST_HEAD = 300
"""The characters before a line's message: its time, level and component."""
logger = logging.getLogger("capstan")

EventHook = Callable[[str, str, Mapping[str, Any]], None]
"""Takes the host that an event is about, the event, and its fields."""


class _Formatter(logging.Formatter):
    def formatTime(self, record: logging.LogRecord, datefmt: str | None = None) -> str:
        return timestamp(record.created)


class RotatingFile(RotatingFileHandler):
    def shouldRollover(self, record: logging.LogRecord) -> int:
        """Looks at the size first, because the base class formats the line and calls `stat` twice to decide."""
        if self.stream is not None and not record.exc_info:
            if os.fstat(self.stream.fileno()).st_size + _LONGEST_HEAD + len(record.getMessage()) < self.maxBytes:
                return False
        return super().shouldRollover(record)


class _LogFile(RotatingFile):
    def _open(self) -> TextIOWrapper:
        stream = super()._open()
        os.fchmod(stream.fileno(), 0o600)  # a host may print a password
        for fd in (1, 2):  # what is printed follows into the new file
            os.dup2(stream.fileno(), fd)
        return stream

    def handleError(self, record: logging.LogRecord) -> None:
        if not isinstance(sys.exception(), OSError):  # that could only be reported in the file that has failed
            super().handleError(record)


def configure(component: str, level: str, path: str = "") -> EventHook:
    """Set up the log of this process; what it calls for each event of its journal. `path`: of the log,
    which is then rotated."""
    if level not in LEVELS:
        raise UsageError(f"unknown log level {level!r}", place="log_level", remedy=f"one of {', '.join(LEVELS)}")
    handler: logging.Handler = logging.StreamHandler()
    if path:
        handler = _LogFile(path, "a", MAX_BYTES, FILES - 1, "utf-8", errors="backslashreplace")
    logging.getLogger().handlers[:] = [handler]
    logger.setLevel(level.upper())
    return event_hook(component, logger, handler)


def event_hook(component: str, logger: logging.Logger, handler: logging.Handler) -> EventHook:
    """Also gives `handler` the format of lines."""
    handler.setFormatter(_Formatter(f"%(asctime)s %(levelname)-7s {component} %(message)s"))

    def log_event(host: str, event: str, data: Mapping[str, Any]) -> None:
        at = level_of(event, data)
        if logger.isEnabledFor(at):
            about = "" if host == component else f"{host}: "
            logger.log(at, "%s%s", about, describe(event, data))

    return log_event
