"""A backup: one file with the whole key space at one moment, protected by a CRC32C for each part and a SHA-256 of all.

The file: MAGIC; then, as a snapshot (store/snapshot/format.py), a head, the parts of `StateMachine.dump` and a tail;
then the SHA-256 of all bytes before.

A cluster that is restored from it is a new one: term 1, a snapshot at index 1, and voters whose disk ids are not known
yet (store/raft/__init__.py). Its revisions begin above all that the old cluster can have reached since the backup, so
that for watchers and for comparisons of mod_revision time does not go back (etcd: etcdutl snapshot restore
--bump-revision --mark-compacted). With a bump of 0 they go on from the backup's, as after etcd's plain restore.
"""

import hashlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass

from cluster.base.errors import UsageError
from cluster.base.files.formats import check_format
from cluster.bus.wire import pack, unpack
from cluster.world.host import Disk
from store.mvcc.space import Space
from store.raft.messages import Configuration, HardState, SnapshotMeta
from store.server.state_machine import StateMachine
from store.server.storage import Storage
from store.snapshot.format import Fetch, Reader, SnapshotError, Writer
from store.wal.records import MALFORMED

FORMAT = 1
"""The version of the file, and of the `setup` in its head. It is the last character of MAGIC."""
_NAME = b"capstBK"
MAGIC = b"%s%d" % (_NAME, FORMAT)
BUMP = 1_000_000_000
"""Revisions that a restore skips (etcd advises more than are written between backup and restore)."""
_SHA_SIZE = 32
_BLOCK = 1 << 20


class BackupError(Exception):
    """The backup is damaged, or the disk to restore to is not empty; nothing was written. The message names the file,
    the offset and the remedy."""

    def __init__(self, name: str, what: str, remedy: str) -> None:
        super().__init__(f"{name}: {what}; {remedy}")
        self.name = name
        self.remedy = remedy


@dataclass(frozen=True, slots=True)
class BackupHead:
    """`cluster`: its name. `index`, `term`, `revision`: of its log and key space at the backup. `created`: seconds
    since 1970. `setup`: a text about the cluster around the store, which the store does not read; "" if the file has
    none."""

    cluster: str
    index: int
    term: int
    revision: int
    created: float
    setup: str = ""


@dataclass(frozen=True, slots=True)
class BackupFile:
    """A backup to read. `name` is for messages; `fetch(offset, size)` reads its bytes."""

    name: str
    size: int
    fetch: Fetch


def write_backup(head: BackupHead, parts: Iterable[bytes]) -> Iterator[bytes]:
    """The file's bytes, piece by piece. It is complete when the iterator ends: sync it then, before it is renamed."""
    digest, writer = hashlib.sha256(), Writer()
    for piece in _pieces(head, parts, writer):
        digest.update(piece)
        yield piece
    yield digest.digest()


def _pieces(head: BackupHead, parts: Iterable[bytes], writer: Writer) -> Iterator[bytes]:
    yield MAGIC
    fields = (head.cluster, head.index, head.term, head.revision, head.created)
    yield writer.head(pack((*fields, head.setup) if head.setup else fields))
    for part in parts:
        yield writer.part(part)
    yield writer.tail()


def verify(file: BackupFile) -> BackupHead:
    """Reads the whole file. BackupError if any of it is damaged."""
    head = _head(file, _reader(file))
    for _ in read_parts(file):
        pass
    digest, at = hashlib.sha256(), 0
    while at < file.size - _SHA_SIZE:
        block = file.fetch(at, min(_BLOCK, file.size - _SHA_SIZE - at))
        if not block:
            raise _damaged(file, "the file ends before its checksum", at)
        digest.update(block)
        at += len(block)
    if file.fetch(at, _SHA_SIZE) != digest.digest():
        raise _damaged(file, "the SHA-256 at the end does not fit", at)
    return head


def read_parts(file: BackupFile) -> Iterator[bytes]:
    """The parts for `StateMachine.load`. BackupError at the first damaged one."""
    reader = _reader(file)
    try:
        yield from reader.parts()
    except SnapshotError as error:
        raise _damaged(file, error.what, error.offset + len(MAGIC)) from error


async def restore(
    file: BackupFile,
    disks: Mapping[str, Disk],
    *,
    bump: int = BUMP,
    edit: Callable[[Space], None] | None = None,
    index: int = 1,
    term: int = 1,
) -> BackupHead:
    """Write the first state of each member of a new cluster to its disk, which must be empty. It is durable on return.
    The returned `revision` is the new cluster's. `edit` may change the keys first, in one revision. The log begins
    with a snapshot at `index` and `term`.

    BackupError before anything is written if the file is damaged or a disk is not empty. After an OSError the members'
    data is incomplete: remove it and restore again."""
    if bump < 0:
        raise BackupError(file.name, f"revisions cannot be bumped by {bump}", "use 0 or more")
    head = verify(file)
    for member, disk in sorted(disks.items()):
        names = disk.names()
        if names:
            remedy = "restore to an empty place, or remove the member's data first if it is not needed any more"
            raise BackupError(member, f"there is data already ({names[0]})", remedy)
    machine = StateMachine()
    try:
        machine.load(read_parts(file))
    except ValueError as error:
        raise BackupError(
            file.name, f"not a state of this version ({error})", "restore it with the version that made it"
        ) from error
    first = machine.space.revision + bump
    if edit is not None:
        edit(machine.space)
    if bump:
        machine.bump(first - machine.space.revision)
    meta = SnapshotMeta(index, term, Configuration(tuple(sorted(disks))))
    for _, disk in sorted(disks.items()):
        storage, _ = await Storage.open(disk, 1 << 20)
        await storage.save_snapshot(meta, machine.dump())  # first, so that a member has the whole state or none
        storage.append(HardState(term, "", index), [])
        await storage.sync()
    return BackupHead(head.cluster, meta.index, meta.term, machine.space.revision, head.created, head.setup)


def _reader(file: BackupFile) -> Reader:
    magic = file.fetch(0, len(MAGIC))
    if magic.startswith(_NAME) and (digit := magic.removeprefix(_NAME)).isdigit() and digit != b"0":
        try:
            check_format("the backup", int(digit), FORMAT, "")
        except UsageError as error:
            raise BackupError(file.name, error.args[0], error.remedy) from None
    if file.size < len(MAGIC) + _SHA_SIZE or magic != MAGIC:
        raise BackupError(
            file.name, "this is no backup of a store at byte 0", "name a file that `store backup` has made"
        )
    end = file.size - len(MAGIC) - _SHA_SIZE

    def fetch(offset: int, size: int) -> bytes:
        return file.fetch(offset + len(MAGIC), max(0, min(size, end - offset)))

    try:
        return Reader(file.name, fetch)
    except SnapshotError as error:
        raise _damaged(file, error.what, error.offset + len(MAGIC)) from error


def _head(file: BackupFile, reader: Reader) -> BackupHead:
    try:
        cluster, index, term, revision, created, *setup = unpack(reader.meta)
        return BackupHead(str(cluster), int(index), int(term), int(revision), float(created), "".join(setup))
    except MALFORMED as error:
        raise _damaged(file, f"its head makes no sense ({error})", len(MAGIC)) from error


def _damaged(file: BackupFile, what: str, offset: int) -> BackupError:
    return BackupError(
        file.name, f"damaged: {what} at byte {offset}", "take another backup, or another copy of this one"
    )
