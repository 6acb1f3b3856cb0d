"""Imports a separate copy of the package raftos for each boot of a member.

The package keeps leader, configuration and event loop in module and class attributes, which members in one process
would share. These parts of every copy are replaced:

    cryptors.default_cryptor   no encryption: Fernet uses the system's clock and random numbers, and the bus encrypts
    state.asyncio              Python 3.8 has removed `asyncio.futures.InvalidStateError`
    state.random               the random generator of the host, so that runs are reproducible
    state.Timer                lets the member handle the exceptions of callbacks
"""

import asyncio
import importlib
import importlib.util
import logging
import sys
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

from cluster.world.host import Host
from store.engines import published

PARTS = ("cryptors", "conf", "serializers", "storage", "timer", "state", "network", "server")
PORT = 1
"""raftos identifies members by host and port. The bus has no ports."""
Guard = Callable[[str, Callable[[], None]], None]
"""guard(place, work) calls `work`, and handles its exception."""


def copy_package(host: Host, guard: Guard) -> dict[str, Any]:
    """Returns the modules of a new copy by their names. Raises UsageError if the package is not installed."""
    parts = _import_as(f"_raftos_{host.name}_{host.boot}".replace("-", "_").replace(".", "_"))
    state = parts["state"]
    state.random = host.rng
    futures = SimpleNamespace(InvalidStateError=asyncio.InvalidStateError)
    state.asyncio = SimpleNamespace(**{**vars(asyncio), "futures": futures})
    state.Timer = _guarded_timer(parts["timer"], guard)
    return parts


def _import_as(alias: str) -> dict[str, Any]:
    """Imports the modules under the name `alias`, and removes them from `sys.modules`."""
    found = published()
    logging.getLogger("raftos").setLevel(logging.ERROR)  # it warns that encryption is off, but the bus encrypts
    places = list(found.submodule_search_locations or ())
    spec = importlib.util.spec_from_file_location(alias, found.origin or "", submodule_search_locations=places)
    assert spec is not None
    sys.modules[alias] = importlib.util.module_from_spec(spec)
    try:
        parts: dict[str, Any] = {}
        for part in PARTS:
            parts[part] = importlib.import_module(f"{alias}.{part}")
            if part == "cryptors":  # before `conf` derives a key, which takes 0.05 s
                parts[part].default_cryptor = parts[part].DummyCryptor
        return parts
    finally:
        for name in [name for name in sys.modules if name == alias or name.startswith(alias + ".")]:
            del sys.modules[name]


def _guarded_timer(timer: Any, guard: Guard) -> Any:
    class Timer(timer.Timer):  # type: ignore[misc]
        def _run(self) -> None:
            guard("timer", super()._run)

    return Timer
