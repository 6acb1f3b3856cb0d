"""Quantities: cpu, memory and counts as Kubernetes writes them ("100m", "1Gi", "1e3"), as exact numbers."""

import re
from collections.abc import Mapping
from fractions import Fraction
from functools import lru_cache

_DECIMAL = {"n": -9, "u": -6, "m": -3, "": 0, "k": 3, "M": 6, "G": 9, "T": 12, "P": 15, "E": 18}
_BINARY = {"Ki": 10, "Mi": 20, "Gi": 30, "Ti": 40, "Pi": 50, "Ei": 60}
_DECIMAL_SUFFIX = {exponent: suffix for suffix, exponent in _DECIMAL.items()}
_SYNTAX = re.compile(r"([+-]?)(\d+(?:\.\d*)?|\.\d+)(?:([numkMGTPE]|[KMGTPE]i)|[eE]([+-]?\d{1,3}))?", re.ASCII)
_NO_DIGITS = re.compile(r"[+-]?\.?([numkMGTPE]|[KMGTPE]i|[eE][+-]?\d{1,3})?", re.ASCII)
_NANO = 10**9
_LARGEST = 2**63 - 1
MESSAGE = "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"

Quantity = str | int | float


@lru_cache(maxsize=8192, typed=True)
def parse(value: Quantity) -> Fraction:
    """The exact value; ValueError if it is malformed.

    Fractions of 1n are rounded away from zero, larger values than 2**63-1 become that (Kubernetes: ParseQuantity).
    """
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        raise ValueError(MESSAGE)
    match = _SYNTAX.fullmatch(value if isinstance(value, str) else repr(value))
    if match is None:
        raise ValueError(MESSAGE)
    sign, digits, suffix, exponent = match.groups()
    number = Fraction(digits)
    if exponent:
        number *= Fraction(10) ** int(exponent)
    elif suffix in _BINARY:
        number *= 2 ** _BINARY[suffix]
    elif suffix:
        number *= Fraction(10) ** _DECIMAL[suffix]
    nanos = -((-number * _NANO) // 1)
    number = min(Fraction(nanos, _NANO), Fraction(_LARGEST))
    return -number if sign == "-" else number


@lru_cache(maxsize=8192, typed=True)
def cpu_millis(value: Quantity) -> int:
    """Thousandths of a core, rounded up."""
    number = parse(value) * 1000
    return -(-number.numerator // number.denominator)


@lru_cache(maxsize=8192, typed=True)
def bytes_of(value: Quantity) -> int:
    """Whole units (bytes, counts), rounded up."""
    number = parse(value)
    return -(-number.numerator // number.denominator)


def whole_bytes(value: str) -> int:
    """Like `bytes_of`, but raises ValueError for what is written in fractions of a byte, such as 512m or 0.1."""
    if value.endswith(("m", "u", "n")) or (value[-1:].isdigit() and parse(value).denominator != 1):
        raise ValueError("a byte has no fractions")
    return bytes_of(value)


def resources(quantities: Mapping[str, Quantity] | None) -> dict[str, int]:
    """A resource list as numbers: cpu in thousandths of a core, everything else in whole units."""
    if not quantities:
        return {}
    return {name: cpu_millis(q) if name == "cpu" else bytes_of(q) for name, q in quantities.items()}


def format_cpu(millis: int) -> str:
    """Thousandths of a core in canonical form: 100 is "100m", 2000 is "2"."""
    return _decimal(Fraction(millis, 1000))


def format_bytes(number: int) -> str:
    """Bytes in canonical binary form: 209715200 is "200Mi", 1000 is "1000" and not "1k"."""
    return _binary(number)


def format_resource(name: str, number: int) -> str:
    """The inverse of `resources` for one entry."""
    if name == "cpu":
        return format_cpu(number)
    return (
        format_bytes(number) if "memory" in name or "storage" in name or name.startswith("hugepages-") else str(number)
    )


@lru_cache(maxsize=8192, typed=True)
def canonical(value: Quantity) -> str:
    """The quantity in canonical form, with decimal or binary suffixes as it has them (Kubernetes: Quantity.String).

    It has no fraction and the largest suffix possible: "1.5" is "1500m", "1.5Gi" is "1536Mi", "1000m" is "1".
    """
    number = parse(value)
    match = _SYNTAX.fullmatch(value if isinstance(value, str) else repr(value))
    assert match is not None  # parse has accepted it
    if match[3] in _BINARY and abs(number) >= 1024 and number.denominator == 1:
        return _binary(int(number))
    if match[4] is not None:
        return _decimal(number, exponential=True)
    return _decimal(number)


@lru_cache(maxsize=8192, typed=True)
def as_stored(value: Quantity) -> str:
    """Returns the text that Go stores. Go keeps the spelling of a value whose digits look canonical ("+1", "1.250"),
    and takes a suffix without digits for 0."""
    if type(value) is str and value and _NO_DIGITS.fullmatch(value):
        return "0"
    text = canonical(value)
    match = _SYNTAX.fullmatch(value if isinstance(value, str) else repr(value))
    assert match is not None  # `canonical` has accepted it
    whole, _, fraction = match[2].partition(".")
    digits = (whole.lstrip("0") or "0") + fraction
    if match[3] in _BINARY:
        keeps = not fraction and len(digits) <= 14 - _BINARY[match[3]] * 3 // 10 and int(digits) % 8 != 0
    else:
        scale = (int(match[4]) if match[4] else _DECIMAL[match[3] or ""]) - len(fraction)
        keeps = len(digits) <= 18 and scale >= -9 and scale % 3 == 0 and digits[0] != "0" and digits[-3:] != "000"
    return match[0] if keeps else text


@lru_cache(maxsize=8192, typed=True)
def rounded_up(value: Quantity) -> str:
    """Returns the stored form in whole thousandths, rounded away from zero, as resource lists have it."""
    text = as_stored(value)
    number = parse(text)
    if (number * 1000).denominator == 1:
        return text
    rounded = Fraction(-(-abs(number) * 1000 // 1), 1000)
    return _decimal(rounded if number > 0 else -rounded, exponential="e" in text)


def _decimal(number: Fraction, exponential: bool = False) -> str:
    if number == 0:
        return "0"
    nanos = int(number * _NANO)
    exponent = -9
    while exponent < 18 and nanos % 1000 == 0:
        nanos //= 1000
        exponent += 3
    if exponential:
        return f"{nanos}e{exponent}" if exponent else str(nanos)
    return f"{nanos}{_DECIMAL_SUFFIX[exponent]}"


def _binary(number: int) -> str:
    suffix = ""
    for larger in _BINARY:
        if number == 0 or number % 1024:
            break
        number //= 1024
        suffix = larger
    return f"{number}{suffix}"
