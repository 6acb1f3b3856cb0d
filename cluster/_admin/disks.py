"""Reads the disks of a cluster's members, whether they run or not, and changes nothing on them."""

from __future__ import annotations

from pathlib import Path

from cluster._admin.session import suggest
from cluster.config import ClusterSpec, parse
from cluster.errors import HaltError, UsageError
from cluster.pki import encryption_at_rest
from cluster.topology import members, store_config
from cluster.world.proc.disk.read_only import ReadOnlyDisk
from cluster.world.proc.layout import Layout
from store.config import Config
from store.offline import MemberDisk, Survey, read_disk, read_state, survey
from store.server.state_machine import StateMachine

READS = 5
"""Of a disk that seems damaged: a member that runs may have written or removed a file while it was read."""


async def survey_disks(layout: Layout, spec: ClusterSpec) -> Survey:
    if spec.engine != "raft":
        raise UsageError(f"not possible with engine {spec.engine}", remedy="a cluster of `up --store raft`")
    return survey({name: await _read(layout, name) for name in members(spec)})


async def _read(layout: Layout, name: str) -> MemberDisk:
    before = ""
    for _ in range(READS):
        found = await read_disk(name, ReadOnlyDisk(layout.data(name)))
        if found.damage in ("", before):
            break
        before = found.damage
    return found


async def state_of(layout: Layout, spec: ClusterSpec, member: str) -> StateMachine:
    try:
        return await read_state(ReadOnlyDisk(layout.data(member)), parse(Config, store_config(spec), place="store"))
    except (HaltError, FileNotFoundError):
        place = str(layout.data(member))
        raise UsageError("it has changed while it was read", place=place, remedy="try again", status=1) from None


def choose_disk(where: Path, found: Survey, member: str) -> MemberDisk:
    """That of `member`; for "" the newest. UsageError if nothing can be got out of it."""
    if member and member not in found.disks:
        raise UsageError(f"{member!r} is no member", place="--member", remedy=", ".join(found.disks))
    if found.newest is None:
        raise UsageError("no member's disk has data that can be read", remedy=from_backup(where), status=1)
    disk = found.disks[member] if member else found.newest
    if not disk.index:
        text = f"the disk of {member} is {found.lost.get(member, 'empty')}"
        raise UsageError(text, place="--member", remedy=f"{found.newest.name} has the newest data", status=1)
    return disk


def from_backup(where: Path) -> str:
    return f"with the cluster down, move {where / 'data'}/store-* away, then {suggest(where, 'store restore BACKUP')}"


def risk(member: str) -> str:
    return f"acknowledged writes that had not reached {member} are lost, and writes that had failed may take effect"


def encrypted_values(machine: StateMachine) -> dict[str, list[str]]:
    """The keys in the store, by the name of the key that has encrypted their values."""
    found: dict[str, list[str]] = {}
    for row in machine.space.walk(b"\0", b"\0"):
        if row[1].startswith(encryption_at_rest.ENCRYPTED_PREFIX):
            found.setdefault(encryption_at_rest.encryption_key_name(row[1]), []).append(row[0].decode(errors="replace"))
    return found
