"""Reads the disks of a cluster's members, whether they run or not, and changes nothing on them."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from capstan.connection.cluster_folder import suggest
from cluster.base.errors import HaltError, UsageError
from cluster.config.spec import OWN_KEY_SPACE, ClusterSpec, parse
from cluster.pki import encryption_at_rest
from cluster.proc.disk.read_only import ReadOnlyDisk
from cluster.proc.layout import Layout
from cluster.topology import members, store_config
from store.config import Config
from store.offline import MemberDisk, Survey, read_disk, read_state, survey
from store.server.state_machine import StateMachine

READS = 5
"""Of a disk that seems damaged: a member that runs may have written or removed a file while it was read."""


@dataclass(frozen=True, slots=True)
class Census:
    """Every member's folder in data/, whether cluster.json names it or not.

    `survey` is of the cluster's store: the members in cluster.json, and those in the store's own configuration.
    `foreign` are the disks of another store, which has no member in common with it. `leftovers` are all others."""

    survey: Survey
    foreign: Mapping[str, MemberDisk]
    leftovers: Mapping[str, MemberDisk]

    def choose(self, where: Path, member: str) -> MemberDisk:
        """As `choose_disk`, but `member` may also be of the other store."""
        return self.foreign.get(member) or choose_disk(where, self.survey, member)


def member_folders(layout: Layout) -> list[str]:
    return by_number(
        path.name for path in layout.root.glob("data/store-*") if path.name[6:].isdecimal() and path.is_dir()
    )


def by_number(names: Iterable[str]) -> list[str]:
    return sorted(names, key=lambda name: (len(name), name))


def check_engine(spec: ClusterSpec) -> None:
    """Raises UsageError unless the disks are those of Capstan's own Raft."""
    if spec.engine != "raft":
        remedy = "it needs a cluster that was started with `up --store raft`"
        if spec.engine == "etcd":
            remedy = "while a member runs, `etcdctl snapshot save` copies its data, as docs/reference/upstream.md shows"
        why = (
            "whose members cannot be founded anew"
            if spec.engine in OWN_KEY_SPACE
            else "whose files Capstan cannot read"
        )
        raise UsageError(f"not possible with engine {spec.engine}, {why}", remedy=remedy)


async def take_census(layout: Layout, spec: ClusterSpec) -> Census:
    check_engine(spec)
    listed = members(spec)
    disks = {name: await _read(layout, name) for name in by_number({*listed, *member_folders(layout)})}
    related = _related(disks, listed)
    newest = survey(related).newest
    if newest is None:  # a disk that cannot be read may be the only one with data
        ours = {*listed, *(name for name, disk in disks.items() if disk.damage)}
    else:
        ours = {*listed, newest.name, *newest.configuration.members}
    others = {name: disk for name, disk in disks.items() if name not in ours}
    foreign = {name: disk for name, disk in others.items() if disk.index and name not in related}
    return Census(
        survey({name: disks.get(name, MemberDisk(name)) for name in by_number(ours)}),
        foreign,
        {name: disk for name, disk in others.items() if name not in foreign},
    )


def _related(disks: Mapping[str, MemberDisk], listed: Sequence[str]) -> dict[str, MemberDisk]:
    """The disks with entries that are of the cluster's store: that of the `listed` members, if they have entries.

    Names and terms cannot tell two stores apart, because each store begins with store-0 and term 1. Disk ids can."""
    written = {name: disk for name, disk in disks.items() if disk.index}
    ids = {name: {disk.disk_id, *disk.configuration.ids} - {0} for name, disk in written.items()}
    found = {name for name in listed if name in written}
    if not found and (newest := survey(written).newest):
        found = {newest.name}
    while more := {name for name in written.keys() - found if any(ids[name] & ids[other] for other in found)}:
        found |= more
    return {name: disk for name, disk in written.items() if name in found}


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
    except HaltError, FileNotFoundError:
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
