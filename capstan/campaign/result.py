"""What became of one seed: small enough to send and to keep by the ten thousand."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, Literal

from capstan.checkers.checker import Measure

Outcome = Literal["holds", "violated", "unknown"]
OUTCOMES: tuple[Outcome, ...] = ("holds", "violated", "unknown")
_TUPLES = ("failed", "marks", "parts", "states", "findings", "judged", "stand_ins")


@dataclass(frozen=True, slots=True)
class Result:
    """`failed`: the checks that did not say what was expected. `digest`: of the journal. `virtual`, `real`: seconds of
    the run, and that it took. `strikes`: action to {proof: how often}. `worker`: the process that ran it."""

    seed: int
    outcome: Outcome
    reason: str
    failed: tuple[str, ...] = ()
    digest: str = ""
    virtual: float = 0.0
    real: float = 0.0
    operations: int = 0
    strikes: Mapping[str, Mapping[str, int]] = field(default_factory=dict)
    worker: str = ""
    marks: tuple[str, ...] = ()
    """The names of the rare states that the run reached."""
    parts: tuple[str, ...] = ()
    """The groups of marks that apply to its cluster."""
    states: tuple[int, ...] = ()
    """Its abstract states, as `_coverage.states_of` numbers them."""
    findings: tuple[str, ...] = ()
    """The ways in which the run went wrong: violated checks, a condition that failed, or an error of the program."""
    judged: tuple[str, ...] = ()
    unjudged: Mapping[str, str] = field(default_factory=dict)
    """The checks that came to a judgement, and the others with their reasons."""
    theme: str = ""
    """The theme that the scenario's nemesis drew."""
    could_not_start: bool = False
    stand_ins: tuple[str, ...] = ()
    """The images whose stand-ins have kept a check or a condition from judging."""
    raised: bool = False
    """Whether the simulator or a check has raised an exception, so that there is no run."""
    overload: str = ""
    """How the machine was overloaded during a run on real processes, or ""."""
    left_out: int = 0
    """The number of entries in such a run whose `when` did not come."""
    parcel: bytes = field(default=b"", repr=False)
    """What a job that is no scenario's sends back besides, in a form of its own."""
    measures: Mapping[str, Measure] = field(default_factory=dict)
    """What its checks have measured, for a sweep."""
    ended_task: str = ""
    """The sentence about the first task of an added host that has died while its host went on, or ""."""

    @property
    def has_tested(self) -> bool:
        """Whether there was a run, and it has got as far as its faults."""
        return bool(self.digest or self.virtual) and not self.could_not_start

    @property
    def kind(self) -> str:
        """What it is counted under: its checks, or the outcome if no check is to blame.

        A check that could not judge is not to blame for a violation, such as the crash of a host."""
        is_unjudged = bool(self.failed) and all(check in self.unjudged for check in self.failed)
        if self.outcome == "violated" and is_unjudged and self.findings:
            return self.findings[0]
        return ", ".join(self.failed) or self.outcome

    def data(self) -> dict[str, Any]:
        data = asdict(self) | {name: list(getattr(self, name)) for name in _TUPLES}
        if not self.parcel:  # the results of scenarios are kept as JSON
            del data["parcel"]
        return data


def result_from_data(data: Mapping[str, Any]) -> Result:
    measures = {name: Measure(**fields) for name, fields in data.get("measures", {}).items()}
    return Result(**{**data, **{name: tuple(data.get(name, ())) for name in _TUPLES}, "measures": measures})


def unknown(seed: int, reason: str, worker: str = "") -> Result:
    """Nothing is known of it."""
    return Result(seed, "unknown", reason, worker=worker)
