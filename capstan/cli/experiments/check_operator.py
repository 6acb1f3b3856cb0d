"""`check-operator`: is an operator safe on a stale cache?"""

import shlex
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, nullcontext
from pathlib import Path

import click

from capstan.checkers.checker import CheckResult
from capstan.cli import output as out
from capstan.cli.experiments.check import WORDS, describe
from capstan.history.secrets.values import Secrets
from capstan.manifests.access import read_objects
from capstan.output.private_files import kept_private
from capstan.report.verdict import to_data
from capstan.runs.run_folders import new_folder
from capstan.testing.fixture import Cluster
from capstan.testing.stale_cache.check import ALL_FAULTS, DEFAULTS, check_operator, validate_faults
from capstan.testing.stale_cache.pod import Workload, take_workload
from capstan.testing.stale_cache.steps import read_steps
from capstan.testing.stale_cache.trial import Options
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.files.state_folder import RUNS, guard
from cluster.base.files.state_search import IMAGES, STATE, find_images
from cluster.base.printable import printable
from cluster.base.units import parse_duration
from cluster.proc.scratch import scratch_folder


@click.command("check-operator")
@click.argument("argv", nargs=-1, metavar="[-- COMMAND...]")
@click.option("--steps", required=True, metavar="FILE", help="Objects that are applied or deleted, one by one.")
@click.option("--setup", multiple=True, metavar="FILE", help="Manifests that it needs, such as its definitions.")
@click.option(
    "--operator", "workload", default="", metavar="NAME", help="The Deployment or StatefulSet of --setup that runs it."
)
@click.option("--trial", "faults", multiple=True, help=f"Try only this trial or fault: {', '.join(ALL_FAULTS)}.")
@click.option(
    "--max-trials",
    type=click.IntRange(1),
    default=DEFAULTS.max_trials,
    show_default=True,
    help="Most trials of one fault.",
)
@click.option("--lag", default="2s", show_default=True, help="How long a cache stays behind.")
@click.option("--settle", default="1s", show_default=True, help="Time without a write that ends a step.")
@click.option("--within", default="60s", show_default=True, help="Time to finish a step.")
@click.option("--ignore", multiple=True, metavar="PATH", help="Fields not to compare: 'status.attempts*'.")
@click.option("--up", default="", metavar="OPTIONS", help="Options of `up` for its cluster.")
@out.as_json
def check_operator_command(
    argv: tuple[str, ...],
    steps: str,
    setup: tuple[str, ...],
    faults: tuple[str, ...],
    ignore: tuple[str, ...],
    up: str,
    output: str,
    workload: str = "",
    max_trials: int = DEFAULTS.max_trials,
    **times: str,
) -> int:
    """Run an operator on a cluster of its own, with stale caches and crashes, and compare what it does.

    The operator is the program COMMAND, or runs in the pod of --operator.

    Exit status: 0 it holds, 1 it is violated, 2 unknown."""
    lag, quiet, within = (parse_duration(times[name], place=f"--{name}") for name in ("lag", "settle", "within"))
    if not lag or not 0 < quiet < within:
        raise UsageError("these times do not fit", remedy="--lag and --settle above 0, --within above --settle")
    if bool(argv) == bool(workload):
        raise UsageError("name the operator in one way", remedy="either `-- COMMAND` or --operator NAME")
    if argv and not shutil.which(argv[0]):
        raise UsageError(f"there is no program {argv[0]!r}", place="COMMAND", remedy="such as `-- kopf run mine.py`")
    try:
        up_options = ["--profile", "kubernetes", *shlex.split(up)]  # a busy machine must not get pods evicted
    except ValueError as error:
        raise UsageError(str(error), place="--up", remedy="options as in a shell") from None
    validate_faults(faults)
    read_steps(Path(steps))
    needed = read_objects(*setup) if setup else []
    secrets = Secrets(argv, needed)
    secrets.add_file(read_text(Path(steps)))
    operator: Sequence[str] | Workload = argv
    if workload:
        operator, needed = take_workload(workload, needed)
        up_options = ["--runtime", "container", *up_options]

    def show(result: CheckResult) -> None:
        if not output:
            log = result.finding.because if result.finding.outcome == "unknown" else ()
            print("\n".join([*describe(result), *(printable(f"            {line}") for line in log)]), flush=True)

    with _directory() as directory, Cluster(directory, up_options) as cluster:
        for obj in needed:
            cluster.apply(obj)
        cluster.keep()
        logs = new_folder(Path(STATE) / RUNS, "operator")
        options = Options(lag, quiet, within, ignore, max_trials)
        with kept_private(logs) if secrets else nullcontext():
            verdict = check_operator(cluster, operator, steps, logs, faults, options, show)
    if output:
        print(out.to_json({**to_data(verdict), "run": {"folder": str(logs)}}))
    else:
        print(printable(f"{WORDS[verdict.outcome]}: {verdict.reason}\nits logs and writes are in {logs}"))
    return verdict.status


@contextmanager
def _directory() -> Iterator[Path]:
    """Yields a temporary folder for the cluster, which has the images of the current one."""
    with scratch_folder() as directory:
        if (images := find_images()).is_dir():
            guard(Path(directory, STATE))
            Path(directory, STATE, IMAGES).symlink_to(images)
        yield directory
