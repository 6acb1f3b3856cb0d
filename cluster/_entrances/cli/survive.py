"""The command `survive`, which says what will take an application down, and what mends it."""

from __future__ import annotations

import shlex
import shutil
import sys
from pathlib import Path
from typing import Any

import click

from cluster._base.program import program
from cluster._entrances.admin.option_names import renamed
from cluster._entrances.admin.survive.request import JSON, JUNIT, MARKDOWN, survive
from cluster._entrances.cli import output as out
from cluster._experiments.survival import layout, records, wording
from cluster._experiments.survival.bench import Step
from cluster._experiments.survival.faults import FAULTS
from cluster._experiments.survival.result import Survival


@click.command("survive")
@click.argument("paths", metavar="[PATH]...", nargs=-1)
@renamed(
    "--cluster",
    "on",
    was="--on",
    metavar="NAME",
    default="",
    help="Break the application in this running cluster, instead of reading files.",
)
@click.option("--world", default="", help="sim or proc.  [default: proc if all images are at hand]")
@click.option(
    "--pod-network", default="", help="loopback or private.  [default: private for real containers, if possible]"
)
@click.option("--url", "urls", multiple=True, help="Ask a Service this way: http://web:8080/cart; repeatable.")
@click.option("--skip", multiple=True, help="Do not ask this Service; repeatable.")
@click.option("--within", default="10s", show_default=True, help="A Service is down after so long without an answer.")
@click.option("--timeout", default="3s", show_default=True, help="A request fails after so long.")
@click.option("--strict", is_flag=True, help="Exit with 1 also if a Service was only degraded.")
@click.option("--faults", default="", help=f"Try only these, with commas: {', '.join(FAULTS)}.")
@click.option(
    "-n", "--namespace", default="", help="Namespace of objects without one; with --cluster, the only one to try."
)
@click.option("--values", multiple=True, help="File of values for a Helm chart; repeatable.")
@click.option("--set", "settings", multiple=True, help="Value for a Helm chart, as KEY=VALUE; repeatable.")
@click.option("--release", default="", help="Name of the release of a Helm chart.  [default: release]")
@click.option("--zones", type=click.IntRange(1), help="Number of zones of your cluster.  [default: 3]")
@click.option("--nodes", type=click.IntRange(1), help="Number of nodes of your cluster.  [default: 2 in each zone]")
@click.option(
    "--start-time",
    "start_times",
    multiple=True,
    help="Time that simulated programs need to start: 20s, or NAME=20s for one workload; repeatable.  [default: 3s]",
)
@click.option("--seed", type=click.IntRange(0, 10**14), default=0, help="Seed of all random choices.")
@click.option("--jobs", type=int, default=0, help="Runs at a time.  [default: by the number of cores]")
@click.option("--out", "folder", default=None, help="New folder for the answer.  [default: one in .capstan/runs]")
@out.as_json
def survive_command(paths: tuple[str, ...], faults: str, folder: str | None, output: str, **flags: Any) -> int:
    """Put an application through what production will do to it, and say what takes it down and what mends it.

    PATH is a manifest, a kustomize folder, a Helm chart, or a folder with any of these. No scenario is needed. Pods
    are killed, hang and roll out; nodes are drained and lose power; dependencies, DNS and the control plane go away.
    Each harm gets its cause, a scenario that repeats it, and where that is safe a patch that has been tried
    (docs/reference/survive.md). Your files are not changed.

    Exit status: 0 no Service was down, 1 one was, 2 unknown."""
    chosen = [name.strip() for name in faults.split(",") if name.strip()]
    given = {name: value for name, value in flags.items() if value is not None}
    survival = survive(*paths, faults=chosen, out=folder, on_progress=show_progress, **given)
    print(out.to_json(records.to_data(survival)) if output == "json" else describe(survival))
    return survival.status


def show_progress(step: Step) -> None:
    print(wording.step_text(step), file=sys.stderr, flush=True)


def describe(survival: Survival) -> str:
    def path(name: str) -> str:
        file = survival.folder / name
        return str(file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file)

    def command(name: str) -> str:
        return " ".join(
            [program(), "run", shlex.quote(path(name)), *(("--cluster", survival.on) if survival.on else ())]
        )

    width = max(80, min(160, shutil.get_terminal_size((120, 0)).columns))
    return f"\n{layout.text(survival, path, command, width)}\nfiles: {path(MARKDOWN)}, {JSON}, {JUNIT}"
