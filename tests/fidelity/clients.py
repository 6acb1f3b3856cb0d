"""Asks one Service of the real cluster as `survive` does: on a new connection each time, and without retries."""

import asyncio
import socket
from itertools import cycle

from capstan.survival.application.options import Options
from capstan.survival.trials.harm import Yardstick, measure
from capstan.survival.trials.observation import Observation, Request
from tests.fidelity.api import now
from tests.fidelity.machines import GATEWAY

_CALM_RATE, _EAGER_RATE, _EAGER_FOR = 3.0, 25.0, 1.5
"""Requests a second. Many applications share the machine, so a client is eager only just after a pod has changed."""
_STEADY_FOR = 5.0
_OPTIONS = Options()
_PORTS = cycle(range(11_000, 32_000))
"""No port is used again soon. For 120 s, conntrack would send such a connection to the pod that an unanswered one from
that port was sent to. How often that happens depends on the rate of the clients, and not on the application."""


async def is_answered(connection, source, address):
    """Makes one request on a new socket, and closes that."""
    loop = asyncio.get_running_loop()
    with connection:
        connection.setblocking(False)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        connection.bind((source, next(_PORTS)))
        await loop.sock_connect(connection, address)
        await loop.sock_sendall(connection, b"GET / HTTP/1.1\r\nHost: application\r\n\r\n")
        return bool(await loop.sock_recv(connection, 1024))


class Client:
    def __init__(self, address):
        self._address = address
        self._requests = []
        self._open = set()
        self._eager_until = 0.0
        self._has_given_up = False

    def be_eager(self):
        self._eager_until = now() + _EAGER_FOR

    async def run(self):
        due = now()
        while True:
            rate = _EAGER_RATE if now() < self._eager_until else _CALM_RATE
            if now() >= due + 0.99 / rate:
                due = now()
                task = asyncio.create_task(self._ask(due))
                self._open.add(task)
                task.add_done_callback(self._open.discard)
            await asyncio.sleep(1 / _EAGER_RATE)

    async def _ask(self, due):
        try:
            async with asyncio.timeout(_OPTIONS.timeout):
                failure = "" if await is_answered(socket.socket(), GATEWAY, (self._address, 80)) else "reset"
        except TimeoutError:
            failure = "timeout"
        except OSError:
            failure = "refused"
        self._requests.append(Request(due, now(), failure))

    def is_steady(self):
        """A request that hangs fails only at its timeout, which the time that this looks back has to include."""
        since = now() - _STEADY_FOR - _OPTIONS.timeout
        recent = [request for request in self._requests[-400:] if request.due >= since]
        return bool(recent) and not any(request.failure for request in recent)

    def demand_recovery(self):
        """Kubernetes has had its time. If the Service fails now, it has not recovered, whatever it does later."""
        self._has_given_up |= not self.is_steady()

    def harm(self, since):
        """Returns what the requests have suffered until now, by the arithmetic of `survive`."""
        self.demand_recovery()
        given_up = frozenset({""} if self._has_given_up else ())
        seen = Observation(requests={"": sorted(self._requests)}, since=since, until=now(), given_up=given_up)
        return measure("", seen, Yardstick(_OPTIONS.within))
