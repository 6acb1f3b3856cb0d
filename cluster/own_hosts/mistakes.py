"""Reports an exception at the user's own lines, without Capstan's frames."""

import sys
import traceback
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from pathlib import Path
from types import FrameType, TracebackType
from typing import Any, NamedTuple

from cluster.base.errors import OwnCodeError, UsageError
from cluster.own_hosts.rewriting import GUARD

Sources = Mapping[str, Sequence[str]]
"""The lines of each of the user's files."""
_LONGEST = 500
"""Characters that are kept of an exception's text, and of a line of code."""
_MOST_CALLERS = 4
_MOST_FRAMES = 40
_MOST_CAUSES = 5


class _Call(NamedTuple):
    file: str
    line: int
    function: str


def mistake_of(error: BaseException, sources: Sources, otherwise: str) -> OwnCodeError:
    """Returns the error at the innermost line of these files, or at the place `otherwise` if it passed none of them."""
    calls = _calls(error, sources)
    error = _first(error)
    if isinstance(error, OwnCodeError):
        return error
    if isinstance(error, SyntaxError) and error.filename and error.filename in sources:
        return OwnCodeError(f"SyntaxError: {error.msg}", place=place_at(error.filename, error.lineno or 1))
    place, *callers = dict.fromkeys(place_at(call.file, call.line) for call in reversed(calls)) or [otherwise]
    text, remedy = _words(error)
    if callers:
        further = ", ..." if len(callers) > _MOST_CALLERS else ""
        text += f" (called from {', '.join(callers[:_MOST_CALLERS])}{further})"
    return OwnCodeError(text, place=place, remedy=remedy)


def traceback_text(error: BaseException, sources: Sources) -> str:
    """Returns a traceback as Python prints it, but of the user's lines alone. It is "" if the error has passed none."""
    parts: list[str] = []
    cause: BaseException | None = error
    while cause is not None and len(parts) < _MOST_CAUSES and (calls := _calls(cause, sources)):
        cause = _first(cause)
        parts.append("\n".join(["Traceback (most recent call last):", *_frame_lines(calls, sources), _words(cause)[0]]))
        cause = cause.__cause__ if cause.__suppress_context__ else cause.__context__
    return "\nThat led to another exception:\n".join(reversed(parts))


def _frame_lines(calls: Sequence[_Call], sources: Sources) -> Iterator[str]:
    runs = [(call, len(list(same))) for call, same in groupby(calls)]
    if len(runs) > _MOST_FRAMES:
        yield f"  [{len(runs) - _MOST_FRAMES} earlier calls are left out]"
    for call, times in runs[-_MOST_FRAMES:]:
        yield f'  File "{_name_of(call.file)}", line {call.line}, in {call.function}'
        for code in sources[call.file][call.line - 1 : call.line]:
            yield f"    {code.strip()[:_LONGEST]}"
        if times > 1:
            yield f"  [this call stands here {times} times]"


def _first(error: BaseException) -> BaseException:
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error


def _calls(error: BaseException, sources: Sources) -> list[_Call]:
    """Returns the user's lines that the error has passed, the outermost first."""
    calls = [
        _Call(frame.f_code.co_filename, line or frame.f_code.co_firstlineno, frame.f_code.co_name)
        for frame, line in traceback.walk_tb(error.__traceback__)
        if frame.f_code.co_filename in sources
    ]
    if isinstance(error, BaseExceptionGroup):
        calls += _calls(error.exceptions[0], sources)
    return calls


def _is_from_quitting_a_debugger(error: BaseException) -> bool:
    """The debugger of `breakpoint()` calls `sys.exit`, and others raise an exception of `bdb`."""
    if isinstance(error, SystemExit):
        return any(frame.f_globals.get("__name__") == "pdb" for frame, _ in traceback.walk_tb(error.__traceback__))
    return type(error).__module__ == "bdb"


def _words(error: BaseException) -> tuple[str, str]:
    """Returns what has happened, and the remedy if one is known."""
    if isinstance(error, UsageError):
        return error.args[0], error.remedy
    if _is_from_quitting_a_debugger(error):
        return "the debugger was quit, or it has no terminal", "it has one in a single `run --world sim`"
    name, text = type(error).__name__, " ".join(str(error).split())[:_LONGEST]
    return f"{name}: {text}" if text else name, ""


def place_at(file: str, line: int) -> str:
    return f"{_name_of(file)}:{line}"


def _name_of(file: str) -> str:
    """Leaves out the folder, so that a run's journal is the same wherever its files lie. A notebook's cell is In[N]."""
    shell = sys.modules["IPython"].get_ipython() if "IPython" in sys.modules else None
    if shell is not None and hasattr(shell.compile, "format_code_name"):
        if cell := shell.compile.format_code_name(file):
            return str(cell[1])
    return Path(file).name


def own_line() -> TracebackType | None:
    """Returns the user's innermost line on the stack, as a traceback that an error of a later turn can begin with."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and GUARD not in frame.f_builtins:
        frame = frame.f_back
    return None if frame is None else TracebackType(None, frame, frame.f_lasti, frame.f_lineno)


def waiting_lines(coroutine: Any) -> TracebackType | None:
    """Returns the user's lines at which a suspended coroutine waits, as a traceback."""
    frame = getattr(coroutine, "cr_frame", None)
    if frame is None:
        return None
    inner = waiting_lines(coroutine.cr_await)
    return TracebackType(inner, frame, frame.f_lasti, frame.f_lineno) if GUARD in frame.f_builtins else inner


def called_from(error: BaseException, line: TracebackType | None) -> BaseException:
    """Adds the line that has started a task or scheduled a callback to the traceback of its error."""
    if line is None:
        return error
    return error.with_traceback(TracebackType(error.__traceback__, line.tb_frame, line.tb_lasti, line.tb_lineno))
