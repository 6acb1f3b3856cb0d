"""`doctor`: looks at a cluster's folder and processes, whether it is up or down."""

import os
import sys

import click

from capstan.cli import output as out
from capstan.cli.session import command
from capstan.connection.cluster_folder import folder
from capstan.doctor.examine import examine, exists
from capstan.doctor.finding import Finding, summed_up
from capstan.lifecycle.whereabouts import others_than, reminder
from capstan.output.notices import notice
from cluster.base import compiled
from cluster.base.errors import UsageError
from cluster.base.files.state_search import is_above
from cluster.base.program import command_line
from cluster.proc.launch import is_running
from cluster.proc.layout import Layout
from cluster.proc.os_errors import explain
from cluster.proc.platform import IS_LINUX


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
    state = "up" if is_running(layout) else "down" if exists(layout) else "absent"
    if output == "json":
        rows = list(map(_as_data, found))
        print(out.to_json({"cluster": cluster, "state": state, "findings": rows, "fixed": fixed}))
    else:
        for problem in fixed:
            print(f"fixed: {problem}")
        found = summed_up(found)
        for f in found:
            print(
                f"{f.level} ({f.area}): {f.problem}",
                *([f"why: {f.why}"] if f.why else []),
                *([f"lost: {f.lost}"] if f.lost else []),
                f"mend: {f.remedy}",
                sep="\n  ",
            )
        head = f"there is no cluster {cluster!r} here" if state == "absent" else f"cluster {cluster!r} is {state}"
        print(f"{head}; {len(found) or 'no'} {'problem' if len(found) == 1 else 'problems'} found")
        if state == "absent" and not found:
            allowed = "real containers" if IS_LINUX else "real processes with simulated pods"
            print(f"this machine allows {allowed}; `{command_line('up')}` starts a cluster")
        sys.stdout.flush()  # the notes come last, also in a log that has both streams
        if is_above(layout.root):
            notice(f"that cluster belongs to {layout.root.parent.parent}")
        for line in (*reminder(others_than(layout.world.root)), *_advice()):
            notice(line)
    return int(any(f.level == "error" for f in found))


def _as_data(finding: Finding) -> dict[str, str]:
    row = {name: getattr(finding, name) for name in ("level", "area", "problem", "lost", "remedy")}
    return row | {"why": finding.why} if finding.why else row


def _advice() -> list[str]:
    """Returns what would help, although nothing is wrong."""
    if os.environ.get(compiled.VARIABLE) == compiled.PLAIN or not (why := compiled.obstacle()):
        return []
    return [f"advice: {why}; `{command_line('compile')}` makes the store and the simulator faster"]


def _repair(finding: Finding) -> None:
    assert finding.fix is not None
    try:
        finding.fix()
    except (OSError, UsageError) as error:
        print(f"warning: not fixed: {explain(error) or error}", file=sys.stderr)
