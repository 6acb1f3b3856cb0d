"""`ui`: serve the live page until the command is interrupted."""

from __future__ import annotations

import asyncio
import shlex
import signal
import sys
import threading
import webbrowser
from contextlib import suppress
from pathlib import Path

import click
from click.core import ParameterSource

from cluster._base.errors import UsageError
from cluster._entrances.cli.session import command
from cluster._library.connection.session import folder
from cluster._library.lifecycle.whereabouts import reminder, running_clusters
from cluster._library.notices import notice
from cluster._world.proc.layout import Layout


@click.command("ui")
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
@command
async def ui_command(cluster: str, port: int, read_only: bool, show: bool, site: Path | None = None) -> int:
    """See the cluster in a browser, break it with a click, and keep what you did as a scenario.

    Faults that were clicked heal when the page is closed, or when Ctrl-C ends this command. The cluster goes on."""
    if site is not None:
        return _write_site(site)
    return await serve_page(cluster, port, read_only=read_only, show=show)


def _write_site(site: Path) -> int:
    from cluster._entrances.browser.site import write_site

    source = click.get_current_context().get_parameter_source
    if any(source(name) is ParameterSource.COMMANDLINE for name in ("cluster", "port", "read_only", "show")):
        raise UsageError("it serves no cluster", place="--static", remedy="leave out the other options")
    notice("Packing Python and Capstan for the browser, which takes about a minute.")
    size = write_site(site)
    serve = shlex.join(["python3", "-m", "http.server", "--bind", "127.0.0.1", "--directory", str(site)])
    print(f"wrote {site}, {size / 1e6:.1f} MB; put it on any web server, or try it with `{serve}`")
    return 0


async def serve_page(cluster: str, port: int = 0, *, read_only: bool = False, show: bool = True) -> int:
    from cluster._entrances.ui.server import serving

    where = folder(cluster)
    ended = asyncio.Event()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        asyncio.get_running_loop().add_signal_handler(number, ended.set)
    async with serving(cluster, port, _print_next, read_only=read_only) as address:
        print(f"the live page (Ctrl-C ends it): {address}", flush=True)
        if show:  # some browsers return only when they are closed
            threading.Thread(target=_open, args=(address,), daemon=True).start()
        await ended.wait()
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
