"""Runs the user's helm or kubectl to render a folder."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from cluster._survive.sources.left_out import Reason, Unusable

_PATIENCE = 120.0
"""Seconds that helm or kubectl may take."""


class Failed(Unusable):
    """The program has ended with an error, and has written `said`."""

    def __init__(self, path: Path, command: str, said: str) -> None:
        super().__init__(Reason.NOT_RENDERED, f"it does not render; `{command}` says:\n{said[-2000:]}", place=str(path))
        self.said = said


def render(path: Path, program: str, *words: str) -> str:
    """Returns what the program prints. Raises Unusable if it is not installed, fails or does not end."""
    if (found := shutil.which(program)) is None:
        text = f"rendering it needs {program}, which is not on the PATH"
        remedy = f"install {program}, or name manifests that you have rendered"
        raise Unusable(Reason.NO_PROGRAM, text, place=str(path), remedy=remedy)
    # Rendering needs no cluster, and must not reach the one of the user's kubeconfig.
    environment = {**os.environ, "KUBECONFIG": os.devnull}
    command = f"{program} {words[0]}"
    try:
        done = subprocess.run(
            [found, *words], stdin=subprocess.DEVNULL, capture_output=True, env=environment, timeout=_PATIENCE
        )
    except subprocess.TimeoutExpired:
        text = f"`{command}` did not end within {_PATIENCE:g} s"
        raise Unusable(Reason.NOT_RENDERED, text, place=str(path)) from None
    if done.returncode:
        raise Failed(path, command, done.stderr.decode(errors="replace").strip())
    return done.stdout.decode(errors="replace")
