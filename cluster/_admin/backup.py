"""Backups: the key space in one file, and a new cluster from it."""

from __future__ import annotations

import asyncio
import hashlib
import os
import shutil
import stat
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from cluster._admin.certificates import PKI, import_keys
from cluster._admin.disks import choose_disk, encrypted_values, risk, state_of, survey_disks
from cluster._admin.session import Session, load_spec, save_spec, suggest
from cluster._admin.store_clients import raft_only
from cluster.config import ClusterSpec
from cluster.durable import sync_folder
from cluster.errors import StatusError, UsageError
from cluster.pki import encryption_at_rest
from cluster.pki.certificate_store import ENCRYPTION_FILE
from cluster.topology import members
from cluster.world.proc.disk.disk import ProcDisk
from cluster.world.proc.launch import is_running, take_folder
from cluster.world.proc.layout import Layout
from store.backup import BUMP, BackupError, BackupFile, BackupHead, read_parts, restore, verify, write_backup
from store.client.admin import AdminClient, BackupDownload
from store.client.client import StoreClient
from store.offline import MemberDisk
from store.server.state_machine import StateMachine

_BLOCK = 1 << 20
MOST = 1 << 60
"""Largest bump: revisions have 63 bits, and the new cluster needs some."""


@contextmanager
def backup_file(path: Path) -> Iterator[BackupFile]:
    try:
        fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    except OSError as error:
        raise UsageError(f"cannot be read: {error.strerror}", place=str(path), status=1) from None
    try:
        if not stat.S_ISREG(os.fstat(fd).st_mode):
            remedy = "name a file that `store backup` has made"
            raise UsageError("this is not a file", place=str(path), remedy=remedy, status=1)
        yield BackupFile(str(path), os.fstat(fd).st_size, lambda offset, size: os.pread(fd, size, offset))
    except BackupError as error:
        raise UsageError(str(error), status=1) from error
    finally:
        os.close(fd)


def inspect(path: Path) -> dict[str, Any]:
    """Read the file twice: every checksum, then every key. UsageError with the offset if it is damaged."""
    digest = hashlib.sha256()
    with backup_file(path) as file:
        head = verify(file)
        machine = StateMachine()
        try:
            machine.load(read_parts(file))
        except ValueError as error:
            remedy = "read it with the version that made it"
            raise UsageError(f"written by another version: {error}", place=str(path), remedy=remedy, status=1) from None
        for at in range(0, file.size, _BLOCK):
            digest.update(file.fetch(at, _BLOCK))
        return {
            "file": str(path),
            "cluster": head.cluster,
            "revision": head.revision,
            "index": head.index,
            "term": head.term,
            "created": head.created,
            "keys": len(machine.space),
            "encrypted": {name: len(keys) for name, keys in encrypted_values(machine).items()},
            "bytes": file.size,
            "sha256": digest.hexdigest(),
        }


async def take(session: Session, file: Path, member: str = "") -> dict[str, Any]:
    """Write a backup of a running cluster to `file`, read from `member` or else from a follower."""
    store, admin = await raft_only(session, "store backup")
    if member and member not in members(session.spec):
        raise UsageError(f"{member!r} is no member", place="--member", remedy=", ".join(members(session.spec)))
    aside = AtomicFile(file)  # first: it may fail
    try:
        data = await write(await _open(store, admin, member, session.name), aside)
    except BaseException:
        aside.discard()
        raise
    return {**data, "warnings": []}


async def take_from_disk(where: Path, file: Path, member: str = "") -> dict[str, Any]:
    """Write a backup from the files of `member`, or else of the newest one. The cluster may be down."""
    layout, spec = Layout.of(where), load_spec(where)
    disk = choose_disk(where, await survey_disks(layout, spec), member)
    return {**await write_from_disk(layout, spec, disk, file), "warnings": [risk(disk.name)]}


async def _open(store: StoreClient, admin: AdminClient, member: str, cluster: str) -> BackupDownload:
    """Start a backup that holds every write acknowledged so far."""
    try:
        revision = await store.revision(timeout=admin.timeout)
    except StatusError as error:
        raise StatusError(error.reason, f"{error.message}; --from-disk needs no majority", definite=True) from None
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


class AtomicFile:
    """A file that appears under its name only when it is complete, and that only its owner can read."""

    def __init__(self, file: Path) -> None:
        if file.exists():
            raise UsageError("this file exists already", place=str(file), remedy="choose another name", status=1)
        self.file = file
        self.path = file.with_name(file.name + ".part")
        try:
            self.path.unlink(missing_ok=True)
            self._target = open(os.open(self.path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600), "wb")
        except OSError as error:
            raise self._error(error) from None

    def _error(self, error: OSError) -> UsageError:
        with suppress(OSError):
            self.path.unlink()
        return UsageError(f"cannot be written: {error.strerror}", place=str(self.file), status=1)

    def append(self, data: bytes) -> None:
        try:
            self._target.write(data)
        except OSError as error:
            raise self._error(error) from None

    def sync(self) -> None:
        try:
            self._target.flush()
            os.fsync(self._target.fileno())
            self._target.close()
        except OSError as error:
            raise self._error(error) from None

    def publish(self) -> None:
        self.path.rename(self.file)
        sync_folder(self.file.absolute().parent)

    def discard(self) -> None:
        with suppress(OSError):
            self._target.close()
        self.path.unlink(missing_ok=True)


