"""`store backup`, `verify` and `restore`: the key space in one file, and a store from it."""

import os
import shlex
from pathlib import Path
from typing import Any

import click

from capstan.backups.backup import MOST, inspect, restore_cluster, take, take_from_disk
from capstan.cli import output as out
from capstan.cli.session import command
from capstan.connection.cluster_folder import folder, own_folder, suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.execution.backups import OLD_BACKUP
from capstan.lifecycle.subfolders import prepare_for_new
from capstan.output.notices import warn_of_private_file
from cluster.base.errors import UsageError
from cluster.base.wording import counted
from cluster.proc.launch import is_running
from cluster.proc.layout import Layout
from store.backup import BUMP


def _summary(data: dict[str, Any]) -> str:
    text = f"revision {data['revision']}, {data['keys']} keys, {data['bytes']} bytes, sha256 {data['sha256']}"
    if data["encrypted"]:
        names = ", ".join(data["encrypted"])
        count = sum(data["encrypted"].values())
        text += f"\nit holds {counted(count, 'value')} encrypted with {names}"
        if keys := data.get("keys_file"):
            text += f"; keep {keys} beside it, which has the keys and lets anyone read them"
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

    The keys of its Secrets go into FILE.keys, where `store restore` finds them. The store goes on serving. The
    contents of volumes and your images are not in the backup."""
    if from_disk:
        data = await take_from_disk(folder(cluster), file, member)
        _warn_if_secret(folder(cluster), file)
        return _say(output, data, f"{file} from the disk of {data['member']}: {_summary(data)}")
    running = RunningCluster.named(cluster)
    if not is_running(Layout.of(running.folder)):
        remedy = f"start it with {suggest(running.folder, 'up')}, or add --from-disk"
        raise UsageError("no cluster is up here", place=str(running.folder), remedy=remedy, status=1)
    async with running:
        data = await take(running, file, member)
    _warn_if_secret(running.folder, file)
    return _say(output, data, f"{file} from {data['member']}: {_summary(data)}")


def _warn_if_secret(where: Path, file: Path) -> None:
    from capstan.why.gathering.stored_secrets import secrets_in_folder  # other commands do without this import

    if secrets_in_folder(where):
        warn_of_private_file(file)


@click.command("verify")
@click.argument("file", type=click.Path(path_type=Path))
@out.as_json
def verify_command(file: Path, output: str) -> int:
    """Read a whole backup and check every byte. Exit status 1 if it is damaged."""
    data = inspect(file)
    return _say(output, data, f"{file} is intact: {_summary(data)}")


# ── restoring one ────────────────────────────────────────────────────────────────────────────────────────────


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
@click.option("--keys", type=click.Path(path_type=Path), help="The keys of its Secrets.  [default: FILE.keys]")
@click.option(
    "--bump-revision",
    "--bump",
    "bump",
    type=click.IntRange(0, MOST),
    default=None,
    help=f"Number of revisions to skip. With 0 the revision goes back, as in etcd's plain restore.  [default: {BUMP}]",
)
@click.option("--mark-compacted", is_flag=True, help="Mark the skipped revisions as compacted. Every bump does that.")
@out.as_json
@command
async def restore_command(file: Path, keys: Path | None, output: str, cluster: str, **options: Any) -> int:
    """Give the store the objects of a backup. The data that this replaces is kept.

    If the cluster is up, only the store's members are restarted. Otherwise the cluster also gets the options of the
    backup, and `up` then starts it.

    By default the revisions begin above every one that the old store can have used, so that all watches begin anew."""
    where, bump = own_folder(cluster), options["bump"]
    masters, subnet = options["masters"] or 0, options["subnet"] or 0
    if bump == 0 and options.get("mark_compacted"):
        remedy = "leave it out, or give --bump-revision above 0"
        raise UsageError("only skipped revisions can be marked", place="--mark-compacted", remedy=remedy)
    if is_running(Layout.of(where)):
        data = await _restore_running(cluster, file, keys, bump, masters, subnet)
        text = f"the store ({', '.join(data['members'])}) has the objects of revision {data['backup_revision']}"
        text += f", and goes on from revision {data['revision']}"
    else:
        prepare_for_new(where)
        bump = BUMP if bump is None else bump
        data = await restore_cluster(file, where, keys=keys, masters=masters, subnet=subnet, bump=bump)
        begin = f"its store ({', '.join(data['members'])}) begins at revision {data['revision']}"
        text = f"cluster {cluster!r}: {begin}; {suggest(where, 'up')} starts it"
    return _say(output, data, "\n".join([text, *_about_old_data(where, data.get("kept", ""))]))


async def _restore_running(
    cluster: str, file: Path, keys: Path | None, bump: int | None, masters: int, subnet: int
) -> dict[str, Any]:
    from capstan.backups.live_restore import restore_in_place
    from capstan.connection.opening import opened  # the other commands do without these imports

    if keys is not None:
        remedy = f"run {suggest(own_folder(cluster), 'secrets import COPY')} first, and restart the apiservers"
        raise UsageError("the running apiservers would not read these keys", place="--keys", remedy=remedy)
    async with opened(cluster) as running:
        return await restore_in_place(running, file, bump=bump, masters=masters, subnet=subnet)


def _about_old_data(where: Path, kept: str) -> list[str]:
    if not kept:
        return []
    shown = shlex.quote(os.path.relpath(kept))
    lines = [f"the replaced data is kept in {shown}; `rm -r {shown}` removes it"]
    if Path(kept, OLD_BACKUP).exists():
        lines.append(f"{suggest(where, f'store restore {shown}/{OLD_BACKUP}')} brings it back")
    return lines
