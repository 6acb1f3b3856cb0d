"""Writes the files that would not work with a mask, such as a scenario, and keeps their secrets private."""

from __future__ import annotations

import os
import stat
from pathlib import Path

from cluster._experiments.history.secret_values import PRIVATE, Secrets
from cluster._library.notices import notice

_BY_UMASK = 0o666


def write_unmasked(file: Path, text: str, *, replaces: bool = False) -> str:
    """Writes a scenario or a manifest as it is. If it has a secret value, it gets the mode 0600 and a warning.

    Returns that warning, or "". Raises OSError, and FileExistsError unless it `replaces` an existing file."""
    is_private = bool(Secrets.of_text(text))
    flags = os.O_WRONLY | os.O_CREAT | (os.O_TRUNC if replaces else os.O_EXCL)
    with open(os.open(file, flags, PRIVATE if is_private else _BY_UMASK), "w", encoding="utf-8") as stream:
        # A file that existed has kept its mode. A device such as /dev/stdout is not ours to change.
        if is_private and stat.S_ISREG(os.fstat(stream.fileno()).st_mode):
            os.fchmod(stream.fileno(), PRIVATE)
        stream.write(text)
    if not is_private:
        return ""
    warning = f"warning: {file} holds the values of Secrets, passwords or tokens, so only you can read it"
    notice(warning)
    return warning
