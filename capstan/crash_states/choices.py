"""Chooses the states to try after one call: first those that have broken real programs, and then seeded ones."""

from collections.abc import Callable, Iterator
from random import Random

from capstan.crash_states.disk import Change, Disk, File
from capstan.crash_states.state import (
    Loss,
    LostGrowth,
    LostNames,
    LostSectors,
    LostTail,
    State,
)
from cluster.proc.volumes.undo_log import PAGE, SECTOR

_MOST_WRITES = 64
"""So many of a file's last writes are torn at once."""
_MOST_SINGLES = 3
"""So many of the last writes, files and names are each lost alone."""

Tear = Callable[[range], range]
"""Chooses among the pages or sectors of a write those that are lost."""
_TEARS: tuple[Tear, ...] = (
    lambda units: units[1:],
    lambda units: units[:1],
    lambda units: units[1:-1],
    lambda units: units[-1:],
)


def usual_states(disk: Disk) -> Iterator[State]:
    """Yields states of which many may be equal. Those that ext4 could leave tend to come first."""
    yield ()
    on_ext4, on_posix = only_synced(disk)
    yield on_ext4
    yield _tails(disk, lambda file: _committed(file, disk.point))
    yield tuple(LostGrowth(file.number, file.size) for file in disk.unsynced.values())
    for tear in _TEARS:
        yield _torn(disk, tear, PAGE, appends=False)
    yield from _short(disk, PAGE)
    yield from _overtaken(disk)
    yield from _lost_names(disk)
    yield _tails(disk, lambda file: 0)
    yield on_posix
    yield tuple(_sectors_of(file, file.changes) for file in disk.unsynced.values())
    for tear in _TEARS:
        yield _torn(disk, tear, PAGE, appends=True)
    yield from _short(disk, SECTOR)
    for tear in _TEARS[:3]:
        yield _torn(disk, tear, SECTOR, appends=True)


def only_synced(disk: Disk) -> tuple[State, State]:
    """Returns the state that has lost all that ext4 may lose, and the one that has lost all that POSIX allows."""
    uncommitted = _tails(disk, lambda file: _committed(file, disk.volumes[file.volume].last_sync))
    return (*_names_after_syncs(disk), *uncommitted), (*_all_names(disk), *_tails(disk, lambda file: 0))


def _all_names(disk: Disk) -> State:
    return tuple(LostNames(name, 0) for name, volume in disk.volumes.items() if volume.names)


def _names_after_syncs(disk: Disk) -> State:
    return tuple(LostNames(name, volume.last_sync) for name, volume in disk.volumes.items() if volume.names)


def _lost_names(disk: Disk) -> Iterator[State]:
    for name, volume in disk.volumes.items():
        for change in volume.names[-_MOST_SINGLES:]:
            yield (LostNames(name, change.number),)
    yield _all_names(disk)


def _committed(file: File, point: int) -> int:
    """Returns the call up to which ext4 has a file's changes, if its journal has all up to `point`."""
    resizes = [each.number for each in file.changes if each.call.kind == "resize"]
    return max(number for number in (0, file.replaced_at, *resizes) if number <= point)


def _tails(disk: Disk, kept_until: Callable[[File], int]) -> State:
    return tuple(LostTail(file.number, kept_until(file) + 1) for file in disk.unsynced.values())


def _writes(file: File) -> list[Change]:
    return [each for each in file.changes[-_MOST_WRITES:] if each.call.kind == "write"]


def _units(change: Change, unit: int) -> range:
    return range(change.start // unit, -(-change.end // unit))


def _lost_units(file: File, change: Change, units: range, unit: int) -> LostSectors:
    return LostSectors(file.number, change.number, units.start * unit, units.stop * unit)


def _sectors_of(file: File, changes: list[Change]) -> LostSectors:
    """Returns the loss of all pages that some changes have written, which leaves the file its size."""
    end = max(each.end for each in changes)
    start = min(each.start for each in changes)
    return LostSectors(file.number, changes[0].number, start // PAGE * PAGE, end + -end % PAGE)


def _torn(disk: Disk, tear: Tear, unit: int, *, appends: bool) -> State:
    """Tears many writes at once, since shrinking then finds the one that matters."""
    losses = []
    for file in disk.unsynced.values():
        for change in _writes(file):
            units = _units(change, unit)
            if len(units) > 1 and tear(units) and (appends or change.end <= change.call.size):
                losses.append(_lost_units(file, change, tear(units), unit))
    return tuple(losses)


def _last_write(disk: Disk) -> tuple[File, Change] | None:
    last = [(file, file.changes[-1]) for file in disk.unsynced.values() if file.changes[-1].number == disk.point]
    return next((each for each in last if each[1].call.kind == "write"), None)


def _short(disk: Disk, unit: int) -> Iterator[State]:
    """Yields the states in which the file ends inside of the last write."""
    if last := _last_write(disk):
        file, change = last
        boundaries = _units(change, unit)[1:]
        for number in (*boundaries[:1], *boundaries[-1:]):
            yield (LostGrowth(file.number, number * unit),)


def _overtaken(disk: Disk) -> Iterator[State]:
    """Yields the states in which a later call has arrived and an earlier write has not."""
    files = sorted(disk.unsynced.values(), key=lambda file: file.changes[-1].number)
    for file in files[-_MOST_SINGLES - 1 :]:
        yield (LostTail(file.number, 0),)
    if not (last := _last_write(disk)):
        return
    file, newest = last
    earlier = [each for each in _writes(file) if each.number < newest.number]
    losses = [_beside(file, each, newest) for each in earlier]
    yield tuple(loss for some in losses for loss in some)
    yield from losses[-_MOST_SINGLES:]


def _beside(file: File, change: Change, newest: Change) -> State:
    """Returns the loss of a write's pages, except those that it shares with the newest."""
    own, shared = change.pages, newest.pages
    parts = range(own.start, min(own.stop, shared.start)), range(max(own.start, shared.stop), own.stop)
    return tuple(_lost_units(file, change, pages, PAGE) for pages in parts if pages)


def random_state(disk: Disk, rng: Random) -> State:
    """Returns any state that the model allows, as far as the last writes of each file go."""
    losses: list[Loss] = []
    for name, volume in disk.volumes.items():
        if volume.names and rng.random() < 0.5:
            losses.append(LostNames(name, rng.choice(volume.names).number))
    for file in disk.unsynced.values():
        losses += _random_losses(file, rng)
    return tuple(losses)


def _random_losses(file: File, rng: Random) -> Iterator[Loss]:
    unit = SECTOR if rng.random() < 0.25 else PAGE
    if rng.random() < 0.3:
        yield LostTail(file.number, rng.choice(file.changes).number)
    if rng.random() < 0.3:
        size = rng.choice(file.changes).size_after
        yield LostGrowth(file.number, rng.choice((size, file.size, rng.randint(0, size) // unit * unit)))
    share = rng.choice((0.0, 0.1, 0.5, 0.5))
    for change in _writes(file):
        units = _units(change, unit)
        step = -(-len(units) // 16)  # a long write is lost in a few parts, or its state would be long too
        for at in range(0, len(units), step):
            if rng.random() < share:
                yield _lost_units(file, change, units[at : at + step], unit)
