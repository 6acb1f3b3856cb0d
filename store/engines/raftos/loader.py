"""Import a separate copy of the package raftos for each boot of a member, and adapt it to the host.

The package keeps leader, configuration and event loop in module and class attributes, which members in one process
would share. Its algorithm is unchanged: no method of its states or its log is replaced.

Replaced parts, with the reasons:

    cryptors.default_cryptor   no encryption: Fernet uses the system's clock and random numbers, and the bus encrypts
    serializers                msgpack 1.0 has removed `unpackb(encoding=...)`, and rejects the line feed after each
                               record of the log
    state.asyncio              Python 3.8 has removed `asyncio.futures.InvalidStateError`
    state.random               the random generator of the host, so that runs are reproducible
    state.Timer                records exceptions of callbacks in the journal
    state.StateMachine         notifies the member of applied commands
    storage.open, storage.os   the disk of the host
"""

from __future__ import annotations

import asyncio
import importlib
import importlib.util
import logging
import posixpath
import sys
from collections.abc import Callable, Mapping
from types import ModuleType, SimpleNamespace
from typing import Any, NamedTuple

import msgpack

from cluster._world.host import Host
from store.engines import published
from store.engines.raftos.config import Config
from store.engines.raftos.files import Files

FOLDER = "raftos/"
PARTS = ("cryptors", "conf", "serializers", "storage", "timer", "state", "network", "server")
Guard = Callable[[str, Callable[[], None]], None]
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
    parts = _copy(f"_raftos_{host.name}_{host.boot}".replace("-", "_"))
    storage, state = parts["storage"], parts["state"]
    storage.open = files.open
    storage.os = SimpleNamespace(makedirs=lambda path, exist_ok: None, path=posixpath)
    state.random = host.rng
    state.asyncio = SimpleNamespace(
        **{**vars(asyncio), "futures": SimpleNamespace(InvalidStateError=asyncio.InvalidStateError)}
    )
    state.Timer = _timer(parts["timer"], guard)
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


def _copy(alias: str) -> dict[str, Any]:
    """Import the modules under the name `alias`, and remove them from `sys.modules`."""
    found = published()
    logging.getLogger("raftos").setLevel(logging.ERROR)  # it warns that encryption is off, but the bus encrypts
    places = list(found.submodule_search_locations or ())
    spec = importlib.util.spec_from_file_location(alias, found.origin or "", submodule_search_locations=places)
    assert spec is not None
    sys.modules[alias] = importlib.util.module_from_spec(spec)
    try:
        parts: dict[str, ModuleType] = {}
        for part in PARTS:
            parts[part] = importlib.import_module(f"{alias}.{part}")
            if part == "cryptors":  # before `conf` derives a key, which takes 0.05 s
                parts[part].default_cryptor = parts[part].DummyCryptor  # type: ignore[attr-defined]
        return parts
    finally:
        for name in [name for name in sys.modules if name == alias or name.startswith(alias + ".")]:
            del sys.modules[name]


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


def _timer(timer: Any, guard: Guard) -> Any:
    class Timer(timer.Timer):  # type: ignore[misc]
        def _run(self) -> None:
            guard("timer", super()._run)

    return Timer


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
