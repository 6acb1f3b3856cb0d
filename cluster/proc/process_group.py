"""A user's program in a session of its own, which is paused and ended with all that it has started."""

import os
import resource
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.base.errors import UsageError
from cluster.supervisor.containers.strays import MARK, end_strays_of_cluster
from cluster.supervisor.os_process import descendants, die_with, is_alive

if TYPE_CHECKING:
    from cluster.proc.sandbox.jail import Jail

MAX_FILE_BYTES = 256 << 20
TAIL_LINES, TAIL_WIDTH = 30, 300


class ProcessGroup:
    """Its output is appended to `log`; with `pipes` only stderr. No two that run at a time have the same log.

    A program in a `jail` has only the variables of `env`, and any other has this process's too."""

    def __init__(
        self,
        argv: Sequence[str],
        log: Path,
        env: Mapping[str, str],
        *,
        cwd: Path | None = None,
        pipes: bool = False,
        jail: Jail | None = None,
    ) -> None:
        self._mark, self._is_killed = log.absolute(), False
        self._cleanup = ExitStack()
        parent, limit = os.getpid(), MAX_FILE_BYTES

        def prepare() -> None:
            die_with(parent)
            with suppress(ValueError):  # it is lower already
                resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit))
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

        with log.open("ab") as file:
            options: dict[str, Any] = {
                "bufsize": 0,
                "stdin": subprocess.PIPE if pipes else subprocess.DEVNULL,
                "stdout": subprocess.PIPE if pipes else file,
                "stderr": file,
                "env": {**({} if jail else os.environ), **env, MARK: f"{self._mark}/"},
                "preexec_fn": prepare,
            }
            try:
                if jail:
                    self.leader = jail.start(argv, self._cleanup, cwd=cwd or Path("/"), **options)
                else:
                    self.leader = subprocess.Popen(argv, cwd=cwd, start_new_session=True, **options)
            except OSError as error:
                remedy = "name a program; a script needs `chmod +x` and a first line such as #!/usr/bin/env python3"
                raise UsageError(f"cannot be started: {error.strerror}", place=argv[0], remedy=remedy) from None

    def pids(self) -> list[int]:
        return [self.leader.pid, *descendants(self.leader.pid)]

    def exit_status(self) -> int | None:
        """Returns its status as `subprocess` has it, or None while it runs."""
        if sys.platform == "linux" and self.leader.returncode is None:
            # It is not reaped, so that its number stays its own until `kill`.
            found = os.waitid(os.P_PID, self.leader.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
            return found and (found.si_status if found.si_code == os.CLD_EXITED else -found.si_status)
        if self.leader.returncode is None and not is_alive(self.leader.pid):
            # On macOS, waitid also reports a paused child. So the group ends now, while the zombie holds its number.
            self.signal(signal.SIGKILL)
            self.leader.wait()
        return self.leader.returncode

    def ending(self) -> str:
        """How it has ended; "" while it runs."""
        status = self.exit_status()
        if status is None:
            return ""
        return f"ended with status {status}" if status >= 0 else f"was ended by a signal ({signal.strsignal(-status)})"

    def signal(self, number: int) -> None:
        if self.leader.returncode is None:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(self.leader.pid, number)

    def kill(self) -> None:
        if not self._is_killed:
            self._is_killed = True
            with self._cleanup, self.leader:  # closes the pipes, and waits
                self.signal(signal.SIGKILL)
                end_strays_of_cluster(self._mark)


def tail(log: Path) -> list[str]:
    """The last lines, safe to print."""
    try:
        with log.open("rb") as file:
            file.seek(max(0, log.stat().st_size - (64 << 10)))
            lines = file.read().decode(errors="replace").splitlines()[-TAIL_LINES:]
    except OSError:
        return []
    return ["".join(c if c.isprintable() else " " for c in line[:TAIL_WIDTH]) for line in lines]
