"""Adds to a finding which operations its check has left out, and why."""

from collections import Counter
from collections.abc import Iterable
from dataclasses import replace
from enum import Enum

from capstan.checkers.checker import Finding
from cluster.base.wording import counted


class LeftOut(Enum):
    """A reason to leave an operation out. Its value is the noun that is counted, and the words that follow it."""

    OTHER_WORKLOAD = ("operation", "of other workloads")
    OTHER_KEY = ("operation", "on other keys")
    OTHER_KIND = ("operation", "of other kinds")
    OTHER_MODE = ("read", "of other modes")
    OTHER_READ = ("read", "of other modes, sites or times")
    NOT_CHOSEN = ("request", "of other clients, kinds or times")
    IN_MINORITY = ("request", "of clients without `at` in the minority")
    SERIALIZABLE = ("serializable read", "that may be stale")
    SUPERSEDED = ("final read", "that a later one replaced")
    DISPUTED = ("final read", "on which the readers disagree")
    UNTRACED = ("read", "whose value has no known write")
    NO_FINAL_VALUE = ("write", "whose key was not read afterwards")
    OVERWRITTEN = ("write", "that a later one replaced")
    REFUSED = ("request", "that failed")

    def describe(self, count: int) -> str:
        noun, rest = self.value
        return f"{counted(count, noun)} {rest}"


def with_left_out(finding: Finding, reasons: Iterable[LeftOut]) -> Finding:
    """Returns the finding with a clause on the operations that were left out, each of which has one of the `reasons`.

    The clause limits an ok, so it stands in its summary. Of any other outcome it ends the proof."""
    counts = Counter(reasons)
    if not counts:
        return finding
    parts = (each.describe(counts[each]) for each in LeftOut if each in counts)
    clause = f"{'also ' if 'leftOut' in finding.figures else ''}left out: {', '.join(parts)}"
    figures = {**finding.figures, "leftOut": finding.figures.get("leftOut", 0.0) + counts.total()}
    if finding.outcome == "ok":
        return replace(finding, summary=f"{finding.summary}; {clause}", figures=figures)
    return replace(finding, because=(*finding.because, clause), figures=figures)
