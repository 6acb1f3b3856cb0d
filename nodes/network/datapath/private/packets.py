"""Reads and writes the few IPv4 packets that the data path handles itself."""

import socket
import struct
from typing import NamedTuple

from cluster.proc.network.sockets import SocketAddress

PROTOCOLS = {socket.IPPROTO_TCP: "TCP", socket.IPPROTO_UDP: "UDP", socket.IPPROTO_ICMP: "ICMP"}
ECHO_REPLY, UNREACHABLE, ECHO = 0, 3, 8
"""The types of ICMP messages."""
NO_HOST, NO_PORT = 1, 3
"""The codes of UNREACHABLE."""
_SHORTEST = {"TCP": 20, "UDP": 8, "ICMP": 8}
_RESET_AND_ACK = 0x14


class Packet(NamedTuple):
    """`segment` is all that follows the IP header. The identifier of a ping counts as the port of its client."""

    protocol: str
    source: SocketAddress
    target: SocketAddress
    segment: bytes

    @property
    def payload(self) -> bytes:
        """What a relay passes on: a datagram's data, or the whole message of a ping."""
        return self.segment[8:] if self.protocol == "UDP" else self.segment


def parse(raw: bytes, *, quoted: bool = False) -> Packet | None:
    """Returns None for what is too short, or of another protocol. An ICMP error has `quoted` only 8 bytes of it."""
    if len(raw) < 20 or (protocol := PROTOCOLS.get(raw[9])) is None:
        return None
    segment = raw[(raw[0] & 15) * 4 :]
    if len(segment) < (8 if quoted else _SHORTEST[protocol]):
        return None
    first, second, identifier = struct.unpack_from("!3H", segment)
    if protocol == "ICMP":
        first, second = (identifier, 0) if segment[0] == ECHO else (0, identifier)
    return Packet(protocol, (socket.inet_ntoa(raw[12:16]), first), (socket.inet_ntoa(raw[16:20]), second), segment)


def with_header(protocol: int, source: str, target: str, segment: bytes) -> bytes:
    """Returns a whole packet. The kernel fills in the header's checksum."""
    return struct.pack("!BxH4xBB2x", 0x45, 20 + len(segment), 64, protocol) + _ends(source, target) + segment


def again(syn: Packet) -> bytes:
    """Returns a SYN that can be sent once more. A veth leaves the checksum unfinished."""
    return _tcp(syn.source[0], syn.target[0], syn.segment)


def refusal(syn: Packet) -> bytes:
    """Returns the reset with which a closed port answers a SYN."""
    after = (int.from_bytes(syn.segment[4:8], "big") + 1) % 2**32
    segment = struct.pack("!2H2I2B6x", syn.target[1], syn.source[1], 0, after, 0x50, _RESET_AND_ACK)
    return _tcp(syn.target[0], syn.source[0], segment)


def datagram(source: SocketAddress, target: SocketAddress, data: bytes) -> bytes:
    """Returns a UDP segment. Its checksum is optional, and nothing on the way can damage it."""
    return struct.pack("!3H2x", source[1], target[1], 8 + len(data)) + data


def unreachable(code: int, protocol: int, source: str, target: str, segment: bytes) -> bytes:
    """Returns the ICMP error for a packet that went from `source` to `target`."""
    rest = bytes(4) + with_header(protocol, source, target, segment[:8])
    return bytes((UNREACHABLE, code)) + _checksum(bytes((UNREACHABLE, code)) + rest) + rest


def _tcp(source: str, target: str, segment: bytes) -> bytes:
    before, after = segment[:16], segment[18:]
    pseudo = _ends(source, target) + struct.pack("!2H", socket.IPPROTO_TCP, len(segment))
    return with_header(socket.IPPROTO_TCP, source, target, before + _checksum(pseudo + before + after) + after)


def _ends(source: str, target: str) -> bytes:
    return socket.inet_aton(source) + socket.inet_aton(target)


def _checksum(data: bytes) -> bytes:
    """Returns the checksum of RFC 1071. The sum of 16-bit words with carry is their number modulo 65,535."""
    return (-int.from_bytes(data + bytes(len(data) % 2), "big") % 0xFFFF).to_bytes(2, "big")
