"""`report`: the HTML page of a recorded run, or of two runs side by side."""

import webbrowser
from pathlib import Path

import click

from capstan.checkers.checker import Verdict
from capstan.execution.recording.run_directory import is_own_page
from capstan.history.run import Run
from capstan.messages.run_bodies import bodies_of
from capstan.runs.read_files import files_of_run
from capstan.runs.runs import COMPARISON, PAGE, load_run
from cluster.base.errors import UsageError
from cluster.base.files.overwriting import refuse_input, require_room
from cluster.base.units import parse_duration

_BODIES_BEFORE = 10.0
"""A page has room for only so many bodies. With --around, they begin so many seconds before that time."""


@click.command("report")
@click.argument("folders", nargs=-1, required=True, metavar="DIR [DIR2]", type=click.Path(path_type=Path))
@click.option(
    "--out", "target", type=click.Path(path_type=Path), help="File to write.  [default: a file in the (last) folder]"
)
@click.option("--around", default="", metavar="TIME", help="Draw the messages of a long run around this time: 420s.")
@click.option("--bodies", is_flag=True, help="Let a click on a message of a simulated run show its body.")
@click.option("--open", "show", is_flag=True, help="Open the page in a browser.")
def report_command(
    folders: tuple[Path, ...], target: Path | None, around: str, show: bool, bodies: bool = False
) -> int:
    """Write an HTML page of the run that `run` has recorded in DIR, or a comparison with the run in DIR2.

    The page is a single file and needs no network. Exit status 2 if a part of a run is missing."""
    if len(folders) > 2:
        raise UsageError(f"{len(folders)} folders are too many", remedy="one for a report, two for a comparison")
    if (around or bodies) and len(folders) == 2:
        option = "--around" if around else "--bodies"
        raise UsageError("a comparison draws no messages", place=option, remedy="name one folder")
    runs = [load_run(folder) for folder in folders]
    if target is None:
        target = folders[-1] / (PAGE if len(runs) == 1 else COMPARISON)
        require_room(folders[-1], {target.name: is_own_page})
    for folder in folders:
        refuse_input(target, files_of_run(folder))
    if len(runs) == 1:
        text = _page(folders[0], *runs[0][:2], around, bodies=bodies)
    else:
        from capstan.report.compare import compare

        text = compare(*runs[0][:2], *runs[1][:2])
    _write(target, text)
    click.echo(str(target))
    if show and not webbrowser.open(target.resolve().as_uri()):
        click.echo("no browser was found", err=True)
    missing = [f"{folder}: {what}" for folder, run in zip(folders, runs, strict=True) for what in run[2]]
    for line in missing:
        click.echo(f"incomplete: {line}", err=True)
    return 2 if missing else 0


def _page(folder: Path, run: Run, verdict: Verdict, around: str, *, bodies: bool) -> str:
    from capstan.report.page import render_report

    time = parse_duration(around, place="--around") if around else None
    if time is not None and time > (seconds := run.meta.seconds):
        raise UsageError(f"the run has ended before {around}", place="--around", remedy=f"at most {int(seconds)}s")
    since = 0.0 if time is None else time - _BODIES_BEFORE
    body_of = bodies_of(run, folder, since=since).body_of if bodies else None
    return render_report(run, verdict, around=time, body_of=body_of)


def _write(target: Path, text: str) -> None:
    try:
        target.write_text(text, encoding="utf-8")
    except OSError as error:
        raise UsageError(
            f"cannot be written: {error.strerror}", place=str(target), remedy="another file with --out FILE"
        ) from None
