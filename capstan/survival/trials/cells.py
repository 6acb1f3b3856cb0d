"""What the trials have shown of one Service: a cell of the table, and an incident."""

from dataclasses import dataclass, field
from typing import Literal

from capstan.survival.trials.grounds import Ground
from capstan.survival.trials.harm import Harm
from capstan.survival.trials.strips import Strip


@dataclass(frozen=True, slots=True)
class Cell:
    """The worst that one fault did to one Service. Without a `harm`, the fault did not concern the Service, or else
    `problem` says why its run showed nothing. `ground` says how the harm is known, and `assumes` has the keys of the
    assumptions that could change it."""

    harm: Harm | None = None
    problem: str = ""
    ground: Ground | None = None
    assumes: tuple[str, ...] = ()
    strip: Strip | None = field(default=None, repr=False)
    mended: Harm | None = None
    """What the fault did with all patches, if it was run again."""
    mended_strip: Strip | None = field(default=None, repr=False)

    @property
    def outcome(self) -> Literal["unharmed", "degraded", "down", "unknown", "not tried"]:
        """A harm that was seen counts even if another run of the same fault has failed."""
        if self.problem and not self.harm:
            return "unknown"
        return "not tried" if self.harm is None else self.harm.outcome


@dataclass(frozen=True, slots=True)
class Incident:
    """One harm to one Service when `moment`. `scenario` is the name of the file that repeats it. With `behind`,
    it showed only when these patches had mended other causes. `assumes` is as in `Cell`."""

    service: str
    fault: str
    moment: str
    harm: Harm
    scenario: str
    behind: tuple[str, ...] = ()
    assumes: tuple[str, ...] = ()
