"""Text from bytes: UTF-8, UTF-16 or UTF-32, with or without a byte-order mark, with any line ends.

A legacy code page is refused and not guessed: the same byte is another letter in each of them.
"""

import codecs
import io
import re
import unicodedata
from collections.abc import Iterator
from typing import IO

from cluster._base.errors import UsageError

BLOCK = 1 << 16
"""Bytes that are read at a time."""
_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # before UTF-16, whose mark it begins with
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_ZEROS = {"x000": "utf-32-le", "000x": "utf-32-be", "x0x0": "utf-16-le", "0x0x": "utf-16-be"}
"""Without a mark the zero bytes of the first, ASCII, characters show the encoding (YAML 1.2, 5.2)."""
_NO_TEXT = {b"\x1f\x8b": "compressed with gzip", b"PK\x03\x04": "a zip archive or a word processor's document"}
_LOOKALIKES = {
    **dict.fromkeys("\u201c\u201d\u201e\u00ab\u00bb", '"'),
    **dict.fromkeys("\u2018\u2019\u201a", "'"),
    **dict.fromkeys("\u2013\u2014\u2212", "-"),
    **dict.fromkeys("\u00a0\u202f\u2009\u3000", "a plain space"),
    **dict.fromkeys("\u200b\ufeff", "nothing"),
}
_LOOKALIKE = re.compile(f"[{''.join(_LOOKALIKES)}]")


def decode(data: bytes, place: str, errors: str = "strict") -> str:
    """The text, with "\\n" for every line end. UsageError names the line that is not Unicode."""
    return "".join(blocks(io.BytesIO(data), place, errors))


def blocks(file: IO[bytes], place: str, errors: str = "strict") -> Iterator[str]:
    """The text of `decode` in pieces that end anywhere, for files of any size. All text before an error is given."""
    data = file.read(BLOCK)
    name = _encoding(data, place)
    decoder = codecs.getincrementaldecoder(name)(errors)
    newlines = io.IncrementalNewlineDecoder(None, translate=True)
    line, line_begins = 1, True
    while data:
        following, bad = file.read(BLOCK), None
        try:
            text = decoder.decode(data, not following)
        except UnicodeDecodeError as error:
            text, bad = error.object[: error.start].decode(name), error.object[error.start]
        text = newlines.decode(text, not following or bad is not None)
        text = text.replace("\n\ufeff", "\n")  # of files that were joined
        text = text.lstrip("\ufeff") if line_begins else text
        yield text if following else text.removesuffix("\x1a")  # `copy` of Windows ends a file with it
        line += text.count("\n")
        if bad is not None:
            raise not_unicode(f"byte 0x{bad:02x} is not {name[:6].upper()}", f"{place}:{line}")
        data, line_begins = following, text.endswith("\n")


def not_unicode(what: str, place: str) -> UsageError:
    return UsageError(f"{what}: the file has a legacy code page, or is damaged", place=place, remedy="save it as UTF-8")


def _encoding(head: bytes, place: str) -> str:
    for magic, what in _NO_TEXT.items():
        if head.startswith(magic):
            raise UsageError(f"not text: it is {what}", place=place, remedy="unpack it, or save it as plain text")
    marked = next((name for mark, name in _MARKS if head.startswith(mark)), "")
    return marked or _ZEROS.get("".join("x" if byte else "0" for byte in head[:4]), "utf-8")


def lookalike(text: str) -> str:
    """The remedy for the first character that a word processor or a web page put in place of a plain one, or ""."""
    found = _LOOKALIKE.search(text)
    if found is None:
        return ""
    name = unicodedata.name(found[0]).lower()
    return (
        f"there is a {name} (U+{ord(found[0]):04X}), as word processors write: put {_LOOKALIKES[found[0]]} in its place"
    )


def wrapping(line: str) -> str:
    """The remedy for a line that was copied along with the data, or ""."""
    if line.lstrip().startswith("```"):
        return "remove the lines of ```, which are Markdown's"
    return "remove the comment: JSON has none" if line.lstrip().startswith(("//", "/*", "# ")) else ""
