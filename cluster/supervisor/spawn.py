"""Starts each process of a cluster as a new Python, on a system where a fork without exec is not safe.

The tree is the same as on Linux, but each process imports for itself, and only what it runs (`proc/spawned.py`). The
first two inherit their descriptors, because macOS can lose one that is closed while it is being sent (CPython's issue
14669).
"""

import json
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cluster.base.files.durable import private_opener
from cluster.proc.process_table import FORK_SERVER, SPAWNED, spawned_arguments
from cluster.supervisor.prefork import PYTHON, environment

HOST = "host:"
"""Precedes the name of a host, which might else be taken for a supervisor."""


def start_fork_server(
    folder: Path, config: Mapping[str, Any], fds: tuple[int, int, int], cores: str
) -> subprocess.Popen[bytes]:
    """Starts a cluster's first process. `fds` are those of `PreforkProcess.configure`."""
    lock, ready, log = fds
    with tempfile.TemporaryFile(dir=folder) as given:
        given.write(json.dumps([str(folder), config]).encode())
        given.flush()
        options = {"stdin": given, "stdout": log, "stderr": log, "cwd": folder, "env": environment(cores)}
        return _start(spawned_arguments(FORK_SERVER, folder), (lock, ready), start_new_session=True, **options)


def start_host(name: str, control: int, log: str) -> int:
    """Starts a host's process from the fork server, and returns its pid."""
    with open(log, "ab", opener=private_opener) as out:
        options = {"stdin": subprocess.DEVNULL, "stdout": out, "stderr": out, "start_new_session": True}
        return start_child(HOST + name, (control,), **options)


def start_child(name: str, fds: tuple[int, ...], **options: Any) -> int:
    """Starts a child of the fork server, whose own arguments name the folder, and returns its pid."""
    process = _start(["-m", SPAWNED, name, *sys.argv[2:4]], fds, **options)
    process.returncode = 0  # the fork server reaps all of its children, so this object must not
    return process.pid


def _start(arguments: list[str], fds: tuple[int, ...], **options: Any) -> subprocess.Popen[bytes]:
    return subprocess.Popen([*PYTHON, *arguments, *map(str, fds)], pass_fds=fds, **options)
