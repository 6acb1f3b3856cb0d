"""The ways of connections that faults hit, from the data path's journal events "path"
(nodes/network/datapath/trace.py)."""

from collections.abc import Mapping
from typing import Any

from capstan.history.run import Run
from cluster.journal.records import JOURNAL_SPOOLING

MAX_PATHS = 30


def hit_paths(run: Run) -> list[Mapping[str, Any]]:
    """{time, client, protocol, outcome, hops}; each hop has the names of its faults as `strikes`."""
    names = {rule: strike.name for strike in run.strikes for rule in strike.rules}
    found: list[Mapping[str, Any]] = []
    for record in JOURNAL_SPOOLING.select(run.records, ("path",))[:MAX_PATHS]:
        hops = [{**hop, "strikes": [names.get(r["id"], r["type"]) for r in hop["faults"]]} for hop in record[5]["hops"]]
        found.append({**record[5], "time": record[0], "hops": hops})
    return found
