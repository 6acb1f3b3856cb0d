"""Adapts a copy of the package raftos to the host's disk.

Its algorithm is unchanged: no method of its states or its log is replaced. Besides the parts that
store/engines/raftos_repaired/package.py replaces in every copy, these are replaced here:

    serializers                msgpack 1.0 has removed `unpackb(encoding=...)`, and rejects the line feed after each
                               record of the log
    state.StateMachine         notifies the member of applied commands
    storage.open, storage.os   the disk of the host
"""

import posixpath
from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any, NamedTuple

import msgpack

from cluster.world.host import Host
from store.engines.raftos.config import Config
from store.engines.raftos.files import Files
from store.engines.raftos_repaired import package

FOLDER = "raftos/"
PARTS = package.PARTS
Guard = package.Guard
"""guard(place, work): call `work`, and record its exception in the journal."""


class RaftosModules(NamedTuple):
    """The modules of one copy."""

    conf: Any
    storage: Any
    state: Any
    network: Any
    server: Any


def load_raftos(host: Host, config: Config, files: Files, guard: Guard) -> RaftosModules:
    """Import and configure a new copy. UsageError if the package is not installed."""
    parts = package.copy_package(host, guard)
    storage, state = parts["storage"], parts["state"]
    storage.open = files.open
    storage.os = SimpleNamespace(makedirs=lambda path, exist_ok: None, path=posixpath)
    state.StateMachine = _state_machine(storage)
    serializers = parts["serializers"]
    parts["conf"].configure(
        {
            "log_path": FOLDER,
            "heartbeat_interval": config.heartbeat,
            "step_down_missed_heartbeats": config.missed,
            "election_interval_spread": config.spread,
            "serializer": serializers.JSONSerializer if config.serializer == "json" else _msgpack(serializers),
            "cryptor": parts["cryptors"].DummyCryptor,
        }
    )
    return RaftosModules(parts["conf"], storage, state, parts["network"], parts["server"])


def _msgpack(serializers: Any) -> Any:
    class Serializer(serializers.MessagePackSerializer):  # type: ignore[misc]
        """Without the argument that msgpack 1.0 has removed. It reads one object and ignores the line feed that follows
        it in the log."""

        @staticmethod
        def unpack(data: bytes) -> Any:
            unpacker = msgpack.Unpacker(use_list=True, raw=False)
            unpacker.feed(data)
            return unpacker.unpack()

    return Serializer


def _state_machine(storage: Any) -> Any:
    class Registers(storage.StateMachine):  # type: ignore[misc]
        """Calls `applied` after each command."""

        applied: Callable[[Mapping[str, Any]], None]
        cache: dict[str, Any]

        def apply(self, command: Mapping[str, Any]) -> None:
            super().apply(command)
            self.applied(command)

        def content(self) -> dict[str, Any]:
            """All registers."""
            if not self.cache:
                try:
                    self.cache = self._get_file_content()
                except FileNotFoundError:
                    return {}
            return dict(self.cache)

    return Registers
