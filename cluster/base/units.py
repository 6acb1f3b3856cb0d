"""Durations, shares, sizes and rates as people write them, in files and on the command line, and back.

250ms  10s  1m30s  1.5 s  2min  5 (seconds)        30%  0.3        64KB  1MiB  1Mbit (an eighth of a megabyte)  512
"""

import re
from itertools import pairwise

from cluster.base.errors import UsageError

SECONDS = {"us": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "min": 60.0, "h": 3600.0}
_NUMBER = r"\d+(?:\.\d+)?"
_PLAIN = re.compile(rf"[+]?{_NUMBER}", re.ASCII)
_PART = re.compile(rf"\s*({_NUMBER})\s*(us|ms|s|min|m|h)", re.ASCII)
_PARTS = re.compile(rf"(?:{_PART.pattern})+", re.ASCII)
_BYTES = {"": 1, "B": 1, "KB": 1000, "MB": 1000**2, "GB": 1000**3, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30}
_BYTES |= {"Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30}  # as Kubernetes writes them
_BITS = {"bit": 1, "kbit": 1000, "mbit": 1000**2, "gbit": 1000**3}
_SIZE = re.compile(rf"({_NUMBER})\s*([A-Za-z]*?)(?:/s|ps)?", re.ASCII)
DURATION_PATTERN = r"^[+-]?(\d+(\.\d+)?|(\s*\d+(\.\d+)?\s*(us|ms|s|min|m|h))+)$"
BYTES_PATTERN = r"^\d+(\.\d+)?\s*([A-Za-z]*)(/s|ps)?$"
SHARE_PATTERN = r"^\d+(\.\d+)?%?$"
MAX_SECONDS = 1e9
"""Seconds; more than that is a typing error, and no clock of ours counts so far."""


def is_bare_number(text: str) -> bool:
    return _PLAIN.fullmatch(text) is not None


def parse_duration(value: str | float, *, signed: bool = False, place: str = "") -> float:
    """Seconds, from a text or a number. UsageError, with `place`, for anything else; a sign only if `signed`."""
    if type(value) in (int, float):
        return float(value)
    remedy = "such as 250ms, 10s, 1m30s" + (" or -2s" if signed else "")
    text = value.strip() if isinstance(value, str) else ""
    bare = text[1:] if text[:1] in ("+", "-") else text
    if _PLAIN.fullmatch(bare):
        seconds = float(bare)
    elif _PARTS.fullmatch(bare):
        if _is_list(bare):
            raise UsageError(f"{value!r} is not a duration: it is a list of them", place=place, remedy=remedy)
        seconds = sum(float(number) * SECONDS[unit] for number, unit in _PART.findall(bare))
    else:
        raise UsageError(f"{value!r} is not a duration", place=place, remedy=remedy)
    negative = text.startswith("-") and seconds > 0
    if negative and not signed:
        raise UsageError(f"{value!r} is not a duration: it is negative", place=place, remedy=remedy)
    if seconds > MAX_SECONDS:
        raise UsageError(f"{value!r} is longer than anything here lasts", place=place, remedy=remedy)
    return -seconds if negative else seconds


def _is_list(text: str) -> bool:
    """Returns whether a space in these parts of a duration is followed by a unit that is no smaller, as in "1s 4s"."""
    for before, after in pairwise(_PART.finditer(text)):
        if after[0][0].isspace() and SECONDS[after[2]] >= SECONDS[before[2]]:
            return True
    return False


def parse_share(value: str | float, *, place: str = "") -> float:
    """0 to 1 of "0.3", "30%" or 0.3. UsageError, with `place`, for anything else."""
    share = -1.0
    if type(value) in (int, float):
        share = float(value)
    elif isinstance(value, str):
        number, percent, rest = value.strip().partition("%")
        if _PLAIN.fullmatch(number) and not rest:
            share = float(number) / (100 if percent else 1)
    if not 0 <= share <= 1:
        raise UsageError(f"{value!r} is not a share from 0 to 1", place=place, remedy="such as 0.3 or 30%")
    return share


def parse_size(text: str) -> float:
    """Bytes (of a rate: a second) of "64KB", "1Mbit", "1MiB/s", "512"."""
    match = _SIZE.fullmatch(text)
    unit = match[2] if match else "?"
    byte = next((n for name, n in _BYTES.items() if name == unit or name.lower() == unit.lower() and unit != "b"), None)
    if match and byte is not None:
        return float(match[1]) * byte
    if match and unit.lower() in _BITS:
        return float(match[1]) * _BITS[unit.lower()] / 8
    raise UsageError(f"{text!r} is not a size or a rate", remedy="such as 512, 64KB, 1MiB or 1Mbit")


def format_duration(seconds: float) -> str:
    """The shortest text that `parse_duration` reads as exactly this number: "250ms", "90s", "2h"."""
    for unit in ("h", "m", "s", "ms", "us"):
        if unit in ("h", "m") and seconds < 2 * SECONDS[unit] and seconds > -2 * SECONDS[unit]:
            continue
        count = round(seconds / SECONDS[unit])
        if count and count * SECONDS[unit] == seconds and parse_duration(f"{count}{unit}", signed=True) == seconds:
            return min(f"{count}{unit}", f"{format_number(seconds)}s", key=len) if unit == "us" else f"{count}{unit}"
    return format_number(seconds) + ("s" if seconds else "")


def format_share(value: float) -> str:
    """ "30%" where that is exact, else "0.333"."""
    percent = f"{round(value * 100)}%"
    return percent if parse_share(percent) == value else format_number(value)


def format_size(value: float) -> str:
    for unit in ("GB", "MB", "KB"):
        if value and value % _BYTES[unit] == 0:
            return f"{int(value // _BYTES[unit])}{unit}"
    return format_number(value)


def format_number(value: float) -> str:
    """A number without an exponent that reads back as itself."""
    if value == int(value) and abs(value) < 1e15:
        return str(int(value))
    text = repr(value)
    if "e" not in text:
        return text
    return f"{value:.{max(0, int(text.partition('e-')[2] or 0) + 17)}f}".rstrip("0")
