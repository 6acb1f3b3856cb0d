"""`python -m tests.proc.command_server FD`: imports Capstan once, and forks a process for each command of a test.

A new interpreter spends 0.4 s of CPU on imports, and the tests call a thousand commands. A fork is still a process of
its own, with signals, streams and an exit status, and it runs launch.py from its first line.

A request on the socket FD is JSON (words, folder, environment) with four descriptors: the three standard streams, and a
pipe that gets the command's pid and later its exit status, a line each. The server ends when the socket closes.
"""

import gc
import importlib
import json
import os
import runpy
import signal
import socket
import sys
from contextlib import suppress
from pathlib import Path

from cluster import compiled

LAUNCH = str(Path(__file__).resolve().parents[2] / "launch.py")


def _import_commands():
    compiled.select(compiled.COMPILED)
    cli = importlib.import_module("cluster.cli.main").cli
    for name in cli.list_commands(None):
        if name not in ("lab", "zoo"):  # they begin again on plain cores
            cli.get_command(None, name)
    gc.collect()
    gc.freeze()


def _serve(sock):
    """Returns only in the process of a command, with its request and streams."""
    reports = {}

    def report_ends(*_):
        with suppress(ChildProcessError):
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:
                with suppress(BrokenPipeError), open(reports.pop(ended[0]), "w") as report:
                    report.write(f"{os.waitstatus_to_exitcode(ended[1])}\n")

    signal.signal(signal.SIGCHLD, report_ends)
    while True:
        request, fds, _, _ = socket.recv_fds(sock, 1 << 20, 4)
        if not request:
            sys.exit()
        *streams, report = fds
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGCHLD})  # until the command is in `reports`
        if (pid := os.fork()) == 0:
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGCHLD})
            for fd in (report, *reports.values()):
                os.close(fd)
            return json.loads(request), streams
        reports[pid] = report
        os.write(report, b"%d\n" % pid)
        for fd in streams:
            os.close(fd)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGCHLD})


def main():
    _import_commands()
    with socket.socket(fileno=int(sys.argv[1])) as sock:
        (words, folder, environment), streams = _serve(sock)
    for number, fd in enumerate(streams):
        os.dup2(fd, number)
        os.close(fd)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv, sys.orig_argv = [LAUNCH, *words], [sys.executable, LAUNCH, *words]
    runpy.run_path(LAUNCH, run_name="__main__")


if __name__ == "__main__":
    main()
