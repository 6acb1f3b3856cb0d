"""Shells run in a solution's process and call it as the product calls its own core. They judge nothing.

A trial calls a shell's methods from the grader's process, with positional arguments of the annotated types.
"""

from collections.abc import Callable
from typing import Any

Object = dict[str, Any]


class Shell:
    """`load(name)`: this host's copy of a module of the solution."""

    def __init__(self, load: Callable[[str], Any]) -> None:
        self.load = load
