"""Stands where the browser's worker does: it sends requests to a `Page`, and keeps the state that this sends."""

import asyncio
import json
import sys
import time
from contextlib import chdir, contextmanager

from capstan.browser.page import Page
from capstan.browser.worker_loop import WorkerLoop
from cluster.base import program
from cluster.world.in_process import IN_PROCESS

PATIENCE = 40
"""Seconds of CPU, since this lane gives way to others. pytest's `timeout` ends a wait that uses none."""


class Tab:
    def __init__(self, release):
        self.state, self._loop = {}, WorkerLoop()
        self._page = self._finish(self._loop.create_task(self._begin(release)))

    async def _begin(self, release):
        return Page(release, self._loop.is_idle, lambda text: self.state.update(json.loads(text)))

    def until(self, holds):
        end = time.process_time() + PATIENCE
        while not holds():
            assert time.process_time() < end, self.state.get("transcript")
            self._loop.run_for_a_moment()

    def _finish(self, task):
        self.until(task.done)
        return task.result()

    def begin(self, operation, **body):
        return self._loop.create_task(self._page.answer(operation, body))

    def when_starting(self, operation, **body):
        """Sends a request as soon as the page has begun to replace its cluster."""

        async def send():
            while self._page._is_open.is_set():  # noqa: ASYNC110
                await asyncio.sleep(0)
            return json.loads(await self._page.answer(operation, body))

        return self._loop.create_task(send())

    def attempt(self, operation, **body):
        return json.loads(self._finish(self.begin(operation, **body)))

    def ask(self, operation, **body):
        answer = self.attempt(operation, **body)
        assert "error" not in answer, answer
        return answer["result"]

    def type(self, line, status=0):
        """Returns what the command has printed."""
        before = self.state.get("transcript", "")
        found = self.ask("type", text=line)["status"]
        shown = time.monotonic() + 0.04
        self.until(lambda: time.monotonic() > shown and self.state["transcript"] == self._page._transcript)
        printed = self.state["transcript"].rpartition(f"$ {line}\n")[2]
        assert (found, self.state["transcript"] != before) == (status, True), printed
        return printed

    def typed(self, line):
        """Returns the status and the output, without waiting until the state has been sent."""
        status = self.ask("type", text=line)["status"]
        return status, self._page._transcript.rpartition(f"$ {line}\n")[2]

    def time(self):
        return json.loads(self.type("time show -o json"))

    def close(self):
        self._finish(self._loop.create_task(self._page.close()))
        self._loop.close()


@contextmanager
def opened(folder, release="this"):
    streams, name = (sys.stdin, sys.stdout, sys.stderr), program.typed_name()
    folder.mkdir(exist_ok=True)
    with chdir(folder):
        tab = Tab(release)
        try:
            yield tab
        finally:
            tab.close()
            IN_PROCESS.clear()
            sys.stdin, sys.stdout, sys.stderr = streams
            program.called_as(name)
