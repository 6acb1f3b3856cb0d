"""Finds the fewest and smallest losses that still do a state's harm."""

from collections.abc import Awaitable, Callable, Iterator
from dataclasses import replace

from capstan.crash_states.disk import Change, Disk
from capstan.crash_states.state import (
    Loss,
    LostGrowth,
    LostNames,
    LostSectors,
    LostTail,
    State,
    damages_of,
)
from cluster.proc.volumes.undo_log import PAGE


async def shrink(disk: Disk, state: State, does_harm: Callable[[State], Awaitable[bool]]) -> State:
    """Returns a state of which no smaller one does harm."""
    damages = damages_of(disk, state)
    while True:
        for candidate in smaller_states(disk, state):
            left = damages_of(disk, candidate)
            if left == damages or await does_harm(candidate):
                state, damages = candidate, left
                break
        else:
            return state


def smaller_states(disk: Disk, state: State) -> Iterator[State]:
    """Yields the boldest first: the state without all, a half, or one of its losses, and then with one narrowed."""
    size = len(state)
    while size:
        yield from ((*state[:at], *state[at + size :]) for at in range(0, len(state), size))
        size //= 2
    for at, loss in enumerate(state):
        yield from ((*state[:at], narrow, *state[at + 1 :]) for narrow in _narrower(disk, loss))


def _narrower(disk: Disk, loss: Loss) -> Iterator[Loss]:
    if isinstance(loss, LostNames):
        yield from (replace(loss, call=call) for call in _later(disk.volumes[loss.volume].names, loss.call))
        return
    changes = disk.unsynced[loss.file].changes
    if isinstance(loss, LostGrowth):
        sizes = sorted({each.size_after for each in changes if each.size_after > loss.size})
        yield from (replace(loss, size=size) for size in _far_and_near(sizes[:-1]))
        return
    if isinstance(loss, LostTail):
        yield from (replace(loss, call=call) for call in _later(changes, loss.call))
        return
    yield from _fewer_pages(loss)
    inside = [each for each in changes if each.start < loss.end and loss.start < each.end]
    yield from (replace(loss, call=call) for call in _later(inside, loss.call))


def _fewer_pages(loss: LostSectors) -> Iterator[LostSectors]:
    middle = (loss.start + loss.end) // 2 // PAGE * PAGE
    if loss.start < middle < loss.end:
        yield replace(loss, end=middle)
        yield replace(loss, start=middle)


def _later(changes: list[Change], call: int) -> list[int]:
    """Returns calls from which a loss could begin instead, so that it has at least one change less."""
    return _far_and_near(sorted({each.number for each in changes if each.number >= call})[1:])


def _far_and_near(values: list[int]) -> list[int]:
    """Returns the last, the middle, the quarter and so on, down to the first."""
    places, count = [], len(values)
    while count:
        places.append(count - 1)
        count //= 2
    return [values[at] for at in places]
