"""Finds the marked values in outputs and files. Each begins with a mark, and goes on with the name of its place.

A value with MARK is a password that Capstan can recognise. One with LITERAL stands in a manifest under a name that says
nothing, so it has to stay out of what is meant to be shared, and may stand elsewhere."""

import base64
import bz2
import io
import lzma
import re
import zipfile
import zlib
from compression import zstd
from contextlib import suppress
from functools import partial
from pathlib import Path

from capstan.history.secrets.search import within_base64

FILES = Path(__file__).parent / "files"
MARK, LITERAL = "Zq7mark", "Zq7literal"
_DECOMPRESSORS = {
    b"\x1f\x8b\x08": partial(zlib.decompressobj, wbits=31),
    b"\x28\xb5\x2f\xfd": zstd.ZstdDecompressor,
    b"\xfd7zXZ\0": lzma.LZMADecompressor,
    b"BZh": bz2.BZ2Decompressor,
}
"""By the bytes with which a stream begins. It is found at any place, so also as a member of a tar archive."""
_DAMAGED = (ValueError, OSError, EOFError, zlib.error, zstd.ZstdError, lzma.LZMAError, zipfile.BadZipFile)


def marks_in(data, *marks):
    """Returns the values with one of these marks, by default MARK, in a text or in bytes, however they are packed."""
    marks = marks or (MARK,)
    data = data if isinstance(data, bytes) else data.encode(errors="replace")
    found = set()
    for mark in marks:
        found.update(each.decode() for each in re.findall(rf"{mark}[\w-]*".encode(), data))
        found.update(form for form in within_base64(mark) if form.encode() in data)
    for inner in _unpacked(data):
        found |= marks_in(inner, *marks)
    return found


def _unpacked(data):
    for magic, decompressor in _DECOMPRESSORS.items():
        for start in re.finditer(re.escape(magic), data):
            with suppress(*_DAMAGED):
                yield decompressor().decompress(memoryview(data)[start.start() :])
    if data.startswith(b"\x78"):  # two bytes of zlib are too common to be looked for elsewhere
        with suppress(*_DAMAGED):
            yield zlib.decompress(data)
    for end in re.finditer(b"PK\x05\x06", data):
        with suppress(*_DAMAGED), zipfile.ZipFile(io.BytesIO(data[: end.start() + 22 + 1024])) as archive:
            yield from map(archive.read, archive.infolist())
    for packed in re.findall(rb"[A-Za-z0-9+/]{24,}", data):
        with suppress(*_DAMAGED):
            yield base64.b64decode(packed + b"=" * (-len(packed) % 4))
