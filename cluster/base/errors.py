"""The registry of errors: reason, HTTP status code, whether it certainly had no effect, whether to retry.

Three families:
- `StatusError`: an answer of the running cluster (Kubernetes' `Status`). It crosses the wire as data.
- `UsageError`: a command line or a file is wrong. Never crosses the wire.
- `HaltError`: a component must stop for a reason outside of its code, such as its disk. Its log has one line about it.
`InvariantViolation` is none of them: it is a bug in this project, and stops the world.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Reason:
    """One row of the registry. `definite`: the request certainly had no effect. `retry`: trying again may help."""

    name: str
    code: int
    definite: bool
    retry: bool
    doc: str


_ROWS = (
    Reason("BadRequest", 400, True, False, "the request itself is malformed"),
    Reason("Unauthorized", 401, True, False, "the request has no valid credentials"),
    Reason("Forbidden", 403, True, False, "the user may not do that"),
    Reason("NotFound", 404, True, False, "no such object"),
    Reason("MethodNotAllowed", 405, True, False, "this kind does not have that verb"),
    Reason("NotAcceptable", 406, True, False, "the answer is not available in a requested format"),
    Reason("AlreadyExists", 409, True, False, "an object of that name exists"),
    Reason("Conflict", 409, True, False, "the object has changed since it was read"),
    Reason("Expired", 410, True, False, "that revision is compacted; list again"),
    Reason("TooLarge", 413, True, False, "the body is over the limit"),
    Reason("UnsupportedMediaType", 415, True, False, "that patch type or content type is not supported"),
    Reason("Invalid", 422, True, False, "a field has a value that it cannot have"),
    Reason("TooManyRequests", 429, True, True, "over the limit at the moment"),
    Reason("InternalError", 500, False, False, "a component failed while it served the request"),
    Reason("ServiceUnavailable", 503, True, True, "refused before anything was done"),
    Reason("Timeout", 504, False, False, "no answer in time; it may or may not have happened"),
    # Of the store.
    Reason("NotLeader", 421, True, True, "another member is the leader; details.leader may name it"),
    Reason("NoQuorum", 503, True, True, "a majority cannot be reached; a read was refused"),
    Reason("Dropped", 503, False, False, "a proposal was lost with its leader; it may still commit"),
    Reason("Compacted", 410, True, False, "that revision is compacted"),
    Reason("FutureRevision", 400, True, False, "that revision does not exist yet"),
    Reason("NoSpace", 507, True, False, "the store's quota is used up; delete, compact, then clear the alarm NOSPACE"),
    # Of streams.
    Reason("StreamBroken", 503, True, True, "a message of the stream was lost, or its server does not answer"),
)

REASONS: Mapping[str, Reason] = {row.name: row for row in _ROWS}


class StatusError(Exception):
    """An answer that is an error. `details` is data that msgpack can pack; `definite` overrides the registry's."""

    def __init__(
        self,
        reason: str,
        message: str,
        details: Mapping[str, Any] | None = None,
        *,
        definite: bool | None = None,
    ) -> None:
        super().__init__(message)
        row = REASONS[reason]
        self.reason = reason
        self.code = row.code
        self.retry = row.retry
        self.definite = row.definite if definite is None else definite
        self.message = message
        self.details: dict[str, Any] = dict(details or {})

    @property
    def is_transient(self) -> bool:
        """Whether the same request may succeed later, or at another apiserver."""
        return self.retry or bool(self.details.get("storeFailed"))

    def __str__(self) -> str:
        return f"{self.message} ({self.reason})" if self.message else self.reason

    def to_body(self) -> dict[str, Any]:
        """Shape on the wire: {reason, message, details, definite}."""
        return {
            "reason": self.reason,
            "message": self.message,
            "details": self.details,
            "definite": self.definite,
        }

    @classmethod
    def from_body(cls, body: Mapping[str, Any]) -> StatusError:
        """An unknown reason (a newer peer's) becomes an indefinite InternalError that keeps its name."""
        reason = str(body.get("reason", "InternalError"))
        message = str(body.get("message", ""))
        details = body.get("details") or {}
        if reason not in REASONS:
            return cls("InternalError", f"{reason}: {message}", details, definite=bool(body.get("definite")))
        return cls(reason, message, details, definite=bool(body.get("definite", REASONS[reason].definite)))


class UsageError(Exception):
    """A command line or a file is wrong. `place` names the file, field, flag or word, `remedy` what would be right;
    `status` is the exit status."""

    def __init__(self, message: str, *, place: str = "", remedy: str = "", status: int = 2) -> None:
        super().__init__(message)
        self.place = place
        self.remedy = remedy
        self.status = status

    def __str__(self) -> str:
        text = super().__str__()
        if self.place:
            text = f"{self.place}: {text}"
        return f"{text}; {self.remedy}" if self.remedy else text


class OwnCodeError(UsageError):
    """The code of a user's own host is wrong. `place` is the file and the line."""


class HaltError(Exception):
    """The component ends with this. The text names the place and the remedy, and is logged without a traceback. Never
    crosses the wire."""


class InvariantViolation(Exception):
    """A promise of this project's own code is broken; the text says which. Never caught in order to go on."""
