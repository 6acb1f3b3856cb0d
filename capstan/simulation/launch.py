"""Starts the process of a simulated cluster, and ends it."""

import json
import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import asdict, replace

from capstan.simulation.files import SETTINGS, Endpoint, Settings
from cluster.base import compiled
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.installation import ROOT
from cluster.base.program import command_line
from cluster.config.addresses import BALANCER
from cluster.config.spec import ClusterSpec
from cluster.proc.launch import down
from cluster.proc.layout import Layout
from cluster.proc.platform.endpoints import api_endpoint
from cluster.supervisor.control_protocol import call_blocking
from cluster.topology import apiservers, masters

_SERVER = "capstan.simulation.server"
_LOG = "simulator.log"
"""The process's own output. It is not in the folder of logs, since going back must not take it back."""
_PATIENCE = 2.0
"""Seconds for which `down` waits before it kills. A repetition answers nothing until it is over."""


def mark_folder(layout: Layout, spec: ClusterSpec, seed: int, log_level: str, plays: bool = False) -> Settings:
    """Makes the folders. The mark comes first, so that nothing in them is ever taken for stored data."""
    servers = {} if spec.only else {BALANCER: "", **dict(zip(masters(spec), apiservers(spec), strict=True))}
    endpoints = tuple(Endpoint(*api_endpoint(spec.subnet, machine), name) for machine, name in servers.items())
    settings = Settings(seed, spec.timing.watch_keepalive, _run_command(layout), log_level, endpoints, plays=plays)
    replace_file(layout.root / SETTINGS, json.dumps(asdict(settings)).encode())
    layout.prepare()
    layout.reasons.mkdir(exist_ok=True)
    return settings


def _run_command(layout: Layout) -> str:
    """Returns the command that lets the time run. It names no folder, since a warning for kubectl must be short."""
    return command_line("time", "run", *(() if layout.root.name == "dev" else ("--cluster", layout.root.name)))


def start(layout: Layout, settings: Settings, lock: int, cores: str) -> None:
    """Returns when the process serves, with a stopped cluster without hosts. Raises UsageError if it has failed."""
    source = str(ROOT)
    path = os.pathsep.join(filter(None, (source, os.environ.get("PYTHONPATH"))))
    report, ready = os.pipe()
    with open(report, "rb") as pipe, (layout.root / _LOG).open("wb") as log:
        try:
            process = subprocess.Popen(
                [
                    sys.executable,
                    "-P",
                    f"-Xutf8={sys.flags.utf8_mode}",
                    "-m",
                    _SERVER,
                    layout.root,
                    str(lock),
                    str(ready),
                ],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=layout.root,
                start_new_session=True,
                pass_fds=(lock, ready),
                env={**os.environ, compiled.VARIABLE: cores, "PYTHONPATH": path},
            )
        finally:
            os.close(ready)
        replace_file(layout.root / SETTINGS, json.dumps(asdict(replace(settings, group=process.pid))).encode())
        is_up = pipe.read() == b"up"
    if not is_up:
        process.wait()
        lines = (layout.root / _LOG).read_text(errors="replace").strip().splitlines() or ["it has printed nothing"]
        raise UsageError(f"the simulator did not start: {lines[-1]}", place=str(layout.root), status=1)
    process.returncode = 0  # it outlives this process: no warning when the object is deleted


def stop(layout: Layout) -> None:
    """Ends the process and its checkpoints, and removes the folder. Raises UsageError if something is left."""
    group = 0
    with suppress(OSError, ValueError, KeyError):
        group = int(json.loads((layout.root / SETTINGS).read_bytes())["group"])
    if layout.is_up():
        with suppress(UsageError, OSError):
            call_blocking(layout.control, "down", timeout=_PATIENCE)
    if not _has_ended(layout) and group:  # while the lock is held, no other group can have this ID
        with suppress(ProcessLookupError, PermissionError):  # macOS refuses a group that has only a zombie
            os.killpg(group, signal.SIGKILL)
        _has_ended(layout)
    if group:
        with suppress(ChildProcessError):  # it is a child of the program that has started it
            os.waitpid(group, 0)
    down(layout.root, wipe=True)


def _has_ended(layout: Layout) -> bool:
    end = time.monotonic() + _PATIENCE
    while layout.is_up() and time.monotonic() < end:
        time.sleep(0.002)
    return not layout.is_up()
