"""Makes the entries of the logs that the options `logs` and `term` describe (cluster/config/initial_logs.py)."""

from collections.abc import Sequence

from cluster.bus.wire import pack
from cluster.config.initial_logs import highest_term, read_logs
from store.mvcc.rows import PUT
from store.raft import confchange
from store.raft.messages import CONFIGURATION, Configuration, Entry, HardState


def first_state(text: str, term: int, members: Sequence[str], member: str) -> tuple[HardState, list[Entry]]:
    """Returns what the disk of one member begins with. It has not voted, and knows of no commit."""
    logs, place = read_logs(text, term, members), members.index(member)
    disk_ids = tuple(range(1, len(members) + 1))
    first, *others = logs[place]
    entries = [Entry(first.term, 1, confchange.encode(Configuration(tuple(members), ids=disk_ids)), CONFIGURATION)]
    for index, given in enumerate(others, 2):
        put = [PUT, "", 0, given.key.encode(), given.value.encode(), 0, 0]
        entries.append(Entry(given.term, index, pack([put]) if given.key else b""))
    return HardState(term or highest_term(logs), id=disk_ids[place]), entries
