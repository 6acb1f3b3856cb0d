"""Finds the message in the status of a container that has ended."""

import os
from contextlib import suppress
from pathlib import Path

from nodes.runtime.absent_image import why_not_found
from nodes.runtime.container_files import ContainerFiles
from nodes.runtime.dns_hint import HINT, DnsHint
from nodes.runtime.images import image_id
from nodes.runtime.interface import Container

LAST_WORDS = 1024
"""The bytes at the end of a log that are searched for the cause of a failure."""
MESSAGE = "message"
"""The file in a container's folder that is mounted at its terminationMessagePath."""
MESSAGE_BYTES, MESSAGE_LOG_BYTES, MESSAGE_LOG_LINES = 4096, 2048, 80
"""Kubernetes' limits of a termination message, and of one that is taken from the log."""


def failure_hint(files: ContainerFiles, container: Container) -> str:
    """Returns a hint if the container has failed for a command or a name that it did not find, and otherwise ""."""
    if container.exit_code == 127 and container.image_id == image_id(container.image):
        return f"127 means that a command was not found: {why_not_found(container.image)}"
    if container.exit_code:
        words = _last_words(files.log(container.key), LAST_WORDS)
        if DnsHint(files.kept(container.key).env).add_to(words) != words:
            return HINT
    return ""


def confinement_hint(files: ContainerFiles, container: Container) -> str:
    """Returns a hint if a container without namespaces has failed after it was denied a file, and otherwise ""."""
    if container.exit_code and b"Permission denied" in _last_words(files.log(container.key), LAST_WORDS):
        return "under the runtime `process` a container has only $HOME and the system's folders; see `capstan doctor`"
    return ""


def termination_message(files: ContainerFiles, container: Container) -> str:
    """Returns what the container has left as its termination message, or else the `failure_hint`."""
    with suppress(OSError), (files.of(container.key) / MESSAGE).open("rb") as file:
        if text := file.read(MESSAGE_BYTES):
            return text.decode(errors="replace")
    if container.exit_code and files.kept(container.key).message_from_log:
        lines = _last_words(files.log(container.key), MESSAGE_LOG_BYTES).splitlines(keepends=True)
        return b"".join(lines[-MESSAGE_LOG_LINES:]).decode(errors="replace")
    return failure_hint(files, container)


def _last_words(log: Path, size: int) -> bytes:
    with suppress(OSError), log.open("rb") as file:
        file.seek(max(0, os.fstat(file.fileno()).st_size - size))
        return file.read(size)
    return b""
