"""What tests on real processes share: commands, a cluster that is up, and one way to wait.

with running(tmp_path, "--workers", "2") as shell:
    shell.run("create", "deployment", "web", "--image=nginx")
    shell.shows("Running", "get", "pods")
"""

import json
import os
import tempfile
import threading
import time
from contextlib import contextmanager
from typing import NamedTuple

from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import call_blocking
from tests.proc.command_server import LAUNCH as LAUNCH
from tests.proc.command_server import start_command
from tests.subnets import SUBNET

PATIENCE = 120.0
"""Seconds after which something hangs. No test passes or fails because of a shorter wait."""
COMMAND_PATIENCE = 540.0
"""A command can be a whole search. It is killed just before pytest's `timeout`, so that its output is shown."""
SMALL = ("--masters", "1", "--workers", "1", "--profile", "kubernetes", "--no-dns")
"""The profile `fast` costs seven times the CPU at idle, and takes a second of a busy machine for a lost node.

A test that needs names adds `--dns`, with which kube-dns forwards no query to the machine's resolver."""


def until(holds, what=None):
    """Calls a function until it returns something, and returns that. `what` is a text for the failure, or gives one."""
    __tracebackhide__ = True
    began = time.monotonic()
    while not (found := holds()):
        waited = time.monotonic() - began
        assert waited < PATIENCE, f"not within {PATIENCE:g} s: {what() if callable(what) else what or holds}"
        time.sleep(min(0.02 + waited / 4, 1.0))  # the longer it takes, the less CPU goes into asking
    return found


def shows(text, attempt):
    """Calls a function until what it returns contains the text, and returns that."""
    __tracebackhide__ = True
    printed = ""

    def holds():
        nonlocal printed
        printed = attempt()
        return text in printed

    until(holds, lambda: f"{text!r} in\n{printed}")
    return printed


class Done(NamedTuple):
    """A command that has ended. `status` is minus the signal, if one ended it."""

    status: int
    out: str
    error: str

    @property
    def text(self):
        return self.out + self.error


class Command:
    """A command that runs in a process of its own. The end of a `with` block kills it, if it still runs."""

    def __init__(self, folder, words, stdin=""):
        self.words = [str(word) for word in words]
        self._error = tempfile.TemporaryFile("w+", encoding="utf-8")
        out, their_out = os.pipe()
        self.stdout = open(out, encoding="utf-8")
        with tempfile.TemporaryFile() as given:
            os.pwrite(given.fileno(), stdin.encode(), 0)
            fork = start_command(self.words, folder, (given.fileno(), their_out, self._error.fileno()))
        os.close(their_out)
        self._fork, self.pid, self.send_signal = fork, fork.pid, fork.send_signal

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.close()

    def close(self):
        """Kills it, if it still runs."""
        if not self.stdout.closed:
            self._fork.kill()
            self.wait()

    def poll(self):
        """Returns the exit status, or None while it runs."""
        return self._fork.wait(0)

    def wait(self):
        """Returns how it ended, and what it printed that was not yet read. One that hangs is killed."""
        timer = threading.Timer(COMMAND_PATIENCE, self._fork.kill)
        timer.start()
        with self.stdout, self._error:
            try:
                out = self.stdout.read()
                status = self._fork.wait()
            finally:
                timer.cancel()
            self._error.seek(0)
            return Done(status, out, self._error.read())

    def end(self, status=0):
        """Returns what it printed. It must end with this status, and without a traceback."""
        __tracebackhide__ = True
        done = self.wait()
        assert done.status == status, f"{self.words}: exit status {done.status}\n{done.text}"
        assert "Traceback" not in done.error, done.error
        return done.text


class Shell:
    """A folder in which commands are called. They get `--cluster` if the cluster has another name than `dev`."""

    def __init__(self, folder, name="dev"):
        self.folder, self.name = folder, name
        self.home = folder / ".capstan" / name

    def start(self, *words, stdin=""):
        end = words.index("--") if "--" in words else len(words)
        name = () if self.name == "dev" else ("--cluster", self.name)
        return Command(self.folder, (*words[:end], *name, *words[end:]), stdin)

    def attempt(self, *words, stdin=""):
        """Runs a command that may fail."""
        return self.start(*words, stdin=stdin).wait()

    def run(self, *words, status=0, stdin=""):
        """Runs a command that must end with this status, and returns what it printed on both streams."""
        __tracebackhide__ = True
        return self.start(*words, stdin=stdin).end(status)

    def data(self, *words, status=0):
        """Runs a command with `-o json`, and returns what it printed as data."""
        __tracebackhide__ = True
        done = self.attempt(*words, "-o", "json")
        assert done.status == status, f"{words}: exit status {done.status}\n{done.text}"
        return json.loads(done.out)

    def shows(self, text, *words):
        """Repeats a command until it prints the text."""
        __tracebackhide__ = True
        return shows(text, lambda: self.attempt(*words).text)

    def control(self, op, **fields):
        """Asks the cluster's supervisor, which costs less than a command."""
        return call_blocking(Layout.of(self.home).control, op, **fields)

    def file(self, name, text):
        (self.folder / name).write_text(text)
        return name

    @contextmanager
    def up(self, *options):
        """Starts a small cluster, yields what `up` printed, and wipes the cluster. `options` override SMALL.

        A cluster with `--only` takes none of SMALL."""
        try:
            yield self.run("up", *(() if "--only" in options else SMALL), "--subnet", SUBNET, *options)
        finally:
            if self.home.exists():
                self.run("down", "--wipe")


@contextmanager
def running(folder, *options, name="dev"):
    """Yields the Shell of a cluster that is up for the block: see `Shell.up`."""
    shell = Shell(folder, name)
    with shell.up(*options):
        yield shell
