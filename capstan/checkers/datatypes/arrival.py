"""The check that acknowledged writes of transactions and committed offsets have arrived at every node in the end.

Weak consistency models allow a store that keeps nothing, since every read may return the initial state. This check
asks for no order among writes and no agreement between nodes, so that any design that replicates passes it.
"""

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from capstan.checkers.checker import Finding, summarize_located
from capstan.checkers.datatypes.final_reads import FINAL
from capstan.history.record import Operation

NAME = "arrival"


class Write(NamedTuple):
    """An acknowledged write. `how` is "w", "append" or "commit"; the value of a commit is the lowest offset allowed."""

    how: str
    key: Any
    value: Any
    source: Operation

    def shows_in(self, found: Any) -> bool:
        """Returns whether a read of its key shows this write, or one that may have replaced it."""
        if self.how == "commit":
            return bool((found or 0) >= self.value)
        return found is not None and (self.how == "w" or self.value in found)

    def sentence(self, site: str, found: Any) -> str:
        acknowledged = f"{self.source.site} acknowledged"
        when = f"at {self.source.end:.3f} s"
        if self.how == "commit":
            offset, listed = dict(self.source.value)[self.key], "no offset" if found is None else f"offset {found}"
            return f'{acknowledged} the commit of offset {offset} of "{self.key}" {when}, and {site} lists {listed}'
        what, read = "write" if self.how == "w" else "append", "null" if found is None else f"{list(found)!r:.200}"
        return f'{acknowledged} the {what} of {self.value} to "{self.key}" {when}, and {site} reads {read}'


def writes_for(client: str, history: Sequence[Operation]) -> dict[Any, list[Write]]:
    """Returns the writes that this client has to find, by key. Nodes may keep committed offsets for each client."""
    writes: dict[Any, list[Write]] = {}
    lowest: dict[str, int] = {}
    for o in history:
        if o.kind == "commit" and o.outcome != "fail":
            lowest.update({key: min(offset, lowest.get(key, offset)) for key, offset in o.value})
    for o in history:
        if o.outcome == "ok" and o.kind == "commit" and o.client == client:
            writes.update({key: [Write("commit", key, lowest[key], o)] for key, _ in o.value})
        elif o.outcome == "ok" and o.kind in ("txn", "rw-txn"):
            for how, key, value in o.value:
                if how != "r":
                    writes.setdefault(key, []).append(Write(how, key, value, o))
    return writes


def _values_read(o: Operation) -> Iterable[tuple[Any, Any]]:
    if o.kind == "committed":
        listed = dict(o.result)
        return ((key, listed.get(key)) for key in o.value)
    return ((key, value) for _, key, value in o.result)


def check_arrival(history: Sequence[Operation]) -> Finding | None:
    """Returns the finding on the last final read of each key, or None if no write had to be read back."""
    reads = [o for o in history if o.mode == FINAL and o.kind in ("txn", "rw-txn", "committed")]
    if not reads:
        return None
    last = {(o.client, o.site, key): found for o in reads if o.outcome == "ok" for key, found in _values_read(o)}
    writes = {client: writes_for(client, history) for client in {o.client for o in reads}}
    lost = [
        (f"{write.sentence(site, found)} in the end", (write.source.site, site))
        for (client, site, key), found in last.items()
        for write in [w for w in writes[client].get(key, ()) if not w.shows_in(found)][:1]
    ]
    unanswered = [o for o in {(o.client, o.site): o for o in reads}.values() if o.outcome != "ok"]
    if unanswered and not lost:
        return Finding(NAME, "unknown", f"no final read was answered by {unanswered[0].site} ({unanswered[0].error})")
    return summarize_located(NAME, list(dict.fromkeys(lost)), len({key for _, _, key in last}), "keys on every node")
