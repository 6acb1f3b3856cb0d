"""The program `capstan`. Its commands are in `cluster/_entrances/cli/`, a file for each group."""

from __future__ import annotations

import gc
import os
import sys
from typing import NoReturn


def main() -> None:
    # Modules and the records of a run are no garbage, and the default of 700 objects has them searched again and again.
    gc.set_threshold(10_000)
    if sys.getfilesystemencoding() == "ascii" and "-Xutf8" not in sys.orig_argv:
        # The locale C with Python's UTF-8 mode turned off: paths and arguments beyond ASCII would not be text.
        _restart("-Xutf8")
    root = os.path.dirname(os.path.realpath(__file__))
    if root not in sys.path:  # the script of an editable installation: `bench` and `zoo` need the rest of the checkout
        sys.path.append(root)
    from cluster._base import compiled
    from cluster._base.program import split_folder
    from cluster._entrances.cli.command_server.client import delegate

    if warning := compiled.unmet_wish():
        print(f"warning: {warning}", file=sys.stderr)
    try:
        if (served := delegate(sys.argv[1:])) is not None:
            sys.exit(served)
    except KeyboardInterrupt:  # while the server was starting
        sys.exit(130)
    words = split_folder(sys.argv[1:])[1]
    command = words[:1]
    if command in (["lab"], ["zoo"]):  # they patch and extend the cores
        os.environ[compiled.VARIABLE] = compiled.PLAIN
        if compiled.in_use():
            _restart()
    compiled.select(compiled.COMPILED)
    from cluster._world.proc.supervisor.prefork import PreforkProcess, prefork_pool

    is_real_tour = command == ["tour"] and not {"sim", "--world=sim"} & set(words)
    if sys.platform == "linux" and (is_real_tour or command == ["up"] or words[:2] == ["federation", "up"]):
        # It imports what the cluster's processes need, while this process imports what the command needs.
        prefork_pool.append(PreforkProcess("cluster._kubernetes.topology:MODULES"))
    from cluster._entrances.cli.main import main as run

    try:
        status = run(sys.argv[1:])
        gc.freeze()  # the interpreter's last collections would take a seventh of a short command's time
        sys.exit(status)
    except compiled.PlainCoresNeeded:
        os.environ[compiled.VARIABLE] = compiled.PLAIN
    finally:
        for process in prefork_pool:
            process.close()
    _restart()


def _restart(*options: str) -> NoReturn:
    os.execv(sys.executable, [sys.executable, *options, *sys.orig_argv[1:]])


if __name__ == "__main__":
    main()
