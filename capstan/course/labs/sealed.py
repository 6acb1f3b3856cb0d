"""Packs solutions so that the students' package can run them, and a student does not come across their text.

This is no encryption. A program that runs on a student's machine cannot hide anything from its owner.
"""

import json
import zlib
from collections.abc import Mapping
from pathlib import Path

FILE = "reference.sealed"
"""The file that takes the place of `reference/` in a lab's folder."""


def seal(files: Mapping[str, str]) -> bytes:
    return zlib.compress(json.dumps(dict(files)).encode())


def unseal(file: Path) -> dict[str, str]:
    files: dict[str, str] = json.loads(zlib.decompress(file.read_bytes()))
    return files
