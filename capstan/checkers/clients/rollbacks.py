"""Finds the acknowledged writes that Capstan's store has lost by a restore, or by going back to an earlier revision.

Their keys may have been written again since, so that no final value shows the loss.
"""

import math

from capstan.history.record import Operation
from capstan.history.restores import Restores
from capstan.history.run import Run
from cluster.config.spec import OWN_KEY_SPACE

WITHOUT_ONE_REVISION = ("eventual", "raftos")
"""The engines whose members do not number all writes in one order."""


def rolled_back(run: Run) -> dict[int, str]:
    """Returns a sentence for each such write, by its number. A read proves nothing here, since it may be stale."""
    if run.meta.engine in WITHOUT_ONE_REVISION or run.meta.federation:  # each of its clusters counts by itself
        return {}
    writes = [(n, o) for n, o in enumerate(run.operations) if _took_a_revision(run, o)]
    by_start = sorted((o for _, o in writes), key=lambda o: o.start)
    kept = final_revision(run)
    witness: Operation | None = None
    found = {}
    for number, write in sorted(writes, key=lambda pair: -pair[1].end):
        while by_start and by_start[-1].start > write.end:
            later = by_start.pop()
            if later.revision <= kept:
                kept, witness = later.revision - 1, later
        if write.revision > kept:
            proof = f"the {witness.sentence()} got {witness.revision}" if witness else f"the store ended at {kept}"
            found[number] = f"the {write.sentence()} was acknowledged at revision {write.revision}, but later {proof}"
    return _lost_by_restores(run, writes) | found


def _lost_by_restores(run: Run, writes: list[tuple[int, Operation]]) -> dict[int, str]:
    """A restore that raises the revision leaves no trace in the revisions of later writes."""
    restores, found = Restores.among(run.strikes), {}
    for number, write in writes if restores.all else ():
        if restore := restores.loser_of(write.end, write.revision, math.inf):
            proof = f"the store was restored to {restore.revisions.backup}"
            found[number] = f"the {write.sentence()} was acknowledged at revision {write.revision}, but later {proof}"
    return found


def final_revision(run: Run) -> float:
    if run.meta.engine not in OWN_KEY_SPACE or run.meta.federation:
        return math.inf  # etcd's members are compared at a revision that all of them have
    replicas = (run.finals.get("store") or {}).values()
    return max((row["revision"] for row in replicas if "revision" in row), default=math.inf)


def _took_a_revision(run: Run, o: Operation) -> bool:
    """A delete does not count, since it takes none if its key is absent."""
    if o.outcome != "ok" or not o.revision or o.workload in run.meta.own_clients:
        return False
    if o.kind == "txn":
        return any(step[0] == "append" for step in o.result)
    return o.kind in ("write", "cas") and o.result is not False
