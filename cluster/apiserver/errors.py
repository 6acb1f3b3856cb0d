"""The errors of an apiserver, with Kubernetes' messages."""

from collections.abc import Sequence
from math import exp
from typing import Any

from cluster.api.kinds import Kind
from cluster.api.validation import validate
from cluster.api.validation.field_errors import FieldError
from cluster.base.errors import StatusError

MODIFIED = "the object has been modified; please apply your changes to the latest version and try again"


def _details(kind: Kind, name: str, **more: Any) -> dict[str, Any]:
    return {"name": name, "group": kind.group, "kind": kind.plural, **more}


def not_found(kind: Kind, name: str) -> StatusError:
    return StatusError("NotFound", f'{kind.group_resource} "{name}" not found', _details(kind, name))


def already_exists(kind: Kind, name: str) -> StatusError:
    return StatusError("AlreadyExists", f'{kind.group_resource} "{name}" already exists', _details(kind, name))


def conflict(kind: Kind, name: str, why: str = MODIFIED) -> StatusError:
    text = f'Operation cannot be fulfilled on {kind.group_resource} "{name}": {why}'
    return StatusError("Conflict", text, _details(kind, name))


def forbidden(kind: Kind, name: str, why: str, **more: Any) -> StatusError:
    return StatusError("Forbidden", f'{kind.group_resource} "{name}" is forbidden: {why}', _details(kind, name, **more))


def invalid(kind: Kind, name: str, errors: Sequence[FieldError]) -> StatusError:
    """details.causes: [{field, reason, message}], one for each error."""
    return validate.invalid_error(kind, name, errors)


def bad_request(why: str) -> StatusError:
    return StatusError("BadRequest", why)


def too_old(revision: int, oldest: int) -> StatusError:
    return StatusError("Expired", f"too old resource version: {revision} ({oldest})")


def unreadable(kind: str, key: str, why: str, others: int = 0) -> StatusError:
    """An object exists but cannot be read. `others`: the number of further unreadable ones."""
    more = f" (nor can {others} more)" if others else ""
    return StatusError("InternalError", f'{kind} "{key}" cannot be read{more}: {why}', definite=True)


def page_expired(token: str = "") -> StatusError:
    return StatusError(
        "Expired",
        "The provided continue parameter is too old to display a consistent list result. You can start a new list "
        "without the continue parameter, or go on with the token of this answer, among the objects as they are now.",
        {"continue": token},
    )


def too_new(revision: int, current: int, *, is_ahead_of_store: bool = False) -> StatusError:
    """client-go knows this error by its cause. The detail `aheadOfStore` tells a client on the bus that no apiserver
    has the revision, as after a restore."""
    text = f"Too large resource version: {revision}, current: {current}"
    cause = {"reason": "ResourceVersionTooLarge", "message": "Too large resource version"}
    details = {"current": current, "retryAfterSeconds": 1, "causes": [cause], "aheadOfStore": is_ahead_of_store}
    return StatusError("Timeout", text, details, definite=True)


def not_ready() -> StatusError:
    return StatusError("ServiceUnavailable", "the apiserver has not read the store yet")


def unavailable(why: str) -> StatusError:
    return StatusError("ServiceUnavailable", f"the store refused: {why}")


def store_failed(reason: str, cause: StatusError, *, definite: bool) -> StatusError:
    """The detail `storeFailed` tells a client on the bus that another apiserver may succeed."""
    text = f"the request to the store timed out: {cause.message}"
    return StatusError(reason, text, {**cause.details, "storeFailed": True}, definite=definite)


def reinitializing(seconds: float) -> StatusError:
    """The watch cache has been unusable for `seconds`. As in Kubernetes, the advised wait grows from 1 s to 30 s."""
    wait = min(30, int(exp(0.06 * min(seconds, 60))))
    return StatusError("TooManyRequests", "storage is (re)initializing", {"retryAfterSeconds": wait})


def watch_terminated() -> StatusError:
    """Over HTTPS the watch ends without an error."""
    return StatusError("StreamBroken", "the apiserver has given up its watch cache, because the store has no leader")


def timed_out(*, written: bool) -> StatusError:
    """`written`: a write had been sent to the store."""
    if not written:
        return StatusError("Timeout", "the server did not get to it in the time allotted", definite=True)
    text = "the server was unable to return a response in the time allotted, but may still be processing the request"
    return StatusError("Timeout", text)
