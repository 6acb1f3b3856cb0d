"""Finds the marked passwords in outputs and files. Each begins with MARK, and goes on with the name of its place."""

import base64
import re
import zlib
from contextlib import suppress
from pathlib import Path

from cluster._experiments.history.secret_search import within_base64

FILES = Path(__file__).parent / "files"
MARK = "Zq7mark"
_MARKED = re.compile("|".join([rf"{MARK}[\w-]*", *map(re.escape, within_base64(MARK))]))


def marks_in(data):
    """Returns the marks in a text or in bytes: plain, in base64, or in the packed data of a report."""
    text = data.decode("latin-1") if isinstance(data, bytes) else data
    found = set(_MARKED.findall(text))
    for packed in re.findall(r"[\w+/]{100,}={0,2}", text):
        with suppress(ValueError, zlib.error):
            found |= marks_in(zlib.decompress(base64.b64decode(packed)))
    return found
