"""Starts a program of the user's in the network namespace of a machine."""

import os
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.proc.layout import ON_NODE
from cluster.proc.netns.entering import enter_node
from cluster.supervisor.os_process import die_with


def start_on_node(
    argv: Sequence[str], env: Mapping[str, str], server: Path, ip: str, nameserver: str = ""
) -> subprocess.Popen[bytes]:
    """Returns the child, which dies with this process. Raises UsageError."""
    parent, (reasons, reason) = os.getpid(), os.pipe()

    def prepare() -> None:
        try:
            enter_node(server, ip, nameserver)
        except OSError as error:
            os.write(reason, f"{error.filename}: {error.strerror}".encode())
            raise
        die_with(parent)

    with open(reasons, "rb") as said:
        try:
            with open(reason, "wb"):
                return subprocess.Popen(argv, env={**env, ON_NODE: str(server.resolve())}, preexec_fn=prepare)
        except OSError as error:
            raise UsageError(str(error.strerror), place=argv[0], remedy="name a program", status=127) from None
        except subprocess.SubprocessError:
            remedy = "call it outside of pods and of another run-on, as the user who started the cluster"
            raise UsageError(said.read().decode(), remedy=remedy, status=1) from None
