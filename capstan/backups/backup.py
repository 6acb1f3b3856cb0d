"""Backups: the key space and the options of a cluster in one file, and a new cluster from that file."""

import asyncio
import hashlib
import os
import shutil
import stat
import tempfile
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import asdict, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any

from capstan.backups.backup_keys import keys_beside, missing_keys, require_room_for_keys, save_keys, take_keys
from capstan.backups.backup_setup import Setup, bound_claims, describe, infer_spec
from capstan.backups.disks import (
    Census,
    check_engine,
    encrypted_values,
    member_folders,
    risk,
    state_of,
    take_census,
)
from capstan.backups.stored_objects import AddressMove, apply_writes, plan_move, plan_root_ca, service_subnets
from capstan.connection.cluster_folder import SPEC, load_spec, save_spec, suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.connection.store_clients import raft_only
from capstan.doctor.machine import check_ports
from capstan.execution.backups import OLD_BACKUP, Backup, open_backup, restored_disk
from capstan.lifecycle.certificates import DAYS, PKI, import_keys
from capstan.lifecycle.options import audit_policy
from capstan.lifecycle.options.subnets import free_subnet
from capstan.scenario.actions import MOST_BUMP
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.durable import sync_file, sync_folder
from cluster.base.files.listing import entries
from cluster.base.files.overwriting import begins_with, require_new, require_room
from cluster.base.printable import printable
from cluster.base.wording import counted, first_few
from cluster.config.spec import UPSTREAM, ClusterSpec
from cluster.pki.certificate_store import ENCRYPTION_FILE, CertificateStore
from cluster.pki.names import CA
from cluster.proc import disk_swap
from cluster.proc.disk.disk import ProcDisk
from cluster.proc.launch import is_running, take_folder
from cluster.proc.layout import Layout
from cluster.proc.ownership import refuse_foreign_folder
from cluster.proc.remove_tree import remove_tree
from cluster.topology import members
from store.backup import BUMP, BackupError, BackupFile, BackupHead, read_parts, restore, verify, write_backup
from store.client.admin import AdminClient, BackupDownload
from store.client.client import StoreClient
from store.mvcc.space import Space
from store.offline import MemberDisk
from store.server.state_machine import StateMachine
from store.snapshot.format import MAX_META

_BLOCK = 1 << 20
MOST = MOST_BUMP
NOT_IN_IT = "a backup does not hold the contents of volumes, or your images"
MOST_NAMED = 20
"""Objects that one warning names."""


def _added_left_out(old: ClusterSpec, spec: ClusterSpec) -> Iterator[str]:
    for kind, hosts in old.added.items():
        if kind not in spec.added:
            yield printable(f"the old cluster ran {hosts.run} as {kind}, which is left out; `up --add` runs such code")


def _replacements_left_out(where: Path, left_out: Mapping[str, str]) -> str:
    words = " ".join(f"--replace {name}={target}" for name, target in left_out.items())
    # The user's own code is not suggested by its path, since a backup may come from anywhere.
    again = {f"{name}={by}" if by == UPSTREAM else "NAME=MODULE:FUNCTION" for name, by in left_out.items()}
    command = suggest(where, " --replace ".join(["up", *sorted(again)]))
    return f"the old cluster ran with {words}, which is left out; {command} runs such code"


_is_unfinished = begins_with(r"\Z|capstBK")
_BOLT_MAGIC = (0xED0CDAED).to_bytes(4, "little")
"""A snapshot of etcd is a bbolt database, which has these bytes at offset 16."""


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
        if os.pread(fd, 4, 16) == _BOLT_MAGIC:
            text = "this is a snapshot of etcd, and Capstan reads only the backups of its own store"
            remedy = "`etcdctl snapshot restore` makes an etcd of your own from it"
            raise UsageError(text, place=str(path), remedy=remedy, status=1)
        yield BackupFile(str(path), os.fstat(fd).st_size, lambda offset, size: os.pread(fd, size, offset))
    except BackupError as error:
        raise UsageError(str(error), status=1) from error
    finally:
        os.close(fd)


def load_backup(file: BackupFile) -> tuple[BackupHead, Setup | None, StateMachine]:
    """Read the file twice: every checksum, then every key."""
    head, machine = verify(file), StateMachine()
    try:
        machine.load(read_parts(file))
        return head, Setup.decode(head.setup) if head.setup else None, machine
    except (ValueError, UsageError) as error:
        remedy = "read it with the version that made it"
        raise UsageError(f"written by another version: {error}", place=file.name, remedy=remedy, status=1) from None


