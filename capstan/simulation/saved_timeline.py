"""Orders a user's actions into the entries of a timeline, and lists those that no entry repeats.

Every action is either among the entries or among those that are left out. A `heal` is no action, but the end of its
faults.

On a stopped cluster many commands share one instant, and their order matters: `kill a`, `heal h1`, `kill a` leaves the
host down. A `for` counts from the moment at which its entry really begins, which may be some milliseconds late, so it
could end after the second kill. An end that is close to another entry is therefore an entry `heal` in its place.
"""

import re
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

from capstan.execution.membership import IN_FLIGHT
from capstan.scenario.actions import ACTIONS, GRACEFUL
from capstan.simulation.actions import Action
from capstan.simulation.saved_machines import SavedMachines
from capstan.simulation.saved_objects import SavedObjects
from capstan.simulation.writes import Entry
from cluster.base.units import parse_duration
from cluster.config.spec import ClusterSpec

SHORTEST = 0.001
_CLOSE = 0.5
"""Seconds by which an entry may be late, because those before it take longer than they did."""
_OF_MASTERS = re.compile(r"\b(store|master)-\d")


@dataclass(slots=True)
class SavedTimeline:
    entries: list[Entry] = field(default_factory=list)
    left_out: list[str] = field(default_factory=list)
    latest: str = ""
    """The text of the last action that is repeated."""
    end: float = 0.0
    """The time of the last entry."""
    names_masters: bool = False


@dataclass(frozen=True, slots=True, order=True)
class _Timed:
    """An entry, with the place in the log of the action that it repeats. The end of that action comes after it."""

    time: float
    place: float
    entry: Entry = field(compare=False)


def saved_timeline(actions: Sequence[Action], spec: ClusterSpec, *, is_exact: bool = False) -> SavedTimeline:
    """One that `is_exact` keeps the fractions of a millisecond, by which its entries lie between choices."""
    saved = SavedTimeline()
    kept = _repeatable(actions, spec, saved.left_out)
    overruled = {id for action in kept for id in action.overrules}
    beginnings = [action.since for action in kept]
    timed: list[_Timed] = []
    for place, action in enumerate(kept):
        if action.partly_ended and overruled.isdisjoint(action.ids):
            saved.left_out.append(f"the end of a part of {action.text}")
        if _has_own_end(action, overruled):
            timed += _with_end(action, place, beginnings)
        else:
            timed.append(_Timed(action.since, place, dict(action.entry or {})))
        saved.latest = action.text
        saved.names_masters |= not action.writes and bool(_OF_MASTERS.search(str(action.entry)))
    for each in sorted(timed):
        saved.entries.append({**each.entry, "at": _exact(each.time) if is_exact else _duration(each.time)})
        saved.end = each.time
    saved.left_out = list(dict.fromkeys(saved.left_out))
    return saved


def _repeatable(actions: Sequence[Action], spec: ClusterSpec, left_out: list[str]) -> list[Action]:
    """Returns the actions that a timeline repeats, each with one final entry. The others are added to `left_out`."""
    machines, objects = SavedMachines(spec), SavedObjects()
    kept: list[Action] = []
    for action in actions:
        if action.entry is None and action.ends:
            continue
        entry = None
        if action.entry is not None and machines.follow(action.entry, action.names):
            entry = objects.follow(dict(action.entry))
        if entry is None:
            left_out.append(action.text)
            continue
        if any(ACTIONS[name].reshapes for name in entry if name in ACTIONS):
            entry["blocking"] = True  # the next entry may name what this one adds
        since = action.since + IN_FLIGHT if "leave" in entry else action.since  # only the command waits for that
        kept += [replace(action, since=since, entry=part) for part in entry.get("parallel", [entry])]
    return kept


def _has_own_end(action: Action, overruled: set[str]) -> bool:
    """Returns whether a fault is over, and no entry such as `restart` ends it in the timeline."""
    return action.ended is not None and not overruled.issuperset(action.ids)


def _with_end(action: Action, place: int, beginnings: Sequence[float]) -> Iterator[_Timed]:
    assert action.ended is not None
    entry, lasted = dict(action.entry or {}), action.ended - action.since
    planned = entry.pop("for", None)
    if lasted < _CLOSE:
        entry["mayMiss"] = True
    neighbours = bisect_left(beginnings, action.ended + _CLOSE) - bisect_left(beginnings, action.ended - _CLOSE)
    if not neighbours and planned is not None and lasted > parse_duration(planned) - SHORTEST:
        yield _Timed(action.since, place, {**entry, "for": planned})
    elif not neighbours and not _is_graceful(entry):
        yield _Timed(action.since, place, {**entry, "for": _duration(lasted)})
    else:
        name = f"{next(iter(entry)).lower()}-{place + 1}"
        yield _Timed(action.since, place, {**entry, "name": name})
        yield _Timed(action.ended, place + 0.5, {"heal": name, **({"mayMiss": True} if "mayMiss" in entry else {})})


def _is_graceful(entry: Entry) -> bool:
    """The `for` of such a shutdown counts from its end."""
    fields = entry.get("poweroff")
    return isinstance(fields, dict) and fields.get("way") == GRACEFUL


def _exact(seconds: float) -> str:
    """Rounds up, so that an entry stays behind the choice of its instant."""
    return f"{seconds + 1e-8:.8f}s"


def _duration(seconds: float) -> str:
    return f"{max(SHORTEST, seconds):.3f}".rstrip("0").rstrip(".") + "s"
