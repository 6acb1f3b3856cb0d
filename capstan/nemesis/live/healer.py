"""A program that ends the faults in a cluster's store, such as cordons, that are due and whose own program is gone.

The supervisor starts it with the cluster's folder (`supervisor/stored_faults.py`), and keeps its output in its log.
"""

import asyncio
import logging
import os
import sys
import time
from pathlib import Path

from capstan.connection.running_cluster import RunningCluster
from capstan.nemesis.live.fault_list import orphans_in
from capstan.nemesis.live.faults import heal_row
from capstan.simulation.client.link import as_no_command
from cluster.base.errors import StatusError, UsageError

PATIENCE = 60.0
"""Seconds for which it waits for a cluster that is starting, or recovering from the other faults of a killed run."""
_RETRY_DELAY = 0.25


async def _heal_orphans(where: Path) -> None:
    """Raises the first error at the end, so that a cordon that waits for the alarm's end does not keep the alarm."""
    errors = []
    async with RunningCluster.at(where, observer=True) as running:
        orphans = orphans_in(await running.world.status())
        due = [row for row in orphans if row.get("due")]
        for row in due:
            try:
                await heal_row(running, row)
            except (StatusError, UsageError, OSError) as error:
                errors.append(error)
    if errors:
        raise errors[0]


async def _main(where: Path) -> None:
    supervisor, end = os.getppid(), time.monotonic() + PATIENCE
    while os.getppid() == supervisor:
        try:
            await _heal_orphans(where)
            return
        except (StatusError, UsageError, OSError) as error:
            if time.monotonic() > end:
                logging.getLogger(__name__).warning("a leftover fault stays in force until `heal --all`: %s", error)
                return
        await asyncio.sleep(_RETRY_DELAY)


if __name__ == "__main__":
    with as_no_command():
        asyncio.run(_main(Path(sys.argv[1])))
