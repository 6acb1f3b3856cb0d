"""Runs a typed command on the event loop that it shares with the cluster and the page.

A command blocks in `asyncio.run`, which nothing may do here. So that call interrupts the command, and its coroutine is
awaited. The command then starts again with that outcome at hand, and prints nothing until it has got as far as before.
"""

import asyncio
import codecs
import io
import shlex
import sys
from collections.abc import Callable, Coroutine, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from contextvars import ContextVar
from typing import Any

from cluster.base.errors import UsageError

OF_OBJECTS = ("get", "describe", "apply", "create", "delete", "scale", "label", "placement", "top", "logs", "exec")
OF_FAULTS = ("kill", "pause", "resume", "restart", "poweroff", "poweron", "partition", "isolate", "delay", "loss")
REACHING = (*OF_OBJECTS, "rollout", *OF_FAULTS, "heal", "strike", "status", "node", "store", "cap")
"""These send messages into the cluster, so a link has to hold them."""
LOOKING = ("why", "faults", "time", "help", "version", "--help", "-h")
NEED_AN_INSTALLATION = {
    ("store", "restore"): (),
    ("store", "recover"): (),
    ("store", "backup"): ("--from-disk",),
    ("cap",): ("--engines", "--world", "--seed", "--seeds", "--distance", "--out", "-f", "--filename"),
}
"""These start clusters of their own, or need the files of one that is down. A row with options is only about those."""
MOST_LETTERS = 2000
_PROGRAMS = (["capstan"], ["python3", "launch.py"], ["python", "launch.py"])
_OUTPUT: ContextVar[Callable[[str], None] | None] = ContextVar("output", default=None)


def words_of(line: str) -> list[str]:
    """Returns the words of a command as the manual writes it, without the program. Raises UsageError."""
    if len(line) > MOST_LETTERS:
        raise UsageError(f"a command may have {MOST_LETTERS} letters", remedy="put long text into a file")
    try:
        words = shlex.split(line.strip().removeprefix("$ "), comments=True)
    except ValueError as error:
        raise UsageError(str(error).lower(), place=line[:80]) from None
    if operator := next((word for word in words if word in ("|", ">", "&&", ";")), ""):
        raise UsageError(f"this prompt is no shell, and has no {operator}", remedy="type one command alone")
    for program in _PROGRAMS:
        words = words[len(program) :] if words[: len(program)] == program else words
    if words and words[0] not in (*REACHING, *LOOKING, "up", "down"):
        remedy = f"install Capstan for it; this page has up, {', '.join((*REACHING, *LOOKING[:-2]))}"
        raise UsageError(f"a browser cannot run {words[0]!r:.40}", remedy=remedy)
    _refuse_what_needs_an_installation(words)
    return words


def _refuse_what_needs_an_installation(words: list[str]) -> None:
    given = {word.partition("=")[0] if word.startswith("--") else word[:2] for word in words}
    for command, options in NEED_AN_INSTALLATION.items():
        if tuple(words[: len(command)]) != command:
            continue
        refused = [option for option in options if option in given]
        if refused or not options:
            form = " ".join((*command, *refused))
            raise UsageError(f"a browser cannot run `{form}`", remedy="install Capstan for it")
    if words[:1] == ["cap"] and any("," in word for word in words):
        raise UsageError("a browser cannot show the plot of several lengths", remedy="give --seconds one length")


def is_input(words: Sequence[str]) -> bool:
    """Returns whether the command leaves a trace in the cluster. Of the time's controls, only `until` does."""
    return bool(words) and (words[0] in REACHING or list(words[:2]) == ["time", "until"])


class _Bytes(io.RawIOBase):
    """Takes the bytes that `logs` and `exec` pass on from a container."""

    def __init__(self, write_text: Callable[[str], int]) -> None:
        self._write_text = write_text
        self._decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")

    def write(self, data: Any) -> int:
        self._write_text(self._decoder.decode(data))
        return len(data)


class _Stream(io.TextIOBase):
    """Passes text on to the output of the command that writes it."""

    encoding = "utf-8"

    def __init__(self, otherwise: Any) -> None:
        self._otherwise = otherwise
        self.buffer = _Bytes(self.write)

    def write(self, text: str) -> int:
        if not isinstance(text, str):  # click tries bytes, to tell the kinds of streams apart
            raise TypeError("this stream takes text")
        (_OUTPUT.get() or self._otherwise.write)(text)
        return len(text)


def _route_output(write: Callable[[str], None]) -> None:
    if not isinstance(sys.stdout, _Stream):
        sys.stdin, sys.stdout, sys.stderr = io.StringIO(), _Stream(sys.stdout), _Stream(sys.stderr)
    _OUTPUT.set(write)


class _Blocks(BaseException):
    def __init__(self, work: Coroutine[Any, Any, Any]) -> None:
        import click

        self.work, self.context = work, click.get_current_context(silent=True)


@contextmanager
def _with_outcomes(outcomes: Sequence[asyncio.Future[Any]], write: Callable[[str], None]) -> Iterator[None]:
    left = list(outcomes)

    def run(work: Coroutine[Any, Any, Any], **options: Any) -> Any:
        if not left:
            raise _Blocks(work)
        work.close()
        return left.pop(0).result()

    blocking, asyncio.run = asyncio.run, run  # type: ignore[assignment]
    token = _OUTPUT.set(lambda text: None if left else write(text))
    try:
        yield
    finally:
        asyncio.run = blocking
        _OUTPUT.reset(token)


async def run_command(words: Sequence[str], write: Callable[[str], None]) -> int:
    """Returns the exit status."""
    from capstan.cli.main import main

    outcomes: list[asyncio.Future[Any]] = []
    _route_output(write)
    while True:
        try:
            with _with_outcomes(outcomes, write):
                return main(words)
        except _Blocks as blocked:
            work, context = blocked.work, blocked.context
        outcomes.append(outcome := asyncio.get_running_loop().create_future())
        try:
            with context.scope(cleanup=False) if context else nullcontext():
                outcome.set_result(await work)
        except Exception as error:
            outcome.set_exception(error)
