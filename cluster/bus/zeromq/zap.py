"""ZeroMQ's authentication protocol: the requests about keys, the list of authorized keys, and the replies.

Source: RFC 27/ZAP and 26/CurveZMQ. A reply of 400 makes a ZeroMQ peer give up for good, so it is only for keys that are
certainly unknown. A reply of 300 ("later") leaves the peer hanging for half a minute (libzmq 4.3.5 keeps the connection
open). So a request is deferred, without any reply, while a newer list of keys is on its way.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum

VERSION = b"1.0"


class AuthorizedKeys:
    """The public keys of all hosts of a cluster. Several hosts may have the same key."""

    def __init__(self) -> None:
        self._keys: dict[str, bytes] = {}
        self._holders: Counter[bytes] = Counter()

    def set(self, name: str, key: bytes) -> None:
        """`key`: 32 bytes, or b"" for none."""
        self.drop(name)
        if key:
            self._keys[name] = key
            self._holders[key] += 1

    def drop(self, name: str) -> None:
        key = self._keys.pop(name, None)
        if key is not None:
            self._holders[key] -= 1
            if not self._holders[key]:
                del self._holders[key]

    def __contains__(self, key: bytes) -> bool:
        return key in self._holders


class ZapVerdict(Enum):
    ALLOW = (b"200", b"OK")
    DENY = (b"400", b"not a key of this cluster")
    DEFER = (b"", b"")
    """No reply yet."""


@dataclass(frozen=True, slots=True)
class ZapRequest:
    """`way`: the frames that route the reply; `domain`: the host whose socket it is about; `address`: the peer's IP
    address; `key`: 32 bytes, or b"" if the peer has shown none."""

    way: tuple[bytes, ...]
    id: bytes
    domain: str
    address: str
    key: bytes

    def reply(self, verdict: ZapVerdict) -> list[bytes]:
        """Version, request id, status code, status text, user id, metadata."""
        return [*self.way, VERSION, self.id, *verdict.value, b"", b""]


def parse_request(parts: Sequence[bytes]) -> ZapRequest | None:
    """The frames of a request as a ROUTER receives them. None if it is not a request of this version."""
    if b"" not in parts:
        return None
    start = parts.index(b"") + 1
    way, rest = tuple(parts[:start]), parts[start:]
    if len(rest) < 6 or rest[0] != VERSION:
        return None
    _, id, domain, address, _, mechanism, *credentials = rest
    key = credentials[0] if mechanism == b"CURVE" and len(credentials) == 1 and len(credentials[0]) == 32 else b""
    return ZapRequest(way, id, domain.decode(errors="replace"), address.decode(errors="replace"), key)


def authorize(key: bytes, keys: AuthorizedKeys, behind: bool) -> ZapVerdict:
    """`behind`: there is a newer list of keys, which has not arrived yet."""
    if key in keys:
        return ZapVerdict.ALLOW
    return ZapVerdict.DEFER if behind else ZapVerdict.DENY
