"""Asks the kernel for interfaces, addresses, routes and rules of one network namespace. See rtnetlink(7).

Capstan speaks netlink itself. It needs only nine kinds of message, and `ip` or a library would have to be started or
loaded for them.
"""

import os
import socket
import struct
from dataclasses import dataclass

MAIN, LOCAL = 254, 255
"""The kernel's own routing tables."""
UNICAST, TO_HERE, UNREACHABLE = 1, 2, 7
"""The types of routes."""
_NEW_LINK, _GET_LINK, _SET_LINK, _NEW_ADDRESS, _DELETE_ADDRESS = 16, 18, 19, 20, 21
_NEW_ROUTE, _NEW_NEIGHBOUR, _NEW_RULE, _DELETE_RULE = 24, 28, 32, 33
_REQUEST, _ACKNOWLEDGE, _REPLACE, _CREATE = 1, 4, 0x100, 0x400
_ERROR = 2
_HEADER = struct.Struct("IHHII")
_LINK = struct.Struct("BxHiII")
_ROUTE = struct.Struct("8BI")
"""The layout of struct rtmsg, and also of struct fib_rule_hdr."""
_UP, _NO_PREFIX_ROUTE, _PERMANENT, _BY_BOOT = 1, 0x200, 0x80, 3
_SCOPE_LINK, _SCOPE_HOST = 253, 254


@dataclass(frozen=True, slots=True)
class PolicyRule:
    """Says which `table` routes the packets that match. `came_in` is an interface's name, and "lo" for the packets that
    the namespace sends itself. With `inverted` the rule is for all other packets."""

    priority: int
    table: int
    came_in: str = ""
    source: str = ""
    target: str = ""
    protocol: int = 0
    ports: tuple[int, int] | None = None
    mark: int = 0
    inverted: bool = False


class Netlink:
    """A connection to the namespace in which it was made. Each method raises OSError."""

    def __init__(self) -> None:
        self._sock = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)

    def close(self) -> None:
        self._sock.close()

    def add_veth(self, name: str, index: int, mac: bytes, peer: tuple[str, bytes, int]) -> None:
        """Makes a pair of interfaces. `peer` has the other one's name, its MAC and a descriptor of its namespace."""
        other = _LINK.pack(0, 0, 0, 0, 0) + _attribute(3, _text(peer[0])) + _attribute(1, peer[1])
        other += _attribute(28, _number(peer[2]))
        kind = _attribute(1, b"veth") + _attribute(2, _attribute(1, other))
        self._ask(_NEW_LINK, _CREATE, _LINK.pack(0, 0, index, 0, 0), {3: _text(name), 1: mac, 18: kind})

    def set_up(self, index: int) -> None:
        self._ask(_SET_LINK, 0, _LINK.pack(0, 0, index, _UP, _UP), {})

    def notice_carrier(self, index: int) -> None:
        """Makes the kernel notice now that the other end is up. Until then the interface drops what it is to send."""
        self._ask(_GET_LINK, 0, _LINK.pack(0, 0, index, 0, 0), {})

    def add_address(self, index: int, cidr: str) -> None:
        """Adds an address without the route by which its neighbours would be reached directly."""
        ip, length = _prefix(cidr)
        head = struct.pack("4BI", socket.AF_INET, length, 0, 0, index)
        self._ask(_NEW_ADDRESS, _CREATE, head, {1: ip, 2: ip, 8: _number(_NO_PREFIX_ROUTE)})

    def remove_address(self, index: int, cidr: str) -> None:
        ip, length = _prefix(cidr)
        self._ask(_DELETE_ADDRESS, 0, struct.pack("4BI", socket.AF_INET, length, 0, 0, index), {2: ip})

    def set_route(self, cidr: str, index: int = 0, *, via: str = "", table: int = MAIN, kind: int = UNICAST) -> None:
        ip, length = _prefix(cidr)
        scope = _SCOPE_HOST if kind == TO_HERE else _SCOPE_LINK if index and not via else 0
        head = _ROUTE.pack(socket.AF_INET, length, 0, 0, table, _BY_BOOT, scope, kind, 0)
        more = {1: ip, 4: _number(index) if index else b"", 5: socket.inet_aton(via) if via else b""}
        self._ask(_NEW_ROUTE, _CREATE | _REPLACE, head, more)

    def set_neighbour(self, index: int, ip: str, mac: bytes) -> None:
        """Adds a permanent entry. Those that ARP makes count towards a limit of 1,024 for the whole machine."""
        head = struct.pack("B3xiHBB", socket.AF_INET, index, _PERMANENT, 0, 0)
        self._ask(_NEW_NEIGHBOUR, _CREATE | _REPLACE, head, {1: socket.inet_aton(ip), 2: mac})

    def add_rule(self, rule: PolicyRule) -> None:
        self._ask(_NEW_RULE, _CREATE, *_rule(rule))

    def remove_rule(self, rule: PolicyRule) -> None:
        self._ask(_DELETE_RULE, 0, *_rule(rule))

    def _ask(self, kind: int, flags: int, head: bytes, attributes: dict[int, bytes]) -> None:
        body = head + b"".join(_attribute(number, value) for number, value in attributes.items() if value)
        self._sock.send(_HEADER.pack(_HEADER.size + len(body), kind, flags | _REQUEST | _ACKNOWLEDGE, 0, 0) + body)
        while _HEADER.unpack_from(answer := self._sock.recv(1 << 16))[1] != _ERROR:
            pass
        if error := -struct.unpack_from("i", answer, _HEADER.size)[0]:
            raise OSError(error, os.strerror(error))


def _rule(rule: PolicyRule) -> tuple[bytes, dict[int, bytes]]:
    (source, source_length), (target, target_length) = _prefix(rule.source), _prefix(rule.target)
    head = _ROUTE.pack(socket.AF_INET, target_length, source_length, 0, rule.table, 0, 0, 1, 2 * rule.inverted)
    return head, {
        1: target,
        2: source,
        3: _text(rule.came_in) if rule.came_in else b"",
        6: _number(rule.priority),
        10: _number(rule.mark) if rule.mark else b"",
        22: bytes([rule.protocol]) if rule.protocol else b"",
        24: struct.pack("HH", *rule.ports) if rule.ports else b"",
    }


def _prefix(cidr: str) -> tuple[bytes, int]:
    ip, _, length = cidr.partition("/")
    return (socket.inet_aton(ip), int(length or 32)) if ip else (b"", 0)


def _attribute(kind: int, value: bytes) -> bytes:
    return struct.pack("HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)


def _text(name: str) -> bytes:
    return name.encode() + b"\0"


def _number(value: int) -> bytes:
    return struct.pack("I", value)
