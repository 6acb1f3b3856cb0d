"""Runs a check or a generator of the user in a child process, which reads one JSON value and writes lines of JSON.

All waits here are in real time and without an event loop, so they are the same in both worlds.
"""

import json
import os
import selectors
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import IO, Any

from capstan.execution.user_programs.function_server import FunctionCall, environment
from capstan.execution.user_programs.kept_command import KeptCommand
from capstan.scenario.model import Program
from capstan.workloads.own.protocol import MAX_LINE, describe_line, one_line
from cluster.base import memory_folders
from cluster.base.files.inputs import Inputs
from cluster.base.files.spreadsheet import Row

CHUNK = 64 * 1024
GLANCE = 0.01
"""Seconds between two looks at whether a silent program has ended."""
LEASH = ("/bin/sh", "-c", "read line; kill -9 0")
"""Leads the program's process group, and kills it when its input ends. That happens even if the run is killed."""
Tables = Mapping[str, Callable[[], Iterable[Row]]]
"""By name, the functions that make the tables which a check may ask for while it runs."""
NO_TABLES: Tables = MappingProxyType({})


class ProgramError(Exception):
    """A program could not be started, has failed, or has written nonsense."""


def with_interpreter(command: Sequence[str], folder: str) -> list[str]:
    """Returns the command with Capstan's own Python in front, if it begins with a script that cannot run by itself."""
    path = os.path.join(folder, command[0])
    is_script = path.endswith(".py") and os.path.isfile(path) and not ("/" in command[0] and os.access(path, os.X_OK))
    return [sys.executable, *command] if is_script else list(command)


def absence(program: Program, folder: str, inputs: Inputs) -> str:
    """Returns why the program cannot be found, or ""."""
    file = program.rpartition(":")[0] if isinstance(program, str) else program[0]
    if file.endswith(".py") and inputs.program(Path(folder, file)):
        return ""
    if isinstance(program, str):
        return "" if memory_folders.is_file(Path(folder, file)) else f"there is no file {file} in {folder or '.'}"
    name = with_interpreter(program, folder)[0]
    if not os.path.exists(path := os.path.join(folder, name)) and inputs.program(path):
        return ""
    return "" if shutil.which(os.path.join(folder, name) if "/" in name else name) else f"there is no program {name}"


def _kill(process: subprocess.Popen[bytes], group: int) -> None:
    process.kill()  # it may have left the group
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(group, signal.SIGKILL)


def _read_from(descriptor: int) -> bytes:
    try:
        return os.read(descriptor, CHUNK)
    except ConnectionResetError:  # a function has ended before it took the table that it had asked for
        return b""


def _write_list(rows: Iterable[Row], file: IO[bytes]) -> None:
    """Writes them as one JSON list, without holding them all in memory."""
    file.write(b"[")
    for number, row in enumerate(rows):
        file.write((b"," if number else b"") + json.dumps(row).encode())
    file.write(b"]")


