"""The command `lab up` starts a cluster in which a student's solutions take the place of our components."""

from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.cluster.lifecycle import bring_up
from capstan.cli.cluster.up_down import ui_option
from capstan.cli.session import command
from capstan.connection.cluster_folder import own_folder, suggest
from capstan.lifecycle.options.options import given_in, up_options
from capstan.lifecycle.options.replacements import with_labs
from cluster.base.errors import UsageError
from cluster.proc.launch import is_running
from cluster.proc.layout import Layout


@click.command("up")
@click.argument("folders", metavar="FOLDER...", nargs=-1, required=True)
@up_options
@ui_option
@out.as_json
@command
async def up_command(folders: tuple[str, ...], cluster: str, output: str, ui: bool, **options: Any) -> int:
    """Start a cluster that runs your solutions of labs 3 to 5, 7 to 10, 13 and 14 (docs/course/lab-cluster.md).

    It takes the options of `up`. With your Raft the cluster has four masters."""
    given, where = with_labs(given_in(click.get_current_context()), folders), own_folder(cluster)
    if is_running(Layout.of(where)):
        remedy = f"{suggest(where, 'down')} first, or another --cluster"
        raise UsageError(f"cluster {cluster!r} is up already", remedy=remedy)
    return await bring_up(cluster, given, output, ui)