async def write(backup: BackupDownload, aside: AtomicFile) -> dict[str, Any]:
    """Write the backup, sync and check it, and only then give it its name."""
    async for page in backup.pages():
        aside.append(page)
    aside.sync()
    data = await asyncio.to_thread(inspect, aside.path)
    aside.publish()
    return {**data, "file": str(aside.file), "member": backup.member}


async def write_from_disk(layout: Layout, spec: ClusterSpec, disk: MemberDisk, file: Path) -> dict[str, Any]:
    aside = AtomicFile(file)
    try:
        machine = await state_of(layout, spec, disk.name)
        head = BackupHead(layout.root.name, disk.index, disk.term, machine.space.revision, time.time())
        for piece in write_backup(head, machine.dump()):
            aside.append(piece)
        del machine  # checking loads it again
        aside.sync()
        data = inspect(aside.path)
        aside.publish()
    except BaseException:
        aside.discard()
        raise
    return {**data, "file": str(file), "member": disk.name}


async def restore_cluster(
    file: Path, where: Path, *, keys: Path | None = None, masters: int = 0, subnet: int = 0, bump: int = BUMP
) -> dict[str, Any]:
    """Make the folder `where` of a new cluster from a backup. Raises UsageError, and then leaves nothing behind."""
    needed = inspect(file)["encrypted"]
    spec = _spec_for(where, masters, subnet)
    layout = Layout.of(where)
    new = not layout.root.exists()
    lock = take_folder(layout)
    try:
        layout.check_version()
        missing = _import_keys(where, keys, needed)
        data = await build(file, layout, spec, bump)
        save_spec(where, spec)
    except BaseException:
        if new:
            shutil.rmtree(where, ignore_errors=True)
        raise
    finally:
        os.close(lock)
    remedy = f"{suggest(where, 'secrets import COPY')} adds it from the old cluster's {PKI}/{ENCRYPTION_FILE}"
    warnings = [f"{needed[name]} values are encrypted with {name}, which is missing; {remedy}" for name in missing]
    return {**data, "missing_keys": missing, "warnings": warnings}


def _import_keys(where: Path, keys: Path | None, needed: Mapping[str, int]) -> list[str]:
    """Give the new cluster its encryption keys: those of `keys`, else those in its folder. Returns the missing ones."""
    if keys is not None:
        import_keys(where, keys)
    there = where / PKI / ENCRYPTION_FILE
    known = encryption_at_rest.read_encryption_config(str(there)).keys if there.exists() else {}
    return [name for name in needed if name not in known]


def _spec_for(where: Path, masters: int, subnet: int) -> ClusterSpec:
    """The spec of the cluster that was there, if it is known: stored objects contain its addresses."""
    if not (where / "cluster.json").exists():
        from cluster._admin.boot import free_subnet

        return ClusterSpec(masters=masters or 3, subnet=subnet or free_subnet(str(where)))
    spec = load_spec(where)
    if spec.engine != "raft":
        raise UsageError(
            f"cluster {where.name!r} has engine {spec.engine}",
            place="store restore",
            remedy="choose another cluster with --name",
        )
    for option, given, known in (("--masters", masters, spec.masters), ("--subnet", subnet, spec.subnet)):
        if given not in (0, known):
            raise UsageError(
                f"cluster {where.name!r} has {known}", place=option, remedy="choose another cluster with --name"
            )
    return spec


async def build(file: Path, layout: Layout, spec: ClusterSpec, bump: int) -> dict[str, Any]:
    """Write the data folder of each member. UsageError, and nothing is written, if one has data already."""
    names = members(spec)
    for name in names:
        if layout.data(name).exists() and any(layout.data(name).iterdir()):
            remedy = "`down --wipe` first if it is not needed any more, or another --name"
            raise UsageError("there is data already", place=str(layout.data(name)), remedy=remedy, status=1)
    layout.prepare()
    try:
        disks = {}
        for name in names:
            layout.data(name).mkdir(parents=True, exist_ok=True)
            disks[name] = ProcDisk(layout.data(name))
        try:
            with backup_file(file) as source:
                head = await restore(source, disks, bump=bump)
        finally:
            for disk in disks.values():
                disk.close()
    except BaseException:
        for name in names:
            shutil.rmtree(layout.data(name), ignore_errors=True)
        raise
    finally:
        layout.clear_all()
    return {"members": list(names), "revision": head.revision, "from": str(file), "created": head.created}


async def recover(where: Path, member: str = "", *, accepted: bool = False) -> dict[str, Any]:
    """Found the store anew from one member's disk. Raises UsageError with what is at risk unless that is `accepted`."""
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
        return await _found_anew(layout, spec, disk)
    finally:
        os.close(lock)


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
