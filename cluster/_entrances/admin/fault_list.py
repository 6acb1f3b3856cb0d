"""Keeps the list of faults true where the supervisor cannot: it does not see an uncordon or a cleared alarm."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, cast

from cluster._base.cluster_names import split
from cluster._base.errors import StatusError, UsageError
from cluster._entrances.admin.session import Session
from cluster._kubernetes.api.meta import name_of

if TYPE_CHECKING:
    from store.client.client import StoreClient

UNDONE_LIKE = {"cordon": "cordon", "drain": "cordon", "alarm": "alarm"}
"""For a fault that the supervisor cannot undo, the action whose undo ends it."""
_TIMEOUT = 3.0
"""Seconds after which a fault stays listed, because the cluster has not said whether it is over."""


async def current_status(session: Session) -> Mapping[str, Any]:
    """Returns the supervisor's status, after it has forgotten the faults whose program has ended and which were
    undone by hand."""
    status = await session.world.status()
    orphans = [row for row in status.get("held", ()) if row["type"] in UNDONE_LIKE and not row["attended"]]
    for row in orphans:
        with suppress(StatusError, UsageError, OSError):  # TimeoutError is an OSError
            async with asyncio.timeout(_TIMEOUT):
                is_over = await _is_over(session, row)
            if is_over:
                await session.world.call("heal", id=row["id"], undone=True)
    return await session.world.status() if orphans else status


async def _is_over(session: Session, row: Mapping[str, Any]) -> bool:
    if any(split(name)[0] for name in row["src"]):  # it is in another cluster of the federation
        return False
    if row["type"] == "alarm":
        return not await cast("StoreClient", await session.store()).alarm()
    nodes = (await (await session.client()).list("Node"))["items"]
    return not any((node.get("spec") or {}).get("unschedulable") for node in nodes if name_of(node) in row["src"])
