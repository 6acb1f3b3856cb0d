"""A network namespace that stands for the user's machine, for the tests of the pod network `private`.

It has only lo, and needs no privileges. While a test is inside, its sockets, programs and commands are made there. A
route leads 10.0.0.0/8 to lo, where a packet socket sees what on a real machine would have left by the default route.

A process cannot return from a user namespace. So the test's process stays outside, and a holder makes its sockets.
"""

import atexit
import functools
import json
import os
import socket
import subprocess
import sys
import threading
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from cluster.config.address_plan import is_private
from cluster.proc.sandbox import kernel
from tests.proc import command_server

ELSEWHERE = "192.0.2.9"
"""An address of that namespace which pods take for a host outside of the cluster and of the user's machine."""
_SOCK_DIAG = socket.AF_NETLINK if sys.platform == "linux" else None, 4
_HOLDER = f"""
import ctypes, json, os, socket, struct, sys
from cluster.proc.netns.netlink import Netlink
from cluster.proc.sandbox import kernel, namespaces

lowest_port = "/proc/sys/net/ipv4/ip_unprivileged_port_start"
as_outside = open(lowest_port).read()
namespaces.enter_user(os.geteuid(), os.getegid())
kernel.unshare(kernel.NEW_NETWORK)
with open(lowest_port, "w") as file:
    file.write(as_outside)
netlink = Netlink()
netlink.set_up(1)
netlink.add_address(1, "{ELSEWHERE}")
netlink.set_route("10.0.0.0/8", 1)
trap = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
# This program of classic BPF keeps the packets from and to 10.0.0.0/8.
lines = (0x30, 0, 0, 12), (0x15, 2, 0, 10), (0x30, 0, 0, 16), (0x15, 0, 1, 10), (6, 0, 0, 64), (6, 0, 0, 0)
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in lines))
trap.setsockopt(socket.SOL_SOCKET, 26, struct.pack("HP", len(lines), ctypes.addressof(code)))
trap.bind(("lo", 0x800))
test = socket.socket(fileno=0)
socket.send_fds(test, [b"."], [*(os.open("/proc/self/ns/" + kind, 0) for kind in ("user", "net")), trap.fileno()])
while request := test.recv(99):
    try:
        with socket.socket(*json.loads(request)) as sock:
            socket.send_fds(test, [b"0"], [sock.fileno()])
    except OSError as error:
        test.send(b"%d" % error.errno)
"""


class OwnNetwork:
    def __init__(self):
        self._holder, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            process = subprocess.Popen(
                [sys.executable, "-c", _HOLDER], stdin=theirs, cwd=Path(command_server.LAUNCH).parent
            )
        self._user, self._network, trap = socket.recv_fds(self._holder, 1, 3, socket.MSG_CMSG_CLOEXEC)[1]
        self.namespaces = self._user, self._network
        self._trap, self._lock = socket.socket(fileno=trap), threading.Lock()
        for step in (process.wait, self._holder.close, self._trap.close):
            atexit.register(step)

    def leaks(self):
        """Returns the source and the target of each packet with a private address that was sent since the last call."""
        ends = []
        with suppress(BlockingIOError):
            while packet := self._trap.recv(64, socket.MSG_DONTWAIT):
                ends.append((socket.inet_ntoa(packet[12:16]), socket.inet_ntoa(packet[16:20])))
        return [pair for pair in ends if any(map(is_private, pair))]

    def new_socket(self, *kinds):
        """Returns the descriptor of a socket with this family, type and protocol."""
        with self._lock:
            self._holder.send(json.dumps(kinds).encode())
            error, fds, _, _ = socket.recv_fds(self._holder, 9, 1)
        if not fds:
            raise OSError(int(error), os.strerror(int(error)))
        os.set_inheritable(fds[0], False)
        return fds[0]

    def enter(self, then=None):
        """Moves a forked child inside. If root has started the tests, `then` can still change the account."""
        if then is not None and os.getresuid()[2] == 0:
            account = os.geteuid()
            os.seteuid(0)
            kernel.setns(self._network)
            os.seteuid(account)
        else:
            kernel.setns(self._user)
            kernel.setns(self._network)
        if then is not None:
            then()


@functools.cache
def _of_account(uid):
    return OwnNetwork()


@contextmanager
def inside():
    """Yields the OwnNetwork in which the block runs. It fails at its end if a packet has leaked."""
    network, pid = _of_account(os.geteuid()), os.getpid()
    make_socket, make_process = socket.socket.__init__, subprocess.Popen.__init__

    def socket_inside(self, family=-1, type=-1, proto=-1, fileno=None):
        is_of_network = family in (-1, socket.AF_INET, socket.AF_INET6) or (family, proto) == _SOCK_DIAG
        if fileno is None and is_of_network and os.getpid() == pid:
            kind = socket.SOCK_STREAM if type == -1 else type
            family, proto = socket.AF_INET if family == -1 else family, max(proto, 0)
            make_socket(self, family, kind, proto, network.new_socket(family, kind, proto))
        else:
            make_socket(self, family, type, proto, fileno)

    def process_inside(self, *args, preexec_fn=None, **options):
        make_process(self, *args, preexec_fn=functools.partial(network.enter, preexec_fn), **options)

    command_server.server_outside(os.geteuid())  # within the block, it would start inside too
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(socket.socket, "__init__", socket_inside)
        patch.setattr(subprocess.Popen, "__init__", process_inside)
        patch.setattr(command_server, "namespaces", network.namespaces)
        yield network
    assert network.leaks() == [], "packets with private addresses were sent on the machine's own network"
