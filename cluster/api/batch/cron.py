"""Schedules of CronJobs, parsed into sets of minutes, hours, days and months, and the times when they are due.

Accepts what Kubernetes does (robfig/cron), with the same messages:

    minute 0-59 · hour 0-23 · day of month 1-31 · month 1-12 or jan-dec · day of week 0-6 or sun-sat
    *  ?  a  a-b  a-b/step  */step, and lists of these with commas; @every DURATION
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, tzinfo
from decimal import Decimal
from functools import cache, lru_cache

WORDS: Mapping[str, str] = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
_MONTHS = {name: i + 1 for i, name in enumerate("jan feb mar apr may jun jul aug sep oct nov dec".split())}
_DAYS = {name: i for i, name in enumerate("sun mon tue wed thu fri sat".split())}
_BOUNDS: tuple[tuple[int, int, Mapping[str, int]], ...] = ((0, 59, {}), (0, 23, {}), (1, 31, {}), (1, 12, _MONTHS),
                                                           (0, 6, _DAYS))  # fmt: skip
_DURATION_PART = re.compile(r"([0-9]*(?:\.[0-9]*)?)([^0-9.]*)")
_MINUTE, _YEARS = 60, 5 * 366 * 86400
_SECOND = 10**9
_UNITS = {"h": 3600 * _SECOND, "m": 60 * _SECOND, "s": _SECOND, "ms": 10**6, "ns": 1}
_UNITS |= dict.fromkeys(("us", "\N{MICRO SIGN}s", "\N{GREEK SMALL LETTER MU}s"), 1000)
"""Each unit of a duration maps to its length in nanoseconds."""
_INT64 = 2**63


@dataclass(frozen=True, slots=True)
class Schedule:
    """When a Job is due. A day must match `days` and `weekdays` if one of them was "*", else it must match either."""

    minutes: frozenset[int] = frozenset()
    hours: frozenset[int] = frozenset()
    days: frozenset[int] = frozenset()
    months: frozenset[int] = frozenset()
    weekdays: frozenset[int] = frozenset()
    any_day: tuple[bool, bool] = (False, False)
    """Whether the day of the month and the day of the week were "*"."""
    every: float = 0.0
    """For @every: the seconds between two times. The sets are empty then."""

    def matches_day(self, time: datetime) -> bool:
        if time.month not in self.months:
            return False
        found = (time.day in self.days, time.isoweekday() % 7 in self.weekdays)
        return all(found) if any(self.any_day) else any(found)


def next_time(schedule: Schedule, after: float, zone: tzinfo) -> float | None:
    """The first time after `after` when a Job is due, in seconds since 1970; None if the next five years have none, as
    with the 31st of February.

    An hour that the clocks of `zone` leave out has no times, and one that they repeat has them twice."""
    if schedule.every:
        return int(after) + schedule.every
    found = (int(after) // _MINUTE + 1) * _MINUTE
    end = after + _YEARS
    while found < end:
        time = datetime.fromtimestamp(found, zone)
        if not schedule.matches_day(time):
            found = _next_day(found, time, zone)
        elif time.hour not in schedule.hours:
            found += (60 - time.minute) * _MINUTE
        elif time.minute not in schedule.minutes:
            found += _MINUTE
        else:
            return float(found)
    return None


def latest_time(schedule: Schedule, since: float, now: float, zone: tzinfo) -> float | None:
    """The last time after `since`, and not after `now`, when a Job was due."""
    if schedule.every:
        count = (now - int(since)) // schedule.every
        return int(since) + count * schedule.every if count >= 1 else None
    for span in (3600, 86400, 31 * 86400, _YEARS):
        due, found = next_time(schedule, max(since, now - span), zone), None
        while due is not None and due <= now:
            found, due = due, next_time(schedule, due, zone)
        if found is not None or now - span <= since:
            return found
    return None


def _next_day(moment: int, time: datetime, zone: tzinfo) -> int:
    """The first minute of the day after `time`, also if the clocks change between."""
    day = time.date() + timedelta(days=1)
    found = moment + (24 * 60 - time.hour * 60 - time.minute) * _MINUTE
    there = datetime.fromtimestamp(found, zone)
    if there.date() < day:  # the day has more than 24 hours
        return found
    back = found - (there.hour * 60 + there.minute) * _MINUTE
    return back if datetime.fromtimestamp(back, zone).date() == day else found


@lru_cache(maxsize=1024)
def parse(text: str) -> Schedule:
    """ValueError with the reason if the text is malformed."""
    if not text.strip():
        raise ValueError("empty spec string")
    if text.startswith("@"):
        if text.startswith("@every "):
            return Schedule(every=_duration(text))
        if text not in WORDS:
            raise ValueError(f"unrecognized descriptor: {text}")
        text = WORDS[text]
    fields = text.split()
    if len(fields) != 5:
        raise ValueError(f"expected exactly 5 fields, found {len(fields)}: [{' '.join(fields)}]")
    minutes, hours, days, months, weekdays = (
        _field(field, *bounds) for field, bounds in zip(fields, _BOUNDS, strict=True)
    )
    return Schedule(minutes, hours, days, months, weekdays, (_starred(fields[2]), _starred(fields[4])))


def _starred(field: str) -> bool:
    """Whether a part is "*" or "?", which "*/1" is too."""
    return any(
        part[0] in "*?" and part.partition("/")[2].lstrip("+0") in ("", "1") for part in field.split(",") if part
    )


def _duration(text: str) -> float:
    """Returns the whole seconds of "@every DURATION", where the duration is written as in Go. Less counts as 1."""
    given = text.removeprefix("@every ")
    unsigned, total = given[given.startswith(("+", "-")) :], 0

    def wrong(why: str) -> ValueError:
        return ValueError(f'failed to parse duration {text}: time: {why} "{given}"')

    for number, unit in _DURATION_PART.findall(unsigned)[:-1] if unsigned != "0" else ():
        if not number.strip("."):
            raise wrong("invalid duration")
        if unit not in _UNITS:
            raise wrong(f'unknown unit "{unit}" in duration' if unit else "missing unit in duration")
        total += int(min(Decimal(number), Decimal(_INT64)) * _UNITS[unit])
    if not unsigned or total >= _INT64:
        raise wrong("invalid duration")
    return 1.0 if given[0] == "-" else float(max(1, total // _SECOND))


def _field(field: str, least: int, most: int, names: Mapping[str, int]) -> frozenset[int]:
    found: frozenset[int] = frozenset()
    for part in field.split(","):
        if part:
            found |= _range(part, least, most, names)
    return found


def _range(text: str, least: int, most: int, names: Mapping[str, int]) -> frozenset[int]:
    span, *steps = text.split("/")
    ends = span.split("-")
    if len(ends) > 2 and ends[0] not in ("*", "?"):
        raise ValueError(f"too many hyphens: {text}")
    if len(steps) > 1:
        raise ValueError(f"too many slashes: {text}")
    if ends[0] in ("*", "?"):
        low, high = least, most
    else:
        low = _number(ends[0], names)
        high = _number(ends[1], names) if len(ends) == 2 else most if steps else low
    step = _number(steps[0], {}) if steps else 1
    if low < least:
        raise ValueError(f"beginning of range ({low}) below minimum ({least}): {text}")
    if high > most:
        raise ValueError(f"end of range ({high}) above maximum ({most}): {text}")
    if low > high:
        raise ValueError(f"beginning of range ({low}) beyond end of range ({high}): {text}")
    if step == 0:
        raise ValueError(f"step of range should be a positive number: {text}")
    return frozenset(range(low, high + 1, step))


def _number(text: str, names: Mapping[str, int]) -> int:
    if text.lower() in names:
        return names[text.lower()]
    failed = f'failed to parse int from {text}: strconv.Atoi: parsing "{text}"'
    if not re.fullmatch(r"[-+]?[0-9]+", text):
        raise ValueError(f"{failed}: invalid syntax")
    if not -_INT64 <= (number := Decimal(text)) < _INT64:
        raise ValueError(f"{failed}: value out of range")
    if number < 0:
        raise ValueError(f"negative number ({number}) not allowed: {text}")
    return int(number)


@cache
def find_zone(name: str) -> tzinfo | None:
    """The time zone of that name, by the zone database of this machine; None if it has none. "" is UTC."""
    if name in ("", "UTC"):
        return UTC
    import zoneinfo  # slow to import, and rarely needed

    try:
        return zoneinfo.ZoneInfo(name)
    except zoneinfo.ZoneInfoNotFoundError, ValueError, OSError:
        return None
