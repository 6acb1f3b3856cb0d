"""Errors and successes as Kubernetes' Status objects.

Source: Kubernetes API conventions, "Response Status Kind".
"""

from typing import Any

from cluster.api.kinds import Kind
from cluster.base.errors import StatusError

_REASONS = {
    "NotLeader": ("ServiceUnavailable", 503),
    "NoQuorum": ("ServiceUnavailable", 503),
    "Dropped": ("InternalError", 500),
    "StreamBroken": ("ServiceUnavailable", 503),
    "Compacted": ("Expired", 410),
    "FutureRevision": ("Timeout", 504),
    "NoSpace": ("InternalError", 507),
    "TooLarge": ("RequestEntityTooLarge", 413),
}
"""Reasons that Kubernetes' clients do not know, as those that they do, so that they retry."""
RETRY_AFTER = 1
"""Seconds, sent with 429. Other errors have none unless they name one, since client-go would repeat them ten times."""


def http_code_of(error: StatusError) -> int:
    return _REASONS.get(error.reason, (error.reason, error.code))[1]


def retry_after(error: StatusError) -> int:
    """Seconds after which a client may retry by itself; 0: it must not, because the error needs a decision."""
    return int(error.details.get("retryAfterSeconds", RETRY_AFTER if error.code == 429 else 0))


def failure_status(error: StatusError) -> dict[str, Any]:
    """The Status of an error; HTTP's own status is its `code`."""
    reason, code = _REASONS.get(error.reason, (error.reason, error.code))
    details = {k: v for k, v in error.details.items() if k in ("name", "group", "kind", "uid", "causes") and v}
    if seconds := retry_after(error):
        details["retryAfterSeconds"] = seconds
    status: dict[str, Any] = {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {"continue": error.details["continue"]} if error.details.get("continue") else {},
        "status": "Failure",
        "message": error.message or error.reason,
        "reason": reason,
    }
    if details:
        status["details"] = details
    return status | {"code": code}


def success_status(kind: Kind, obj: dict[str, Any]) -> dict[str, Any]:
    """The response to a DELETE once the object is gone."""
    meta = obj.get("metadata") or {}
    details = {"name": meta.get("name", ""), "group": kind.group, "kind": kind.plural, "uid": meta.get("uid", "")}
    return {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Success",
        "details": {key: value for key, value in details.items() if value},
    }
