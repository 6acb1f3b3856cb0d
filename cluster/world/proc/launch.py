"""Starts the process tree of a cluster and ends it: blocking functions for the command line."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any

from cluster.config import parse
from cluster.errors import UsageError
from cluster.world.proc.layout import Layout
from cluster.world.proc.supervisor.control_protocol import call_blocking
from cluster.world.proc.supervisor.prefork import PreforkProcess, prefork_pool
from cluster.world.proc.supervisor.registry import ProcConfig, default_address, is_free
from cluster.world.proc.supervisor.strays import end_strays_of_cluster
from cluster.world.proc.world import ProcWorld

TIMEOUT = 30.0
"""Seconds for the tree to start or to end."""


def launch(directory: Path | str, config: ProcConfig | Mapping[str, Any] | None = None) -> ProcWorld:
    """Start a tree in `directory` and wait until its supervisor answers. It outlives the calling process.

    UsageError if it is up already, a port is in use, the folder is of another version, or the tree fails."""
    layout = Layout.of(directory)
    config = config if isinstance(config, ProcConfig) else parse(ProcConfig, config or {}, place="proc")
    lock = layout.take_lock()
    try:
        layout.check_version()
        _check_ports(config)
        end_strays_of_cluster(layout.root)
        layout.prepare()
        _start(layout, config, lock)
    finally:
        os.close(lock)
    return ProcWorld(layout.root)


def _check_ports(config: ProcConfig) -> None:
    """Before anything starts: the ports that the configuration names must be free."""
    for name, machine in config.places.items():
        port = config.ports.get(name)
        ip = config.machines.get(machine) or default_address(machine, config.subnet)
        if port is not None and not is_free(ip, port):
            raise UsageError(
                f"the port of {name} is in use",
                place=f"{ip}:{port}",
                remedy="end the process that has it, or choose another subnet or port",
                status=1,
            )


def _start(layout: Layout, config: ProcConfig, lock: int) -> None:
    ready, on_ready = os.pipe()
    log = layout.log("supervisor")
    with open(log, "ab") as out:
        begin = out.tell()
        prefork = prefork_pool.pop() if prefork_pool else PreforkProcess()
        prefork.configure(layout.root, asdict(config), (lock, on_ready, out.fileno()))
    os.close(on_ready)
    process = prefork.process
    with open(ready, "rb") as pipe:
        answer = pipe.read()
    if answer == b"up":
        process.returncode = 0  # it outlives this process: no warning when this object is deleted
        return
    process.wait(TIMEOUT)
    lines = log.read_bytes()[begin:].decode(errors="replace").strip().splitlines() or ["its log is empty"]
    raise UsageError(f"the cluster's processes did not start: {lines[-1]}", place=str(log), status=1)


def down(directory: Path | str, *, wipe: bool = False) -> None:
    """SIGKILL to all processes, and wait until they have ended; `wipe`: remove the folder too. UsageError if the
    cluster is not up, unless there is something to wipe."""
    layout = Layout.of(directory)
    root = 0
    if not layout.is_up():
        end_strays_of_cluster(layout.root)
    if layout.is_up():
        try:
            root = int(call_blocking(layout.control, "ping")["fork_server"])
            call_blocking(layout.control, "down")
        except UsageError as error:
            if layout.is_up() and not _wait_gone(layout):
                raise UsageError(f"the supervisor does not answer: {error}", place=str(layout.root), status=1) from None
        if not _wait_gone(layout):
            raise UsageError(f"processes still run after {TIMEOUT:g} s", place=str(layout.root), status=1)
    elif not wipe:
        raise UsageError("no cluster is up here", place=str(layout.root), remedy="start it with `up`", status=1)
    if root:
        with suppress(ChildProcessError):  # a child of this process if it called `launch`: leave no zombie
            os.waitpid(root, 0)
    layout.clear_all()
    if wipe:
        shutil.rmtree(layout.root, ignore_errors=True)


def _wait_gone(layout: Layout) -> bool:
    end = time.monotonic() + TIMEOUT
    while layout.is_up():
        if time.monotonic() > end:
            return False
        time.sleep(0.002)
    return True
