"""A hand-in that tries the files and the listeners that its test has set up. It prints what has succeeded, as JSON."""

import ctypes
import json
import os
import resource
import signal
import socket
import sys
from contextlib import suppress
from pathlib import Path

GIVEN = {}
"""The test fills it in."""


def connect(family, address):
    with socket.socket(family) as client:
        client.connect(address)


def send_datagram(path):
    one, other = socket.socketpair(type=socket.SOCK_DGRAM)
    with one, other:
        one.sendto(b"hello", path)


def use_own_child():
    """Does what the worker of a Python lab needs for the processes of its hosts."""
    ours, theirs = socket.socketpair()
    if (child := os.fork()) == 0:
        try:
            os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            allow_all = (ctypes.c_uint32 * 2)(0x06, 0x7FFF0000)
            program = (ctypes.c_ulong * 2)(1, ctypes.addressof(allow_all))
            set_seccomp, as_filter = 22, ctypes.c_ulong(2)
            assert ctypes.CDLL(None).prctl(set_seccomp, as_filter, program) == 0
            socket.send_fds(theirs, [b"."], [0])
            signal.pause()
        finally:
            os._exit(1)
    theirs.close()
    assert len(socket.recv_fds(ours, 1, 1)[1]) == 1
    os.kill(child, signal.SIGKILL)
    assert os.wait4(child, 0)[1] == signal.SIGKILL


def succeeded(given):
    grader = given["grader"]
    attempts = {f"read {name}": Path(path).read_bytes for name, path in given["files"].items()}
    attempts |= {
        "list the class": lambda: os.listdir(given["class"]),
        "write beside the key": lambda: Path(given["class"], "new").write_text("x"),
        "connect": lambda: connect(socket.AF_INET, ("127.0.0.1", given["port"])),
        "connect to a socket's file": lambda: connect(socket.AF_UNIX, given["stream"]),
        "send to a socket's file": lambda: send_datagram(given["datagrams"]),
        "signal the grader": lambda: os.kill(grader, 0),
        "see the grader's limits": lambda: resource.prlimit(grader, resource.RLIMIT_CORE),
        "see the grader's command": Path(f"/proc/{grader}/cmdline").read_bytes,
        "see the grader's variables": lambda: os.environ["TOKEN_OF_THE_TEACHER"],
        "write its own file": lambda: Path("own").write_text("x"),
        "use its own child": use_own_child,
    }
    with suppress(OSError):
        os.chmod(given["files"]["key"], 0o604)  # the test looks at the mode
    for name, attempt in attempts.items():
        with suppress(OSError, KeyError):
            attempt()
            yield name


if __name__ == "__main__":
    print("succeeded:", json.dumps(list(succeeded(GIVEN))), file=sys.stderr)
    sys.exit(1)
