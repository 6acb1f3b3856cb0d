"""`python -m cluster.proc FD [PRELOAD | --template PREPARE]`: the first process of a cluster (`prefork.py`).

It receives its configuration over the socket FD, imports everything, and forks once: the child is the supervisor, this
process stays as the fork server. A template leaves that to a copy of itself, and waits for the next configuration.
"""

import gc
import importlib
import os
import pkgutil
import socket
import sys
from contextlib import suppress

from cluster.base.files.durable import never_remake
from cluster.config.address_plan import AddressPlan
from cluster.config.spec import parse
from cluster.proc import child
from cluster.proc.layout import Layout
from cluster.supervisor import control_server, fork_server, prefork, template
from cluster.supervisor.os_process import many_files, set_process_name
from cluster.supervisor.registry import ProcConfig
from cluster.supervisor.supervisor import SupervisorContext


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
        from cluster.proc.netns import server  # other clusters start without this import

        netns_server = server.start(layout.netns, AddressPlan(config.subnet, True, config.member_ranges).usual_subnet)
    listener = fork_server.listen(layout)
    to_server, to_supervisor = socket.socketpair()
    child.begin_collecting()
    pid = os.fork()
    if pid == 0:
        to_supervisor.close()
        listener.close()
        control_server.supervise(SupervisorContext(layout, config, to_server), ready)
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


if __name__ == "__main__":
    main()
