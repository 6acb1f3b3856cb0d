"""Faults on the DNS lookups and the HTTP messages of pods, as rules. Only the data path applies them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar

from cluster.faults.rules import Link, Rule


@dataclass(frozen=True)
class DnsFault(Rule):
    """The pods `src` get a wrong answer, with `probability`, for the names that match `kinds`; without any, for all.
    The ways are `error` (SERVFAIL), `missing` (NXDOMAIN) and `random` (an address at which nothing answers)."""

    TYPE: ClassVar[str] = "dns"
    way: str = "error"
    probability: float = 1.0

    def matches_link(self, link: Link) -> bool:
        return False


@dataclass(frozen=True)
class HttpFault(Rule):
    """Acts on the requests to the pods `dst` or from the pods `src`, or on their responses, as `phase` says.

    The fields are those of the action `http`, and an empty one does nothing. `kinds` holds the pattern of the path,
    `merge` is JSON, headers are "Name: value", and the parameters of a query are encoded as in a URL."""

    TYPE: ClassVar[str] = "http"
    phase: str = "response"
    port: int = 0
    method: str = ""
    if_request_headers: tuple[str, ...] = ()
    if_response_headers: tuple[str, ...] = ()
    if_status: int = 0
    probability: float = 1.0
    seconds: float = 0.0
    abort: bool = False
    status: int = 0
    body: str | None = None
    merge: str = ""
    set_headers: tuple[str, ...] = ()
    add_headers: tuple[str, ...] = ()
    set_method: str = ""
    set_path: str = ""
    set_query: tuple[str, ...] = ()
    add_query: tuple[str, ...] = ()

    def matches_link(self, link: Link) -> bool:
        return False


PROTOCOL_RULES: Mapping[str, type[Rule]] = {kind.TYPE: kind for kind in (DnsFault, HttpFault)}
