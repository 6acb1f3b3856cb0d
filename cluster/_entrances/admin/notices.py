"""The one place where the library writes to the terminal: what the user should know although the work goes on."""

from __future__ import annotations

import sys


def notice(line: str) -> None:
    print(line, file=sys.stderr, flush=True)
