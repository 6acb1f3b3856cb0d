"""`ui`: serve the live page until the command is interrupted."""

import asyncio
import shlex
import signal
import sys
import threading
import webbrowser
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click
from click.core import ParameterSource

from capstan.connection.cluster_folder import folder
from capstan.lifecycle.options.option_names import cluster_option
from capstan.lifecycle.whereabouts import reminder, running_clusters
from capstan.output.notices import notice
from cluster.base.errors import UsageError
from cluster.base.program import cluster_command
from cluster.proc.layout import Layout

if TYPE_CHECKING:
    from capstan.simulation.playing import Lesson


@click.command("ui")
@click.argument("file", required=False)
@click.option("--port", type=click.IntRange(0, 65535), default=0, help="Port on 127.0.0.1.  [default: a free one]")
@click.option("--read-only", is_flag=True, help="Show everything and change nothing, as for a projector.")
@click.option("--open/--no-open", "show", default=True, show_default=True, help="Open the page in a browser.")
@click.option(
    "--static",
    "site",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Write a page that needs no server into this folder, with a simulated cluster that runs in the browser.",
)
@click.option(
    "--lesson",
    "lessons",
    multiple=True,
    metavar="FILE",
    help="Pack this scenario into the page of --static, with its hosts' code. May be given several times.",
)
@cluster_option()
def ui_command(
    cluster: str,
    port: int,
    read_only: bool,
    show: bool,
    site: Path | None = None,
    file: str | None = None,
    lessons: Sequence[str] = (),
) -> int:
    """See the cluster in a browser, break it with a click, and keep what you did as a scenario.

    Faults that were clicked heal when the page is closed, or when Ctrl-C ends this command. The cluster goes on.

    With FILE, which is a scenario or the folder of a hunt's finding, a new simulated cluster plays that step by step.
    It ends with this command."""
    if site is not None:
        return _write_site(site, file, lessons)
    if lessons:
        raise UsageError("it is for --static", place="--lesson", remedy="to play it here, leave out the word --lesson")
    if file is not None:
        return _play(file, cluster, port, read_only=read_only, show=show)
    return asyncio.run(serve_page(cluster, port, read_only=read_only, show=show))


def _is_given(name: str) -> bool:
    return click.get_current_context().get_parameter_source(name) is ParameterSource.COMMANDLINE


def _write_site(site: Path, file: str | None, lessons: Sequence[str]) -> int:
    from capstan.browser.site import write_site

    if file is not None:
        raise UsageError("--static takes a scenario as an option", place=file, remedy="write --lesson before it")
    if any(map(_is_given, ("cluster", "port", "read_only", "show"))):
        raise UsageError("it serves no cluster", place="--static", remedy="leave out the other options")
    size = write_site(site, lessons)
    serve = shlex.join(["python3", "-m", "http.server", "--bind", "127.0.0.1", "--directory", str(site)])
    print(f"wrote {site}, {size / 1e6:.1f} MB; put it on any web server, or try it with `{serve}`")
    return 0


def _play(file: str, cluster: str, port: int, *, read_only: bool, show: bool) -> int:
    from capstan.lifecycle.played import free_folder, playing
    from capstan.simulation import rehearsal

    if read_only:
        raise UsageError("such a page could not go to the next step", place="--read-only", remedy="leave it out")
    where = free_folder(cluster if _is_given("cluster") else None)
    lesson = rehearsal.rehearse(rehearsal.load(file))

    async def serve() -> None:
        ended = _ended_by_signals()
        async with playing(where, lesson):
            step = cluster_command(where, "time", "step", "decision")
            print(f"the simulated cluster {where.name!r} plays it, and commands reach it too: {step}", flush=True)
            await _serve(where.name, port, ended, read_only=False, show=show, lesson=lesson)

    asyncio.run(serve())
    return 0


def _ended_by_signals() -> asyncio.Event:
    ended = asyncio.Event()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        asyncio.get_running_loop().add_signal_handler(number, ended.set)
    return ended


async def _serve(
    cluster: str, port: int, ended: asyncio.Event, *, read_only: bool, show: bool, lesson: Lesson | None = None
) -> None:
    from capstan.ui.server import serving

    async with serving(cluster, port, _print_next, read_only=read_only, lesson=lesson) as address:
        print(f"the live page (Ctrl-C ends it): {address}", flush=True)
        if show:  # some browsers return only when they are closed
            threading.Thread(target=_open, args=(address,), daemon=True).start()
        await ended.wait()


async def serve_page(cluster: str, port: int = 0, *, read_only: bool = False, show: bool = True) -> int:
    where = folder(cluster)
    await _serve(cluster, port, _ended_by_signals(), read_only=read_only, show=show)
    own = Layout.of(where).world.root
    running = sorted((each for each in running_clusters() if each.has_name), key=lambda each: each.where != own)
    if running:
        with suppress(OSError):  # the terminal was closed
            notice("\n".join(["the live page has ended", *reminder(running)]))
    return 0


def _open(address: str) -> None:
    if not webbrowser.open(address):
        print("no browser was found: open the address yourself", file=sys.stderr)


def _print_next(address: str) -> None:
    with suppress(BrokenPipeError):
        print(f"to open it once more: {address}", flush=True)
