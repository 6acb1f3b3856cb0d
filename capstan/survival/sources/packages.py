"""Tells packaged charts from other archives, whatever their files are called."""

import os
import re
import tarfile
import zlib
from contextlib import suppress
from pathlib import Path, PurePosixPath

from cluster.api.meta import Object, dict_or_empty
from cluster.base.documents import encoding, reader
from cluster.base.errors import UsageError

_VERSIONED = re.compile(r"-v?\d+\.\d+\.\d+.*\.tgz$")
"""`helm package` names its archives like this."""
_MOST_UNPACKED = 100 << 20
"""helm refuses a chart with more bytes, so the search in an archive of data ends there."""


def is_package(file: Path) -> bool:
    if _VERSIONED.search(file.name):
        return True
    return file.suffix == ".tgz" and bool(_description(file))


def installs_nothing(file: Path) -> bool:
    """Returns whether the archive was seen to hold a library, or no chart at all."""
    if not os.access(file, os.R_OK):
        return False
    description = _description(file)
    return not description or description.get("type") == "library"


def chart_name(file: Path) -> str:
    return str(_description(file).get("name") or _VERSIONED.sub("", file.name))


def _description(file: Path) -> Object:
    if not os.path.isfile(file):
        return {}  # a pipe would never end
    with suppress(tarfile.TarError, zlib.error, OSError, EOFError, UsageError), tarfile.open(file) as archive:
        for member in archive:
            if member.offset + member.size > _MOST_UNPACKED:
                break
            is_description = member.isfile() and PurePosixPath(member.name).parts[1:] == ("Chart.yaml",)
            if is_description and (stream := archive.extractfile(member)):
                text = encoding.decode(stream.read(), str(file), "replace")
                return dict_or_empty(reader.load(text, str(file)))
    return {}
