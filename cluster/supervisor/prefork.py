"""Starts the first process of a cluster before its configuration is known, so that both processes import at once.

The configuration follows as one frame of JSON with three descriptors: the lock, a pipe on which the cluster reports
that it is up, and the log. If the socket closes before, the process ends. This module imports little, because it is the
first that `launch.py up` needs.
"""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cluster.base import compiled
from cluster.base.framing import FrameBuffer, encode_frame
from cluster.base.installation import ROOT

PYTHON = (sys.executable, "-P", f"-Xutf8={sys.flags.utf8_mode}")
"""Begins the command line of a cluster's process. With -P, a folder `cluster` in the working directory is not ours."""


def environment(cores: str) -> dict[str, str]:
    """Returns the variables of a cluster's first process."""
    root = str(ROOT)
    given = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    path = os.pathsep.join([root, *map(os.path.abspath, given)])  # the processes work in another folder
    return {**os.environ, **({compiled.VARIABLE: cores} if cores else compiled.environment()), "PYTHONPATH": path}


class PreforkProcess:
    """`preload`: "module:NAME" of a list of modules to import at once. `cores`: the value of CAPSTAN_CORES, if not the
    cores of this process. OSError if no process can be started."""

    def __init__(self, preload: str = "", cores: str = "", flags: tuple[str, ...] = ()) -> None:
        self._socket, child_end = socket.socketpair()
        with child_end:
            self.process = subprocess.Popen(
                [
                    *PYTHON,
                    "-m",
                    "cluster.proc",
                    str(child_end.fileno()),
                    *([preload] if preload else []),
                    *flags,
                ],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                start_new_session=True,
                pass_fds=(child_end.fileno(),),
                env=environment(cores),
            )

    def configure(self, directory: Path, config: Mapping[str, Any], fds: tuple[int, int, int]) -> None:
        """`fds`: the folder's lock, the writing end of the pipe for the report, the log."""
        with self._socket:
            self.send(directory, config, fds)

    def send(self, directory: Path, config: Mapping[str, Any], fds: tuple[int, int, int]) -> None:
        data = encode_frame(json.dumps([str(directory), config]).encode())
        try:
            sent = socket.send_fds(self._socket, [data], list(fds))
            self._socket.sendall(data[sent:])
        except BrokenPipeError:
            return  # it has ended already: the caller reads nothing from the pipe

    def dismiss(self) -> None:
        """Tells it that no further configuration comes, and waits for its end."""
        with self._socket:
            self._socket.shutdown(socket.SHUT_WR)  # a child of this process may have the socket too
        self.process.wait()

    def close(self) -> None:
        """End it, if it was not needed."""
        self._socket.close()
        self.process.kill()
        self.process.wait()


prefork_pool: list[PreforkProcess] = []
"""Processes that were started ahead: `launch.launch` uses one of these before it starts one itself."""


def wait_for_config(fd: int) -> tuple[str, Mapping[str, Any], int, int]:
    """In the new process: wait for (directory, config, lock, ready). From then on its output goes to the log."""
    with socket.socket(fileno=fd) as sock:
        data, fds, _, _ = socket.recv_fds(sock, 1 << 16, 3)
        buffer = FrameBuffer()
        while data and not (payloads := buffer.feed(data)):
            data = sock.recv(1 << 16)
    if not data:
        os._exit(0)
    directory, config = json.loads(payloads[0])
    lock, ready, log = fds
    for kept in (lock, ready):
        os.set_inheritable(kept, False)
    for stream in (1, 2):
        os.dup2(log, stream)
    os.close(log)
    os.chdir(directory)
    return directory, config, lock, ready
