"""What the server completes in new objects, before admission and defaults (Kubernetes: PrepareForCreate).

Functions for one kind are in the `strategy.py` of its group. They change the server's own copy of the object, which is
a copy down to metadata: deeper values are copied before they change. They accept any shape: validation comes later.
"""

from cluster.api.meta import Object


def init_status(obj: Object, now: str) -> None:
    """An empty status: defaults fill in its zeros."""
    obj["status"] = {}