class UserProgram:
    """A running program. Its methods raise ProgramError, and `close` ends it together with its process group."""

    def __init__(
        self,
        program: Program,
        folder: str,
        given: Mapping[str, Any],
        tables: Tables = NO_TABLES,
        inputs: Inputs | None = None,
    ) -> None:
        self.lines = 0
        self._tables = tables
        self._excused: dict[str, float] = {}
        """The seconds that it took to make each table. They do not count against the program's time."""
        self._launch = partial(self._begin, program, folder, json.dumps(given).encode() + b"\n", inputs or Inputs())
        self._launch()

    def _begin(self, program: Program, folder: str, text: bytes, inputs: Inputs) -> None:
        self.has_ended = False
        self._output, self._errors = bytearray(), b""
        self._command: KeptCommand | None = None
        try:
            with ExitStack() as stack, tempfile.TemporaryFile() as file:
                self._pipes = stack.enter_context(selectors.DefaultSelector())
                if isinstance(program, str):
                    kept = inputs.program(Path(folder, program.rpartition(":")[0]))
                    self._call(stack, FunctionCall(program, folder, text, file, tuple(self._tables), kept))
                else:
                    file.write(text)
                    file.seek(0)
                    self._command = stack.enter_context(closing(KeptCommand(program, folder, inputs)))
                    self._start(stack, self._command, file)
                self._end = stack.pop_all().close
        except OSError as error:
            raise ProgramError(f"it cannot be started: {error}") from None

    def close(self) -> None:
        self._end()

    def _call(self, stack: ExitStack, call: FunctionCall) -> None:
        stack.callback(call.close)
        self._poll: Callable[[], int | None] = call.poll
        self._function_call = call
        self._watch(stdout=call.stdout, stderr=call.stderr, ending=call.ending, requests=call.requests)

    def _send_table(self, number: int) -> None:
        if number >= len(self._tables):
            raise ProgramError("it has written to a descriptor that is not its own")
        name, began = list(self._tables)[number], time.monotonic()
        try:
            with tempfile.TemporaryFile() as file:
                _write_list(self._tables[name](), file)
                file.seek(0)
                self._function_call.hand_over(file)
        except OSError as error:
            raise ProgramError(f"the table {name} cannot be written to a temporary file: {error}") from None
        self._excused.setdefault(name, time.monotonic() - began)

    def _start(self, stack: ExitStack, kept: KeptCommand, given: IO[bytes]) -> None:
        command, folder = with_interpreter(kept.words, kept.folder), kept.folder
        pipe, env = subprocess.PIPE, environment() | kept.env
        group = stack.enter_context(subprocess.Popen(LEASH, stdin=pipe, process_group=0)).pid
        process = stack.enter_context(
            subprocess.Popen(
                command, stdin=given, stdout=pipe, stderr=pipe, cwd=folder or None, env=env, process_group=group
            )
        )
        stack.callback(_kill, process, group)
        self._poll = process.poll
        self._watch(stdout=process.stdout, stderr=process.stderr)

    def _watch(self, **sources: Any) -> None:
        for name, source in sources.items():
            self._pipes.register(source, selectors.EVENT_READ, name)

    def line(self, wait: float) -> bytes | None:
        """Returns the next line, or None if there is none within `wait` seconds, or if the program has ended."""
        end = time.monotonic() + wait
        while b"\n" not in self._output and not self.has_ended:
            self._read(min(wait, GLANCE))
            if time.monotonic() >= end:
                break
        if (length := self._output.find(b"\n")) < 0:
            return None
        line = bytes(self._output[:length])
        del self._output[: length + 1]
        self.lines += 1
        return line

    def all_lines(self, within: float, most: int) -> list[bytes]:
        """Returns all that the program writes until it ends."""
        end, lines = time.monotonic() + within, []
        while (left := end + sum(self._excused.values()) - time.monotonic()) > 0:
            line = self.line(left)
            if line is None and self.has_ended:
                break
            if line is not None:
                lines.append(line)
            if len(lines) > most:
                raise ProgramError(describe_line(self.lines, lines[-1], f"is beyond the limit of {most}"))
        if not self.has_ended:
            raise ProgramError(f"it did not end within {within:g} s")
        return lines

    def _read(self, wait: float) -> None:
        # The status comes first, since all that an ended process wrote is in its pipes. A child may keep them open.
        status = self._poll()
        ready = self._pipes.select(wait if status is None else 0)
        if (ready or status is not None) and not self.lines and self._command and self._command.is_outdated():
            self.close()  # it may have read a file that was changed while it started
            return self._launch()
        for key, _ in ready:
            if key.data == "ending" or not (data := _read_from(key.fd)):
                self._pipes.unregister(key.fileobj)
            elif key.data == "requests":
                self._send_table(data[0])
            elif key.data == "stdout":
                self._output += data
            else:
                self._errors = (self._errors + (self._command.with_users_paths(data) if self._command else data))[
                    -CHUNK:
                ]
        if len(self._output) > MAX_LINE and self._output.find(b"\n", 0, MAX_LINE + 1) < 0:
            problem = f"is longer than the limit of {MAX_LINE} bytes"
            raise ProgramError(describe_line(self.lines + 1, bytes(self._output), problem))
        if status is None or ready:
            return
        if status:
            words = one_line(self._errors.decode(errors="replace").strip().rpartition("\n")[2])
            raise ProgramError(f"it exited with status {status}{words and ': '}{words}")
        self.has_ended = True
        self._output += b"\n" if self._output else b""
