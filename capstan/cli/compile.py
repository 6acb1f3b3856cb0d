"""The command `compile`, which compiles the cores of the installation that it runs in."""

import os

import click

from capstan.lifecycle.compiling import compile_cores
from cluster.base import compiled


@click.command("compile")
def compile_command() -> None:
    """Compile the busiest modules of the store and the simulator (the cores), which makes them faster.

    It takes a few minutes, and needs a C compiler and Python's headers. It fetches mypy into a temporary folder, and
    adds no package to your environment. Run it again after an upgrade (docs/start/install.md#compiling)."""
    if compiled.obstacle():
        compile_cores(click.echo)
        click.echo("The cores are compiled. A cluster that is up uses them after its next `down` and `up`.")
    else:
        click.echo("The cores are compiled already.")
    if os.environ.get(compiled.VARIABLE) == compiled.PLAIN:
        click.echo(f"warning: {compiled.VARIABLE}={compiled.PLAIN} keeps them from being used; unset it", err=True)
