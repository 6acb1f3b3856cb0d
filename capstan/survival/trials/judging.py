"""Turns the runs of the user's own command into cells."""

from collections.abc import Sequence

from capstan.survival.application.options import Judge
from capstan.survival.trials.cells import Cell
from capstan.survival.trials.harm import Harm
from capstan.survival.trials.observation import Observation, Ruling
from cluster.base.errors import UsageError
from cluster.base.units import format_duration

FAILED = "judge-failed"
"""The cause of a finding that only the judge shows."""


def check_without_faults(judge: Judge, seen: Observation, log: str) -> None:
    """Raises UsageError unless the judge has passed. `log` names the file that has its output."""
    ruling = next((each for each in seen.rulings if each.status != 0), None)
    if ruling is None and seen.rulings:
        return
    text = f"nothing is known, because even without a fault {_mishap(judge, ruling)}"
    remedy = "check its command, and that it names Services as a pod would, as in http://web:8080"
    if ruling is not None and ruling.has_hung:
        remedy = _PATIENCE
    raise UsageError(text, place=judge.place, remedy=f"{remedy}; its output is in {log}" if log else remedy)


_PATIENCE = "give its requests a timeout, or give it more time with judge.within in survive.yaml"


def _mishap(judge: Judge, ruling: Ruling | None) -> str:
    if ruling is None:
        return "the judge did not run"
    if ruling.has_hung:
        return f"the judge did not end within {format_duration(judge.within)}"
    return f"the judge failed: {ruling.error}"


def cell_of(judge: Judge, seen: Observation) -> Cell:
    """Returns what the judge has said of one trial."""
    if seen.problem:
        return Cell(None, seen.problem)
    if seen.missed:
        return Cell()
    if early := next((each for each in seen.rulings if each.status != 0 and each.end < seen.since), None):
        return Cell(None, f"before the fault, {_mishap(judge, early)} ({judge.place})")
    rulings = [each for each in seen.rulings if each.end >= seen.since]
    if failed := next((each for each in rulings if each.status), None):
        return Cell(Harm("down", exit_status=failed.status), ground="seen")
    if not rulings or any(each.status is None for each in rulings):
        silent = next((each for each in rulings if each.status is None), None)
        return Cell(None, f"{_mishap(judge, silent)} ({judge.place}); {_PATIENCE}")
    return Cell(Harm(exit_status=0), ground="seen")


def worst(cells: Sequence[Cell]) -> Cell:
    """A failure counts before a run that showed nothing, and that before one that passed."""
    order = ("not tried", "unharmed", "unknown", "down")
    return max(cells, key=lambda cell: order.index(cell.outcome), default=Cell())


def log_of(scenario: str) -> str:
    return f"{scenario.removesuffix('.yaml')}.log"
