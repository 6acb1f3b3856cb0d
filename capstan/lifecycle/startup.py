"""Whether a cluster can start, and whether processes have started: the quick part of `doctor`."""

import asyncio
import time
from collections.abc import Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from capstan.connection.cluster_folder import SPEC, has_run, save_spec, suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.doctor.finding import Finding
from capstan.output.notices import notice
from cluster.base.backoff import Backoff
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.base.wording import first_few
from cluster.config.spec import OWN_KEY_SPACE, ClusterSpec
from cluster.proc.child import BEGUN, LISTENING, RECOVERED
from cluster.proc.layout import Layout
from cluster.proc.platform import IS_LINUX
from cluster.topology import members, upstream_programs

START_LIMIT = 60.0
"""Seconds after which a command stops waiting for a process that has neither started nor ended."""
LOOKS = Backoff(0.005, 0.1)


class StartError(UsageError):
    """A host has ended while it started. The `remedy` says what has become of the others."""

    def __init__(self, problem: str, remedy: str) -> None:
        self.problem = problem
        if "\n" in problem:  # the last of a lab's five lines is a command
            super().__init__(f"{problem}\n{remedy}", status=1)
        else:
            super().__init__(problem, remedy=remedy, status=1)


def report(findings: Iterable[Finding]) -> None:
    """Print warnings; UsageError for the first error."""
    for finding in findings:
        if finding.level == "error":
            raise UsageError(str(finding), status=1)
        notice(f"warning: {finding}")


async def check_before_start(where: Path, spec: ClusterSpec) -> None:
    """Reads the members' logs only if one of them has none, or data/ has the folder of a member that is not listed."""
    from capstan.doctor import folder, keys, machine

    layout = Layout.of(where)
    report(folder.check_writable(layout))
    layout.check_version()
    report([*machine.check_ports(spec), *machine.check_limits(spec), *keys.check_keys(where, spec)])
    if not IS_LINUX and spec.workers:
        notice("pods are simulated here and run no programs, because real ones need Linux")
    logs = {path.parent.parent.name for path in matching(layout.root, "data/store-*/wal/*")}
    if has_run(where) and logs != set(members(spec)):
        found = await disk_findings(layout, spec)
        if any(each.level == "error" and each.fix for each in found) and not (layout.root / SPEC).exists():
            save_spec(where, spec)  # `up` was to make the lost file again, and `doctor --fix` needs one to correct
        report(found)


async def disk_findings(layout: Layout, spec: ClusterSpec) -> list[Finding]:
    """Errors only if the members that `up` starts are no majority: all else can wait until the cluster is up."""
    if spec.engine != "raft":
        return []
    from capstan.backups.disks import take_census
    from capstan.doctor.members import check_disks
    from capstan.doctor.membership import can_elect, check_membership

    census = await take_census(layout, spec)
    found = [*check_membership(layout, spec, census), *check_disks(layout, census.survey)]
    return [replace(each, level="warning") for each in found] if can_elect(spec, census.survey) else found


def _last_step(spec: ClusterSpec, host: str) -> str:
    component = host.rpartition("-")[0]
    if component == "store" and spec.engine in (*OWN_KEY_SPACE, "eventual"):
        return RECOVERED
    return LISTENING if component in ("apiserver", "balancer") or host in upstream_programs(spec) else BEGUN


async def wait_started(running: RunningCluster, names: Sequence[str]) -> None:
    """Until each of these hosts has read its disk and bound its ports. UsageError with the reason of one that has ended
    by itself; one that is slow has not failed."""
    end = time.monotonic() + START_LIMIT
    for delay in LOOKS.delays():
        known = await running.world.call("hosts")
        hosts = {name: known[name] for name in names if name in known}
        # Simulated hosts start at once, and report no steps.
        late = [
            name
            for name, host in hosts.items()
            if host["state"] in ("starting", "running") or host.get("restarts")
            if host["reached"] is not None and _last_step(running.spec, name) not in host["reached"]
        ]
        if not late or time.monotonic() > end:
            break
        await asyncio.sleep(delay)
    if ended := [name for name, host in hosts.items() if host["state"] == "exited" and not host.get("restarts")]:
        others = f" (nor did {first_few(ended[1:])})" if ended[1:] else ""
        rest = "hosts" if running.is_simulated else "processes"
        remedy = f"the other {rest} go on; see {suggest(running.folder, 'doctor')}"
        raise StartError(f"{ended[0]} did not start{others}: {hosts[ended[0]]['reason']}", remedy)
    if late:
        notice(f"warning: still starting after {START_LIMIT:g} s: {first_few(late)}")
