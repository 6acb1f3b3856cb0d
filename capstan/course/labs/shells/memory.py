"""This module measures how much an object of a solution remembers, in a unit that ignores Python's allocator."""

import gc
from array import array
from collections import deque
from collections.abc import Iterable
from io import IOBase, StringIO
from logging import Logger
from types import FunctionType, ModuleType

from capstan.course.labs.process.modules import PREFIX, added_to_library
from capstan.course.labs.shells import Shell

LONGEST_RING = 100_000
"""A deque whose `maxlen` is at most this is bounded, even if no trial is long enough to fill it."""


def values_held(*roots: object) -> int:
    """Returns the number of values that the roots refer to, or that the solution keeps in a module of the library.

    Each 8 bytes of a text or a number count as one more."""
    found = _references([*roots, *(each for each in added_to_library() if not isinstance(each, ModuleType))])
    return len(found) + sum(map(_bytes, {id(value): value for value in found}.values())) // 8


def fill_rings(shortest: int, *roots: object) -> int:
    """Fills each bounded deque that holds at least `shortest` entries. Returns the greatest length, or 0 for none.

    The copies go into the middle. Both ends stay as they are, so the owner's own code then drops its oldest entries.
    """
    longest = 0
    for ring in _references(roots):
        if isinstance(ring, deque) and shortest <= len(ring) < (ring.maxlen or 0) <= LONGEST_RING:
            entries, middle, most = list(ring), len(ring) // 2, ring.maxlen or 0
            ring.extend(entries[:middle] + [entries[middle]] * (most - len(entries)) + entries[middle:])
            longest = max(longest, most)
    return longest


def _references(roots: Iterable[object]) -> list[object]:
    """Returns the roots and all that they refer to. A value is listed once for each reference to it."""
    found, seen = list(roots), set()
    for value in found:
        if id(value) not in seen:
            seen.add(id(value))
            found += _parts(value)
    return found


def _bytes(value: object) -> int:
    if isinstance(value, int):
        return value.bit_length() // 8
    if isinstance(value, StringIO):
        return 0 if value.closed else len(value.getvalue())
    return len(value) if isinstance(value, str | bytes | bytearray | array) else 0


def _parts(value: object) -> Iterable[object]:
    """Returns what a value refers to, except for the state of Python, its library and the grader."""
    match value:
        case str() | int() | float() | Shell() | Logger() | IOBase():
            return ()
        case dict():
            # The collector leaves out keys that are all texts.
            return [*value, *gc.get_referents(value)]
        case deque(maxlen=int(most)) if most <= LONGEST_RING:
            return [value[-1] if value else None]
        case ModuleType(__name__=owner) | type(__module__=owner):
            variables = vars(value) if str(owner).startswith(PREFIX) else {}
            return [part for name, part in variables.items() if callable(part) or not name.endswith("__")]
        case FunctionType():
            return [value.__closure__, value.__defaults__, value.__kwdefaults__, vars(value)]
    return gc.get_referents(value)
