"""What the disks of the members hold, read without the members: which can still vote, and the newest state."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from cluster.base.errors import HaltError
from cluster.bus.wire import unpack
from cluster.world.host import Disk
from store.config import Config
from store.raft import confchange
from store.raft.messages import CONFIGURATION, NORMAL, Configuration, SnapshotMeta
from store.server.state_machine import StateMachine
from store.server.storage import Storage

_SEGMENT_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class MemberDisk:
    """`term`, `index`: of its last entry. `damage`: why it cannot be read. `current_term`: the highest that its
    member has seen."""

    name: str
    disk_id: int = 0
    term: int = 0
    index: int = 0
    configuration: Configuration = Configuration(())
    damage: str = ""
    current_term: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Survey:
    """`newest`: the readable disk that would win an election; None if none has an entry. `lost`: members whose disks
    are of no use, each with the reason. `quorum`: whether the others can elect a leader."""

    disks: Mapping[str, MemberDisk]
    newest: MemberDisk | None
    lost: Mapping[str, str]
    quorum: bool


async def read_disk(name: str, disk: Disk) -> MemberDisk:
    """Checks every byte. Opening a disk repairs what a crash has left: pass one that ignores writes."""
    try:
        _, found = await Storage.open(disk, _SEGMENT_BYTES)
    except (HaltError, OSError) as error:
        return MemberDisk(name, damage=str(error).partition("; this member")[0])
    meta = found.snapshot or SnapshotMeta()
    changes = [entry.data for entry in found.entries if entry.kind == CONFIGURATION]
    last = found.entries[-1] if found.entries else meta
    configuration = confchange.decode(changes[-1]) if changes else meta.configuration
    return MemberDisk(name, found.hard.id, last.term, last.index, configuration, current_term=found.hard.term)


def survey(disks: Mapping[str, MemberDisk]) -> Survey:
    newest = max((disk for disk in disks.values() if disk.index), key=lambda d: (d.term, d.index), default=None)
    lost = {name: f"damaged: {disk.damage}" for name, disk in disks.items() if disk.damage}
    if newest is None or newest.configuration.founding:  # founding takes every member
        return Survey(disks, newest, lost, not lost)
    known = newest.configuration
    for name, disk in disks.items():
        if known.votes(name) and not known.votes_with_disk(name, disk.disk_id):
            lost.setdefault(name, "not the one that it voted with" if disk.disk_id else "empty")
    intact = disks.keys() - lost.keys()
    quorum = all(2 * len(intact.intersection(group)) > len(group) for group in (known.voters, known.outgoing) if group)
    return Survey(disks, newest, lost, quorum)


async def read_state(disk: Disk, config: Config) -> StateMachine:
    """With every entry of the log applied: a write is acknowledged before a follower learns that it is committed, so
    leaving out the last entries could lose it. HaltError if the disk is damaged."""
    storage, found = await Storage.open(disk, _SEGMENT_BYTES)
    machine = StateMachine(config.watch_chunk, config.quota_bytes)  # the quota decides what an entry does
    if found.snapshot is not None:
        machine.load(storage.snapshots.parts(found.snapshot))
    for entry in found.entries:
        if entry.kind == NORMAL and entry.data:
            machine.apply(unpack(entry.data))
    return machine
