"""Commands that lessons expect in containers: scripts in the first folder of their PATH."""

import shlex
import shutil
import sys
from pathlib import Path

from cluster.base.files.state_folder import make_subfolder
from cluster.base.installation import EMULATOR, ROOT
from nodes.images.catalogue import PATH
from nodes.runtime.images import PROGRAMS
from nodes.runtime.programs.look_alike import lacks
from nodes.runtime.volume_folders import replace_link

TOOLS = {"redis-cli": "redis_cli", "nslookup": "nslookup"}
"""Command to its module."""
_CLIENTS = {"mysql": "mysql", "mysqladmin": "mysql", "mariadb": "mariadb", "psql": "postgres", "pg_isready": "postgres"}
"""Commands of the real images, with their image. Where the machine lacks one, a script says how to get it."""
PACKAGES = tuple(ROOT / name for name in EMULATOR)
_LINKS = ".packages"
"""Has links to the packages, since a pod cannot list the folder in which they are."""


def install_tools(folder: Path) -> None:
    commands = {"python": [sys.executable], "python3": [sys.executable], "ash": ["/bin/sh"]}
    for name, image in _CLIENTS.items():
        error = f"{name}: " + lacks(image, "this command unless the machine has it")
        commands[name] = ["/bin/sh", "-c", 'echo "$0" >&2; exit 127', error]
    for name, module in TOOLS.items():
        code = f"import sys; sys.path.insert(0, sys.argv.pop(1)); from {PROGRAMS}.{module} import main; "
        commands[name] = [sys.executable, "-I", "-c", f"{code}sys.exit(main(sys.argv))"]
    make_subfolder(folder / _LINKS)
    for package in PACKAGES:
        replace_link(folder / _LINKS / package.name, package)
    fresh = folder / ".new"
    for name, words in commands.items():
        if name != "nslookup" and shutil.which(name, path=PATH):  # the machine's nslookup misses the pod's search path
            (folder / name).unlink(missing_ok=True)
            continue
        links = f' "${{0%/*}}/{_LINKS}"' if name in TOOLS else ""
        fresh.write_text(f'#!/bin/sh\nexec {shlex.join(words)}{links} "$@"\n', "utf-8", "surrogateescape")
        fresh.chmod(0o755)
        fresh.replace(folder / name)
