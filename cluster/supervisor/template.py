"""One process that imports the components once, and forks the first process of each of a worker's clusters.

Imports are a fifth of what a short run costs. The clusters share nothing else: each has its own fork server, which is
a fresh copy of this process. The template ends when its socket closes.
"""

import os
import socket
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from cluster.supervisor.prefork import PreforkProcess

FLAG = "--template"


class Template:
    """The side of the worker. `prepare` is the "module:function" that the template calls first."""

    def __init__(self, prepare: str) -> None:
        self._prepare = prepare
        self._prefork: PreforkProcess | None = None
        self._inherited: tuple[str, dict[str, str]] | None = None

    def fork(self, directory: Path, config: Mapping[str, Any], fds: tuple[int, int, int], cores: str) -> None:
        """Starts a cluster as `PreforkProcess.configure` does. Other cores or variables need a new template."""
        inherited = cores, dict(os.environ)
        if self._prefork is None or self._prefork.process.poll() is not None or inherited != self._inherited:
            self.close()
            self._prefork = PreforkProcess(cores=cores, flags=(FLAG, self._prepare))
            self._inherited = inherited
        self._prefork.send(directory, config, fds)

    def close(self) -> None:
        """Ends the template, but none of its clusters."""
        if self._prefork is not None:
            self._prefork.dismiss()
            self._prefork = None


def fork_for_each(fd: int, receive: Callable[[int], tuple[str, Any, int, int]]) -> tuple[str, Any, int, int]:
    """The side of the template. Returns only in its children, with what `receive` has returned for their cluster."""
    with socket.socket(fileno=fd) as sock:
        while True:
            is_wanted = sock.recv(1, socket.MSG_PEEK)
            _reap()
            if not is_wanted:
                os._exit(0)
            directory, config, lock, ready = receive(os.dup(fd))
            if os.fork() == 0:
                os.setsid()
                return directory, config, lock, ready
            os.close(lock)
            os.close(ready)
            os.chdir("/")  # a cluster's processes are known by their working directory


def _reap() -> None:
    with suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
