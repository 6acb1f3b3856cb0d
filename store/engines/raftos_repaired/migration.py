"""Takes over the files that the published package has written as the store of a whole cluster.

Each member turns its own log into commands for Capstan's key space, entry by entry, so the indexes and terms stay.
The members then agree on one log in the usual way.
"""

import json
from collections.abc import Mapping
from typing import Any

from cluster.bus.wire import pack
from cluster.world.host import Disk
from store.engines.raftos.files import Files
from store.engines.raftos.loader import FOLDER
from store.engines.raftos.member import UnreadableError
from store.engines.raftos.registers import key_values
from store.engines.raftos_repaired.package import PORT
from store.mvcc.rows import DELETE, PUT, TXN
from store.raft.messages import Entry, HardState
from store.server.storage import RecoveredState, Storage


async def migrate(name: str, disk: Disk, storage: Storage, recovered: RecoveredState) -> bool:
    """Fills an empty write-ahead log, and `recovered` too. Returns whether the disk has files of the package.

    Those stay as they are. Raises UnreadableError if they are damaged."""
    if not disk.names(FOLDER):
        return False
    if not recovered.hard.term:
        try:
            recovered.hard, recovered.entries = _read(Files(disk, FOLDER), f"{FOLDER}{name}_{PORT}")
        except (ValueError, LookupError, TypeError) as error:
            text = f"{name} cannot read the files of raftos below {FOLDER} ({error}); `down --wipe` starts afresh"
            raise UnreadableError(text) from error
        storage.append(recovered.hard, recovered.entries)
        await storage.sync()
    return True


def _read(files: Files, stem: str) -> tuple[HardState, list[Entry]]:
    lines = _content(files, f"{stem}.log").split(b"\n")[:-1]  # a last line without its end was never acknowledged
    logged = map(json.loads, lines)
    entries = [Entry(each["term"], index, _command(each["command"])) for index, each in enumerate(logged, 1)]
    ballot = json.loads(_content(files, f"{stem}.storage") or b"{}")
    term = max([ballot.get("term", 0), *(entry.term for entry in entries)])
    # The package may have forgotten a vote, so this member takes part only in later terms.
    return HardState(term + 1), entries


def _content(files: Files, path: str) -> bytes:
    try:
        return files.open(path).read()
    except FileNotFoundError:
        return b""


def _command(registers: Mapping[str, Any]) -> bytes:
    """One transaction takes one revision, as the entry did."""
    writes = [
        (PUT, kv.key, kv.value, 0, 0) if kv.version else (DELETE, kv.key, None, False) for kv in key_values(registers)
    ]
    return pack([[TXN, "", 0, (), writes, ()]])
