"""Prints the lines of a long command, above a status line that is redrawn in place."""

import sys

from cluster.base.printable import printable


class Printer:
    """Lines go to standard output, unless `quiet` is set. The status line goes to standard error, on a terminal."""

    def __init__(self, *, quiet: bool = False) -> None:
        self._quiet = quiet
        self._is_on_terminal = sys.stderr.isatty()
        self._status = ""

    def say(self, *lines: str) -> None:
        """Erases the status line, and prints the lines with their control characters escaped."""
        self.clear()
        if lines and not self._quiet:
            print(*map(printable, lines), sep="\n", flush=True)

    def status(self, line: str) -> None:
        """Replaces the status line."""
        if self._is_on_terminal and (line or self._status):
            print(f"\r\x1b[2K{line}", end="", file=sys.stderr, flush=True)
            self._status = line

    def clear(self) -> None:
        """Erases the status line."""
        self.status("")
