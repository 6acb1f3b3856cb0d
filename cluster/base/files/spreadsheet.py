"""Writes rows as CSV in which a spreadsheet takes no text for a formula."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

Value = str | int | float | bool | None
Row = dict[str, Value]
_FORMULA = ("=", "+", "-", "@", "\uff1d", "\uff0b", "\uff0d", "\uff20")
"""The signs that begin a formula, also in the full width that spreadsheets accept in East Asia."""


def cell(text: str) -> str:
    """Returns the text, behind an apostrophe if a spreadsheet would take it for a formula."""
    return f"'{text}" if text.lstrip().startswith(_FORMULA) else text


def csv_lines(columns: Sequence[str], rows: Iterable[Mapping[str, Value]]) -> Iterator[str]:
    """Yields the header and each row, as RFC 4180 has them. Every text is quoted, and None is an empty field."""
    yield _line(columns)
    for row in rows:
        yield _line(row[name] for name in columns)


def _line(values: Iterable[Value]) -> str:
    return ",".join(map(_field, values)) + "\r\n"


def _field(value: Value) -> str:
    if value is None:
        return ""
    if not isinstance(value, str):
        return str(value)
    # Readers of CSV end a text at NUL, and half of a character cannot be encoded.
    text = cell(value).replace("\0", "\\x00").encode("utf-8", "backslashreplace").decode()
    return '"' + text.replace('"', '""') + '"'
