"""`store backup`, `verify` and `restore`: the key space in one file, and a new cluster from it."""

from __future__ import annotations

import asyncio
import hashlib
import os
import shutil
import stat
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import click

from cluster.cli import output as out
from cluster.cli.certs import PKI
from cluster.cli.secrets import import_keys
from cluster.cli.session import Session, command, folder, load_spec, save_spec, suggest
from cluster.cli.store.disks import choose_disk, encrypted_values, risk, state_of, survey_disks
from cluster.cli.store.members import raft_only
from cluster.config import ClusterSpec
from cluster.durable import sync_folder
from cluster.errors import StatusError, UsageError
from cluster.pki import encryption_at_rest
from cluster.pki.certificate_store import ENCRYPTION_FILE
from cluster.program import program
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
        from cluster.cli.lifecycle import free_subnet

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
