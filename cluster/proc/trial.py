"""Tries in a child process what could not be undone in this one, such as a seccomp filter or a namespace."""

import os
import warnings
from collections.abc import Callable
from contextlib import suppress


def fork_among_threads() -> int:
    """Forks without Python's warning about threads, for a child that takes none of their locks."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        return os.fork()


def try_in_child(trial: Callable[[], str]) -> str | None:
    """Returns what `trial` returned in a child, or None if that ended first. Raises OSError if none can start."""
    readable, writable = os.pipe()
    with open(readable, "rb", 0) as result, open(writable, "wb", 0) as report:
        if (pid := fork_among_threads()) == 0:
            try:
                report.write(f"={trial()}".encode())
            finally:
                os._exit(0)
        with suppress(ChildProcessError):  # the program ignores SIGCHLD, or reaps all children itself
            os.waitpid(pid, 0)
        report.write(b"\0")  # another thread's child may hold the pipe open
        answer = result.read(4096).rstrip(b"\0").decode(errors="replace")
    return answer[1:] if answer else None
