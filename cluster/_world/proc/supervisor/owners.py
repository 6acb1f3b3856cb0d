"""Says whose a fault is, so that the end of a run or a program undoes its own faults and no others."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(slots=True, eq=False)
class Owner:
    """A connection to the supervisor, or one run among the requests of a connection."""

    client: object
    is_tied: bool = False
    """Whether the owner's faults end with its connection."""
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