def inspect(path: Path) -> dict[str, Any]:
    """Check a backup and say what it holds. UsageError with the offset if it is damaged."""
    digest = hashlib.sha256()
    with backup_file(path) as file:
        head, setup, machine = load_backup(file)
        for at in range(0, file.size, _BLOCK):
            digest.update(file.fetch(at, _BLOCK))
    spec, claims = setup.spec if setup else infer_spec(machine.space), bound_claims(machine.space)
    warnings = [] if setup else [_inferred(spec)]
    if claims:
        warnings.append(f"the data of these claims is not in the backup: {first_few(claims, MOST_NAMED)}")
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
        "spec": asdict(spec),
        "inferred": setup is None,
        "audit_policy": setup.audit if setup else None,
        "claims": claims,
        "notes": [f"the cluster had {describe(spec)}", NOT_IN_IT] if setup else [NOT_IN_IT],
        "warnings": warnings,
    }


def _inferred(spec: ClusterSpec) -> str:
    shown = describe(spec).partition(", ")[2]
    return (
        f"this backup is of an earlier version and does not say how its cluster was started; its objects show {shown}; "
        "the number of masters and the other options of `up` are not known"
    )


async def take(running: RunningCluster, file: Path, member: str = "") -> dict[str, Any]:
    """Write a backup of a running cluster to `file`, read from `member` or else from a follower."""
    store, admin = await raft_only(running, "store backup")
    if member and member not in members(running.spec):
        raise UsageError(f"{member!r} is no member", place="--member", remedy=", ".join(members(running.spec)))
    aside = AtomicFile(file, running.folder)  # first: it may fail
    try:
        backup = await _open(store, admin, member, running.name)
        return await write(backup, aside, Setup.of(running.folder, running.spec))
    except BaseException:
        aside.discard()
        raise


async def take_from_disk(where: Path, file: Path, member: str = "") -> dict[str, Any]:
    """Write a backup from the files of `member`, or else of the newest one. The cluster may be down."""
    layout, spec = Layout.of(where), load_spec(where)
    disk = (await take_census(layout, spec)).choose(where, member)
    data = await write_from_disk(layout, spec, disk, file)
    return {**data, "warnings": [risk(disk.name), *data["warnings"]]}


async def _open(store: StoreClient, admin: AdminClient, member: str, cluster: str) -> BackupDownload:
    """Start a backup that holds every write acknowledged so far."""
    try:
        revision = await store.revision(timeout=admin.timeout)
    except StatusError as error:
        raise StatusError(error.reason, f"{error.message}; --from-disk needs no majority", definite=True) from None
    return await open_backup(admin, revision, cluster, member)


