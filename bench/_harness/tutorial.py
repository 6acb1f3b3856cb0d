"""Reads docs/start/tutorial.md, which is the only copy of the shop's files."""

from __future__ import annotations

import re
import shlex
import subprocess
import sys
from pathlib import Path

from bench.boot import LAUNCH

MANIFESTS = ("web.yaml", "api.yaml", "db.yaml")


def blocks() -> list[tuple[str, str, str]]:
    """Returns for each block of the page the file that the sentence before it names, its language, and its text."""
    page = (LAUNCH.parent / "docs/start/tutorial.md").read_text("utf-8")
    return re.findall(r"(?:`(\S+)`:\n\n)?^```(\w+)\n(.*?)^```", page, re.DOTALL | re.MULTILINE)


def commands(console: str) -> list[tuple[str, str]]:
    """Returns each command of a console block, with the output that the page quotes."""
    return re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", console, re.MULTILINE)


def write_shop(folder: Path, *, images: bool) -> list[Path]:
    """Follows the page in `folder` until the manifests are there, and returns them. With `images` it builds those."""
    wanted = [folder / name for name in MANIFESTS]
    for name, language, text in blocks():
        if all(each.exists() for each in wanted):
            break
        if language != "console":
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(text, "utf-8")
            continue
        for command, _ in commands(text):
            first, *words = shlex.split(command)
            if first != "capstan":
                subprocess.run(command, shell=True, cwd=folder, check=True)
            elif images:
                subprocess.run([sys.executable, LAUNCH, *words], cwd=folder, check=True, capture_output=True)
    return wanted
