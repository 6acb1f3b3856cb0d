"""`compile`: compiles the cores of the installation that it runs in."""

from __future__ import annotations

import click

from cluster._base.compiled import build


@click.command("compile")
def compile_command() -> None:
    """Compile the store and the simulator, which makes them faster."""
    build.main()
