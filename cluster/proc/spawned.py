"""`python -m cluster.proc.spawned NAME FOLDER INODE FD...`: a process of a cluster where none is forked.

`supervisor/spawn.py` starts it. The fork server and the supervisor read their configuration from the standard input.
"""

import gc
import json
import os
import socket
import sys
from typing import Any, NoReturn

from cluster.proc.platform.sockets import socket_pair
from cluster.proc.process_table import SUPERVISOR
from cluster.supervisor.spawn import HOST, start_child


def main() -> NoReturn:
    gc.disable()  # as in `__main__.py`
    name, fds = sys.argv[1], [int(word) for word in sys.argv[4:]]
    for fd in fds:
        os.set_inheritable(fd, False)
    if name.startswith(HOST):
        from cluster.proc import child

        child.begin_collecting()
        child.main(socket.socket(fileno=fds[0]), name.removeprefix(HOST))
        os._exit(0)
    if name == SUPERVISOR:
        _supervise(*fds)
    _serve(*fds)


def _given() -> tuple[str, dict[str, Any]]:
    folder, config = json.loads(os.pread(0, os.fstat(0).st_size, 0))
    return folder, config


def _serve(lock: int, ready: int) -> NoReturn:
    from cluster.proc.layout import Layout
    from cluster.supervisor.os_process import many_files

    many_files()
    to_server, to_supervisor = socket_pair()
    with to_server:
        supervisor = start_child(SUPERVISOR, (lock, ready, to_server.fileno()))  # first, so that both import at once
    from cluster.supervisor import fork_server

    layout = Layout.of(_given()[0])
    listener = fork_server.listen(layout)
    os.close(ready)
    gc.enable()
    fork_server.ForkServer(fork_server.ForkServerContext(layout, lock, supervisor, to_supervisor, None), listener).run()


def _supervise(lock: int, ready: int, link: int) -> NoReturn:
    from cluster.base.files.durable import never_remake
    from cluster.config.spec import parse
    from cluster.proc import child
    from cluster.proc.layout import Layout
    from cluster.supervisor import control_server
    from cluster.supervisor.registry import ProcConfig
    from cluster.supervisor.supervisor import SupervisorContext

    folder, data = _given()
    layout = Layout.of(folder)
    never_remake(layout.root)
    child.begin_collecting()
    context = SupervisorContext(layout, parse(ProcConfig, data, place="proc"), socket.socket(fileno=link))
    control_server.supervise(context, ready)


if __name__ == "__main__":
    main()
