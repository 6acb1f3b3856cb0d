"""Writes the files that would not work with a mask, such as a scenario, and keeps their secrets private."""

import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from capstan.history.secrets.places import documents_in
from capstan.history.secrets.values import PRIVATE, Secrets
from capstan.output.notices import warn_of_private_file, warn_of_secrets

_BY_UMASK = 0o666


def write_unmasked(file: Path, text: str, *, replaces: bool = False, cluster: Path | None = None) -> str:
    """Writes a scenario or a manifest as it is. If it has a secret value, it gets the mode 0600 and a warning.

    The text may have a value of the `cluster` in that folder under any name. Returns the warning, or "".
    Raises OSError, and FileExistsError unless it `replaces` an existing file."""
    is_private = bool(Secrets.of_text(text)) or (cluster is not None and _quotes_secret_of(cluster, text))
    flags = os.O_WRONLY | os.O_CREAT | (os.O_TRUNC if replaces else os.O_EXCL)
    with open(os.open(file, flags, PRIVATE if is_private else _BY_UMASK), "w", encoding="utf-8") as stream:
        # A file that existed has kept its mode. A device such as /dev/stdout is not ours to change.
        if is_private and stat.S_ISREG(os.fstat(stream.fileno()).st_mode):
            os.fchmod(stream.fileno(), PRIVATE)
        stream.write(text)
    return warn_of_private_file(file) if is_private else ""


def _quotes_secret_of(cluster: Path, text: str) -> bool:
    from capstan.why.gathering.stored_secrets import secrets_in_folder  # `scenario` does without this import

    secrets = secrets_in_folder(cluster)
    documents = documents_in(text)  # in the text itself, a long value may be folded
    return bool(secrets.in_data(documents) != documents)


@contextmanager
def kept_private(folder: Path) -> Iterator[None]:
    """Keeps other accounts from the logs that a user's program writes into a folder during the block, and warns."""
    folder.chmod(0o700)
    try:
        yield
    finally:
        for file in folder.iterdir():
            if file.is_file():
                file.chmod(PRIVATE)
        warn_of_secrets(folder)
