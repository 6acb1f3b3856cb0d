"""The latest operations of each client that writes, so that each operation is applied once (Raft thesis 6.3)."""

from collections.abc import Iterable

WINDOW = 1024
"""So many serials of a client are remembered one by one; older ones count as applied."""
CLIENTS = 1000
"""So many clients are remembered; then the oldest is forgotten."""

SessionRow = tuple[str, int, list[int]]
"""(client, all serials up to this one count as applied, applied serials above it)."""


class Session:
    """The applied operations of one client: all up to `floor`, and `seen` above it."""

    __slots__ = ("floor", "seen")

    def __init__(self, floor: int, seen: set[int]) -> None:
        self.floor = floor
        self.seen = seen

    def mark_seen(self, serial: int) -> bool:
        """False if it was seen before."""
        seen = self.seen
        if serial in seen or serial <= self.floor:
            return False
        seen.add(serial)
        if len(seen) >= 2 * WINDOW:
            keep = sorted(seen)
            self.floor = keep[-WINDOW - 1]
            self.seen = set(keep[-WINDOW:])
        return True

    def is_seen(self, serial: int) -> bool:
        return serial <= self.floor or serial in self.seen


class Sessions:
    def __init__(self) -> None:
        self._by_client: dict[str, Session] = {}

    def get_or_create(self, client: str) -> Session:
        """A new client may push out the oldest."""
        session = self._by_client.get(client)
        if session is None:
            session = self._by_client[client] = Session(0, set())
            if len(self._by_client) > CLIENTS:
                del self._by_client[next(iter(self._by_client))]
        return session

    def is_seen(self, client: str, serial: int) -> bool:
        session = self._by_client.get(client)
        return session is not None and session.is_seen(serial)

    def may_have_happened(self, client: str, serial: int) -> bool:
        """False: it certainly has not. True for every client once some have been forgotten."""
        return len(self._by_client) >= CLIENTS or self.is_seen(client, serial)

    def copy_rows(self) -> list[tuple[str, int, set[int]]]:
        """A copy, to be written later."""
        return [(client, session.floor, session.seen.copy()) for client, session in self._by_client.items()]

    def load(self, rows: Iterable[SessionRow]) -> None:
        self._by_client = {client: Session(floor, set(seen)) for client, floor, seen in rows}
