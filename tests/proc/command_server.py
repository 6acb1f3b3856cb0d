"""A process that imports Capstan once, and forks for each command of a test and for each cluster that a command starts.

A new interpreter spends 0.4 s of CPU on the imports of a command, and 0.8 s on those of a cluster. A fork is still a
process of its own, with signals, streams and an exit status. Tests of the start itself use `subprocess`.

A request is JSON (module, words, folder, environment, umask) with five descriptors: the three standard streams, a
socket for the new process, and a pipe that gets its pid and later its exit status, a line each. A request for another
server has the descriptors of its user and network namespaces in place of the streams.
"""

import atexit
import functools
import gc
import importlib
import json
import os
import runpy
import select
import signal
import socket
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

LAUNCH = str(Path(__file__).resolve().parents[2] / "launch.py")
CLUSTER = "cluster.proc"
SERVER = "server"
namespaces = ()
"""The descriptors of the user and network namespaces in which this process now starts its programs, unless those are
its own (tests/proc/own_network.py)."""


def server():
    """Returns the socket for requests to the server of this process, its present account and its network."""
    return _server_inside(os.geteuid(), namespaces) if namespaces else server_outside(os.geteuid())


def request_for(module, words, folder, environment):
    # `os.umask` cannot read it without changing it, which other threads would notice.
    umask = Path("/proc/self/status").read_text().partition("Umask:")[2].split()[0]
    return [module, words, str(folder), dict(environment), int(umask, 8)]


@functools.cache
def _server_inside(uid, namespaces):
    """Has the account's server fork one that enters these namespaces, and so needs no imports of its own."""
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with theirs:
        fork = Fork(server_outside(uid), [SERVER], [*namespaces, theirs.fileno()])
    for step in (fork.kill, ours.close):
        atexit.register(step)
    return ours


@functools.cache
def server_outside(uid):
    """Starts a server in this process's own namespaces. It ends with its socket."""
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with theirs:
        process = subprocess.Popen(
            # `down` and `doctor` know a cluster's processes by the word CLUSTER in their command line.
            [sys.executable, "-m", "tests.proc.command_server", CLUSTER, str(theirs.fileno())],
            cwd=Path(LAUNCH).parent,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            pass_fds=(theirs.fileno(),),
        )
    for step in (process.wait, process.kill, ours.close):
        atexit.register(step)
    return ours


class Fork:
    """A process that the server has forked, with the methods of `subprocess.Popen` that end one."""

    def __init__(self, sock, request, fds):
        self.returncode = None
        self._report, theirs = os.pipe()
        socket.send_fds(sock, [json.dumps(request).encode()], [*fds, theirs])
        os.close(theirs)
        self.pid = self._read_number()

    def _read_number(self):
        return int(b"".join(iter(lambda: os.read(self._report, 1).strip(), b"")))

    def wait(self, timeout=None):
        """Returns the exit status, which is minus the signal if one ended it, or None while it runs."""
        if self.returncode is None and select.select([self._report], [], [], timeout)[0]:
            self.returncode = self._read_number()
            os.close(self._report)
        return self.returncode

    def send_signal(self, number):
        if self.returncode is None:
            with suppress(ProcessLookupError):
                os.kill(self.pid, number)

    def kill(self):
        self.send_signal(signal.SIGKILL)


class _Spawned(subprocess.Popen):
    """A command that is a new Python, with the `wait` of a `Fork`."""

    def wait(self, timeout=None):
        with suppress(subprocess.TimeoutExpired):
            return super().wait(timeout)
        return None


def start_command(words, folder, streams):
    """Starts `launch.py` with these three descriptors, as a fork of the server where that is safe."""
    from cluster.proc.platform import can_fork_safely  # the server chooses its cores before any such import

    if not can_fork_safely():
        return _Spawned([sys.executable, LAUNCH, *words], -1, None, *streams, cwd=folder)
    return Fork(server(), request_for("launch", words, folder, os.environ), [*streams, server().fileno()])


