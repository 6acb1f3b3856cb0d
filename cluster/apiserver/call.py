"""One request that a verb carries out: its arguments, its user, its deadline, and whether it has written anything."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from typing import Any

from cluster.api.kind import Kind
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.auth.attributes import UserInfo
from cluster.base.errors import StatusError
from cluster.bus.rpc import Request

VerbHandler = Callable[[Kind, "Call"], Awaitable[Any]]
"""A verb of `registry`: (kind, call) -> the answer."""
SHARE = 0.9
"""Of the client's timeout: the answer must arrive before the client gives up."""
MAX_MARGIN = 0.1
"""Seconds by which the store's time ends before the request's, at most."""
LEAST = 0.001
"""Seconds that the store is given even if there is no time left: then it is the deadline that ends the work."""


@dataclass(slots=True)
class Call:
    """`deadline` is on the loop's clock. `wrote`: a write was sent, so that running out of time is indefinite."""

    args: Arguments
    deadline: float
    wrote: bool = False
    request: Request | None = None
    """The message on the bus; None for a request over HTTPS, or of this apiserver's own."""
    created: bool = False
    """An object was created by a request that can also change an existing one."""
    warnings: list[str] = field(default_factory=list)
    """These texts go to the client in `Warning` headers."""
    user: UserInfo | None = None
    """The user of a request over HTTPS; None for any other."""
    annotations: dict[str, str] = field(default_factory=dict)
    """What authorization and admission say about the request in the audit log."""
    verb: str = ""
    """As handlers are named: "update-status"; "" for this apiserver's own."""
    client: str = ""
    """The host that sent the request, or else the name of the user over HTTPS."""
    size: int = 0
    """Bytes of its body, for `Offload`."""
    replaced: dict[str, Any] | None = None
    """The stored object that an update has changed, for the warnings that compare the two."""
    conversions: dict[bytes, list[dict[str, Any]] | StatusError] | None = None
    """What conversion webhooks have answered to this request, so that repeated work does not ask them again."""
    agent: str = ""
    """The header User-Agent of a request over HTTPS."""

    def warn(self, texts: Iterable[str]) -> None:
        """Each text once, however often the work is repeated."""
        self.warnings += [text for text in texts if text not in self.warnings]

    def time_left(self) -> float:
        """Seconds that the store may take: a little less than there are, because its own answer says more (that it
        refused, definitely) than our running out of time."""
        left = self.deadline - asyncio.get_running_loop().time()
        return max(LEAST, SHARE * left, left - MAX_MARGIN)