class AtomicFile:
    """A file that appears under its name only when it is complete, and that only its owner can read.

    It is a backup, beside which the keys of the cluster in `keys_from` are written."""

    def __init__(self, file: Path, keys_from: Path | None = None) -> None:
        require_new(file, status=1)
        self.file, self._keys_from = file, keys_from
        self.path = file.with_name(file.name + ".part")
        if file.parent.is_dir():
            require_room(file.parent, {self.path.name: _is_unfinished}, "")
            if keys_from is not None:
                require_room_for_keys(keys_from, file)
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
            sync_file(self._target.fileno())
            self._target.close()
        except OSError as error:
            raise self._error(error) from None

    def publish(self) -> None:
        self.path.rename(self.file)
        sync_folder(self.file.absolute().parent)

    def publish_with_keys(self, contents: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the `contents` that `inspect` has found, with the names of the files."""
        try:  # the keys come first, so that no backup is ever without them
            keys = save_keys(self._keys_from, self.file) if self._keys_from and contents["encrypted"] else None
        except OSError as error:
            raise self._error(error) from None
        self.publish()
        return {**contents, "file": str(self.file), "keys_file": keys and str(keys)}

    def discard(self) -> None:
        with suppress(OSError):
            self._target.close()
        self.path.unlink(missing_ok=True)


async def write(backup: BackupDownload, aside: AtomicFile, setup: Setup | None = None) -> dict[str, Any]:
    """Write the backup, sync and check it, and only then give it its name."""
    # A member does not know the setup. So its file is checked, and then copied under a head that has it.
    try:
        with tempfile.TemporaryFile(dir=aside.path.parent) as sent:
            async for page in backup.pages():
                sent.write(page)
            sent.flush()
            name = f"the backup that {backup.member} has sent"
            file = BackupFile(name, sent.tell(), lambda offset, size: os.pread(sent.fileno(), size, offset))
            await asyncio.to_thread(lambda: _append(aside, verify(file), setup, read_parts(file)))
    except BackupError as error:
        raise UsageError(str(error), status=1) from error
    except OSError as error:
        raise UsageError(f"cannot be written: {error.strerror}", place=str(aside.file), status=1) from None
    data = await asyncio.to_thread(inspect, aside.path)
    return {**aside.publish_with_keys(data), "member": backup.member}


def _append(aside: AtomicFile, head: BackupHead, setup: Setup | None, parts: Iterable[bytes]) -> None:
    text = setup.encode() if setup else ""
    if len(text) > MAX_META // 2:
        remedy = "start the cluster with a shorter --audit-policy"
        raise UsageError("the audit policy is too large for a backup", remedy=remedy, status=1)
    for piece in write_backup(replace(head, setup=text), parts):
        aside.append(piece)
    aside.sync()


async def write_from_disk(layout: Layout, spec: ClusterSpec, disk: MemberDisk, file: Path) -> dict[str, Any]:
    # A backup in the cluster's folder ends together with the keys, and a copy would outlast `secrets forget`.
    aside = AtomicFile(file, None if file.is_relative_to(layout.root) else layout.root)
    try:
        machine = await state_of(layout, spec, disk.name)
        head = BackupHead(layout.root.name, disk.index, disk.term, machine.space.revision, time.time())
        _append(aside, head, Setup.of(layout.root, spec), machine.dump())
        del machine  # checking loads it again
        data = aside.publish_with_keys(inspect(aside.path))
    except BaseException:
        aside.discard()
        raise
    return {**data, "member": disk.name}


async def restore_cluster(
    file: Path, where: Path, *, keys: Path | None = None, masters: int = 0, subnet: int = 0, bump: int = BUMP
) -> dict[str, Any]:
    """Make the folder `where` of a new cluster from a backup. Raises UsageError, and then leaves nothing behind.

    The cluster has the options of the old one. `masters` and `subnet` replace the old ones unless they are 0. If the
    folder has a store already, that is moved aside, and `kept` in the result says where."""
    if not 0 <= bump <= MOST:
        raise UsageError(f"revisions cannot be bumped by {bump}", place="--bump", remedy=f"0 to {MOST}")
    layout = Layout.of(where)
    where, new = layout.root, not layout.root.exists()
    refuse_foreign_folder(where)
    with backup_file(file) as source:
        _, setup, machine = load_backup(source)
    old = setup.spec if setup else infer_spec(machine.space)
    spec = _spec_for(where, old, masters, subnet, inferred=setup is None)
    move, claims = plan_move(machine.space, spec.subnet), bound_claims(machine.space)
    needed = {name: len(values) for name, values in encrypted_values(machine).items()}
    del machine  # building loads it again
    lock = take_folder(layout)
    try:
        layout.check_version()
        if keys is not None:
            import_keys(where, keys)
        take_keys(where, file, needed)
        if not (certificates := CertificateStore(where / PKI)).names():
            certificates.renew_authority(where.name, datetime.now(UTC), DAYS)
        data = await (_replace_store if _members_with_data(layout) else build)(file, layout, spec, bump)
        audit_policy.save_policy(where, None if setup is None or setup.audit is None else dict(setup.audit))
        save_spec(where, spec)
    except BaseException:
        if new:
            remove_tree(where)
        raise
    finally:
        os.close(lock)
    warnings = [] if setup else [_inferred(old)]
    warnings += moved_addresses(move, spec)
    warnings += _added_left_out(old, spec)
    if left_out := {name: target for name, target in old.replace.items() if name not in spec.replace}:
        warnings.append(_replacements_left_out(where, left_out))
    if old.federation and spec.federation and (absent := [*old.federation.members.keys() - spec.federation.members]):
        join = suggest(where, "federation join NAME")
        warnings.append(f"members are not in a hub's backup: {first_few(sorted(absent))}; after `up`, {join} adds each")
    if claims:
        kept = (
            "the disks that are in the folder, or to empty ones" if (where / "containers").exists() else "empty disks"
        )
        warnings.append(f"these claims will be bound to {kept}: {first_few(claims, MOST_NAMED)}")
    warnings += unreadable_values(where, file, needed)
    notes = [f"it has {describe(spec)}", NOT_IN_IT]
    return {
        **data,
        "spec": asdict(spec),
        "claims": claims,
        "missing_keys": missing_keys(where, needed),
        "notes": notes,
        "warnings": warnings,
    }


def moved_addresses(move: AddressMove, spec: ClusterSpec) -> list[str]:
    if not move.sources:
        return []
    old = " and ".join(replace(spec.addresses, subnet=source).subnet_range for source in move.sources)
    said = [f"the addresses of Services, nodes and pods are moved from {old} to {spec.addresses.subnet_range}"]
    if move.left:
        said.append(f"these objects still name an old address, so edit them: {first_few(move.left, MOST_NAMED)}")
    return said


def unreadable_values(where: Path, file: Path, needed: Mapping[str, int]) -> list[str]:
    """Returns a warning for each encryption key that the cluster lacks. `needed` counts the values of each key."""
    remedy = f"{suggest(where, 'secrets import COPY')} adds it from a copy of {keys_beside(file).name}"
    remedy += f" or of the old cluster's {PKI}/{ENCRYPTION_FILE}"
    return [
        f"{counted(needed[name], 'value')} cannot be read without {name}, which is missing; {remedy}"
        for name in missing_keys(where, needed)
    ]


def _spec_for(where: Path, old: ClusterSpec, masters: int, subnet: int, *, inferred: bool) -> ClusterSpec:
    """The spec of the restored cluster: `old`, without code to run, and with what the options or the folder fix."""
    old = replace(old, replace={}, added={}, federation=old.federation and replace(old.federation, members={}))
    if not (where / SPEC).exists():
        if masters not in (0, old.masters):
            old = replace(old, masters=masters, store=None, stores={})
        return replace(old, subnet=subnet or _subnet_for(where, old))
    spec = load_spec(where)
    if spec.engine != "raft":
        raise UsageError(
            f"cluster {where.name!r} has engine {spec.engine}",
            place="store restore",
            remedy="choose another cluster with --cluster",
        )
    check_fits(where, spec, old, masters, subnet)
    old = replace(old, federation=spec.federation)
    if inferred and old.subnet == spec.subnet:  # the folder is of that cluster, and knows more than its objects
        return spec
    # The folder's certificates are for its subnet and its masters, and its code was chosen by its user.
    old = replace(old, replace=spec.replace, added=spec.added)
    return replace(old, subnet=spec.subnet, masters=spec.masters, store=spec.store, stores=spec.stores)


def check_fits(where: Path, spec: ClusterSpec, old: ClusterSpec, masters: int, subnet: int) -> None:
    """Raises UsageError if the cluster in `where` cannot take a backup of the cluster `old` with these options."""
    remedy = "choose another cluster with --cluster"
    if (old.federation is None) != (spec.federation is None):
        text = "a hub and an ordinary cluster cannot take each other's backups"
        raise UsageError(text, place="store restore", remedy=remedy)
    if (old.pod_network, old.member_ranges) != (spec.pod_network, spec.member_ranges):
        text = f"cluster {where.name!r} has {_network_of(spec)}, and the backup has {_network_of(old)}"
        raise UsageError(text, place="store restore", remedy=remedy)
    for option, given, known in (("--masters", masters, spec.masters), ("--subnet", subnet, spec.subnet)):
        if given not in (0, known):
            raise UsageError(f"cluster {where.name!r} has {known}", place=option, remedy=remedy)


def _network_of(spec: ClusterSpec) -> str:
    return f"the pod network {spec.pod_network}" + " with the ranges of a federation's member" * spec.member_ranges


def _subnet_for(where: Path, spec: ClusterSpec) -> int:
    """The subnet of `spec`, unless its ports are in use or a cluster beside `where` will need them at its next `up`."""
    neighbours = set()
    for file in where.parent.glob(f"*/{SPEC}"):
        with suppress(UsageError, OSError):
            neighbours.add(load_spec(file.parent).subnet)
    if spec.subnet not in neighbours and not any(check_ports(spec)):
        return spec.subnet
    free = (free_subnet(f"{where}{attempt or ''}") for attempt in range(200))
    return next((subnet for subnet in free if subnet not in (*neighbours, spec.subnet)), 0) or free_subnet(str(where))


def _members_with_data(layout: Layout) -> list[str]:
    return [name for name in member_folders(layout) if entries(layout.data(name))]


def _require_empty(layout: Layout) -> None:
    for name in _members_with_data(layout):
        remedy = f"{suggest(layout.root, 'down --wipe')} first if it is not needed any more, or another --cluster"
        raise UsageError("there is data already", place=str(layout.data(name)), remedy=remedy, status=1)


def fit_objects(where: Path, subnet: int, space: Space) -> None:
    """Changes a backup's objects for the subnet and the certificate authority of the cluster in `where`."""
    authority = CertificateStore(where / PKI).cert_path(CA)
    writes = list(plan_move(space, subnet).writes)
    if authority.exists():
        writes += plan_root_ca(space, authority.read_text(errors="replace"))
    apply_writes(space, writes)


async def _replace_store(file: Path, layout: Layout, spec: ClusterSpec, bump: int) -> dict[str, Any]:
    """As `build`, for a cluster that is down and has data. That data is kept, and either all disks change or none."""
    names = members(spec)
    with backup_file(file) as source:
        head, files = await restored_disk(Backup(source, partial(fit_objects, layout.root, spec.subnet)), names, bump)
    disks = dict.fromkeys(member_folders(layout), dict[str, bytes]()) | dict.fromkeys(names, dict(files))
    try:
        kept = disk_swap.commit(disk_swap.stage(layout.root, disks, await _backup_of_old_store(layout)))
    except OSError as error:
        raise UsageError(f"cannot be written: {error.strerror}", place=str(layout.root), status=1) from None
    data = {"members": list(names), "revision": head.revision, "from": str(file), "created": head.created}
    return {**data, "kept": str(kept)}


async def _backup_of_old_store(layout: Layout) -> dict[str, bytes]:
    """Returns the file that lies beside the replaced disks, or no file if these cannot be read."""
    with suppress(UsageError, OSError), disk_swap.workplace(layout.root) as folder:
        await take_from_disk(layout.root, Path(folder, OLD_BACKUP))
        return {OLD_BACKUP: await asyncio.to_thread(Path(folder, OLD_BACKUP).read_bytes)}
    return {}


async def build(file: Path, layout: Layout, spec: ClusterSpec, bump: int) -> dict[str, Any]:
    """Write the data folder of each member, with objects that fit the subnet of `spec` and the folder's certificate
    authority. UsageError, and nothing is written, if a member has data already."""
    fit = partial(fit_objects, layout.root, spec.subnet)
    names = members(spec)
    _require_empty(layout)
    layout.prepare()
    try:
        disks = {}
        for name in names:
            layout.data(name).mkdir(parents=True, exist_ok=True)
            disks[name] = ProcDisk(layout.data(name))
        try:
            with backup_file(file) as source:
                head = await restore(source, disks, bump=bump, edit=fit)
        finally:
            for disk in disks.values():
                disk.close()
    except BaseException:
        for name in names:
            remove_tree(layout.data(name))
        raise
    finally:
        layout.clear_all()
    return {"members": list(names), "revision": head.revision, "from": str(file), "created": head.created}


async def recover(where: Path, member: str = "", *, accepted: bool = False) -> dict[str, Any]:
    """Found the store anew from one member's disk. Raises UsageError with what is at risk unless that is `accepted`."""
    spec, layout = load_spec(where), Layout.of(where)
    check_engine(spec)
    if is_running(layout):
        raise UsageError("the cluster is up", place="store recover", remedy=f"{suggest(where, 'down')} first", status=1)
    lock = take_folder(layout)
    try:
        layout.check_version()
        census = await take_census(layout, spec)
        disk = census.choose(where, member)
        at_risk = await _at_risk(layout, spec, census, disk)
        if not accepted:
            text = f"all members would begin with the data of {disk.name}: {at_risk}"
            raise UsageError(text, place="store recover", remedy="add --accept-data-loss", status=1)
        return {**await _found_anew(layout, spec, disk), "risk": at_risk}
    finally:
        os.close(lock)


async def _at_risk(layout: Layout, spec: ClusterSpec, census: Census, disk: MemberDisk) -> str:
    """What is lost if the store is founded from `disk`. Raises UsageError if there is no reason to do that."""
    if disk.name in census.foreign:
        return f"the objects that only {', '.join(members(spec))} had are lost"
    if not census.survey.quorum:
        return risk(disk.name)
    if set(service_subnets((await state_of(layout, spec, disk.name)).space).values()) <= {spec.subnet}:
        remedy = f"{suggest(layout.root, 'doctor')} shows a way that loses nothing"
        raise UsageError("a majority of the disks is intact", place="store recover", remedy=remedy, status=1)
    # The newest disk of a majority has every committed entry.
    lost = "no acknowledged write is lost" if disk is census.survey.newest else risk(disk.name)
    return f"stored addresses move to {spec.addresses.subnet_range}, and {lost}"


async def _found_anew(layout: Layout, spec: ClusterSpec, disk: MemberDisk) -> dict[str, Any]:
    """If it fails, the old disks are in their places again."""
    kept = Path(tempfile.mkdtemp(prefix=time.strftime("before-recovery-%Y%m%d-"), dir=layout.root))
    old = member_folders(layout)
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
