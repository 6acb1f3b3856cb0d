"""Reads a cluster's objects from the disk of a member of its store, for `capstan why`. It asks no process."""

from bisect import bisect_right
from collections.abc import Callable, Coroutine, Iterable, Iterator, Sequence
from functools import cache, partial
from typing import Any

from capstan.why.indexes.objects import SEALED, Object, ObjectSource, ReadKind
from cluster.api.kinds import KINDS
from cluster.api.meta import parse_time
from cluster.base.errors import HaltError
from cluster.bus.wire import WireError, unpack
from cluster.config.spec import OWN_KEY_SPACE, ClusterSpec
from cluster.journal.records import Record
from cluster.pki.encryption_at_rest import ENCRYPTED_PREFIX
from cluster.proc.layout import Layout
from cluster.topology import members
from cluster.world.host import Disk
from store.config import Config
from store.mvcc.space import Space
from store.mvcc.values import prefix_end
from store.offline import read_state

REGISTRY = b"/registry/"
_MANAGERS_LEASE = f"{KINDS['Lease'].storage_prefix}kube-system/kube-controller-manager".encode()
ReadSpace = Callable[[], Space | None]
"""Returns the store's keys and values, or None if no disk of this engine can be read."""


def disk_in_folder(layout: Layout, is_simulated: bool, host: str) -> Disk:
    # A simulation in this process does without these imports.
    from capstan.simulation.client.disk import RemoteDisk
    from cluster.proc.disk.read_only import ReadOnlyDisk

    return RemoteDisk(layout, host) if is_simulated else ReadOnlyDisk(layout.data(host))


def space_on_disk(spec: ClusterSpec, notes: Sequence[Record], disk_of: Callable[[str], Disk]) -> ReadSpace:
    """Returns a function that reads a disk at its first call. The disks of `disk_of` ignore writes."""
    return cache(partial(_newest_space, spec, notes, disk_of)) if _is_readable(spec) else lambda: None


def _is_readable(spec: ClusterSpec) -> bool:
    return spec.engine in OWN_KEY_SPACE and not any(name.startswith("store") for name in spec.replace)


def objects_on_disk(spec: ClusterSpec, read_space: ReadSpace, epoch: float) -> ObjectSource | None:
    """Returns a source that reads a disk when an object is first needed. `epoch` is the wall time at the time 0."""
    if not _is_readable(spec):
        return None

    def at(time: float, revisions: range | None) -> ReadKind | None:
        space = read_space()
        if space is None or (revisions is not None and revisions.start < max(space.compacted, 1)):
            return None
        revision = space.revision if revisions is None else _revision_at(space, revisions, epoch + time)
        return partial(_objects, space, 0 if revision >= space.revision else revision)

    return at


def _revision_at(space: Space, revisions: range, wall_time: float) -> int:
    """The store keeps no times, so the renewals of the controller manager's Lease serve as its clock."""

    def renewed_at(revision: int) -> float:
        times = (lease.get("spec", {}).get("renewTime") for lease in _below(space, revision, _MANAGERS_LEASE, "Lease"))
        return max(map(parse_time, filter(None, times)), default=0.0)

    later = range(revisions.start + 1, min(revisions.stop, space.revision + 1))
    return revisions.start + bisect_right(later, wall_time, key=renewed_at)


def _newest_space(spec: ClusterSpec, notes: Sequence[Record], disk_of: Callable[[str], Disk]) -> Space | None:
    """The leader of the latest term has every write that was acknowledged."""
    terms = {
        note[2]: note[5]["term"]
        for note in notes
        if note[4] == "role" and note[5].get("role") == "leader" and "term" in note[5]
    }
    config = Config((), quota_bytes=int(spec.store_options.get("quota_bytes", Config(()).quota_bytes)))
    for member in sorted(members(spec), key=lambda name: -terms.get(name, 0)):
        try:
            space: Space = _finished(read_state(disk_of(member), config)).space
        except HaltError, OSError, KeyError:  # a member that runs may have removed a file meanwhile
            continue
        if space.revision > 1:
            return space
    return None


def _finished(reading: Coroutine[Any, Any, Any]) -> Any:
    """Reading a disk only yields now and then, and waits for nothing. So it needs no loop, and works inside of one."""
    try:
        while True:
            reading.send(None)
    except StopIteration as end:
        return end.value


def _objects(space: Space, revision: int, kind: str) -> Iterable[Object]:
    if kind in KINDS:
        return list(_below(space, revision, KINDS[kind].storage_prefix.encode(), kind))
    keys = (row[0] for row in space.walk(REGISTRY, prefix_end(REGISTRY), revision))
    groups = {key.split(b"/")[2] for key in keys}
    custom = (
        each for group in groups if b"." in group for each in _below(space, revision, REGISTRY + group + b"/", "")
    )
    return [each for each in custom if each.get("kind") == kind]


def _below(space: Space, revision: int, prefix: bytes, kind: str) -> Iterator[Object]:
    for key, value, _, modified, *_ in space.walk(prefix, prefix_end(prefix), revision):
        if kind == "Secret" or value.startswith(ENCRYPTED_PREFIX):
            namespace, _, name = key[len(prefix) :].decode(errors="replace").rpartition("/")
            yield {"kind": kind, "metadata": {"namespace": namespace, "name": name}, SEALED: True}
            continue
        try:
            found = unpack(value)
        except WireError:
            continue
        if isinstance(found, dict) and isinstance(found.get("metadata"), dict):
            yield {"kind": kind, **found, "metadata": {**found["metadata"], "resourceVersion": str(modified)}}
