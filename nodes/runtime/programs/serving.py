"""What the built-in servers share: a thread for each connection to a port of the pod, until SIGTERM."""

import os
import signal
import sys
from socketserver import BaseRequestHandler, ThreadingTCPServer
from typing import Any, NoReturn

from nodes.network.ports import local_port
from nodes.runtime.programs.listen_address import listen_ip, pod_ip


class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128

    def handle_error(self, request: Any, client_address: Any) -> None:
        """A client that leaves, as each TCP probe does, is no error."""
        if not isinstance(sys.exception(), ConnectionError | EOFError):
            super().handle_error(request, client_address)


def serve(name: str, port: int, handler: type[BaseRequestHandler]) -> int:
    """CAPSTAN_LISTEN_PORT names another port (not NGINX_PORT, which a Service called nginx sets to tcp://...)."""
    port = local_port(int(os.environ.get("CAPSTAN_LISTEN_PORT") or port))
    for number in (signal.SIGTERM, signal.SIGQUIT, signal.SIGINT):
        signal.signal(number, _quit)
    with Server((listen_ip(), port), handler) as server:
        print(f"{name} (capstan's own) listens on {pod_ip()}:{port}", flush=True)
        server.serve_forever()
    return 0


def _quit(number: int, frame: object) -> NoReturn:
    """Leave the accept loop. Without taking a lock, because a signal handler that waits for one may wait for ever."""
    raise SystemExit(0)
