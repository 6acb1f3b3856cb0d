"""Applies `up --timer` to the timers that a cluster keeps, and guards those in its `cluster.json`."""

import json
import math
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from capstan.connection.cluster_folder import SPEC, SPEC_COPY
from capstan.lifecycle.options.replacements import NONE
from cluster.base.errors import UsageError
from cluster.config import timers
from cluster.config.spec import PROFILES, ClusterSpec, Timing
from cluster.config.timer_parts import check_parts
from cluster.config.timer_support import check_timers
from cluster.config.timers import TIMERS, Timers

OPTION, DEFAULT = "--timer", "default"
HELP = (
    "Set a timer, such as node-monitor-grace-period=5s; may be repeated. NAME=default gives one timer the profile's "
    "value again, and `none` all (docs/reference/timing.md)."
)
_NAMES = {timer.field: name for name, timer in TIMERS.items()}
_FIELDS = list(asdict(Timing()))
_ADDED_LATER = _FIELDS[_FIELDS.index("force_detach") :]
"""A folder of the first release lacks these. It gets the defaults of `Timing` when another release writes it anew."""


@contextmanager
def _placed(place: str) -> Iterator[None]:
    try:
        yield
    except UsageError as error:
        raise UsageError(error.args[0], place=place, remedy=error.remedy) from None


def _pairs(words: Sequence[str]) -> Iterator[tuple[str, str]]:
    for word in words:
        name, equals, value = word.partition("=")
        if not equals and word != NONE:
            raise UsageError(f"{word} has no value", remedy=_example(name))
        if equals:
            yield name, value


def _example(word: str) -> str:
    names = timers.names_of(word)
    return f"{names[0]}=5s" if TIMERS[names[0]].unit == "seconds" else f"{word}=50"


def changed(kept: Timers, words: Sequence[str]) -> dict[str, float]:
    """Returns the timers of a cluster that has `kept` so far, after these values of the option. Raises UsageError."""
    with _placed(SPEC):
        found = {} if NONE in words else timers.read(kept.items())
    with _placed(OPTION):
        pairs = list(_pairs(words))
        reset = {name for word, value in pairs if value == DEFAULT for name in timers.names_of(word)}
        given = timers.read(pair for pair in pairs if pair[1] != DEFAULT)
    return {name: seconds for name, seconds in found.items() if name not in reset} | given


def check(spec: ClusterSpec, kept: Collection[str] = ()) -> None:
    """Raises UsageError if the cluster cannot have its timers. Those that it has `kept` may wait for their part."""
    with _placed(OPTION):
        check_parts(spec, (name for name in spec.timers if name not in kept))
        check_timers(
            spec.timers,
            spec.timing,
            spec.profile,
            engine=spec.engine,
            options=spec.store_options,
            replaced=spec.replace,
            is_store_outside=spec.etcd is not None,
            without=spec.without,
        )


def of_stored(where: Path, old: ClusterSpec, profile: str, words: Sequence[str], *, is_given: bool) -> dict[str, Any]:
    """Returns the flags `timers`, `kept_timers` and `timing` for a stored cluster.

    `is_given` says that `up` names the profile. Raises UsageError for a wrong word, and if an edit of the cluster's
    file would be lost."""
    now = changed(old.timers, words)
    if profile not in PROFILES:
        return {"timers": now}  # making the spec reports it
    # Earlier releases had other times under the name kubernetes, and their clusters keep them.
    base = _kept_timing(old, words) if profile == "kubernetes" and not is_given else PROFILES[profile]
    _refuse_lost_edit(where, old, timers.applied(base, now), words)
    named = _named(words)
    return {"timers": now, "kept_timers": [name for name in now if TIMERS[name].field not in named], "timing": base}


def _kept_timing(old: ClusterSpec, words: Sequence[str]) -> Timing:
    """Returns the times of a stored cluster, with the profile's in place of what its timers or these words decide."""
    usual = PROFILES[old.profile]
    if NONE in words:
        return usual
    decided = _differences(asdict(timers.applied(usual, changed(old.timers, ()))), asdict(usual)) + _named(words)
    return replace(old.timing, **{field: getattr(usual, field) for field in decided})


def _refuse_lost_edit(where: Path, old: ClusterSpec, new: Timing, words: Sequence[str]) -> None:
    """Raises UsageError if the file has an edited time that the `new` timing lacks, and that the words do not name."""
    if NONE in words:
        return
    stored = _stored_timing(where / SPEC)
    for field in _differences(stored, asdict(new)):
        if field in _named(words) or not _is_edited(field, stored[field], old, where):
            continue
        text = f"timing.{field} was edited to {json.dumps(stored[field])}, and `up` would undo that"
        remedy = f"it follows from other timers; `{OPTION} {NONE}` drops the edit and all timers that you have set"
        if name := _NAMES.get(field):
            [(word, value)] = timers.as_written({name: stored[field]}, "{:g}s".format).items()
            remedy = f"keep it with `{OPTION} {word}={value}`, or drop it with `{OPTION} {name}={DEFAULT}`"
        raise UsageError(text, place=str(where / SPEC), remedy=remedy)


def _is_edited(field: str, value: float, old: ClusterSpec, where: Path) -> bool:
    """Returns whether no release would have stored this value for the cluster."""
    if _stored_timing(where / SPEC_COPY).get(field, value) != value:
        return True
    if old.profile == "kubernetes" and _NAMES.get(field) not in old.timers:
        return False  # earlier releases and the gym have stored other times under that name
    plain = timers.timing_for(old.profile, changed(old.timers, ()))
    possible = [plain, plain.for_workers(0), plain.federated(1)] + ([Timing()] if field in _ADDED_LATER else [])
    return not any(math.isclose(getattr(timing, field), value) for timing in possible)


def _named(words: Sequence[str]) -> list[str]:
    """Returns the fields of `Timing` that the words set or reset."""
    return [TIMERS[name].field for word, _ in _pairs(words) for name in timers.names_of(word)]


def _differences(some: dict[str, Any], others: dict[str, Any]) -> list[str]:
    """A file of an earlier release may have a field that is gone."""
    return [field for field, value in some.items() if others.get(field, value) != value]


def _stored_timing(file: Path) -> dict[str, Any]:
    """Returns only the times that the file has. A copy may be missing or damaged."""
    try:
        return dict(json.loads(file.read_bytes())["timing"])
    except OSError, ValueError, LookupError, TypeError:
        return {}
