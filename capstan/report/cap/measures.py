"""What one CAP experiment has measured, as a run of a sweep over the lengths of the cut."""

from collections.abc import Iterator

from capstan.checkers.checker import Measure
from capstan.checkers.clients.staleness import measure_staleness
from capstan.report.cap.report import SIDES, CapReport
from capstan.report.sweep.data import Point, SweepRun


def as_sweep_run(report: CapReport, point: Point, seed: int) -> SweepRun:
    """Returns a run that is violated if the engine has broken a promise, and unknown if the experiment has failed."""
    if report.problem or not report.history:
        return SweepRun(point, seed, "unknown", report.problem or "no operation was tried", {})
    problems = report.problems()
    return SweepRun(point, seed, "violated" if problems else "holds", "; ".join(problems), dict(_measures(report)))


def _measures(report: CapReport) -> Iterator[tuple[str, Measure]]:
    for side in SIDES:
        if (writes := report.row(side, "write")).tried:
            meaning = "share of the writes during the cut that were answered"
            yield f"{side}.answered", Measure(writes.answered / writes.tried, meaning)
    if (reads := report.row("minority", "serializable read")).answered:
        yield "minority.stale", Measure(reads.stale / reads.answered, "share of the serializable reads that were stale")
    during = set(report.partition_operations())
    staleness = [read.seconds for read in measure_staleness(report.history) if report.history[read.number] in during]
    if staleness:
        yield "staleness", Measure(max(staleness), "seconds by which the worst read during the cut was stale")
    yield "lost", Measure(len(report.lost), "acknowledged writes that were lost")
    if report.heal_seconds is not None:
        yield "convergence", Measure(report.heal_seconds, "seconds from healing until all replicas were equal")
