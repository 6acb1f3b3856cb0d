"""Hands a command to the command server of its cluster, and starts that server if there is none."""

import marshal
import os
import signal
import socket
import sys
import zlib
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from cluster.base.files.state_search import find_cluster
from cluster.base.installation import ROOT
from cluster.base.program import named_cluster, split_folder, typed_name

VARIABLE, OFF = "CAPSTAN_COMMAND_SERVER", "off"
SERVED = frozenset(
    "get describe apply delete scale label rollout status faults kill pause resume restart poweroff poweron "
    "partition isolate delay loss heal".split()
)
"""These commands only talk to a running cluster. None needs a terminal, or starts a process."""
_READ_AT_START = ("CAPSTAN_", "PYTHON", "LANG", "LC_", "TZ", "TMPDIR", "LD_", "GLIBC_", "MALLOC_", "OPENSSL_")
"""Variables that begin so have their effect before a command runs, so other values need another server."""
_INHERITED_FILES = ("limits", "cgroup", "oom_score_adj", "personality", "timerslack_ns", "attr/current")
_INHERITED_STATUS = (b"Uid", b"Gid", b"Groups", b"Cap", b"Seccomp", b"Speculation", b"THP", b"Cpus_", b"Mems_")
"""These files of /proc/self, and the lines of its `status` that begin so, show what a child gets from its parent."""
_OWN_FILES = ("/fd/", "/dev/tty", "/dev/pts/", "/dev/console", "/dev/stdin", "/proc/self/")
"""A path with one of these is another file in another process, as the shell's <(...) is, or may be a terminal."""


def delegate(args: Sequence[str]) -> int | None:
    """Returns the command's exit status, or None if it has not begun and has to run in this process."""
    folder, words = split_folder(args)
    if not _may_be_served(words):
        return None
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as server:
        try:
            _connect(server, find_cluster(named_cluster(words), folder))
            pid = _hand_over(server, args)
        except OSError:
            return None
        return _wait(server, pid) if pid else None


def _may_be_served(words: Sequence[str]) -> bool:
    is_off = os.environ.get(VARIABLE, "").lower() in (OFF, "0", "false", "no")
    if sys.platform != "linux" or is_off or "CAPSTAN_CONTAINER" in os.environ:
        return False
    if not words or words[0] not in SERVED or None in (sys.stdin, sys.stdout, sys.stderr):
        return False
    if any(path in word for word in words for path in _OWN_FILES):
        return False
    # The server's children are no jobs of the shell. After Ctrl-Z one would read what is typed for the shell.
    if os.isatty(0) and any(word.endswith("-") for word in words):  # as in `-f -`, `-f-` and `--filename=-`
        return False
    # A sandbox of seccomp or Landlock sets this flag. Its rules cannot be read, so no server is known to have the same.
    return b"NoNewPrivs:\t0" in _about_self("status")


def _about_self(name: str) -> bytes:
    """Returns a file of /proc/self, which is empty if this kernel does not have it."""
    try:
        return Path("/proc/self", name).read_bytes()
    except OSError:
        return b""


def _connect(server: socket.socket, home: Path) -> None:
    """Raises OSError if the cluster is not up, or is another account's, which must not get this one's variables."""
    run = os.open(home / "run", os.O_PATH | os.O_DIRECTORY)
    try:
        if {os.fstat(run).st_uid, os.stat("rules.page", dir_fd=run).st_uid} != {os.geteuid()}:
            raise PermissionError
        name = f"commands-{_circumstances():08x}.sock"
        address = f"/proc/self/fd/{run}/{name}"  # the folder's own path may be too long for a socket
        if server.connect_ex(address):
            with suppress(FileNotFoundError):
                os.unlink(name, dir_fd=run)
            _start(address, home)
            server.connect(address)
    finally:
        os.close(run)


def _circumstances() -> int:
    """Returns a checksum of all that a command would get from the shell that started the server, and not from its own.

    Only commands with the same checksum share a server."""
    variables = sorted(item for item in os.environ.items() if item[0].startswith(_READ_AT_START))
    program = sys.executable, sys.flags, ROOT, variables
    namespaces = [os.readlink(f"/proc/self/ns/{name}") for name in sorted(os.listdir("/proc/self/ns"))]
    root = os.stat("/")
    files = [_about_self(name) for name in _INHERITED_FILES]
    status = [line for line in _about_self("status").splitlines() if line.startswith(_INHERITED_STATUS)]
    scheduling = os.getpriority(os.PRIO_PROCESS, 0), os.sched_getscheduler(0), os.sched_getparam(0).sched_priority
    return zlib.crc32(ascii((program, namespaces, root.st_dev, root.st_ino, files, status, scheduling)).encode())


def _start(address: str, home: Path) -> None:
    """The socket listens before the server runs, so commands wait in its queue while the server imports."""
    import subprocess

    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(address)
        listener.listen()
        path = os.pathsep.join(filter(None, (str(ROOT), os.environ.get("PYTHONPATH"))))
        process = subprocess.Popen(
            [sys.executable, "-P", f"-Xutf8={sys.flags.utf8_mode}", "-m", str(__package__), home.absolute()],
            stdin=listener.fileno(),
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            cwd="/",
            env={**os.environ, "PYTHONPATH": path},
            start_new_session=True,
        )
        process.returncode = 0  # it outlives this process, of which Popen would warn


def _hand_over(server: socket.socket, args: Sequence[str]) -> int:
    """Returns the pid of the process that carries the command out, or 0 if the server has declined."""
    umask = os.umask(0o077)
    os.umask(umask)
    here = os.open(".", os.O_PATH)
    try:
        with open(os.devnull, "rb") as nothing:
            stdin = nothing.fileno() if os.isatty(0) else 0
            order = marshal.dumps((typed_name(), list(args), dict(os.environ), umask))
            socket.send_fds(server, [order], [stdin, 1, 2, here])
    finally:
        os.close(here)
    return int(server.recv(32) or 0)


def _wait(server: socket.socket, pid: int) -> int:
    """Passes on the signals after which a command cleans up. Any other end of this process ends the command too."""

    def pass_on(number: int, frame: object) -> None:
        with suppress(ProcessLookupError):
            os.kill(pid, number)

    for number in (signal.SIGINT, signal.SIGTERM):
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, pass_on)
    with suppress(OSError, ValueError):
        return int(server.recv(32))
    print(f"error: the process of this command ({pid}) was killed; it may have had its effect", file=sys.stderr)
    return 1
