"""`doctor`: looks at a cluster's folder and processes, whether it is up or down."""

from __future__ import annotations

import sys
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from functools import partial

import click

from cluster.cli import output as out
from cluster.cli.doctor import running
from cluster.cli.doctor.finding import Finding
from cluster.cli.doctor.folder import check_audit_policy, check_leftovers, check_private, check_spec, check_writable
from cluster.cli.doctor.keys import check_issued, check_keys
from cluster.cli.doctor.machine import check_limits, check_ports
from cluster.cli.doctor.members import check_disks, check_encrypted
from cluster.cli.session import SPEC, Session, command, folder, has_run, load_spec, suggest
from cluster.cli.store.disks import survey_disks
from cluster.config import ClusterSpec
from cluster.errors import UsageError
from cluster.world.proc.launch import end_orphans, is_running
from cluster.world.proc.layout import Layout
from cluster.world.proc.os_errors import explain
from cluster.world.proc.process_table import root_processes


@click.command("doctor")
@click.option("--fix", is_flag=True, help="Mend what can be mended without touching stored objects.")
@out.as_json
@command
async def doctor_command(fix: bool, output: str, cluster: str) -> int:
    """Say what is wrong with the cluster, up or down, what is lost, and the command that mends it.

    Exit status 1 if there is an error; warnings alone give 0."""
    layout = Layout.of(folder(cluster))
    found, tried = await examine(layout), list[Finding]()
    # A repair may bring more to light; each kind is tried once.
    while fix and (todo := [f for f in found if f.fix and f.remedy not in [done.remedy for done in tried]]):
        for finding in todo:
            _repair(finding)
        found, tried = await examine(layout), tried + todo
    fixed = [f.problem for f in tried if (f.area, f.remedy) not in [(left.area, left.remedy) for left in found]]
    state = "up" if is_running(layout) else "down" if _exists(layout) else "absent"
    if output == "json":
        rows = [{name: getattr(f, name) for name in ("level", "area", "problem", "lost", "remedy")} for f in found]
        print(out.to_json({"cluster": cluster, "state": state, "findings": rows, "fixed": fixed}))
    else:
        for problem in fixed:
            print(f"fixed: {problem}")
        for f in found:
            print(
                f"{f.level} ({f.area}): {f.problem}",
                *([f"lost: {f.lost}"] if f.lost else []),
                f"mend: {f.remedy}",
                sep="\n  ",
            )
        head = f"there is no cluster {cluster!r} here" if state == "absent" else f"cluster {cluster!r} is {state}"
        print(f"{head}; {len(found) or 'no'} {'problem' if len(found) == 1 else 'problems'} found")
    return int(any(f.level == "error" for f in found))


def _repair(finding: Finding) -> None:
    assert finding.fix is not None
    try:
        finding.fix()
    except (OSError, UsageError) as error:
        print(f"warning: not fixed: {explain(error) or error}", file=sys.stderr)


def _exists(layout: Layout) -> bool:
    return (layout.root / SPEC).exists() or has_run(layout.root)


async def examine(layout: Layout) -> list[Finding]:
    """Errors first. Without a cluster: whether the machine can run one."""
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
    if not _exists(layout):
        return [*found, *check_limits(ClusterSpec())]
    with looking_at("folder"):
        found += check_private(where)
        layout.check_version()
        found += check_audit_policy(where)
    if unknown := list(check_spec(where)):
        return unknown + found
    spec = load_spec(where)
    with looking_at("keys"):
        found += check_keys(where, spec)
        found += check_issued(where, spec)
    lost: Collection[str] = ()
    if spec.engine == "raft":
        with looking_at("store"):
            disks = await survey_disks(layout, spec)
            lost = disks.lost
            found += [*check_disks(layout, disks), *await check_encrypted(layout, spec, disks)]
    with looking_at("processes"):
        if is_running(layout):
            await _examine_running(where.name, found, lost)
        else:
            found += [*check_ports(spec), *check_limits(spec), *check_leftovers(layout)]
    return sorted(found, key=lambda finding: finding.level)


async def _examine_running(cluster: str, found: list[Finding], lost: Collection[str]) -> None:
    """Adds to `found`, but not the effects of what is known from the disks. `lost`: members without a good one."""
    known = {finding.area for finding in found if finding.level == "error"}
    async with Session(cluster) as session:
        status = await session.world.status()
        others = {**status, "hosts": {name: host for name, host in status["hosts"].items() if name not in lost}}
        found += [*running.check_failures(session.folder, others), *running.check_faults(session.folder, status)]
        found += check_ports(session.spec, [name for name, host in status["hosts"].items() if host["pid"]])
        if "store" not in known:
            found += await running.check_store(session, status)
        if "secrets" not in known:
            found += await running.check_unreadable(session, status, running.PATIENCE)
