"""`python -m cluster._world.proc FD [PRELOAD | --template PREPARE]`: the first process of a cluster (`prefork.py`).

It receives its configuration over the socket FD, imports everything, and forks once: the child is the supervisor, this
process stays as the fork server. A template leaves that to a copy of itself, and waits for the next configuration.
"""

from __future__ import annotations

import gc
import importlib
import os
import pkgutil
import socket
import sys
import traceback
from contextlib import suppress
from typing import NoReturn

from cluster._base.address_plan import AddressPlan
from cluster._base.config import parse
from cluster._base.durable import never_remake
from cluster._world.proc import child
from cluster._world.proc.layout import Layout
from cluster._world.proc.supervisor import control_server, fork_server, prefork, template
from cluster._world.proc.supervisor.os_process import many_files, set_process_name
from cluster._world.proc.supervisor.registry import ProcConfig
from cluster._world.proc.supervisor.supervisor import SupervisorContext

COLLECT = (4_000, 1, 200)
"""The garbage collector's thresholds. Messages are freed by reference counts, so there is little for it to find, and
the default of 700 objects costs time for nothing. A middle generation of 400,000 held the loop for 0.4 s."""


def main() -> None:
    gc.disable()  # imports leave little garbage, and looking for it took a tenth of the boot
    fd = int(sys.argv[1])
    if template.FLAG in sys.argv:
        pkgutil.resolve_name(sys.argv[3])()
        directory, config, lock, ready = template.fork_for_each(fd, _receive)
    else:
        for modules in sys.argv[2:]:
            for module in pkgutil.resolve_name(modules):
                importlib.import_module(module)
        directory, config, lock, ready = _receive(fd)
    layout = Layout.of(directory)
    never_remake(layout.root)
    many_files()
    netns_server = 0
    if config.private_network:
        from cluster._world.proc.netns import server  # other clusters start without this import

        netns_server = server.start(layout.netns, AddressPlan(config.subnet, True, config.member_ranges).usual_subnet)
    listener = fork_server.listen(layout)
    to_server, to_supervisor = socket.socketpair()
    gc.freeze()
    gc.set_threshold(*COLLECT)
    gc.enable()
    pid = os.fork()
    if pid == 0:
        to_supervisor.close()
        listener.close()
        _supervise(SupervisorContext(layout, config, to_server), ready)
    to_server.close()
    os.close(ready)
    set_process_name("fork-server")
    context = fork_server.ForkServerContext(
        layout, lock, pid, to_supervisor, child.main, config.tracked_volumes, netns_server
    )
    fork_server.ForkServer(context, listener).run()


def _receive(fd: int) -> tuple[str, ProcConfig, int, int]:
    """Waits for a configuration, and imports what it needs."""
    directory, data, lock, ready = prefork.wait_for_config(fd)
    config = parse(ProcConfig, data, place="proc")
    for module in config.preload:
        importlib.import_module(module)
    with suppress(ImportError):  # no wheel for this platform
        importlib.import_module("uvloop")
    return directory, config, lock, ready


def _supervise(context: SupervisorContext, ready: int) -> NoReturn:
    """In the child. It is not killed with the fork server, because it cleans up when their socket closes."""

    def report_ready() -> None:
        os.write(ready, b"up")
        os.close(ready)

    status = 1
    try:
        child.run_event_loop(control_server.serve(context, report_ready))
        status = 0
    except BaseException:
        traceback.print_exc()
    finally:
        sys.stderr.flush()
        os._exit(status)


if __name__ == "__main__":
    main()
