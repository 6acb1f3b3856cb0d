"""`store recover`: found the store anew from one member's disk, after a majority of the disks is lost."""

from __future__ import annotations

import os
import shutil
import tempfile
import time
from pathlib import Path
from typing import Any

import click

from cluster._admin.backup import build, write_from_disk
from cluster._admin.disks import choose_disk, risk, survey_disks
from cluster._admin.session import folder, load_spec, suggest
from cluster.cli import output as out
from cluster.cli.session import command
from cluster.config import ClusterSpec
from cluster.durable import sync_folder
from cluster.errors import UsageError
from cluster.topology import members
from cluster.world.proc.launch import is_running, take_folder
from cluster.world.proc.layout import Layout
from store.backup import BUMP
from store.offline import MemberDisk


@click.command("recover")
@click.option("--member", default="", help="Member whose disk to use.  [default: the one with the newest data]")
@click.option("--accept-data-loss", "accepted", is_flag=True, help="Do it; without this, only say what is at risk.")
@out.as_json
@command
async def recover_command(member: str, accepted: bool, output: str, cluster: str) -> int:
    """Found the store anew from one member, when a majority of the disks is lost. The old disks are kept."""
    where = folder(cluster)
    spec, layout = load_spec(where), Layout.of(where)
    if is_running(layout):
        raise UsageError("the cluster is up", place="store recover", remedy=f"{suggest(where, 'down')} first", status=1)
    lock = take_folder(layout)
    try:
        layout.check_version()
        found = await survey_disks(layout, spec)
        disk = choose_disk(where, found, member)
        if found.quorum:
            remedy = f"{suggest(where, 'doctor')} shows a way that loses nothing"
            raise UsageError("a majority of the disks is intact", place="store recover", remedy=remedy, status=1)
        if not accepted:
            text = f"all members would begin with the data of {disk.name}: {risk(disk.name)}"
            raise UsageError(text, place="store recover", remedy="add --accept-data-loss", status=1)
        data = await _found_anew(layout, spec, disk)
    finally:
        os.close(lock)
    text = (
        f"{', '.join(data['members'])} begin with the {data['keys']} keys of {disk.name}; {risk(disk.name)}\n"
        f"the old disks and a backup are in {data['kept']}; {suggest(where, 'up')} starts the cluster"
    )
    print(out.to_json(data) if output == "json" else text)
    return 0


async def _found_anew(layout: Layout, spec: ClusterSpec, disk: MemberDisk) -> dict[str, Any]:
    """If it fails, the old disks are in their places again."""
    kept = Path(tempfile.mkdtemp(prefix=time.strftime("before-recovery-%Y%m%d-"), dir=layout.root))
    old = [name for name in members(spec) if layout.data(name).exists()]
    try:
        saved = await write_from_disk(layout, spec, disk, kept / "backup")
        sync_folder(layout.root)
        for name in old:
            layout.data(name).rename(kept / name)
        sync_folder(kept)
        data = await build(kept / "backup", layout, spec, BUMP)
    except BaseException:
        for name in old:
            if (kept / name).exists():
                (kept / name).rename(layout.data(name))
        shutil.rmtree(kept)
        raise
    return {**data, "member": disk.name, "keys": saved["keys"], "kept": str(kept)}
