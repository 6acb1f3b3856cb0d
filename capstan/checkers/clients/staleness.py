"""Staleness of reads: for how long, and by how many writes, a returned value was superseded when the read began.

Values must be unique. A read is stale only if a write that certainly came after the one that it saw had been
acknowledged before it began, so concurrent writes never make it stale.
"""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase

from capstan.checkers.checker import Check, Finding, Needs, nothing_to_check
from capstan.checkers.clients.sessions import written_value
from capstan.checkers.datatypes.tally import noting_left_out
from capstan.checkers.fault_windows import DURING_OPTION, counted_windows, in_any_window, is_on_side
from capstan.checkers.grouping import grouped
from capstan.checkers.numbers import apart, percent
from capstan.checkers.options import Option, Options
from capstan.history.record import Operation
from capstan.history.run import Run
from cluster.base.quantiles import percentile


@dataclass(frozen=True, slots=True)
class ReadStaleness:
    """Staleness of the read with this `number` in the history: 0 seconds and versions if it was up to date. `missed`:
    the number of the acknowledged write that it should have seen, -1 if none."""

    number: int
    seconds: float
    versions: int
    missed: int = -1


class _Writes:
    """Writes of one key: all by value, the acknowledged ones in the order of their starts.

    `soonest`: for each acknowledged write the earliest end of it and all later ones, with that write's number."""

    def __init__(self, history: Sequence[Operation], numbers: Sequence[int]) -> None:
        self.values = grouped(numbers, lambda number: written_value(history[number]))
        acknowledged = [n for n in numbers if history[n].outcome == "ok"]
        self.numbers = sorted(acknowledged, key=lambda n: history[n].start)
        self.starts = [history[n].start for n in self.numbers]
        self.longest = max((history[n].end - history[n].start for n in self.numbers), default=0.0)
        self.soonest: list[tuple[float, int]] = []
        best = (math.inf, -1)
        for number in reversed(self.numbers):
            best = min(best, (history[number].end, number))
            self.soonest.append(best)
        self.soonest.reverse()


def _is_write(o: Operation) -> bool:
    return o.kind in ("write", "cas", "delete") and o.outcome != "fail" and o.result is not False


def measure_staleness(history: Sequence[Operation]) -> list[ReadStaleness]:
    """For each answered read whose value identifies the write that it saw; takes n log n time."""
    by_key = grouped((number for number, o in enumerate(history) if _is_write(o)), lambda number: history[number].key)
    writes = {key: _Writes(history, numbers) for key, numbers in by_key.items()}
    reads = [(number, o) for number, o in enumerate(history) if o.kind == "read" and o.outcome == "ok"]
    seen_by = _first_seen(history, (read for _, read in reads), writes)
    found = (_staleness(history, number, read, writes.get(read.key), seen_by) for number, read in reads)
    return [staleness for staleness in found if staleness is not None]


def _first_seen(
    history: Sequence[Operation], reads: Iterable[Operation], writes: Mapping[str, _Writes]
) -> dict[int, float]:
    """Returns, for each write of unknown outcome whose value was read, the time by which it had taken effect."""
    found: dict[int, float] = {}
    for read in reads:
        makers = writes[read.key].values.get(read.result, ()) if read.key in writes and read.result is not None else ()
        if len(makers) == 1 and history[makers[0]].outcome == "unknown" and history[makers[0]].start <= read.end:
            found[makers[0]] = min(found.get(makers[0], math.inf), read.end)
    return found


def _staleness(
    history: Sequence[Operation], number: int, read: Operation, writes: _Writes | None, seen_by: Mapping[int, float]
) -> ReadStaleness | None:
    if writes is None:
        return ReadStaleness(number, 0.0, 0) if read.result is None else None
    makers = [n for n in writes.values.get(read.result, ()) if history[n].start <= read.end]
    if not makers and read.result is not None:
        return None
    since = max((seen_by.get(n, history[n].end) for n in makers), default=-math.inf)
    place = bisect_right(writes.starts, since)
    if place >= len(writes.numbers) or writes.soonest[place][0] >= read.start:
        return ReadStaleness(number, 0.0, 0)
    end, missed = writes.soonest[place]
    started = bisect_left(writes.starts, read.start)
    in_flight = 0
    for at in range(started - 1, place - 1, -1):
        if writes.starts[at] < read.start - writes.longest:
            break
        in_flight += history[writes.numbers[at]].end >= read.start
    return ReadStaleness(number, read.start - end, started - place - in_flight, missed)


