"""Says whose a fault is, so that the end of a run or a program undoes its own faults and no others."""

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Any

_ORIGIN: ContextVar[Mapping[str, Any]] = ContextVar("origin", default=MappingProxyType({}))


def as_fault(named: Mapping[str, str]) -> AbstractContextManager[None]:
    """Makes the requests of this block, and of the tasks that it starts, those of the fault {key, type}."""
    return _sent_with(fault=named)


def as_run(key: str) -> AbstractContextManager[None]:
    """Makes the requests of this block, and of the tasks that it starts, those of one run."""
    return _sent_with(run=key)


@contextmanager
def _sent_with(**fields: Any) -> Iterator[None]:
    before = _ORIGIN.get()
    _ORIGIN.set({**before, **fields})
    try:
        yield
    finally:
        _ORIGIN.set(before)  # a token would be refused when a simulated world closes this block from outside


def origin() -> Mapping[str, Any]:
    """Returns the fields that say which fault and which run a request of the present task belongs to."""
    return _ORIGIN.get()


@dataclass(slots=True, eq=False)
class Owner:
    """A client of a world, or one run among the requests of a client."""

    client: Client
    is_tied: bool = False
    """Whether the owner's faults end with its client."""
    borrows: bool = False
    """The faults of others that its `restart`, `resume`, `poweron` and `heal` overrule come back at its end."""
    exposed: dict[str, set[str]] = field(default_factory=dict)
    """Maps the key of a fault to the hosts that ran when it began and may end of it, as of a broken disk."""


Borrower = Owner | str
"""What has set a fault aside until its own end: an owner, or the key of another fault."""


@dataclass(frozen=True, slots=True)
class Sender:
    """The origin of a request. `key` and `type` are those of the fault that it belongs to, if it names one."""

    owner: Owner
    key: str = ""
    type: str = ""


class Client:
    """A program that uses a world: a connection to the supervisor, or the one user of a simulated world."""

    def __init__(self) -> None:
        self.owner = Owner(self)
        self.run_owners: dict[str, Owner] = {}

    def sender(self, request: Mapping[str, Any]) -> Sender:
        """Returns the sender of a request that has the fields of `origin`."""
        named = request.get("fault") or {}
        owner = self.run_owners.get(request.get("run", ""), self.owner)
        return Sender(owner, named.get("key", ""), named.get("type", ""))
