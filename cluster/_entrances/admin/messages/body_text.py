"""The one way from the packed body of a message to a text that may be shown."""

from __future__ import annotations

import json

from cluster._entrances.admin.messages.decoding import decoded
from cluster._entrances.admin.messages.masking import masked, size_only
from cluster._world.wire import unpack

_OPAQUE = (
    *(f"kubelet.{name}" for name in ("logs", "exec", "session", "portforward", "recovery")),
    "store.backup.read",
    "raftos.",
)
"""These kinds carry what users and other programs have written, in which no rule could find every secret."""


def body_text(kind: str, packed: bytes) -> str:
    """Returns one line of JSON in ASCII with all secrets masked, or only the size if the body cannot be decoded."""
    if kind.startswith(_OPAQUE):
        return size_only(len(packed))
    try:
        return json.dumps(masked(kind, decoded(kind, unpack(packed))))
    except (ValueError, TypeError, LookupError, RecursionError):
        return size_only(len(packed))
