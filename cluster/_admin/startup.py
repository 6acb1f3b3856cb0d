"""Whether a cluster can start, and whether processes have started: the quick part of `doctor`."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from cluster._admin.doctor.finding import Finding, some
from cluster._admin.notices import notice
from cluster._admin.session import Session, has_run, suggest
from cluster.backoff import Backoff
from cluster.config import ClusterSpec
from cluster.errors import UsageError
from cluster.topology import members
from cluster.world.proc.child import BEGUN, LISTENING, RECOVERED
from cluster.world.proc.layout import Layout

START_LIMIT = 60.0
"""Seconds after which a command stops waiting for a process that has neither started nor ended."""
LOOKS = Backoff(0.005, 0.1)


def report(findings: Iterable[Finding]) -> None:
    """Print warnings; UsageError for the first error."""
    for finding in findings:
        if finding.level == "error":
            raise UsageError(str(finding), status=1)
        notice(f"warning: {finding}")


async def check_before_start(where: Path, spec: ClusterSpec) -> None:
    """Reads the members' logs only if one of them has none."""
    from cluster._admin.doctor import folder, keys, machine

    layout = Layout.of(where)
    report(folder.check_writable(layout))
    layout.check_version()
    report([*machine.check_ports(spec), *machine.check_limits(spec), *keys.check_keys(where, spec)])
    if has_run(where) and not all(any(layout.data(name).glob("wal/*")) for name in members(spec)):
        report(await disk_findings(layout, spec))


async def disk_findings(layout: Layout, spec: ClusterSpec) -> list[Finding]:
    """Errors only if there is no majority: a member is replaced while the cluster is up."""
    if spec.engine != "raft":
        return []
    from cluster._admin.disks import survey_disks
    from cluster._admin.doctor.members import check_disks

    disks = await survey_disks(layout, spec)
    return [replace(found, level="warning") if disks.quorum else found for found in check_disks(layout, disks)]


def _last_step(spec: ClusterSpec, host: str) -> str:
    component = host.rpartition("-")[0]
    if component == "store" and spec.engine in ("raft", "eventual"):
        return RECOVERED
    return LISTENING if component in ("apiserver", "balancer") else BEGUN


async def wait_started(session: Session, names: Sequence[str]) -> None:
    """Until each of these hosts has read its disk and bound its ports. UsageError with the reason of one that has ended
    by itself; one that is slow has not failed."""
    end = time.monotonic() + START_LIMIT
    for delay in LOOKS.delays():
        known = await session.world.call("hosts")
        # The supervisor of an earlier release does not say how far they are.
        hosts = {name: known[name] for name in names if "reached" in known.get(name, {})}
        late = [
            name
            for name, host in hosts.items()
            if host["state"] in ("starting", "running") and _last_step(session.spec, name) not in host["reached"]
        ]
        if not late or time.monotonic() > end:
            break
        await asyncio.sleep(delay)
    if ended := [name for name, host in hosts.items() if host["state"] == "exited"]:
        others = f" (nor did {some(ended[1:])})" if ended[1:] else ""
        remedy = f"the other processes go on; see {suggest(session.folder, 'doctor')}"
        raise UsageError(f"{ended[0]} did not start{others}: {hosts[ended[0]]['reason']}", remedy=remedy, status=1)
    if late:
        notice(f"warning: still starting after {START_LIMIT:g} s: {some(late)}")
