"""Answers the SYNs that arrive in the fabric.

A SYN that may pass waits until the server has accepted, and is then handed to a listener. One that may not is ignored,
and the client's kernel repeats it. So `connect` is refused, hangs and takes its time as on a network.
"""

import errno
import socket
from dataclasses import dataclass
from functools import partial

from cluster.proc.network.sockets import SocketAddress, reset
from nodes.network.datapath.private.fabric import Fabric
from nodes.network.datapath.private.packets import Packet
from nodes.network.datapath.relay import Readers
from nodes.network.datapath.routing import End
from nodes.network.datapath.streams import ARRIVAL_SECONDS, CONNECT_SECONDS, MAX_WAITING, Attempt, Streams
from nodes.proxy.table import ServiceAddress

_TCP_SYN_SENT = 2
_SEQUENCE = slice(4, 8)


@dataclass(eq=False, slots=True)
class _Opening:
    syn: Packet
    attempt: Attempt
    ends_at: float
    admitted: bool = False


class Handshakes:
    def __init__(self, readers: Readers, fabric: Fabric, streams: Streams) -> None:
        self._readers = readers
        self._loop = readers.loop
        self._fabric = fabric
        self._streams = streams
        self._openings: dict[tuple[SocketAddress, SocketAddress], _Opening] = {}
        self._listeners: dict[SocketAddress, socket.socket] = {}

    def receive(self, syn: Packet, source: End) -> None:
        opening = self._openings.get((syn.source, syn.target))
        if opening is not None and opening.syn.segment[_SEQUENCE] != syn.segment[_SEQUENCE]:
            self._give_up(opening)  # its client has left, and another has the port
            opening = None
        if opening is None:
            attempt = Attempt(source, ServiceAddress(*syn.target, "TCP"), self._loop.time())
            opening = self._openings[syn.source, syn.target] = _Opening(syn, attempt, attempt.began + CONNECT_SECONDS)
            if len(self._openings) > MAX_WAITING:
                self._give_up(next(iter(self._openings.values())))
        attempt = opening.attempt
        if opening.admitted:
            self._admit(opening)
        elif attempt.handshake is None and self._streams.send_syn(attempt):
            if attempt.handshake:
                attempt.timer = self._loop.call_later(attempt.handshake, self._dial, opening)
            else:
                self._dial(opening)

    def expire(self) -> None:
        now = self._loop.time()
        for opening in [each for each in self._openings.values() if each.ends_at < now]:
            self._give_up(opening)
        # The pod of an idle listener may have gone, and a new listener is quickly made.
        for address in self._listeners.keys() - {target for _, target in self._openings}:
            self._close(address)

    def _dial(self, opening: _Opening) -> None:
        try:
            server = self._streams.dial(opening.attempt, opening.syn.source[1])
        except OSError as error:
            return self._refuse(opening, error.errno)
        if server.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] == _TCP_SYN_SENT:
            return self._loop.add_writer(server.fileno(), self._dialled, opening, server)
        return self._dialled(opening, server)

    def _dialled(self, opening: _Opening, server: socket.socket) -> None:
        self._loop.remove_writer(server.fileno())
        if error := server.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            return self._refuse(opening, error)
        opening.admitted, opening.ends_at = True, self._loop.time() + ARRIVAL_SECONDS
        return self._admit(opening)

    def _admit(self, opening: _Opening) -> None:
        try:
            self._listen(opening.syn.target)
            self._fabric.admit(opening.syn)
        except OSError:
            self._refuse(opening, errno.ECONNREFUSED)

    def _listen(self, address: SocketAddress) -> None:
        if address not in self._listeners:
            listener = self._listeners[address] = self._fabric.listen(address)
            self._readers.add(listener, partial(self._accept, address))

    def _close(self, address: SocketAddress) -> None:
        listener = self._listeners.pop(address)
        self._readers.remove(listener)
        listener.close()

    def _accept(self, address: SocketAddress) -> None:
        try:
            client, peer = self._listeners[address].accept()
        except BlockingIOError:
            return
        except OSError:  # too many open files: the waiting clients are reset
            self._close(address)
            return
        opening = self._openings.get((peer, address))
        if opening is None or not opening.admitted:
            reset(client)
            return
        del self._openings[peer, address]
        opening.attempt.client, opening.attempt.handshake = client, 0.0  # that time has passed
        self._streams.establish(opening.attempt)

    def _refuse(self, opening: _Opening, number: int | None) -> None:
        self._give_up(opening)
        self._fabric.refuse(opening.syn, number or errno.ECONNREFUSED)

    def _give_up(self, opening: _Opening) -> None:
        del self._openings[opening.syn.source, opening.syn.target]
        if (server := opening.attempt.server) is not None:
            self._loop.remove_writer(server.fileno())
        self._streams.give_up(opening.attempt)
