"""A host's own end of its connections on the bus."""

import asyncio
from typing import Any

from cluster.bus.zeromq.curve_auth import CurveAuth
from cluster.bus.zeromq.curve_keys import KeyPair
from cluster.bus.zeromq.network_state import NetworkState
from cluster.faults.hindrances import Hindrances
from cluster.journal.records import DROP
from cluster.proc.journal import Journal
from cluster.world.host import Address


class LocalEnd:
    """Has the address and the keys with which one boot of a host connects, and records events in its journal."""

    def __init__(
        self, auth: CurveAuth, name: Address, boot: int, keys: KeyPair | None, network: NetworkState, journal: Journal
    ) -> None:
        self.auth = auth
        self.context = auth.context
        self.loop = asyncio.get_running_loop()
        self.keys = keys
        self.ip = network.peers[name].ip
        self.network = network
        self._name = name
        self._boot = boot
        self._journal = journal
        self.hindrances = Hindrances(self.note, network.time)

    def lost(self, kind: str, peer: Address, id: int, why: str) -> None:
        """Record that a message was dropped. `why`: the id of a rule, or a reason."""
        if self._journal.messages:
            network = self.network
            self._journal.add((network.time(), network.lamport, self._name, self._boot, DROP, kind, peer, id, why))

    def note(self, event: str, data: dict[str, Any]) -> None:
        network = self.network
        network.lamport += 1
        self._journal.note((network.time(), network.lamport, self._name, self._boot), event, data)
