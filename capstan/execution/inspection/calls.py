"""Holds what the clients of an inspected run asked and were answered, until `answers` judges it."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal


@dataclass(slots=True)
class Call:
    """One request and its answer."""

    client: str
    what: Literal["read", "put", "cas", "delete"]
    key: bytes
    start: float
    end: bytes | None = None
    mode: str = ""
    writes: Sequence[tuple[bytes, bytes | None]] = ()
    """Keys with their new values. The value of a delete is None."""
    expected: bytes | None = None
    finish: float = 0.0
    outcome: Literal["ok", "fail", "unknown"] = "unknown"
    error: str = ""
    revision: int = 0
    happened: bool = True
    """Whether a compare-and-set succeeded, or a delete found the key."""
    found: Sequence[tuple[object, ...]] = ()
    served_by: tuple[str, int] | None = None
    """The member and the boot that answered a serializable read, if they are known."""

    def __str__(self) -> str:
        what = f"{self.mode} {self.what}".strip()
        values = " and ".join(value.decode() for _, value in self.writes if value is not None)
        times = f"{self.start:.3f} to {self.finish:.3f} s"
        return f'the {what}{values and f" of {values}"} by {self.client} on "{self.key.decode()}" ({times})'


@dataclass(slots=True)
class HeldLease:
    """A lease with one key, as its client knows it."""

    id: int
    key: bytes
    renewals: list[tuple[float, int]]
    """The time of the request and the time to live, for the grant and each keep-alive that was acknowledged."""
    revoked: bool = False
    """Whether the client has sent a revoke, after which the lease may end at any time."""
