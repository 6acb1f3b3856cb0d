"""Measures what the clients saw, from the table `operations` and the manual's words."""

import json
import math
from itertools import product

from capstan.history.record import CLIENT_OFF, FINAL_MODE

SIDES = ("majority", "minority")


def requests(tables, workload="", site="", during="all"):
    """Returns a row for each request that was due. Its `answered` is the time of the answer, or infinite."""
    since = min((row["start"] for row in tables.injected), default=math.inf) if during == "aftermath" else 0
    found = []
    for row in tables.operations:
        is_cut_short = row["error"] == CLIENT_OFF or (row["outcome"] == "unknown" and not row["error"])
        if row["mode"] == FINAL_MODE or is_cut_short or workload not in ("", row["workload"]):
            continue
        for turn in range(row["requests"] if site in ("", row["site"], row["side"]) else 0):
            answered = row["end"] if row["outcome"] == "ok" and turn >= row["expired"] else math.inf
            found.append({**row, "due": row["due"] + turn * row["interval"], "answered": answered})
    return [row for row in found if row["due"] >= since]


def _selections(tables):
    """Yields options that narrow a check, each with its requests. The first narrows nothing."""
    workloads = sorted({row["workload"] for row in tables.operations})
    sites = sorted({row["side"] for row in tables.operations} & set(SIDES))
    edges = [row[edge] for row in tables.injected for edge in ("start", "end")]
    if any(row["due"] < edge <= row["start"] for row in tables.operations for edge in edges):
        sites = []  # a row has the side of its start, and a request counts on that of the time when it was due
    narrowed = [{"workload": name} for name in workloads] + [{"site": name} for name in sites]
    for options in ({}, {"during": "aftermath"}, *narrowed):
        if found := requests(tables, **options):
            yield options, found
    # Whether an answer that came after the fault counts depends on the other answers, so such runs have no measure.
    for fault in tables.injected if len(tables.injected) == 1 else ():
        found = [row for row in requests(tables) if fault["start"] <= row["due"] < fault["end"]]
        if found and not any(fault["end"] <= row["answered"] < math.inf for row in found):
            yield {"during": "fault"}, found


def answered_share(tables):
    for options, found in _selections(tables):
        yield options, sum(row["answered"] < math.inf for row in found) / len(found)


def longest_silence(tables):
    """Clients wait together if they are at one site, and on one side of the run's only partition."""
    sides = {row["client"]: row["side"] for row in tables.operations if row["side"]}
    cutting = ("partition", "isolate", *(("loss", "corrupt") if sides else ()))
    cuts = [row for row in tables.injected if row["action"] in cutting]
    for workload in tables.document["workloads"]:
        found = requests(tables, workload["type"])
        is_dealt = bool(cuts) and "at" not in workload
        if is_dealt and (len(cuts) > 1 or not all(row["client"] in sides for row in found)):
            continue
        found = [{**row, "place": sides[row["client"]] if is_dealt else row["site"]} for row in found]
        if found and not any(row["site"] in _switched_off(tables) for row in found):
            waits = [_next_answer(row, found) - row["due"] for row in found if row["answered"] > row["due"]] or [0]
            if max(waits) < math.inf:
                yield {"workload": workload["type"]}, max(waits)


def _switched_off(tables):
    faults = (row for row in tables.injected if row["action"] in ("poweroff", "leave", "loseUnsynced"))
    return {name for row in faults for name in row["targets"].split()}


def _next_answer(request, rows):
    return min(row["answered"] for row in rows if row["place"] == request["place"] and row["answered"] > request["due"])


def latency(tables):
    for (options, found), percentile in product(_selections(tables), (50, 99)):
        times = sorted(row["answered"] - row["due"] for row in found)
        yield {**options, "percentile": percentile}, times[math.ceil(len(times) * percentile / 100) - 1]


def _reads(tables):
    """Returns for each read of a register the times since each acknowledged write that it has missed.

    It returns nothing if real time leaves the order of two writes open and a read depends on that order, because only
    the store's revisions decide it."""
    rows = [row for row in tables.operations if row["workload"] == "register"]
    changes = [row for row in rows if row["function"] in ("write", "cas") and row["outcome"] != "fail"]
    changes = [row for row in changes if row["result"] is not False]
    found = []
    for read in (row for row in rows if row["function"] == "read" and row["outcome"] == "ok"):
        of_key = [row for row in changes if row["key"] == read["key"]]
        seen = next((row for row in of_key if _written(row) == read["result"]), {"start": -1, "end": -1})
        before = [row for row in of_key if row is not seen and row["outcome"] == "ok" and row["end"] < read["start"]]
        if any(row["end"] > seen["start"] and row["start"] < (seen["end"] or math.inf) for row in before):
            return []
        found.append([read["start"] - row["end"] for row in before if row["start"] > (seen["end"] or math.inf)])
    return found


def _written(row):
    return row["value"] if row["function"] == "write" else json.loads(row["value"])[1]


def oldest_read(tables):
    if reads := _reads(tables):
        yield {"workload": "register"}, max(max(missed, default=0) for missed in reads)


def most_missed_writes(tables):
    if reads := _reads(tables):
        yield {"workload": "register"}, max(map(len, reads))


def stale_share(tables):
    if reads := _reads(tables):
        yield {"workload": "register"}, sum(map(bool, reads)) / len(reads)
