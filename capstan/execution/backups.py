"""Takes a backup from a member, and turns one into the files of a new disk. Actions and commands both do it here."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from random import Random

from cluster.base.errors import StatusError
from cluster.sim.disk import DiskState, SimDisk
from store.backup import BackupFile, BackupHead, restore
from store.client.admin import AdminClient, BackupDownload
from store.mvcc.space import Space

OLD_BACKUP = "backup"
"""The name of the backup that lies beside the disks that a restore has replaced."""


@dataclass(frozen=True, slots=True)
class Backup:
    """A backup that is ready to be restored. `fit` changes its objects for the cluster that is to get them.

    `setup` describes that cluster in the backup of the data that a restore replaces."""

    file: BackupFile
    fit: Callable[[Space], None] | None = None
    setup: str = ""


async def open_backup(admin: AdminClient, revision: int, cluster: str, member: str = "") -> BackupDownload:
    """Starts a backup with all writes up to `revision`, from `member` or else preferably from a follower."""
    now = await admin.members()
    voters = [m for m in now.members if m.role == "voter"]
    order = [member] if member else [m.name for m in sorted(voters, key=lambda m: m.match == now.last and not m.silent)]
    failure: StatusError | None = None
    for name in order:
        try:
            return await admin.open_backup(name, revision, cluster)
        except StatusError as error:
            failure = error
    assert failure is not None
    raise failure


def file_in_memory(name: str, data: bytes) -> BackupFile:
    return BackupFile(name, len(data), lambda offset, size: data[offset : offset + size])


async def restored_disk(
    source: Backup, members: Sequence[str], bump: int, *, index: int = 1, term: int = 1
) -> tuple[BackupHead, Mapping[str, bytes]]:
    """Returns how the restored store begins, and the files that each of its members gets. Raises BackupError."""
    disks = {name: SimDisk(DiskState(Random(0))) for name in members}  # they only collect the files
    head = await restore(source.file, disks, bump=bump, edit=source.fit, index=index, term=term)
    disk = disks[members[0]]
    return head, {name: disk.read(name) for name in disk.names()}
