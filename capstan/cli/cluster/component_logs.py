"""`logs --component store-0`: the log or the journal of one of the cluster's own processes, whether it runs or not."""

import asyncio
import sys
import time
from collections import deque
from collections.abc import Mapping
from typing import Any

from capstan.connection.cluster_folder import folder
from capstan.connection.component_logs import ComponentLog
from capstan.messages.gym_rules import refuse_supervisor_in_gym
from capstan.simulation.files import simulated_time
from cluster.proc.layout import Layout

POLL = 0.2
"""Seconds between two looks for new lines."""


async def print_component_log(cluster: str, flags: Mapping[str, Any]) -> int:
    """`flags` are those of `logs`: component, journal, follow, tail (-1: all lines), since (seconds back, or None)."""
    from capstan.why.gathering.stored_secrets import secrets_in_folder  # the log of a pod does without it

    layout = Layout.of(folder(cluster))
    refuse_supervisor_in_gym(layout, flags["component"])
    simulated = simulated_time(layout.root)
    now = time.time() if simulated is None else simulated.wall
    log = ComponentLog(layout, flags["component"], journal=flags["journal"])
    secrets = secrets_in_folder(layout.root)
    begin = 0.0 if flags["since"] is None else now - flags["since"]
    tail = None if flags["tail"] < 0 else flags["tail"]
    shown = deque((text for at, text in log.new_lines() if at >= begin), maxlen=tail)
    for text in shown:
        print(secrets.in_text(text))
    if not shown:
        print(f"no lines in {', '.join(map(str, log.paths()))}", file=sys.stderr)
    follow = flags["follow"]
    while follow:
        sys.stdout.flush()
        follow = layout.control.exists()  # until the cluster is down, and what was written by then
        await asyncio.sleep(POLL)
        refuse_supervisor_in_gym(layout, flags["component"])
        for _, text in log.new_lines():
            print(secrets.in_text(text))
    return 0
