"""Calls `survive` for a running cluster from an event loop, which goes on meanwhile."""

from __future__ import annotations

import asyncio
import threading
from pathlib import Path
from typing import Any

from cluster._survive.command.answer import Survival
from cluster._survive.command.request import survive


async def survive_in_cluster(where: Path, **options: Any) -> Survival:
    """Returns the answer for the cluster in the folder `where`. `options` are further arguments of `survive`.

    The work has a thread of its own, which also calls `on_progress`. If this is cancelled, it ends only after the fault
    that is under way has been undone."""
    cancel = threading.Event()

    def work() -> Survival:
        try:
            return survive(on=where.name, directory=where.parent.parent, cancel=cancel, **options)
        except KeyboardInterrupt:  # in a task, this would end the whole loop
            raise InterruptedError("survive was interrupted") from None

    done = asyncio.get_running_loop().run_in_executor(None, work)
    try:
        return await asyncio.shield(done)
    except asyncio.CancelledError:
        cancel.set()
        await asyncio.gather(done, return_exceptions=True)
        raise
