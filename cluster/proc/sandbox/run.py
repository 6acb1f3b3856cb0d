"""Runs one command in a container outside of any cluster, as RUN in a Dockerfile does."""

import os
import selectors
import shutil
import signal
import socket
import tempfile
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from cluster.base.files.state_folder import make_subfolder
from cluster.proc.network import seccomp
from cluster.proc.remove_tree import remove_tree
from cluster.proc.sandbox.identity import Identities
from cluster.proc.sandbox.launch import Keeper, Launch, Place, Program
from cluster.proc.sandbox.spec import Bind, Sandbox
from cluster.proc.syscalls import close_all_but, pidfd_open
from cluster.proc.trial import fork_among_threads
from cluster.supervisor.os_process import default_signals, die_with

_NAMES = ("/etc/hosts", "/etc/resolv.conf")


def run_in_layers(
    layers: Sequence[Path], upper: Path, argv: Sequence[str], env: Mapping[str, str], cwd: str, user: str
) -> int:
    """Runs a command on these layers, the lowest first, and returns its exit status; 127 if it could not start. It has
    the machine's network, and this process's output. What it changes becomes the layer `upper`."""
    upper.mkdir(exist_ok=True)
    scratch = Path(tempfile.mkdtemp(dir=upper.parent))
    try:
        # The mount points lie in a layer of their own, so that they do not become part of the image.
        for name in ("work", "base/etc", "base/dev", "base/proc", "base/sys"):
            make_subfolder(scratch / name)
        binds = []
        for name in filter(os.path.isfile, _NAMES):
            (scratch / f"base{name}").touch()
            binds.append(Bind(str(shutil.copy(name, scratch)), name))
        stack = tuple(str(path.absolute()) for path in (scratch / "base", *layers))
        own, work = (str(path.absolute()) for path in (upper, scratch / "work"))
        sandbox = Sandbox(own, work, stack, binds=tuple(binds), hostname=socket.gethostname(), user=user or "0")
        return _in_child(Program(argv, env, cwd or "/"), sandbox)
    finally:
        remove_tree(scratch)


def _in_child(program: Program, sandbox: Sandbox) -> int:
    """Serves the container in a child, and returns its exit status. The serving process must have no other threads or
    children, and the caller may have some."""
    parent = os.getpid()
    pid = fork_among_threads()
    if pid == 0:
        status = 127
        try:
            die_with(parent)
            default_signals()
            close_all_but(())
            status = _serve(program, sandbox)
        finally:
            os._exit(status)
    try:
        code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    except BaseException:
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
        raise
    return code if code >= 0 else 128 - code


def _serve(program: Program, sandbox: Sandbox) -> int:
    selector, identities = selectors.DefaultSelector(), Identities()

    def answer(listener: int) -> None:
        try:
            call = seccomp.receive(listener)
        except EOFError:
            selector.unregister(listener)
            return
        if call is not None and call.name:
            call.answer(None)
        elif call is not None:
            identities.answer(call)

    def on_ready(pid: int, listener: int | None, unreached: str) -> bool:
        assert listener is not None  # a container does not start without one
        selector.register(listener, selectors.EVENT_READ, lambda events: answer(listener))
        return False

    def on_done(error: str) -> None:
        if error:
            os.write(2, f"{error.partition(': ')[2]}\n".encode())

    launch = Launch(selector, on_ready, on_done)
    launch.start(program, (os.open(os.devnull, os.O_RDONLY), 1, 2), Place(sandbox), Keeper(f"{__name__}:_wait"))
    selector.register(pidfd_open(launch.child), selectors.EVENT_READ, lambda events: None)
    while True:
        for key, events in selector.select():
            key.data(events)
        with suppress(ChildProcessError):
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:  # tracers, too
                if ended[0] == launch.child:
                    launch.poll()
                    return os.waitstatus_to_exitcode(ended[1]) & 0xFF


def _wait(argv: list[str]) -> int:
    code = os.waitstatus_to_exitcode(os.waitpid(int(argv[0]), 0)[1])
    return code if code >= 0 else 128 - code
