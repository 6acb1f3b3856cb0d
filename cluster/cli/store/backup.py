"""`store backup`, `verify` and `restore`: the key space in one file, and a new cluster from it."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Any

import click

from cluster._admin.backup import (
    MOST,
    AtomicFile,
    _import_keys,
    _open,
    _spec_for,
    build,
    inspect,
    write,
    write_from_disk,
)
from cluster._admin.certificates import PKI
from cluster._admin.disks import choose_disk, risk, survey_disks
from cluster._admin.session import Session, folder, load_spec, save_spec, suggest
from cluster._admin.store_clients import raft_only
from cluster.cli import output as out
from cluster.cli.session import command
from cluster.errors import UsageError
from cluster.pki.certificate_store import ENCRYPTION_FILE
from cluster.program import program
from cluster.topology import members
from cluster.world.proc.launch import is_running, take_folder
from cluster.world.proc.layout import Layout
from store.backup import BUMP


def _summary(data: dict[str, Any]) -> str:
    text = f"revision {data['revision']}, {data['keys']} keys, {data['bytes']} bytes, sha256 {data['sha256']}"
    if data["encrypted"]:
        names = ", ".join(data["encrypted"])
        count = sum(data["encrypted"].values())
        text += f"\n{count} values in it are encrypted with {names}: keep {PKI}/{ENCRYPTION_FILE} too"
    return text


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
    """Write the whole key space at one revision to FILE, and check it. The store goes on serving."""
    if from_disk:
        layout, spec = Layout.of(folder(cluster)), load_spec(folder(cluster))
        disk = choose_disk(layout.root, await survey_disks(layout, spec), member)
        data = await write_from_disk(layout, spec, disk, file)
        text = f"{file} from the disk of {disk.name}: {_summary(data)}\nwarning: {risk(disk.name)}"
        print(out.to_json(data) if output == "json" else text)
        return 0
    session = Session(cluster)
    if not is_running(Layout.of(session.folder)):
        remedy = "start it with `up`, or add --from-disk"
        raise UsageError("no cluster is up here", place=str(session.folder), remedy=remedy, status=1)
    async with session:
        store, admin = await raft_only(session, "store backup")
        if member and member not in members(session.spec):
            raise UsageError(f"{member!r} is no member", place="--member", remedy=", ".join(members(session.spec)))
        aside = AtomicFile(file)  # first: it may fail
        try:
            backup = await _open(store, admin, member, cluster)
            data = await write(backup, aside)
        except BaseException:
            aside.discard()
            raise
    print(out.to_json(data) if output == "json" else f"{file} from {backup.member}: {_summary(data)}")
    return 0


@click.command("verify")
@click.argument("file", type=click.Path(path_type=Path))
@out.as_json
def verify_command(file: Path, output: str) -> int:
    """Read a whole backup and check every byte. Exit status 1 if it is damaged."""
    data = inspect(file)
    print(out.to_json(data) if output == "json" else f"{file} is intact: {_summary(data)}")
    return 0


# ── a new cluster from one ───────────────────────────────────────────────────────────────────────────────────


@click.command("restore")
@click.argument("file", type=click.Path(path_type=Path))
@click.option(
    "--masters",
    type=click.IntRange(min=1),
    default=None,
    help="Number of masters, with a member of the store each.  [default: 3]",
)
@click.option(
    "--subnet",
    type=click.IntRange(min=1),
    default=None,
    help="Use the addresses 127.SUBNET.x.y; stored objects contain them.",
)
@click.option("--keys", type=click.Path(path_type=Path), help="The file pki/encryption.yaml of the old cluster.")
@click.option(
    "--bump", type=click.IntRange(1, MOST), default=BUMP, show_default=True, help="Number of revisions to skip."
)
@out.as_json
@command
async def restore_command(file: Path, keys: Path | None, output: str, cluster: str, **options: Any) -> int:
    """Create a new cluster with the data of a backup; `up` then starts it.

    Its revisions begin above every one that the old cluster can have used, so that no watch goes back."""
    where = folder(cluster)
    needed = inspect(file)["encrypted"]
    spec = _spec_for(where, options["masters"] or 0, options["subnet"] or 0)
    new = not where.exists()
    layout = Layout.of(where)
    lock = take_folder(layout)
    try:
        layout.check_version()
        missing = _import_keys(where, keys, needed)
        data = await build(file, layout, spec, options["bump"])
        save_spec(where, spec)
    except BaseException:
        if new:
            shutil.rmtree(where, ignore_errors=True)
        raise
    finally:
        os.close(lock)
    up = f"{program()} up" + ("" if cluster == "dev" else f" --name {cluster}")
    text = f"cluster {cluster!r}: {', '.join(data['members'])} begin at revision {data['revision']}; `{up}` starts it"
    for name in missing:
        remedy = f"{suggest(where, 'secrets import COPY')} adds it from the old cluster's {PKI}/{ENCRYPTION_FILE}"
        text += f"\nwarning: {needed[name]} values are encrypted with {name}, which is missing; {remedy}"
    print(out.to_json({**data, "missing_keys": missing}) if output == "json" else text)
    return 0
