"""The program `capstan`. Its commands are in `cluster/cli/`, a file for each group."""

from __future__ import annotations

import os
import sys
from pathlib import Path


def main() -> None:
    if sys.getfilesystemencoding() == "ascii" and "-Xutf8" not in sys.orig_argv:
        # The locale C with Python's UTF-8 mode turned off: paths and arguments beyond ASCII would not be text.
        os.execv(sys.executable, [sys.executable, "-Xutf8", *sys.orig_argv[1:]])
    from cluster.program import called_as

    called_as(Path(sys.argv[0]).name)
    from cluster.world.proc.supervisor.prefork import PreforkProcess, prefork_pool

    if sys.argv[1:2] in (["up"], ["tour"]):
        # It imports what the cluster's processes need, while this process imports what the command needs.
        prefork_pool.append(PreforkProcess("cluster.topology:MODULES"))
    from cluster.cli.main import main as run

    try:
        sys.exit(run(sys.argv[1:]))
    finally:
        for process in prefork_pool:
            process.close()


if __name__ == "__main__":
    main()
