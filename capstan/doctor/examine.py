"""Runs all checks of `doctor` on a cluster, whether it is up or down."""

from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from capstan.backups.disks import take_census
from capstan.connection.cluster_folder import SPEC, has_run, load_spec, suggest
from capstan.connection.policies import why_not_enforced
from capstan.connection.running_cluster import RunningCluster
from capstan.doctor import running
from capstan.doctor.blocked import check_blocked
from capstan.doctor.finding import Finding
from capstan.doctor.folder import (
    check_audit_policy,
    check_leftovers,
    check_private,
    check_spec,
    check_writable,
)
from capstan.doctor.keys import check_issued, check_keys
from capstan.doctor.machine import check_limits, check_on_path, check_ports
from capstan.doctor.members import check_disks, check_objects
from capstan.doctor.membership import check_membership
from capstan.doctor.policies import check_interception
from capstan.doctor.runtime import check_namespaces, check_runtime
from capstan.doctor.shared_folders import check_images, check_state_folder
from capstan.doctor.starvation import check_starvation
from capstan.nemesis.live.fault_list import current_status
from capstan.simulation import progress
from capstan.simulation.files import is_simulated
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from cluster.proc.launch import end_orphans, is_running
from cluster.proc.layout import Layout
from cluster.proc.network.blocked_ports import blocked_ports
from cluster.proc.os_errors import explain
from cluster.proc.platform import IS_LINUX
from cluster.proc.process_table import root_processes


def exists(layout: Layout) -> bool:
    return (layout.root / SPEC).exists() or has_run(layout.root)


async def examine(layout: Layout) -> list[Finding]:
    """Errors first. Without a cluster: whether the machine can run one."""
    return await (_examine_simulated(layout) if is_simulated(layout.root) else _examine(layout, is_member=False))


async def _examine_simulated(layout: Layout) -> list[Finding]:
    """A simulated cluster has no disks to read and needs nothing of the machine."""
    if not layout.is_up():
        text, remedy = "the simulated cluster has ended, and it stores nothing", suggest(layout.root, "up --world sim")
        return [Finding("warning", "processes", text, remedy)]
    if repetition := await progress.long_repetition(layout.root):
        return [Finding("warning", "processes", str(repetition), progress.repetition_remedy(layout.root))]
    found = list(check_keys(layout.root, load_spec(layout.root)))
    try:
        await _examine_running(layout.root, found, ())
    except UsageError as error:  # another command has set the time back
        found.append(Finding.of("processes", error))
    return sorted(found, key=lambda finding: finding.level)


async def _examine(layout: Layout, *, is_member: bool) -> list[Finding]:
    where, found = layout.root, list[Finding]()

    @contextmanager
    def looking_at(area: str) -> Iterator[None]:
        """What keeps one check from its end is a finding, and the others go on."""
        try:
            yield
        except UsageError as error:
            found.append(Finding.of(area, error))
        except OSError as error:
            found.append(Finding.of(area, explain(error) or UsageError(str(error), remedy="put it back from a copy")))

    if orphans := [process for process in root_processes(where) if process.orphaned]:
        text = f"the processes of a cluster whose folder was deleted still run (pid {orphans[0].pid})"
        found.append(Finding("error", "leftovers", text, suggest(where, "down"), fix=partial(end_orphans, layout)))
    found += check_writable(layout)
    with looking_at("folder"):
        found += check_state_folder(where)
    if not is_member:  # it shares the images of its hub, and reading them takes time
        with looking_at("images"):
            found += check_images(where)
    if not exists(layout):
        found += check_limits(ClusterSpec())
        return [*found, *check_namespaces(), *check_interception()] if IS_LINUX else found
    with looking_at("folder"):
        found += check_private(where)
        layout.check_version()
        found += check_audit_policy(where)
    if unknown := list(check_spec(where)):
        return unknown + found
    spec = load_spec(where)
    with looking_at("runtime"):
        found += check_runtime(where, spec)
    with looking_at("keys"):
        found += check_keys(where, spec)
        if layout.boots("apiserver-0").exists():  # a restored cluster has only its authority until the first `up`
            found += check_issued(where, spec)
    lost: Collection[str] = ()
    if spec.engine == "raft" and spec.has_store:
        with looking_at("store"):
            census = await take_census(layout, spec)
            lost = census.survey.lost
            found += [*check_membership(layout, spec, census), *check_disks(layout, census.survey)]
            found += await check_objects(layout, spec, census.survey)
    with looking_at("processes"):
        if is_running(layout):
            await _examine_running(where, found, lost)
        else:
            found += [*check_ports(spec), *check_limits(spec), *check_leftovers(layout), *check_on_path(spec)]
            found += check_interception() if spec.runtime != "simulated" and spec.workers else []
    found += await _examine_members(layout, {finding.problem for finding in found})
    return sorted(found, key=lambda finding: finding.level)


async def _examine_members(hub: Layout, known: Collection[str]) -> list[Finding]:
    """Returns the findings in a federation's members. Processes and faults are the world's, so the hub has those."""
    return [
        replace(finding, problem=f"{name}: {finding.problem}")
        for name, member in hub.members().items()
        for finding in await _examine(member, is_member=True)
        if finding.area not in ("processes", "faults") and finding.problem not in known
    ]


async def _examine_running(where: Path, found: list[Finding], lost: Collection[str]) -> None:
    """Adds to `found`, but not the effects of what is known from the disks. `lost`: members without a good one."""
    known = {finding.area for finding in found if finding.level == "error"}
    async with RunningCluster.at(where) as connected:
        status = await current_status(connected)
        others = {**status, "hosts": {name: host for name, host in status["hosts"].items() if name not in lost}}
        found += [*running.check_failures(connected.folder, others), *running.check_faults(connected.folder, status)]
        if not connected.is_simulated:
            found += check_ports(connected.spec, [name for name, host in status["hosts"].items() if host["pid"]])
            found += check_starvation(connected.folder, status)
            found += check_interception(await why_not_enforced(where))
            found += check_blocked(await blocked_ports(Layout.of(where)))
        if "store" not in known:
            found += await running.check_store(connected, status)
        if "secrets" not in known:
            found += await running.check_unreadable(connected, status, running.PATIENCE)
