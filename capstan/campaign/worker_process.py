"""One worker process as its campaign sees it: started, fed with tasks, listened to, ended.

Each process has a hash seed of its own, so that a run that depends on the order of a set differs between two of them.
"""

import os
import subprocess
import sys
import tempfile
import time
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import asdict
from typing import IO, Any

from capstan.campaign import frames
from capstan.campaign.job import Job, Task, TaskResult
from capstan.campaign.result import result_from_data
from cluster.base import compiled
from cluster.base.errors import UsageError
from cluster.base.installation import ROOT
from cluster.base.program import program

_WORKER = "capstan.campaign.worker"
TAIL = 65536
"""Bytes of a dead worker's standard error that are looked at. Python's report of a fatal error has to fit."""


class WorkerProcess:
    """`number`: unique in the campaign. `chunk`: what it was given and has not answered yet; it works on the first."""

    def __init__(self, job: Job, number: int) -> None:
        self.name = f"pool process {number}"  # in a message, `worker-0` would read as the node
        self.chunk: deque[Task] = deque()
        self.since = time.monotonic()
        """Since when it is at what it is doing."""
        self.ready = False
        self._errors = tempfile.TemporaryFile()
        self._splitter = frames.Splitter()
        self.process = start_module(_WORKER, number + 1, subprocess.PIPE, subprocess.PIPE, self._errors)
        first = {"target": job.target, "arguments": dict(job.arguments), "name": self.name, "program": program()}
        self._send(first)

    def fileno(self) -> int:
        assert self.process.stdout is not None
        return self.process.stdout.fileno()

    def submit(self, tasks: Iterable[Task]) -> None:
        tasks = list(tasks)
        self.chunk.extend(tasks)
        self.since = time.monotonic()
        self._send([tuple(asdict(task).values()) for task in tasks])

    def receive(self) -> Iterator[TaskResult] | None:
        """What it has said, without waiting for more than one piece; None: it is gone. UsageError if it refused."""
        data = os.read(self.fileno(), 1 << 20)
        return self._parse_messages(data) if data else None

    def _parse_messages(self, data: bytes) -> Iterator[TaskResult]:
        for message in self._splitter.feed(data):
            word, *rest = message
            if word == "refused":
                text, place, remedy = rest
                raise UsageError(text, place=place, remedy=remedy)
            self.ready = True
            self.since = time.monotonic()
            if word == "done":
                result, records = rest
                yield TaskResult(
                    self.chunk.popleft(), result_from_data(result), tuple(tuple(record) for record in records)
                )

    def end_input(self) -> None:
        for pipe in filter(None, (self.process.stdin, self.process.stdout)):  # or else a last answer could block it
            with suppress(OSError):
                pipe.close()

    def wait(self, seconds: float) -> None:
        with suppress(subprocess.TimeoutExpired):
            self.process.wait(max(0.0, seconds))

    def kill(self) -> str:
        """Killed, if it still runs; how it ended, in words."""
        if self.process.poll() is None:
            self.process.kill()
        status = self.process.wait()
        self.end_input()
        with self._errors:
            return describe_end(status, self._errors)

    def _send(self, message: Any) -> None:
        assert self.process.stdin is not None
        with suppress(BrokenPipeError):  # its end is seen where it is listened to
            frames.write(self.process.stdin, message)


def start_module(module: str, hash_seed: int, stdin: int, stdout: int, errors: IO[bytes]) -> subprocess.Popen[bytes]:
    """Starts one of our modules in a session of its own, which Ctrl-C does not reach."""
    path = os.pathsep.join(part for part in (str(ROOT), os.environ.get("PYTHONPATH", "")) if part)
    return subprocess.Popen(
        [sys.executable, "-P", "-m", module],
        stdin=stdin,
        stdout=stdout,
        stderr=errors,
        env={**os.environ, **compiled.environment(), "PYTHONHASHSEED": str(hash_seed), "PYTHONPATH": path},
        start_new_session=True,
    )


def describe_end(status: int, errors: IO[bytes]) -> str:
    """Returns how a process has ended, with the most telling line of its standard error."""
    how = f"was ended by signal {-status}" if status < 0 else f"ended with status {status}"
    size = errors.seek(0, os.SEEK_END)
    errors.seek(max(0, size - TAIL))
    lines = errors.read().decode(errors="replace").strip().splitlines()
    # Python gives the cause of a fatal error first, and then its stacks and its extension modules.
    lines = [line for line in lines if line.startswith("Fatal Python error:")][:1] or lines
    return f"{how}: {lines[-1].strip()}" if lines else how
