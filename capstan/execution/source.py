"""Tells versions of Capstan apart. A seed gives the same run only with the same source."""

import hashlib
import os
from collections.abc import Iterator
from functools import cache

from cluster.base.files.listing import is_macos_metadata
from cluster.base.installation import LABS_IN_WHEEL, PACKAGES, ROOT, SCENARIOS_IN_WHEEL

_NUMBER = "0.2.0"
"""The version in pyproject.toml, which an installation lacks, as a plain clone lacks the installer's records."""
_ONLY_IN_A_WHEEL = (LABS_IN_WHEEL, SCENARIOS_IN_WHEEL)


@cache
def version() -> str:
    """Returns a version such as 0.2.0+5f1c0e7a9b32, which is the same however this source was installed."""
    return f"{_NUMBER}+{source()[:12]}"


def source() -> str:
    """Returns a digest of every source file that can change a run, which a checkout and its wheel have in common."""
    digest = hashlib.blake2b(digest_size=8)
    for package in PACKAGES:
        for name, path in _modules(str(ROOT / package), package):
            digest.update(name.encode())
            with open(path, "rb", buffering=0) as file:
                digest.update(file.read().replace(b"\r\n", b"\n"))  # Git for Windows changes line ends
    return digest.hexdigest()


def _modules(folder: str, prefix: str) -> Iterator[tuple[str, str]]:
    """Yields each file's relative name and its path, in order. Objects of `pathlib` cost as much as the digest."""
    for entry in sorted(os.scandir(folder), key=lambda entry: entry.name):
        name = f"{prefix}/{entry.name}"
        if entry.name == "__pycache__" or name in _ONLY_IN_A_WHEEL or is_macos_metadata(entry.name):
            continue
        if name.endswith(".py"):
            yield name, entry.path
        elif entry.is_dir(follow_symlinks=False):
            yield from _modules(entry.path, name)
