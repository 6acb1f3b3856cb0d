"""The records of volumes that a timeline has made, whose states are tried when the run has ended (`crash_states`)."""

from dataclasses import dataclass
from pathlib import Path

from capstan.scenario.model import Step


@dataclass(frozen=True, slots=True)
class Recording:
    """The `step` has recorded a pod ("namespace/name") in `folder`/record, unless it names a bundle or had a `problem`.

    All that is built from the record goes into that folder too."""

    step: Step
    pod: str
    folder: Path
    since: float
    until: float = 0.0
    problem: str = ""

    @property
    def record(self) -> Path:
        return self.folder / "record"
