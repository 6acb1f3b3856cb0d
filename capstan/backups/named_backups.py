"""Keeps what the action `backup` has taken in the cluster's folder, so that a later command can restore it."""

from dataclasses import replace
from pathlib import Path
from urllib.parse import quote

from capstan.backups.backup_setup import Setup
from capstan.connection.cluster_folder import load_spec
from capstan.execution.backups import Backup, file_in_memory
from cluster.base.files.durable import make_folder, replace_file
from store.backup import read_parts, verify, write_backup


def write_named(where: Path, name: str, data: bytes) -> None:
    """Writes a member's backup with the cluster's options, as `store backup` would. It replaces one of that name."""
    path, sent = _path(where, name), file_in_memory(name, data)
    head = replace(verify(sent), setup=_setup(where))
    make_folder(path.parent)
    replace_file(path, b"".join(write_backup(head, read_parts(sent))), 0o600)


def read_named(where: Path, name: str) -> Backup | None:
    path = _path(where, name)
    if not path.is_file():
        return None
    return Backup(file_in_memory(str(path), path.read_bytes()), setup=_setup(where))


def _path(where: Path, name: str) -> Path:
    return where / "backups" / f"{quote(name, safe='')}.backup"


def _setup(where: Path) -> str:
    return Setup.of(where, load_spec(where)).encode()
