"""The reads after healing, by which eventually consistent data is judged."""

from collections.abc import Iterable, Sequence

from capstan.checkers.datatypes.tally import Tally
from capstan.history.record import FINAL_MODE, Operation

FINAL = FINAL_MODE
"""Their `mode`."""
MAY_BE_STALE = ("serializable", FINAL)
"""The modes of reads that a replica may answer while it is behind. That excuses no client's last final read."""
NO_FINAL_READS = "there are no final reads"
UNANSWERED = "no final read was answered by {0.server} ({0.error})"


def is_foreign(history: Sequence[Operation]) -> bool:
    """Returns whether another tool has recorded the history, so that nothing marks its final reads."""
    return not any(o.workload or o.mode == FINAL for o in history)


def last_final_reads(history: Iterable[Operation]) -> list[Operation]:
    """Returns each reader's last one, answered or not. A workload's reader that turns to another host stays one."""
    return list({(o.client, "" if o.workload else o.site): o for o in history if o.mode == FINAL}.values())


def answered_final_reads(history: Iterable[Operation], tally: Tally) -> list[Operation]:
    """Returns the last final reads that were answered, and notes a gap for each other one."""
    last = last_final_reads(history)
    if not last:
        tally.gap(NO_FINAL_READS)
    for o in last:
        if o.outcome != "ok":
            tally.gap(UNANSWERED, o)
    return [o for o in last if o.outcome == "ok"]
