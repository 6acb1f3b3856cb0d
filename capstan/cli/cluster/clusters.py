"""The command `ls`, which lists the clusters of this account, in whatever folder they are."""

__lazy_modules__ = ["capstan.connection.cluster_folder"]

import sys
from dataclasses import asdict, dataclass
from pathlib import Path

import click

from capstan.cli import output as out
from capstan.connection.cluster_folder import load_spec
from capstan.lifecycle.whereabouts import remembered, running_clusters
from cluster.base.errors import UsageError
from cluster.base.files.state_search import STATE, visible_clusters
from cluster.base.program import cluster_command, command_line
from cluster.base.wording import counted
from cluster.proc.layout import Layout


@dataclass(frozen=True, slots=True)
class Row:
    """A cluster, or a federation with its `members`. The sizes are None if the cluster's folder does not tell them."""

    name: str
    state: str
    folder: str
    masters: int | None
    workers: int | None
    members: list[str]
    stop: str | None


@click.command("ls")
@out.as_json
def ls_command(output: str) -> None:
    """List your clusters and federations in all folders, with the command that stops each."""
    rows = _rows()
    if output == "json":
        print(out.to_json([asdict(row) for row in rows]))
    elif rows:
        cells = [(row.name, row.state, _size(row), row.folder, row.stop or "-") for row in rows]
        print(out.render_table(["NAME", "STATE", "SIZE", "FOLDER", "TO STOP IT"], cells))
    else:
        print(f"you have no cluster; `{command_line('up')}` starts one", file=sys.stderr)


def _rows() -> list[Row]:
    running = running_clusters()
    rows = [_row(each.where, "deleted" if each.is_deleted else "up", each.stop_command) for each in running]
    seen = {each.where.resolve() for each in running if not each.is_deleted}
    for where in (*visible_clusters(), *remembered()):
        layout = Layout.of(where)
        if where.resolve() not in seen and not layout.member:
            seen.add(where.resolve())
            # No process shows a cluster that runs in another container, but that cluster holds its lock.
            rows.append(_row(where, "up", cluster_command(where, "down")) if layout.is_up() else _row(where, "down"))
    return rows


def _row(where: Path, state: str, stop: str | None = None) -> Row:
    name, folder = (where.name, where.parent.parent) if where.parent.name == STATE else ("-", where)
    try:
        spec = load_spec(where)
    except UsageError, OSError:  # `doctor` says what is wrong with it
        return Row(name, state, str(folder), None, None, [], stop)
    return Row(name, state, str(folder), spec.masters, spec.workers, list(Layout.of(where).members()), stop)


def _size(row: Row) -> str:
    if row.members:
        return f"hub of {', '.join(row.members)}"
    if row.masters is None or row.workers is None:
        return "?"
    return f"{counted(row.masters, 'master')}, {counted(row.workers, 'worker')}"
