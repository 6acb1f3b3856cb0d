"""`store backup`, `verify` and `restore`: the key space in one file, and a new cluster from it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from cluster._base.errors import UsageError
from cluster._entrances.cli import output as out
from cluster._entrances.cli.session import command
from cluster._experiments.checkers.numbers import counted
from cluster._kubernetes.pki.certificate_store import ENCRYPTION_FILE
from cluster._library.connection.session import Session, folder, own_folder, suggest
from cluster._library.lifecycle.certificates import PKI
from cluster._library.lifecycle.subfolders import prepare_for_new
from cluster._library.notices import warn_of_private_file
from cluster._library.storage.backup import MOST, inspect, restore_cluster, take, take_from_disk
from cluster._world.proc.launch import is_running
from cluster._world.proc.layout import Layout
from store.backup import BUMP


def _summary(data: dict[str, Any]) -> str:
    text = f"revision {data['revision']}, {data['keys']} keys, {data['bytes']} bytes, sha256 {data['sha256']}"
    if data["encrypted"]:
        names = ", ".join(data["encrypted"])
        count = sum(data["encrypted"].values())
        text += f"\nit holds {counted(count, 'value')} encrypted with {names}: keep {PKI}/{ENCRYPTION_FILE} too"
    return text


def _say(output: str, data: dict[str, Any], text: str) -> int:
    lines = [text, *data["notes"], *(f"warning: {warning}" for warning in data["warnings"])]
    print(out.to_json(data) if output == "json" else "\n".join(lines))
    return 0


# ── taking one ───────────────────────────────────────────────────────────────────────────────────────────────


@click.command("backup")
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--member", default="", help="Member to read from.  [default: a follower]")
@click.option(
    "--from-disk", is_flag=True, help="Read a member's files: needs no majority, but may lack the last writes."
)
@out.as_json
@command
async def backup_command(file: Path, member: str, output: str, cluster: str, from_disk: bool = False) -> int:
    """Write all objects at one revision and the cluster's options to FILE, and check it.

    The store goes on serving. The contents of volumes, your images and the keys of Secrets are not in the file."""
    if from_disk:
        data = await take_from_disk(folder(cluster), file, member)
        _warn_if_secret(folder(cluster), file)
        return _say(output, data, f"{file} from the disk of {data['member']}: {_summary(data)}")
    session = Session(cluster)
    if not is_running(Layout.of(session.folder)):
        remedy = f"start it with {suggest(session.folder, 'up')}, or add --from-disk"
        raise UsageError("no cluster is up here", place=str(session.folder), remedy=remedy, status=1)
    async with session:
        data = await take(session, file, member)
    _warn_if_secret(session.folder, file)
    return _say(output, data, f"{file} from {data['member']}: {_summary(data)}")


def _warn_if_secret(where: Path, file: Path) -> None:
    from cluster._library.explanation.stored_secrets import secrets_in_folder  # other commands do without this import

    if secrets_in_folder(where):
        warn_of_private_file(file)


@click.command("verify")
@click.argument("file", type=click.Path(path_type=Path))
@out.as_json
def verify_command(file: Path, output: str) -> int:
    """Read a whole backup and check every byte. Exit status 1 if it is damaged."""
    data = inspect(file)
    return _say(output, data, f"{file} is intact: {_summary(data)}")


# ── a new cluster from one ───────────────────────────────────────────────────────────────────────────────────


@click.command("restore")
@click.argument("file", type=click.Path(path_type=Path))
@click.option(
    "--masters",
    type=click.IntRange(min=1),
    default=None,
    help="Number of masters, with a member of the store each.  [default: as in the backup]",
)
@click.option(
    "--subnet",
    type=click.IntRange(min=1),
    default=None,
    help="Move stored addresses to 127.SUBNET.x.y.  [default: the backup's subnet, or a free one if that is taken]",
)
@click.option("--keys", type=click.Path(path_type=Path), help="The file pki/encryption.yaml of the old cluster.")
@click.option(
    "--bump", type=click.IntRange(1, MOST), default=BUMP, show_default=True, help="Number of revisions to skip."
)
@out.as_json
@command
async def restore_command(file: Path, keys: Path | None, output: str, cluster: str, **options: Any) -> int:
    """Create a new cluster with the objects and the options of a backup; `up` then starts it.

    Its revisions begin above every one that the old cluster can have used, so that no watch goes back."""
    where = own_folder(cluster)
    prepare_for_new(where)
    masters, subnet = options["masters"] or 0, options["subnet"] or 0
    data = await restore_cluster(file, where, keys=keys, masters=masters, subnet=subnet, bump=options["bump"])
    begin = f"its store ({', '.join(data['members'])}) begins at revision {data['revision']}"
    return _say(output, data, f"cluster {cluster!r}: {begin}; {suggest(where, 'up')} starts it")
