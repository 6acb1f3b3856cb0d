"""The checkouts that a benchmark measures in turns: this one, and the one in $CAPSTAN_PEER if that is set."""

import compileall
import os
from pathlib import Path

from bench.boot import LAUNCH
from cluster.base.errors import UsageError

PEER = "CAPSTAN_PEER"


def checkouts() -> list[Path]:
    """Returns ours and the peer, with their bytecode written, so that no side pays for that."""
    found = [LAUNCH.parent]
    if peer := os.environ.get(PEER):
        if not Path(peer, LAUNCH.name).is_file():
            raise UsageError(f"{peer} has no {LAUNCH.name}", place=PEER, remedy="name a checkout of Capstan")
        found.append(Path(peer).absolute())
    for checkout in found:
        for package in ("capstan", "cluster", "nodes", "store"):
            compileall.compile_dir(checkout / package, quiet=2)
    return found
