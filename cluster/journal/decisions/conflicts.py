"""The decision with which a replica of the engine eventual drops acknowledged writes."""

from zlib import crc32

from cluster.journal.decisions.values import Decision

CONFLICTS, WRITES_DROPPED = "conflicts:store", "writes-dropped"

SENTENCES = {
    WRITES_DROPPED: "found a conflict on {key}, kept the write of {winner} for its later timestamp, "
    "and dropped that of {loser} (writes lost: {writes})",
}


def checksum(value: bytes | None) -> int:
    """Tells the values of one key apart. The value itself may be a Secret, and so stays out of the journal."""
    return -1 if value is None else crc32(value)


def writes_dropped(key: bytes, value: bytes | None, writes: int, loser: str, winner: str) -> Decision:
    """Returns the decision to drop a key's writes in a conflict.

    `value` is that of the last of so many `writes`. The member `loser` had taken it, and `winner` the kept one."""
    facts = {"key": key.decode(errors="backslashreplace"), "checksum": checksum(value), "writes": writes}
    return Decision(CONFLICTS, WRITES_DROPPED, {**facts, "loser": loser, "winner": winner})
