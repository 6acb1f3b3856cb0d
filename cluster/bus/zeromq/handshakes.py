"""Finds the peers whose handshake with a socket failed, from ZeroMQ's monitor events, and counts them.

Events of accepted and closed connections have the connection's descriptor; events of a handshake that succeeded or
failed have not. One thread sends them all, so the end of a connection follows its failure. A peer that does not speak
ZeroMQ causes no failure event: it is a connection that ends before any of those accepted with it has succeeded.
Uncertain cases are not reported, so a few are missed when many connect at once.
"""

from errno import EAGAIN

CLOSED_EARLY = "it closed the connection before it had shown a key"
NO_GREETING = "it sent nothing"
NO_KEY = "it has no key"
INVALID_HANDSHAKE = "it does not know this process's key"
NOT_ZMTP = "it does not speak ZeroMQ's protocol"

UNKNOWN_ADDRESS = "?"
"""Of a peer that closed the connection before its address was read."""

MECHANISM_MISMATCH = 0x11000002
"""ZMQ_PROTOCOL_ERROR_ZMTP_MECHANISM_MISMATCH"""


class HandshakeMonitor:
    def __init__(self) -> None:
        self._open: dict[int, str] = {}
        """Descriptor -> peer, of connections whose handshake may not have succeeded."""
        self._succeeded = 0
        """How many of `_open` have succeeded."""
        self._failure = ""

    def on_accepted(self, fd: int, peer: str) -> None:
        self._open[fd] = peer
        self._failure = ""

    def on_succeeded(self) -> None:
        self._succeeded += 1
        self._forget_succeeded()

    def on_failed(self, why: str) -> None:
        """`why` is reported when its connection ends, unless it is ""."""
        self._failure = why or " "

    def on_disconnected(self, fd: int) -> tuple[str, str] | None:
        """(peer, why its handshake failed), or None."""
        failure, self._failure = self._failure, ""
        peer = self._open.pop(fd, None)
        found = None
        if failure:
            found = (peer or UNKNOWN_ADDRESS, failure) if failure.strip() else None
        elif peer is not None and not self._succeeded:
            found = (peer, NOT_ZMTP)
        self._forget_succeeded()
        return found

    def _forget_succeeded(self) -> None:
        if self._succeeded >= len(self._open):
            self._open.clear()
            self._succeeded = 0


def why_undetailed(number: int) -> str:
    """`number`: an errno."""
    return NO_GREETING if number == EAGAIN else CLOSED_EARLY


def why_protocol(code: int) -> str:
    return NO_KEY if code == MECHANISM_MISMATCH else INVALID_HANDSHAKE


MAX_REJECTED_PEERS = 50
OTHERS = "others"


class RejectedPeers:
    """Counts refused peers, each with the reason, up to a number of them."""

    def __init__(self) -> None:
        self.counts: dict[str, int] = {}
        """ "PEER: WHY" -> how often."""

    def add(self, peer: str, why: str) -> bool:
        """Count it. Returns whether it is the first time."""
        row = f"{peer}: {why}"
        if row not in self.counts and len(self.counts) >= MAX_REJECTED_PEERS:
            row = OTHERS
        count = self.counts[row] = self.counts.get(row, 0) + 1
        return count == 1
