"""The sweep of lab 6: the watch is held at each event and each response is held, also across a new list."""

from collections.abc import Iterator
from itertools import permutations

from capstan.course.labs.search.fresh_rows import listed_rows
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.cache import Watcher

_LIFE = ("creation", "update", "deletion", "second creation", "second deletion")
"""The changes of the pod a. They follow the creation of the pod b, which is in the first list."""
_LISTED, _LAST = 1, 1 + len(_LIFE)

_Order = tuple[tuple[str, int], ...]
"""What arrives, each with its revision: an "event", a "response" or a "list"."""


def _events(after: int, last: int) -> _Order:
    return tuple(("event", revision) for revision in range(after + 1, last + 1))


def _orders() -> Iterator[_Order]:
    """Yields the orders in which one response overtakes the watch, and another comes before or after what follows."""
    for early, late in permutations(range(_LISTED + 1, _LAST + 1), 2):
        held: _Order = (("response", late),)
        for position in range(_LISTED, early):
            start = (*_events(_LISTED, position), ("response", early))
            resumptions = [("event", position + 1), *(("list", at) for at in range(position, _LAST + 1))]
            for resumption in resumptions:
                rest = _events(resumption[1], _LAST)
                yield (*start, *held, resumption, *rest)
                yield (*start, resumption, *held, *rest)
                if rest:
                    yield (*start, resumption, *rest, *held)


def _play(sim: Simulation, order: _Order) -> None:
    watcher = Watcher(sim)
    watcher.pods.put("b")
    for change in _LIFE:
        (watcher.pods.delete if change.endswith("deletion") else watcher.pods.put)("a")
    watcher.relist(_LISTED)
    for what, revision in order:
        if what == "list":
            watcher.relist(revision)
            continue
        sim.scene(f"the {what} for the {_LIFE[revision - _LISTED - 1]} of the pod a arrives, with revision {revision}")
        if what == "event":
            watcher.watch()
        else:
            watcher.respond(revision)


_TOPIC = "each event and each response of a pod's life is held back, also across a new list"
ROWS = list(listed_rows("news", _TOPIC, _play, list(_orders())))
