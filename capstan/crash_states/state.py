"""A state is what one power cut has left: everything that was done to a `Disk`, without some losses.

Any set of losses is a state that the model allows. So a state can be shrunk by leaving out or narrowing its losses.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from capstan.crash_states.disk import SYNCS, Change, Disk, File, Tree, assign
from cluster.proc.volumes.undo_log import PAGE, SECTOR

Range = tuple[int, int]


@dataclass(frozen=True, slots=True)
class LostNames:
    """No call on the folders of a volume has arrived from this `call` on."""

    volume: str
    call: int


@dataclass(frozen=True, slots=True)
class LostTail:
    """No write or resize of a file has arrived from this `call` on."""

    file: int
    call: int


@dataclass(frozen=True, slots=True)
class LostSectors:
    """No write has arrived in these whole sectors of a file from this `call` on."""

    file: int
    call: int
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class LostGrowth:
    """A file has not grown beyond this `size`."""

    file: int
    size: int


Loss = LostNames | LostTail | LostSectors | LostGrowth
State = tuple[Loss, ...]


class Remains(NamedTuple):
    """The parts of a file's unsynced changes that have `arrived`, in their order, and the `size` that it has."""

    arrived: tuple[Change, ...]
    size: int


def remains_of(file: File, state: State) -> Remains:
    own = [loss for loss in state if not isinstance(loss, LostNames) and loss.file == file.number]
    lost_from = min((loss.call for loss in own if isinstance(loss, LostTail)), default=None)
    changes = [each for each in file.changes if lost_from is None or each.number < lost_from]
    # A file that has given up blocks gets none of them back, so all up to its last truncation arrives with that.
    settled = max((at + 1 for at, each in enumerate(changes) if each.shrinks), default=0)
    least = changes[settled - 1].size_after if settled else file.size
    sizes = [least, *(max(least, each.size_after) for each in changes[settled:])]
    size = min([sizes[-1], *(loss.size for loss in own if isinstance(loss, LostGrowth))])
    if size not in sizes:
        size = max(least, size // SECTOR * SECTOR)
    holes = [loss for loss in own if isinstance(loss, LostSectors)]
    later = (part for each in changes[settled:] for part in _around(each, holes, size))
    return Remains((*changes[:settled], *later), size)


def _around(change: Change, holes: list[LostSectors], size: int) -> list[Change]:
    if change.call.kind == "resize":
        return [change] if change.size_after <= size else []
    parts = [(change.start, min(change.end, size))]
    for hole in holes:
        if hole.call <= change.number:
            parts = without(parts, (hole.start, hole.end))
    return [change._replace(start=start, end=end) for start, end in parts if start < end]


def without(parts: Iterable[Range], gap: Range) -> list[Range]:
    rests = (rest for start, end in parts for rest in ((start, min(end, gap[0])), (max(start, gap[1]), end)))
    return [(start, end) for start, end in rests if start < end]


def names_kept(disk: Disk, volume: str, state: State) -> list[Change]:
    ends = [loss.call for loss in state if isinstance(loss, LostNames) and loss.volume == volume]
    return [each for each in disk.volumes[volume].names if all(each.number < end for end in ends)]


def tree_of(disk: Disk, state: State) -> Tree:
    tree = {folder: dict(names) for folder, names in disk.durable.items()}
    for volume in disk.volumes:
        for change in names_kept(disk, volume, state):
            assign(tree, change.call)
    return tree


class Damage(NamedTuple):
    """A call that has not arrived whole. Of a write these ranges are `lost`, and of any other call none."""

    change: Change
    lost: tuple[Range, ...] = ()


def damages_of(disk: Disk, state: State) -> list[Damage]:
    """Returns what the state has lost of each call, in the order of the calls."""
    found: list[Damage] = []
    for name, volume in disk.volumes.items():
        found += map(Damage, volume.names[len(names_kept(disk, name, state)) :])
    files = dict.fromkeys(loss.file for loss in state if not isinstance(loss, LostNames))
    for number in files:
        if number in disk.unsynced:
            found += _damages_in(disk.unsynced[number], state)
    return sorted(found, key=lambda damage: damage.change.number)


def _damages_in(file: File, state: State) -> Iterator[Damage]:
    arrived: dict[int, list[Change]] = {}
    for part in remains_of(file, state).arrived:
        arrived.setdefault(part.number, []).append(part)
    for change in file.changes:
        lost = [(change.start, change.end)]
        for part in arrived.get(change.number, ()):
            lost = without(lost, (part.start, part.end))
        if change.call.kind == "write" and lost:
            yield Damage(change, tuple(lost))
        elif change.number not in arrived:
            yield Damage(change)


def tears_a_page(damages: Iterable[Damage]) -> bool:
    """Returns whether the state needs a disk that writes only a part of a page."""
    for change, lost in damages:
        inner = {edge for part in lost for edge in part} - {change.start, change.end}
        if any(edge % PAGE for edge in inner):
            return True
    return False


# ── ext4 ─────────────────────────────────────────────────────────────────────────────────────────────────────


def fits_ext4(disk: Disk, state: State) -> bool:
    """Returns whether the state also keeps the rules that ext4 adds to the model."""
    damages = damages_of(disk, state)
    for name in disk.volumes:
        own = [each for each in damages if each.change.call.volume == name]
        journal = [each.change.number for each in own if each.change.call.kind != "write"]
        lost_from = min(journal, default=disk.point + 1)
        files = [file for file in disk.unsynced.values() if file.volume == name]
        if _last_committed(disk, name, files, state) >= lost_from:
            return False
        if not all(_has_ordered_data(file, state, own, lost_from) for file in files):
            return False
    return True


def _last_committed(disk: Disk, name: str, files: list[File], state: State) -> int:
    """Returns the last call that the journal must have had, for which it needs all earlier names and sizes."""
    volume = disk.volumes[name]
    numbers = [volume.last_sync, *(each.number for each in names_kept(disk, name, state))]
    for file in files:
        arrived = remains_of(file, state).arrived
        numbers += [each.number for each in arrived if each.call.kind == "resize" or each.end > each.call.size]
    return max(numbers)


def _has_ordered_data(file: File, state: State, damages: list[Damage], journal_lost_from: int) -> bool:
    """ext4 writes a file's data before the size that shows it, and before a rename by which it replaces another."""
    own = [each for each in damages if each.change.call.file == file.number and each.lost]
    if own and own[0].change.number < file.replaced_at < journal_lost_from:
        return False
    remains = remains_of(file, state)
    if remains.size % PAGE and remains.size not in (file.size, *(each.size_after for each in file.changes)):
        return False
    for change, lost in own:
        appended_from = max(change.call.size, file.size if not file.has_shrunk else 0)
        if any(max(start, appended_from) < min(end, remains.size) for start, end in lost):
            return False
    return True


# ── time ─────────────────────────────────────────────────────────────────────────────────────────────────────


class Moment(NamedTuple):
    """The power fails after the call `point`, and just before the next one comes at this `time`."""

    point: int
    time: float


def earliest_moment(disk: Disk) -> Moment:
    return Moment(disk.point, next(disk.upcoming()).time)


def latest_moment(disk: Disk, state: State) -> Moment:
    """Returns the last moment at which a power cut could leave the same files, by losing all calls in between.

    The more has been acknowledged, the more the same files have to show. So only that moment needs a try."""
    damaged = [each.change.call for each in damages_of(disk, state)]
    files = {call.file for call in damaged}
    has_journal = any(call.kind != "write" for call in damaged)
    for point, call in enumerate(disk.upcoming(), disk.point):
        moment = Moment(point, call.time)
        is_forced = has_journal or call.file in files or (call.kind == "sync all" and bool(files))
        if call.kind == "chmod" or (call.kind in SYNCS and is_forced):
            break
        if call.kind not in SYNCS:
            files.add(call.file)
            has_journal |= call.kind != "write"
    return moment


def carried_on(disk: Disk, state: State, since: int) -> State:
    """Returns the state of the point `since` as one of the disk's later point, at which all calls between are lost."""
    names = [LostNames(name, since + 1) for name, each in disk.volumes.items() if _has_later(each.names, since)]
    tails = [LostTail(number, since + 1) for number, each in disk.unsynced.items() if _has_later(each.changes, since)]
    return (*state, *names, *tails)


def _has_later(changes: list[Change], since: int) -> bool:
    return bool(changes) and changes[-1].number > since
