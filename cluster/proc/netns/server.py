"""The process that holds the namespaces of a private network. `client.py` has its requests.

The fork server starts it and ends with it. It is a process of its own because one that has entered a namespace cannot
return to the machine's network. It is no target of faults.
"""

import errno
import os
import selectors
import signal
import socket
import traceback
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster.bus.wire import pack, unpack
from cluster.config.address_plan import AddressPlan, is_private
from cluster.proc.netns.client import MOST_SOCKETS, PodNetwork
from cluster.proc.netns.plumbing import Fabric
from cluster.proc.sandbox import kernel
from cluster.proc.syscalls import close_all_but
from cluster.supervisor.os_process import default_signals, die_with, set_process_name

Message = dict[str, Any]


@dataclass(frozen=True, slots=True)
class _Pod:
    asked: PodNetwork
    network: int
    user: int


def start(path: Path, subnet: int) -> int:
    """Forks the server, and returns its pid. Requests can be sent at once."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        mask, parent = os.umask(0o177), os.getpid()
        try:
            listener.bind(str(path))
        finally:
            os.umask(mask)
        listener.listen(4096)
        if pid := os.fork():
            return pid
        try:
            close_all_but([listener.fileno()])
            default_signals()
            signal.signal(signal.SIGCHLD, signal.SIG_IGN)
            set_process_name("netns-server")
            fabric = Fabric()
            die_with(parent)  # only now, since a new user namespace may clear that wish
            _Server(fabric, subnet).serve(listener)
        except BaseException:
            traceback.print_exc()
        os._exit(1)


class _Server:
    def __init__(self, fabric: Fabric, subnet: int) -> None:
        self._fabric = fabric
        self._subnet = subnet
        self._pods: dict[str, _Pod] = {}
        """The pods that have a namespace of their own, by their addresses."""
        self._made = ExitStack()
        """Closes the sockets of the present answer."""
        self._verbs: dict[str, Callable[[Message], list[int]]] = {
            "pod": lambda message: self._pod(PodNetwork.from_data(message["pod"])),
            "node": lambda message: [fabric.user, self._node(message["ip"])],
            "sockets": self._sockets,
            "release": lambda message: self._release(lambda pod: pod.uid == message["uid"]),
            "poweroff": lambda message: self._release(lambda pod: pod.machine == message["machine"]),
            "subnet": lambda message: [],
        }

    def serve(self, listener: socket.socket) -> None:
        selector = selectors.DefaultSelector()
        selector.register(listener, selectors.EVENT_READ)
        while True:
            for key, _ in selector.select():
                if key.data is None:
                    peer, _ = listener.accept()
                    peer.setblocking(False)
                    selector.register(peer, selectors.EVENT_READ, peer)
                elif not self._answer(key.data):
                    selector.unregister(key.data)
                    key.data.close()

    def _answer(self, peer: socket.socket) -> bool:
        """Answers one request. Returns False if the peer has left."""
        with suppress(OSError), self._made:
            if not (data := peer.recv(1 << 17)):
                return False
            answer, fds = self._carry_out(data)
            socket.send_fds(peer, [pack(answer)], fds)
            return True
        return False

    def _carry_out(self, data: bytes) -> tuple[Message, list[int]]:
        try:
            message = unpack(data)
            return {"subnet": self._subnet}, self._verbs[message["op"]](message)
        except OSError as error:
            return {"errno": error.errno, "text": error.strerror, "what": error.filename}, []
        except (KeyError, TypeError, ValueError) as error:
            return {"errno": errno.EINVAL, "text": type(error).__name__, "what": str(error)}, []

    def _pod(self, asked: PodNetwork) -> list[int]:
        if asked.ip == asked.node_ip:
            return [self._fabric.user, self._node(asked.ip)]
        if asked.ip in self._pods and self._pods[asked.ip].asked.uid != asked.uid:  # a finished pod had this address
            self._release(lambda pod: pod.ip == asked.ip)
        if asked.ip not in self._pods:
            self._pods[asked.ip] = _Pod(asked, *self._fabric.add_pod(asked))
        return [self._fabric.user, self._pods[asked.ip].network, self._pods[asked.ip].user]

    def _node(self, ip: str) -> int:
        if not is_private(ip) or not AddressPlan.around(ip).is_of_machine(ip):
            raise OSError(errno.EHOSTUNREACH, os.strerror(errno.EHOSTUNREACH), f"no pod or node has the address {ip}")
        return self._fabric.node(ip).fd

    def _sockets(self, message: Message) -> list[int]:
        ip, kinds = message["ip"], (message["family"], message["kind"], message["protocol"])
        kernel.setns(self._pods[ip].network if ip in self._pods else self._node(ip) if ip else self._fabric.fd)
        return [
            self._made.enter_context(socket.socket(*kinds)).fileno() for _ in range(MOST_SOCKETS)[: message["count"]]
        ]

    def _release(self, chosen: Callable[[PodNetwork], bool]) -> list[int]:
        kernel.setns(self._fabric.fd)  # or this process would keep the last one alive
        for ip in [ip for ip, pod in self._pods.items() if chosen(pod.asked)]:
            pod = self._pods.pop(ip)
            os.close(pod.network)
            os.close(pod.user)
            self._fabric.remove_pod(pod.asked)
        return []
