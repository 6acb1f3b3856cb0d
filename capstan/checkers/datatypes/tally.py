"""What the checker of a data type has decided, and the two ways in which that is put into words."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import Any, NamedTuple

from capstan.checkers.checker import MAX_SENTENCES, Finding, summarize_proof
from capstan.checkers.grouping import grouped
from capstan.history.record import Operation
from cluster.base.wording import and_more

LOSSES = ("lost", "lost-write")
"""The anomalies whose first operation is a write that was lost."""
MAX_PER_KIND = 5
"""The anomalies of each kind that `full_finding` explains. All are counted."""


class Remark(NamedTuple):
    """An anomaly or a gap. In `template`, {0} and {1} are its operations as `_Shown`, and names are its `facts`."""

    kind: str
    template: str
    operations: Sequence[Operation]
    facts: Mapping[str, Any]


@dataclass(slots=True)
class Tally:
    """The counts of one check under Jepsen's names, with the first anomalies of each kind.

    `judged` counts the `unit`, such as "elements". Anomalies of the kinds in `allowed` are only counted. A gap makes
    the check unknown unless it has an anomaly. `left_out` counts what was not judged, by its description."""

    unit: str
    allowed: frozenset[str] = frozenset()
    judged: int = 0
    counts: Counter[str] = field(default_factory=Counter)
    measures: dict[str, float] = field(default_factory=dict)
    anomalies: dict[str, list[Remark]] = field(default_factory=dict)
    gaps: list[Remark] = field(default_factory=list)
    left_out: Counter[str] = field(default_factory=Counter)

    def start_counts(self, *kinds: str) -> None:
        """Makes these counts appear among the figures even if they stay at zero."""
        self.counts.update(dict.fromkeys(kinds, 0))

    def found(self, kind: str, template: str, *operations: Operation, **facts: Any) -> None:
        self.counts[kind] += 1
        if kind in LOSSES:  # a report lists the faults of this time
            end, measures = operations[0].end if operations[0].outcome == "ok" else operations[0].start, self.measures
            measures["lostFrom"] = min(end, measures.get("lostFrom", end))
            measures["lostUntil"] = max(end, measures.get("lostUntil", end))
        if kind not in self.allowed and len(kept := self.anomalies.setdefault(kind, [])) < MAX_SENTENCES:
            kept.append(Remark(kind, template, operations, facts))

    def gap(self, template: str, *operations: Operation, **facts: Any) -> None:
        if len(self.gaps) < MAX_SENTENCES:
            self.gaps.append(Remark("gap", template, operations, facts))

    def answered(self, operations: Iterable[Operation], kind: str) -> list[Operation]:
        """Returns the answered operations of a kind, and counts its others as left out."""
        answered, others = [], 0
        for o in operations:
            if o.kind == kind and o.outcome == "ok":
                answered.append(o)
            elif o.kind == kind:
                others += 1
        self.left_out[f"{'request' if kind == 'generate' else kind}s that failed or got no answer"] += others
        return answered


def by_key(history: Iterable[Operation]) -> Iterable[list[Operation]]:
    return grouped(history, attrgetter("key")).values()


@dataclass(frozen=True, slots=True)
class _Shown:
    """An operation in a template. `server` names what answered it."""

    server: str
    client: str
    start: str
    end: str
    error: str
    brief: str


def _sentence(remark: Remark, server: Callable[[Operation], str]) -> str:
    def shown(o: Operation) -> _Shown:
        start, kind = f"{o.start:.3f} s", "transaction" if o.kind == "log-txn" else o.kind
        end = start if o.outcome == "unknown" else f"{o.end:.3f} s"
        brief = f"{kind} by {o.client}{o.site and ' at '}{o.site}, {end}"
        return _Shown(server(o), o.client, start, end, o.error or "no answer", brief)

    others = ", ".join(map(server, remark.operations[1:]))
    return remark.template.format(*map(shown, remark.operations), others=others, **remark.facts)


def _finding(name: str, tally: Tally, remarks: Sequence[Remark], word: Callable[[Remark], str]) -> Finding:
    if tally.gaps and not remarks:
        return Finding(name, "unknown", word(tally.gaps[0]), tally.judged, missing="data")
    hosts = (o.site for remark in remarks for o in remark.operations if o.site)
    return summarize_proof(name, list(map(word, remarks)), tally.judged, tally.unit, {}, hosts)


def course_finding(name: str, tally: Tally) -> Finding:
    """Returns the short finding of the course, in which each operation's `site` is the node that answered it."""
    remarks = [remark for kept in tally.anomalies.values() for remark in kept][:MAX_SENTENCES]
    finding = _finding(name, tally, remarks, lambda remark: _sentence(remark, lambda o: o.site))
    return replace(finding, summary=finding.summary + and_more(sum(tally.counts[kind] for kind in tally.anomalies)))


def full_finding(name: str, tally: Tally, history: Sequence[Operation]) -> Finding:
    """Returns a finding with all counts and what was left out. Its evidence has the numbers in `history`."""
    several = len({o.key for o in history}) > 1

    def word(remark: Remark) -> str:
        key = remark.operations[0].key if several and remark.operations and "key" not in remark.facts else ""
        return (key and f'in "{key}", ') + _sentence(remark, lambda o: f"{o.client}'s server")

    remarks = [remark for kept in tally.anomalies.values() for remark in kept[:MAX_PER_KIND]]
    finding = _finding(name, tally, remarks, word)
    counts = ", ".join(f"{count} {kind}" for kind, count in tally.counts.items() if count)
    notes = [f"in all: {counts}"] if counts else []
    finding = replace(finding, figures={**tally.counts, **tally.measures})
    if not remarks:
        return noting_left_out(replace(finding, summary="; ".join([finding.summary, *notes])), tally.left_out)
    wrong = ", ".join(f"{tally.counts[kind]} {kind}" for kind in tally.anomalies)
    shown = {id(o) for o in remarks[0].operations}
    evidence = {"operations": [n for n, o in enumerate(history) if id(o) in shown], "kind": remarks[0].kind}
    among = f" among {tally.judged} {tally.unit}" if tally.judged > 1 else ""
    summary = f"{wrong}{among}; {finding.summary}"
    finding = replace(finding, summary=summary, because=(*finding.because, *notes), evidence=evidence)
    return noting_left_out(finding, tally.left_out)


def noting_left_out(finding: Finding, left_out: Mapping[str, int]) -> Finding:
    """Returns the finding with what it has not judged: at the end of a violation's proof, or else in its summary."""
    if not (total := sum(left_out.values())):
        return finding
    clause = "left out: " + ", ".join(f"{what} ({count})" for what, count in left_out.items() if count)
    finding = replace(finding, figures={**finding.figures, "leftOut": total})
    if finding.outcome == "violated":
        return replace(finding, because=(*finding.because, clause))
    return replace(finding, summary=f"{finding.summary}; {clause}")
