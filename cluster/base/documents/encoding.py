"""The one place where the bytes of a user's file become text.

The standard library tells UTF-8, UTF-16 and UTF-32 apart, with or without a byte-order mark. A legacy code page is
refused and not guessed: the same byte is another letter in each of them.
"""

import codecs
import io
import json
import re
import unicodedata
from collections.abc import Iterator
from importlib.util import decode_source
from typing import IO

from cluster.base.errors import UsageError

BLOCK = 1 << 16
"""Bytes that are read at a time."""
_ARCHIVES = {b"\x1f\x8b": "compressed with gzip", b"PK\x03\x04": "a zip archive or a word processor's document"}
_LOOKALIKES = {
    **dict.fromkeys("\u201c\u201d\u201e\u00ab\u00bb", '"'),
    **dict.fromkeys("\u2018\u2019\u201a", "'"),
    **dict.fromkeys("\u2013\u2014\u2212", "-"),
    **dict.fromkeys("\u00a0\u202f\u2009\u3000", "a plain space"),
    **dict.fromkeys("\u200b\ufeff", "nothing"),
}
_LOOKALIKE = re.compile(f"[{''.join(_LOOKALIKES)}]")


def decode(data: bytes, place: str, errors: str = "strict") -> str:
    """Returns the text, with "\\n" for every line end. Raises UsageError with the line that is not Unicode.

    With errors="replace" nothing is raised, which suits a glance at a file that may be anything."""
    return "".join(blocks(io.BytesIO(data), place, errors))


def blocks(file: IO[bytes], place: str, errors: str = "strict") -> Iterator[str]:
    """The text of `decode` in pieces that end anywhere, for files of any size. All text before an error is given."""
    data = head = file.read(BLOCK)
    name = json.detect_encoding(head)
    decoder = codecs.getincrementaldecoder(name)(errors)
    newlines = io.IncrementalNewlineDecoder(None, translate=True)
    line, line_begins = 1, True
    while data:
        following, bad = file.read(BLOCK), None
        try:
            text = decoder.decode(data, not following)
        except UnicodeDecodeError as error:
            refuse_archive(head, place)
            unread = len(error.object) - error.start
            text, bad = decoder.decode(data[:-unread]), error.object[error.start]
        text = newlines.decode(text, not following or bad is not None)
        text = text.replace("\n\ufeff", "\n")  # of files that were joined
        text = text.lstrip("\ufeff") if line_begins else text
        yield text if following else text.removesuffix("\x1a")  # `copy` of Windows ends a file with it
        line += text.count("\n")
        if bad is not None:
            raise _not_unicode(f"byte 0x{bad:02x} is not {name[:6].upper()}", f"{place}:{line}")
        data, line_begins = following, text.endswith("\n")


def decode_python(data: bytes, place: str) -> str:
    """Returns the text of a module, whose encoding is UTF-8 or what its `coding` comment says. Raises UsageError."""
    try:
        return decode_source(data).encode().decode()  # some codecs give halves of characters, which cannot be stored
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise _not_unicode(f"a byte is not {error.encoding.upper()}", f"{place}:{line}") from None
    except SyntaxError, UnicodeError, LookupError:
        raise UsageError("Python cannot read this file's encoding", place=place, remedy="save it as UTF-8") from None


def _not_unicode(what: str, place: str) -> UsageError:
    return UsageError(f"{what}: the file has a legacy code page, or is damaged", place=place, remedy="save it as UTF-8")


def refuse_archive(head: bytes, place: str) -> None:
    """Raises UsageError for a file that is packed, since "save it as UTF-8" would be no help there."""
    for magic, what in _ARCHIVES.items():
        if head.startswith(magic):
            raise UsageError(f"not text: it is {what}", place=place, remedy="unpack it, or save it as plain text")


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
