"""Parse the addresses of etcd's members as given on the command line. Pure."""

from collections.abc import Sequence
from dataclasses import dataclass
from urllib.parse import urlsplit

from cluster.base.errors import UsageError
from cluster.world.host import Address

CLIENT_PORT = 2379
REMEDY = "such as http://127.0.0.1:2379 or master-0=https://127.0.0.1:2379"


@dataclass(frozen=True, slots=True)
class Endpoint:
    """The client address of a member. `machine`: the machine of the cluster on which it counts as running, so that
    partitions apply to it; "" for none."""

    name: Address
    machine: str
    host: str
    port: int
    tls: bool

    @property
    def url(self) -> str:
        return f"{'https' if self.tls else 'http'}://{self.authority}"

    @property
    def authority(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port}"


def endpoint(index: int, argument: str) -> Endpoint:
    """Parse "URL" or "MACHINE=URL". UsageError."""
    machine, equals, url = argument.partition("=")
    if not equals:
        machine, url = "", argument
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError as error:
        raise UsageError(f"{argument!r}: {error}", place="--etcd", remedy=REMEDY) from None
    extra = parts.path not in ("", "/") or parts.query or parts.fragment or parts.username is not None
    if parts.scheme not in ("http", "https") or not parts.hostname or extra or (equals and not machine):
        raise UsageError(f"{argument!r} is not an etcd member's client URL", place="--etcd", remedy=REMEDY)
    return Endpoint(f"etcd-{index}", machine, parts.hostname, port or CLIENT_PORT, parts.scheme == "https")


def endpoints(arguments: Sequence[str]) -> tuple[Endpoint, ...]:
    """Parse the members of one cluster. UsageError without any, for duplicates, or for a mix of http and https."""
    found = tuple(endpoint(i, argument) for i, argument in enumerate(arguments))
    if not found:
        raise UsageError("engine etcd needs a member's URL", place="--etcd", remedy=REMEDY)
    urls = [e.url for e in found]
    double = next((url for url in urls if urls.count(url) > 1), "")
    if double:
        raise UsageError(f"{double} is given twice", place="--etcd", remedy="name each member once")
    if len({e.tls for e in found}) > 1:
        raise UsageError("some URLs have https and some http", place="--etcd", remedy="use one of them for all members")
    return found
