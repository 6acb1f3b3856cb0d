"""Puts numbers and lists into sentences, and rows into tables."""

from collections.abc import Iterable, Sequence

_MOST_NAMED = 3


def plural(noun: str, number: float, many: str = "") -> str:
    """Returns the noun in the form that the number needs. `many` is for a plural that is not made with "s"."""
    return noun if number == 1 else many or f"{noun}s"


def counted(number: int, noun: str, many: str = "") -> str:
    """Returns "1 pod" or "3 pods"."""
    return f"{number} {plural(noun, number, many)}"


def in_series(words: Iterable[str], conjunction: str = "and") -> str:
    """Returns "a, b and c", however many words there are."""
    *first, last = list(words) or [""]
    return f"{', '.join(first)} {conjunction} {last}" if first else last


def first_few(names: Sequence[str], most: int = _MOST_NAMED, separator: str = ", ") -> str:
    """Returns "a, b, c", or "a, b, c and 4 more"."""
    more = f" and {len(names) - most} more" if len(names) > most else ""
    return separator.join(names[:most]) + more


def listed(names: Sequence[str], noun: str = "") -> str:
    """Returns "a, b and c", or "a, b, c and 4 more" with the noun after it. It never says "1 more"."""
    if len(names) > _MOST_NAMED + 1:
        return f"{first_few(names)} {noun}".rstrip()
    return in_series(names)


def and_more(total: int) -> str:
    """Returns " (and 2 more)", to follow the first of three. Nothing follows the only one."""
    return f" (and {total - 1} more)" if total > 1 else ""


def capitalized(text: str) -> str:
    """Unlike `str.capitalize`, this keeps the capitals of a name such as DaemonSet."""
    return text[:1].upper() + text[1:]


def widths_of(rows: Sequence[Sequence[str]], least: Sequence[int] = ()) -> list[int]:
    """Returns the width of each column. `least` has the least widths of the first columns."""
    columns = max(map(len, rows), default=0)
    floor = [*least, *[0] * columns]
    return [max(floor[column], *(len(row[column]) for row in rows)) for column in range(columns)]


def aligned(rows: Sequence[Sequence[str]], gap: str = "   ", least: Sequence[int] = ()) -> list[str]:
    """Returns the lines of a table whose columns are aligned on the left."""
    widths = widths_of(rows, least)
    return [gap.join(map(str.ljust, row, widths, strict=True)).rstrip() for row in rows]


def markdown_table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> list[str]:
    """Returns the lines of a table. The caller has escaped the cells."""
    return [f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *rows)]
