"""The body of every host process: receive its settings, build a host, run one component, and end with it."""

import asyncio
import gc
import os
import socket
import sys
from collections.abc import Coroutine, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from cluster.base.errors import HaltError, UsageError
from cluster.base.files.durable import never_remake
from cluster.bus.zeromq.curve_auth import CurveAuth
from cluster.bus.zeromq.network_state import NetworkState
from cluster.proc import drifting_loop
from cluster.proc.host import HostHandle, build_host
from cluster.proc.os_errors import explain
from cluster.proc.text_log import EventHook, configure, logger
from cluster.supervisor.os_process import schedule_as_batch, set_process_name
from cluster.world.interface import Spec, resolve
from cluster.world.program_exit import as_exit

BEGUN, RECOVERED, LISTENING = START_STEPS = ("begun", "recovered", "listening")
"""Reported to the supervisor: the component has run up to its first wait; it has noted that its disk is read; that its
port is bound."""
_COLLECT = (4_000, 1, 200)
"""The garbage collector's thresholds. Messages are freed by reference counts, so there is little for it to find, and
the default of 700 objects costs time for nothing. A middle generation of 400,000 held the loop for 0.4 s."""
_BATCH_COLLECT = (25_000, 1, 32)
"""The garbage collector's thresholds where pauses of 50 ms do no harm. Most objects of a burst are then freed before it
looks at them. A full collection comes after as many new objects as with the usual thresholds."""


def begin_collecting() -> None:
    """Starts the garbage collector after the imports, whose objects it then leaves alone."""
    gc.freeze()
    gc.set_threshold(*_COLLECT)
    gc.enable()


def main(control: socket.socket, name: str) -> None:
    """Run until the component returns. Exit status 1 when it fails, and when the supervisor has ended."""
    set_process_name(name)
    network = NetworkState(control, on_end=lambda: os._exit(1))
    settings = network.receive_settings()
    # The disk is FOLDER/data/NAME. For a member of a federation, FOLDER is not the one that the fork server knows.
    never_remake(Path(settings["data"]).parents[1])
    log_event = configure(name, settings["log_level"], settings["log"])
    if settings.get("batch"):
        schedule_as_batch()
        gc.set_threshold(*_BATCH_COLLECT)
    if settings["drifting"]:
        network.drifting_loop = drifting_loop.DriftingLoop(settings["drift"])
        drifting_loop.run(_run_component(network, settings, log_event), network.drifting_loop)
    else:
        run_event_loop(_run_component(network, settings, log_event))


def run_event_loop(body: Coroutine[Any, Any, None]) -> None:
    try:
        import uvloop
    except ImportError:  # no wheel for this platform
        asyncio.run(body)
    else:
        uvloop.run(body)


async def _run_component(network: NetworkState, settings: Mapping[str, Any], log_event: EventHook) -> None:
    target = settings["target"]

    def on_event(host: str, event: str, data: Mapping[str, Any]) -> None:
        log_event(host, event, data)
        if event in START_STEPS:
            network.send({"op": "reached", "step": event})
        elif event == "lab":
            network.send({"op": "lab", "data": dict(data)})

    try:
        component = resolve(Spec(target, settings["config"]))
        handle = build_host(network, settings, CurveAuth(), on_event)
    except UsageError as error:
        network.send({"op": "failed", "error": str(error)})
        logger.error("cannot start: %s", error)
        _exit(None, 1)
    except Exception as error:  # an import may raise anything
        network.send({"op": "failed", "error": failure_reason(error)})
        logger.exception("cannot start %s", target)
        _exit(None, 1)
    asyncio.get_running_loop().set_exception_handler(_callback_failed(handle))
    logger.info("started (boot %d, pid %d)", handle.host.boot, os.getpid())
    handle.host.note("boot", {})
    network.send({"op": "running"})
    asyncio.get_running_loop().call_soon(network.send, {"op": "reached", "step": BEGUN})
    try:
        await component(handle.host)
    except asyncio.CancelledError:
        raise
    except BaseException as error:
        if ending := as_exit(error):
            network.send({"op": "ended", "error": str(ending), "restart_after": ending.restart_after})
            logger.error("ended: %s", ending)
            handle.host.note("exit", {"error": str(ending), "restarts": True})
            _exit(handle, ending.code)
        network.send({"op": "ended", "error": failure_reason(error)})
        if _outside_cause(error):
            logger.error("ended: %s", failure_reason(error))
        else:
            logger.exception("ended by an error that it does not handle")
        handle.host.note("exit", {"error": failure_reason(error)})
        _exit(handle, 1)
    logger.info("ended: its work is done")
    handle.host.note("exit", {"error": ""})
    _exit(handle, 0)


def _first(error: BaseException) -> BaseException:
    return _first(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else error


def _outside_cause(error: BaseException) -> BaseException | None:
    """The error with its remedy; None for a bug."""
    error = _first(error)
    return error if isinstance(error, HaltError | UsageError) else explain(error)


def failure_reason(error: BaseException) -> str:
    """Returns the reason in one line, unless the error has a layout of its own, as the five lines of a lab do."""
    error = _first(error)
    if getattr(error, "_keeps_lines", False):
        return str(error)
    return " ".join(str(_outside_cause(error) or f"{type(error).__name__}: {error}").splitlines())[:2000]


def _callback_failed(handle: HostHandle) -> Any:
    """A callback that raises is the component's failure, as an exception of its task is. An exception of a task that is
    not awaited is only logged."""

    def handler(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if "in shielded" in context.get("message", ""):  # Python 3.14's report of work whose caller has left
            return
        loop.default_exception_handler(context)
        error = context.get("exception")
        if error is not None and "handle" in context:
            handle.network.send({"op": "ended", "error": failure_reason(error)})
            handle.host.note("exit", {"error": failure_reason(error)})
            _exit(handle, 1)

    return handler


def _exit(handle: HostHandle | None, status: int) -> None:
    """At once, as every exit here: no `finally` runs."""
    if handle is not None:
        handle.journal.flush()
        handle.network.report_counts()
    with suppress(OSError):
        sys.stdout.flush()
        sys.stderr.flush()
    os._exit(status)