def _check_staleness(run: Run, options: Options) -> Finding:
    chosen = counted_windows(run, options["during"])
    history = run.operations
    counted = [s for s in measure_staleness(history) if _counts(run, history[s.number], options, chosen)]
    reads = (o for o in history if o.kind == "read" and o.outcome == "ok" and not o.asks_service)
    untraced = sum(_counts(run, o, options, chosen) for o in reads) - len(counted)
    left_out = {"reads whose value has no known write": max(0, untraced)}
    return noting_left_out(_judge_staleness(run, counted, options), left_out)


def _judge_staleness(run: Run, counted: Sequence[ReadStaleness], options: Options) -> Finding:
    history = run.operations
    if not counted:
        return nothing_to_check("staleness", "answered reads that match site, mode and time, and whose write is known")
    worst = max(counted, key=lambda s: s.seconds)
    figures = _figures(counted)
    limits = (options["atMost"], options["versions"], options["share"])
    sentences = _describe_groups(run, counted)
    stale = figures["stale"]
    seconds = apart(worst.seconds, options["atMost"] or 0.0, digits=3)
    summary = f"{percent(stale, options['share'])} of {len(counted)} reads were stale, by up to {seconds} s"
    finding = Finding("staleness", "ok", summary, len(counted), sentences, figures=figures)
    if all(limit is None for limit in limits):
        return replace(finding, outcome="unknown", summary=f"{summary}; no limit is set, so give `atMost`")
    late = options["atMost"] is not None and figures["oldest"] > options["atMost"]
    behind = options["versions"] is not None and figures["mostVersions"] > options["versions"]
    often = options["share"] is not None and stale > options["share"]
    if not (late or behind or often):
        return finding
    worst = max(counted, key=lambda s: s.versions) if behind and not late else worst
    read, write = history[worst.number], history[worst.missed]
    sentence = (
        f"the {read.sentence()} missed the {write.sentence()}, which had been acknowledged {worst.seconds:.3f} s "
        f"before ({worst.versions} writes behind)"
    )
    evidence = {"operations": [worst.number, worst.missed]}
    sites = sorted({history[each.number].site for each in counted})
    finding = replace(finding, outcome="violated", summary=f"{summary}: {sentence}")
    return replace(finding, because=[sentence, *sentences], evidence=evidence, hosts=sites)


def _counts(run: Run, o: Operation, options: Options, chosen: Sequence[tuple[float, float]]) -> bool:
    site = options["site"]
    at_site = not site or fnmatchcase(o.site, site) or is_on_side(run, o, site)
    return at_site and (not options["mode"] or o.mode == options["mode"]) and in_any_window(o.start, chosen)


def _figures(found: Sequence[ReadStaleness]) -> dict[str, float]:
    seconds = sorted(s.seconds for s in found)
    return {
        "stale": sum(s.versions > 0 for s in found) / len(found),
        "oldest": seconds[-1],
        "p50": percentile(seconds, 50),
        "p95": percentile(seconds, 95),
        "p99": percentile(seconds, 99),
        "mostVersions": float(max(s.versions for s in found)),
    }


def _describe_groups(run: Run, found: Sequence[ReadStaleness]) -> list[str]:
    """A sentence for each read mode and site."""
    history = run.operations
    groups = grouped(found, lambda read: (history[read.number].mode or "plain", history[read.number].site))
    return [
        f"{mode} reads{f' at {site}' if site else ''}: {sum(s.versions > 0 for s in group)} of {len(group)} stale, by "
        f"up to {max(s.seconds for s in group):.3f} s and {max(s.versions for s in group)} writes"
        for (mode, site), group in sorted(groups.items())
    ]


CHECKS: Mapping[str, Check] = {
    "staleness": Check(
        "Reads are stale by no more than the limits.",
        _check_staleness,
        ("operations",),
        {
            "mode": Option("word", "count only reads of this mode", ""),
            "site": Option(
                "text",
                "count only clients at this site (a pattern), or on this side of a partition: majority, minority",
                "",
            ),
            "during": DURING_OPTION,
            "atMost": Option("duration", "the longest time by which a read may be stale"),
            "versions": Option("integer", "the most writes by which a read may be behind", above=-1),
            "share": Option("share", "the greatest share of reads that may be stale"),
        },
        about="store",
        needs=Needs(clients=("register",), across_cuts=True),
    )
}
