"""The limits of what a cluster keeps of its past, and the removal of what is beyond them."""

import os
from collections.abc import Mapping
from dataclasses import dataclass

from cluster.base.files.listing import entries
from cluster.proc import reason_files
from cluster.proc.boots import FORGOTTEN, BootCounter
from cluster.proc.journal import JournalFile, journal_files
from cluster.proc.layout import Layout

JOURNAL_FILE_BYTES = 8_000_000
"""Of a journal that is being written."""


@dataclass(frozen=True, slots=True)
class Retention:
    boots: int = 3
    """Of each host, whose journals are kept."""
    commands: int = 20
    """Clients that have left, such as commands, whose files are kept."""
    journal_bytes: int = 128_000_000
    """Of all journal files together that are not written any more."""


def clear_old(layout: Layout, live: Mapping[str, int], limits: Retention) -> None:
    """`live`: the boot of each process that may write its journal now. OSError."""
    gone = _clients_that_left(layout, live)[limits.commands :]
    files = journal_files(layout.root / "journal")
    newest, forgotten = {file.host: file.boot for file in files}, set(gone)
    kept: list[tuple[float, JournalFile, int]] = []
    for file in files:
        if file.last and live.get(file.host) == file.boot:
            continue
        if file.host in forgotten or file.boot <= newest[file.host] - limits.boots:
            file.path.unlink(missing_ok=True)
        else:
            found = file.path.stat()
            kept.append((found.st_mtime, file, found.st_size))
    total = 0
    for _, file, size in sorted(kept, reverse=True):
        total += size
        if total > limits.journal_bytes:
            file.path.unlink(missing_ok=True)
    for name in gone:
        reason_files.forget(layout.reasons, name)
    BootCounter(layout).forget(gone)


def _clients_that_left(layout: Layout, live: Mapping[str, int]) -> list[str]:
    """The latest first. Unlike a host, a client has neither a log nor, once it has left, a disk."""
    logs = {name.removesuffix(".log") for name in os.listdir(layout.root / "log")}
    names = {path.name for path in entries(layout.root / "boots")}
    names -= {FORGOTTEN, *live, *logs, *os.listdir(layout.root / "data")}
    return sorted(names, key=lambda name: ((layout.root / "boots" / name).stat().st_mtime, name), reverse=True)