def _import_all():
    gc.disable()  # imports leave little garbage
    from cluster.base import compiled

    compiled.select(compiled.COMPILED)
    from capstan.cli.main import cli
    from cluster.topology import MODULES

    for name in cli.list_commands(None):
        if name not in ("lab", "zoo"):  # they begin again on plain cores
            cli.get_command(None, name)
    for module in (f"{CLUSTER}.__main__", *MODULES):
        importlib.import_module(module)
    gc.collect()
    gc.freeze()
    gc.enable()


def _serve(sock):
    """Returns only in a fork, with its request and descriptors."""
    reports = {}

    def report(fd, number):
        with suppress(BrokenPipeError):
            os.write(fd, b"%d\n" % number)

    def report_ends():
        with suppress(ChildProcessError):
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:
                report(reports[ended[0]], os.waitstatus_to_exitcode(ended[1]))
                os.close(reports.pop(ended[0]))

    # Python would not run a handler for a signal that comes just before a call that blocks, so the signal wakes a pipe.
    woken, wake = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
    signal.signal(signal.SIGCHLD, lambda number, frame: None)
    # After Ctrl-C the server is still needed, since the tests stop their clusters with a command.
    on_interrupt = signal.signal(signal.SIGINT, lambda number, frame: None)
    while True:
        if woken in select.select([woken, sock], [], [])[0]:
            os.read(woken, 4096)
            report_ends()
            continue
        request, fds, _, _ = socket.recv_fds(sock, 1 << 20, 5)
        if not request:
            sys.exit()
        *theirs, pipe = fds
        if (pid := os.fork()) == 0:
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            signal.signal(signal.SIGINT, on_interrupt)
            signal.set_wakeup_fd(-1)
            for fd in (woken, wake, pipe, *reports.values()):
                os.close(fd)
            return json.loads(request), theirs
        reports[pid] = pipe
        report(pipe, pid)
        for fd in theirs:
            os.close(fd)


def _be_cluster(words, fd):
    os.setsid()
    sys.argv = [CLUSTER, str(fd), *words]
    sys.modules[f"{CLUSTER}.__main__"].main()


def forking_clusters(fd):
    """Returns a stand-in for `subprocess` in the module `prefork`, which asks the server on this socket."""

    def fork_cluster(argv, *, pass_fds, env, **_):
        request = request_for(CLUSTER, argv[argv.index(CLUSTER) + 2 :], os.getcwd(), env)
        with open(os.devnull, "r+b") as nothing, socket.socket(fileno=os.dup(fd)) as sock:
            return Fork(sock, request, [nothing.fileno(), nothing.fileno(), 2, *pass_fds])

    return SimpleNamespace(Popen=fork_cluster, DEVNULL=subprocess.DEVNULL)


def _be_command(words, fd):
    from cluster.supervisor import prefork

    os.set_inheritable(fd, False)
    prefork.subprocess = forking_clusters(fd)
    sys.argv, sys.orig_argv = [LAUNCH, *words], [sys.executable, LAUNCH, *words]
    try:
        runpy.run_path(LAUNCH)["main"]()  # as the installed program does
    except SystemExit as end:
        atexit.register(_leave, end.code)
        raise


def _leave(status):
    """Freeing the server's modules would cost three times the CPU of a usual command."""
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(status)


def _next_program(fd):
    """Serves on a socket. Returns only in a fork that is no server, with its request and descriptors."""
    from cluster.proc.sandbox import kernel

    while True:
        with socket.socket(fileno=fd) as sock:
            request, fds = _serve(sock)
        if request != [SERVER]:
            return request, fds
        *entered, fd = fds
        for namespace in entered:
            kernel.setns(namespace)
            os.close(namespace)


def main():
    _import_all()
    (module, words, folder, environment, umask), (*streams, given) = _next_program(int(sys.argv[-1]))
    os.umask(umask)
    for number, fd in enumerate(streams):
        os.dup2(fd, number)
        os.close(fd)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    sys.path[1:1] = filter(None, environment.get("PYTHONPATH", "").split(os.pathsep))
    (_be_cluster if module == CLUSTER else _be_command)(words, given)


if __name__ == "__main__":
    main()
