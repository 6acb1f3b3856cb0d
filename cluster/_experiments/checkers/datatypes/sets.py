"""A set that only grows: what was acknowledged or read is everywhere in the end, and nothing else is ever read."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from cluster._base.quantiles import quantile
from cluster._experiments.checkers.checker import Finding, summarize_located
from cluster._experiments.checkers.datatypes.final_reads import final_reads, unless_unread
from cluster._experiments.history.record import Operation


def check_set(history: Sequence[Operation], name: str = "g-set", *, repeats: bool = False) -> Finding:
    """`repeats`: a read may list an element twice."""
    added: dict[Any, Operation] = {}
    certain: dict[Any, Operation] = {}
    for o in history:
        if o.kind == "add" and o.outcome != "fail":
            added.setdefault(o.value, o)
            if o.outcome == "ok":
                certain.setdefault(o.value, o)
    reads = [o for o in history if o.kind == "read" and o.outcome == "ok"]
    wrong, seen = [], set()
    for read in sorted(reads, key=lambda o: o.end):
        where = f"{read.site} answered a read at {read.end:.3f} s with"
        for element in [each for each in read.result if each not in seen]:
            seen.add(element)
            if element in added and added[element].start <= read.end:
                certain.setdefault(element, read)
            else:
                wrong.append((f"{where} {element!r:.200}, which had not been added", [read.site]))
        if not repeats and len(set(read.result)) < len(read.result):
            wrong.append((f"{where} {Counter(read.result).most_common(1)[0][0]!r:.200} twice", [read.site]))
    finals = {read.site: set(read.result) for read in final_reads(history)}
    for element, o in certain.items():
        if lacking := [site for site, elements in finals.items() if element not in elements]:
            how = "acknowledged it" if o.kind == "add" else "showed it"
            text = f"{element!r} is lost: {o.site} {how} at {o.end:.3f} s, and it is not on {', '.join(lacking)}"
            wrong.append((f"{text} in the end", [o.site, *lacking]))
    finding = unless_unread(summarize_located(name, wrong, len(certain), "elements"), history)
    if finding.outcome != "ok":
        return finding
    delays = _stable_latencies(certain, reads)
    median, most = quantile(delays, 0.5), delays[-1]
    summary = f"{finding.summary}; in every read after {median * 1000:.0f} ms (median), {most * 1000:.0f} ms at most"
    return replace(finding, summary=summary, figures={"stable-median": median, "stable-max": most})


def _stable_latencies(certain: Mapping[Any, Operation], reads: Sequence[Operation]) -> list[float]:
    """For each element, the time from its acknowledgement to the last read without it."""
    left, delays = set(certain), []
    for read in reversed(reads):
        missing = left.difference(read.result)
        delays += [max(0.0, read.start - certain[element].end) for element in missing]
        left -= missing
    return sorted([*delays, *[0.0] * len(left)])
