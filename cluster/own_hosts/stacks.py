"""Reads from the stack of a thread whose code it is running."""

from collections.abc import Iterator
from dataclasses import dataclass
from types import FrameType, TracebackType

from cluster.base.installation import PACKAGES
from cluster.own_hosts.guard import Guard
from cluster.own_hosts.mistakes import place_at
from cluster.own_hosts.rewriting import GUARD

_DEBUGGERS = frozenset(("bdb", "pdb", "pydevd", "_pydevd_bundle", "_pydevd_sys_monitoring", "debugpy"))
"""The prompt of IPython's debugger, and of most others, lies above a frame of `bdb`."""


@dataclass(frozen=True, slots=True)
class OwnCall:
    """The innermost `frame` of the user's files on a stack, and the `guard` of the boot to which it belongs."""

    guard: Guard
    frame: FrameType
    is_in_capstan: bool
    """Whether it has called code of the world, which an exception at a random place would leave half done."""
    is_importing: bool
    """Whether it waits for the import of a library."""

    @property
    def place(self) -> str:
        return place_at(self.frame.f_code.co_filename, _line_of(self.frame))


def own_call(top: FrameType | None) -> OwnCall | None:
    """Returns None if the stack has no code of a user's host."""
    is_in_capstan = is_importing = False
    for frame in _outwards(top):
        if isinstance(guard := frame.f_builtins.get(GUARD), Guard):
            return OwnCall(guard, frame, is_in_capstan, is_importing)
        is_importing |= frame.f_code.co_filename.startswith("<frozen importlib")
        if _package_of(frame) in PACKAGES and frame.f_globals.get("__package__") != __package__:
            is_in_capstan = True
    return None


def is_in_debugger(top: FrameType | None) -> bool:
    """Returns whether the user's code has been stopped by a debugger. One that has only started the program lies below
    that code on the stack."""
    has_passed_debugger = False
    for frame in _outwards(top):
        if has_passed_debugger and GUARD in frame.f_builtins:
            return True
        has_passed_debugger |= _package_of(frame) in _DEBUGGERS
    return False


def own_place_in(traceback: TracebackType | None) -> tuple[Guard, str] | None:
    """Returns the guard and the innermost line of the user's code that an exception has passed."""
    found = None
    while traceback is not None:
        frame = traceback.tb_frame
        if isinstance(guard := frame.f_builtins.get(GUARD), Guard):
            found = guard, place_at(frame.f_code.co_filename, traceback.tb_lineno or _line_of(frame))
        traceback = traceback.tb_next
    return found


def _outwards(frame: FrameType | None) -> Iterator[FrameType]:
    while frame is not None:
        yield frame
        frame = frame.f_back


def _package_of(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def _line_of(frame: FrameType) -> int:
    """The jump at the end of a loop may belong to no line. The line before it is named then."""
    line = frame.f_code.co_firstlineno
    for start, _, number in frame.f_code.co_lines():
        if start > frame.f_lasti:
            break
        line = number or line
    return line
