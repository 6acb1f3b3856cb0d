"""Gives each boot of a host its own `logging`, which writes to the host's log.

Simulated hosts share an interpreter with each other and with the user's program, so none of them may use or configure
the real root logger. They import the real module, apart from a root logger and the functions that use it.
"""

import logging
from collections.abc import Callable
from types import FunctionType, ModuleType
from typing import Any

_USING_ROOT = (
    *("basicConfig", "disable", "log"),
    *("debug", "info", "warning", "warn", "error", "exception", "critical", "fatal"),
)
_TERMINAL = ("<stdout>", "<stderr>", "stdout", "stderr")
"""The names of the standard streams, also in a notebook."""


def logging_of_host(
    write: Callable[[str], None], now: Callable[[], float], traceback_text: Callable[[BaseException], str]
) -> ModuleType:
    """Returns the module. Its records have the host's time, and their tracebacks only the user's lines."""

    class StreamHandler(logging.StreamHandler):  # type: ignore[type-arg]
        def __init__(self, stream: Any = None) -> None:
            super().__init__(stream)
            self._is_terminal = stream is None or getattr(stream, "name", "") in _TERMINAL

        def emit(self, record: logging.LogRecord) -> None:
            if not self._is_terminal:
                return super().emit(record)
            try:
                text = self.format(record)
            except (TypeError, ValueError, KeyError) as error:  # as in Python, a wrong format ends no program
                text = f"{record.filename}:{record.lineno}: cannot log {record.msg!r}: {error}"
            write(text)

    class Logger(logging.Logger):
        def callHandlers(self, record: logging.LogRecord) -> None:
            record.created = now()
            record.msecs = record.created % 1 * 1000
            if record.exc_info and (error := record.exc_info[1]):
                record.exc_text = traceback_text(error)
            if self.hasHandlers():
                super().callHandlers(record)
            else:
                last_resort.handle(record)

    last_resort = StreamHandler()
    last_resort.setFormatter(logging.Formatter(logging.BASIC_FORMAT))
    root: Any = Logger("root", logging.INFO)
    manager = root.manager = logging.Manager(root)
    manager.setLoggerClass(Logger)

    def get_logger(name: str | None = None) -> logging.Logger:
        return root if not name or name == "root" else manager.getLogger(name)

    module = ModuleType("logging")
    names = vars(module)
    names.update(vars(logging), root=root, StreamHandler=StreamHandler, getLogger=get_logger)
    names["__getattr__"] = lambda name: getattr(logging, name)  # for `handlers` and `config`, once they are imported
    for name in _USING_ROOT:
        if real := names.get(name):
            names[name] = FunctionType(real.__code__, names, name, real.__defaults__)
            names[name].__kwdefaults__ = real.__kwdefaults__
    return module
