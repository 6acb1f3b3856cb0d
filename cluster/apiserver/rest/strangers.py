"""Bounds the memory for requests of strangers, which are senders with neither a certificate nor a valid token.

A request is read whole before it is authenticated and takes a seat in flow control, and every account of the machine
can reach the port. So the strangers share an allowance of bytes, beyond which a request is dropped and answered with
429. Known senders take nothing from it, and cannot be crowded out.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from cluster.apiserver.flowcontrol import too_many_requests
from cluster.base.errors import StatusError

FREE_BYTES = 8 << 10
"""So much of each request is not counted, so that health checks are answered while the allowance is used up."""
CONNECTION_BYTES = 4 << 20
"""One connection has room for the largest request that is allowed."""
TOTAL_BYTES = 32 << 20

Headers = Mapping[str, str]


@dataclass(slots=True)
class Allowance:
    free: int


@dataclass(slots=True)
class Strangers:
    """The strangers of one server. `is_known` tells whether the headers of a request prove its sender."""

    is_known: Callable[[Headers], bool] = lambda headers: False
    total: Allowance = field(default_factory=lambda: Allowance(TOTAL_BYTES))


class Claim:
    """The memory of one request on a connection without a certificate. It must be released when the request is over."""

    def __init__(self, strangers: Strangers, headers: Headers, connection: Allowance) -> None:
        self._allowances = () if strangers.is_known(headers) else (connection, strangers.total)
        self._held = 0

    def grow_to(self, size: int) -> bool:
        """Returns False, and takes nothing more, if the request may not have `size` bytes in all."""
        more = max(0, size - FREE_BYTES - self._held)
        if any(more > allowance.free for allowance in self._allowances):
            return False
        self._take(more)
        return True

    def release(self) -> None:
        self._take(-self._held)

    def _take(self, size: int) -> None:
        self._held += size
        for allowance in self._allowances:
            allowance.free -= size


def no_room() -> StatusError:
    return too_many_requests(
        "too many large requests without valid credentials are under way; send a certificate or a token, or try again"
    )
