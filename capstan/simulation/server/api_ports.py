"""The ports at which kubectl reaches a simulated cluster. They stay bound while the cluster goes back.

What serves them takes a third of the process's memory, so it is loaded with the first connection.
"""

import asyncio
import socket

from capstan.simulation.files import Endpoint, Settings
from capstan.simulation.server.control_server import ControlServer


class ApiPorts:
    """Raises OSError if an address is in use."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._listeners = {each: _listen(each) for each in settings.endpoints}
        self._tasks: list[asyncio.Task[None]] = []

    def descriptors(self) -> list[int]:
        return [listener.fileno() for listener in self._listeners.values()]

    def serve(self, server: ControlServer) -> None:
        """Serves the ports until the tasks of the running loop are cancelled."""
        loop, self._tasks = asyncio.get_running_loop(), []

        def begin(endpoint: Endpoint) -> None:
            from capstan.simulation.server.gateway import serve_https

            listener = self._listeners[endpoint]
            loop.remove_reader(listener)
            if not server.is_over:
                self._tasks.append(loop.create_task(serve_https(server, self._settings, endpoint, listener.dup())))

        for endpoint, listener in self._listeners.items():
            loop.add_reader(listener, begin, endpoint)


def _listen(endpoint: Endpoint) -> socket.socket:
    return socket.create_server((endpoint.address, endpoint.port), backlog=512)
