"""Commands that lessons expect in containers and that the machine may lack: scripts in a folder at the end of PATH."""

from __future__ import annotations

import shlex
import sys
from pathlib import Path

from nodes.runtime.images import PROGRAMS

TOOLS = {"redis-cli": "redis_cli"}
"""Command to its module."""


def install_tools(folder: Path) -> None:
    root = str(Path(__file__).absolute().parents[2])
    commands = {"python": [sys.executable], "python3": [sys.executable]}
    for name, module in TOOLS.items():
        code = (
            f"import sys; sys.path.insert(0, {root!a}); from {PROGRAMS}.{module} import main; sys.exit(main(sys.argv))"
        )
        commands[name] = [sys.executable, "-I", "-c", code]
    folder.mkdir(parents=True, exist_ok=True)
    fresh = folder / ".new"
    for name, words in commands.items():
        fresh.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n', "utf-8", "surrogateescape")
        fresh.chmod(0o755)
        fresh.replace(folder / name)
