"""The search for marks sees through each way in which a file may be packed, and through any two of them."""

import base64
import bz2
import gzip
import io
import lzma
import tarfile
import zipfile
import zlib
from compression import zstd
from itertools import product

import pytest

from tests.proc.secrets.marks import marks_in


def zipped(data):
    with zipfile.ZipFile(buffer := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("a", data)
    return buffer.getvalue()


def tarred(data):
    with tarfile.open(fileobj=(buffer := io.BytesIO()), mode="w") as archive:
        member = tarfile.TarInfo("a")
        member.size = len(data)
        archive.addfile(member, io.BytesIO(data))
    return buffer.getvalue()


def in_a_page(data):
    return b'<script type="text/plain">' + base64.b64encode(zlib.compress(data)) + b"</script>"


WAYS = (gzip.compress, zstd.compress, lzma.compress, bz2.compress, zipped, tarred, in_a_page)


@pytest.mark.fast
def test_a_mark_is_found_within_any_two_ways_to_pack_it():
    for outer, inner in product(WAYS, WAYS):
        assert "Zq7mark-packed" in marks_in(outer(inner(b"a Zq7mark-packed. " * 50))), (outer, inner)
        assert not marks_in(outer(inner(b"nothing " * 50)))
