"""Does tasks that begin alike on this machine, and each common beginning only once.

    def target(variant, checkpoint) -> Result       # "package.module:target"
        ...                                         # the common beginning
        variant = checkpoint()                      # returns in a fork, once for each task that shares it

A task's variant lists under `checkpoints` a key for each such call. Tasks share a checkpoint if their keys are equal up
to it, and all share the imports. The processes form a tree: those at checkpoints wait, and up to `size` others work.
"""

import os
import selectors
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from capstan.campaign import fork_worker, frames
from capstan.campaign.job import Task, TaskResult
from capstan.campaign.pool import PATIENCE, Event, LostTask
from capstan.campaign.result import result_from_data
from capstan.campaign.worker_process import describe_end, start_module
from cluster.base.framing import HEAD
from cluster.base.program import program

_ANSWER_WITHIN = 30.0
"""Seconds for a process at a checkpoint, which answers at once unless it was stopped."""
_Path = tuple[str, ...]


@dataclass(eq=False)
class _Process:
    """It works on its `task`, or waits if it has none. `path` is its checkpoint, or empty if it is past the last."""

    pid: int
    channel: socket.socket
    parent: _Process | None
    path: _Path
    task: Task | None
    since: float = field(default_factory=time.monotonic)

    def receive(self) -> Any:
        """Returns its next message, or None if it is gone."""
        with suppress(OSError), self.channel.makefile("rb") as source:
            return frames.read(source)
        return None

    def ask(self, child: int, descriptors: Sequence[int] = ()) -> int | None:
        with suppress(OSError):
            socket.send_fds(self.channel, [HEAD.pack(child)], descriptors)
        answer: int | None = self.receive()
        return answer


class ForkPool:
    """An `Executor`. A process that dies, or works for longer than `timeout`, loses the tasks that depend on it."""

    def __init__(self, target: str, size: int, timeout: float = PATIENCE) -> None:
        self._target = target
        self._size = size
        self._timeout = timeout
        self._waiting: list[Task] = []
        self._processes: list[_Process] = []
        self._events: list[Event] = []
        self._root: subprocess.Popen[bytes] | None = None
        self._errors = tempfile.TemporaryFile()

    def put(self, tasks: Iterable[Task]) -> None:
        self._waiting += tasks

    def take(self, seconds: float) -> list[Event]:
        self._feed()
        with selectors.DefaultSelector() as selector:
            for process in self._processes:
                selector.register(process.channel, selectors.EVENT_READ, process)
            readable = {key.data for key, _ in selector.select(seconds)}
        for process in self._processes[::-1]:  # children first, because they end with their parent
            if process in readable:
                self._listen_to(process)
            elif process.task and time.monotonic() - process.since > self._timeout:
                self._lose(process, f"was at it for more than {self._timeout:g} s and was ended")
        self._feed()
        events, self._events = self._events, []
        return events

    def close(self) -> None:
        try:
            while self._processes:
                self._end(self._processes[-1])
        finally:
            self._end_root()
            self._errors.close()

    def _listen_to(self, process: _Process) -> None:
        message = process.receive()
        if message is None or process.task is None:
            self._lose(process)
        elif message != fork_worker.CHECKPOINT:
            self._events.append(TaskResult(process.task, result_from_data(message)))
            self._end(process)
        elif process.path:
            self._waiting.insert(0, process.task)
            process.task = None
        else:
            self._lose(process, "has reached a checkpoint for which its task has no key")

    def _feed(self) -> None:
        for task in list(self._waiting):
            if sum(process.task is not None for process in self._processes) >= self._size:
                return
            shared = (process for process in self._processes if _leads_to(process, task))
            parent = max(shared, key=lambda process: len(process.path), default=None)
            if task in self._waiting and (parent is None or parent.task is None):
                self._start(task, parent)

    def _start(self, task: Task, parent: _Process | None) -> None:
        whole, depth = _path_of(task), len(parent.path) if parent else 0
        path = whole[: depth + 1] if depth < len(whole) else ()
        if path:
            self._end_unused()
        ours, theirs = socket.socketpair()
        ours.settimeout(_ANSWER_WITHIN)
        with theirs:
            if parent is None:
                self._root = start_module(fork_worker.__name__, 1, theirs.fileno(), self._errors.fileno(), self._errors)
                pid = self._root.pid
            elif not (pid := parent.ask(0, [theirs.fileno()]) or 0):
                self._lose(parent)
                ours.close()
                return
        self._processes.append(_Process(pid, ours, parent, path, task))
        self._waiting.remove(task)
        with suppress(OSError), ours.makefile("wb") as out:  # its end is seen where it is listened to
            frames.write(out, [self._target, program(), task.seed, task.variant])

    def _end_unused(self) -> None:
        """Frees the memory of checkpoints. They are kept until a new one is made, because more tasks may come."""
        tasks = [*self._waiting, *(process.task for process in self._processes if process.task)]
        for process in self._processes[::-1]:
            if process.task is None and not any(_leads_to(process, task) for task in tasks):
                self._end(process)

    def _lose(self, process: _Process, why: str = "") -> None:
        children = [each for each in self._processes if each.parent is process]
        for child in children:
            self._lose(child, "has lost the process from which it was forked")
        status = self._end(process)
        why = why or describe_end(status, self._errors)
        lost = [process.task, *(task for task in self._waiting if _leads_to(process, task))]
        self._waiting = [task for task in self._waiting if not _leads_to(process, task)]
        self._events += [LostTask(task, "a pool process", why) for task in lost if task]

    def _end(self, process: _Process) -> int:
        """Kills a process without children, and returns its exit status. Its parent reaps it, so its CPU is counted."""
        self._processes.remove(process)
        with process.channel:
            if process.parent is None:
                return self._end_root()
            if (status := process.parent.ask(process.pid)) is not None:
                return status
            with suppress(ProcessLookupError):
                os.kill(process.pid, signal.SIGKILL)
            return -signal.SIGKILL

    def _end_root(self) -> int:
        root, self._root = self._root, None
        if root is None:
            return 0
        with suppress(ProcessLookupError, PermissionError):  # macOS refuses a group that has only a zombie
            os.killpg(root.pid, signal.SIGKILL)
        return root.wait()


def _path_of(task: Task) -> _Path:
    return ("imports", *(task.variant or {}).get("checkpoints", ()))


def _leads_to(process: _Process, task: Task) -> bool:
    return bool(process.path) and _path_of(task)[: len(process.path)] == process.path
