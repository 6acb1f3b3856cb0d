"""The rows and cells of the table, and their words. Pure."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

Outage = tuple[float, float | None]
"""Its start and end in seconds after the loss; None: it did not end."""


@dataclass(frozen=True, slots=True)
class Settings:
    """`lasting`: seconds until the repair. The default outlasts the detection of a lost node and the eviction."""

    masters: int = 3
    seed: int = 0
    lasting: float = 420.0


@dataclass(frozen=True, slots=True)
class Cell:
    """`stops_after`: seconds after the loss. `back_after`: after the loss if it "pauses", which it ends by itself;
    after the repair if it "stops". "lost": the repair did not bring it back."""

    outcome: Literal["works", "pauses", "stops", "lost"]
    stops_after: float | None = None
    back_after: float | None = None

    @property
    def times(self) -> str:
        """The words that follow the outcome, as in "pauses for 15 s" or "stops after 4 s, until the repair"."""
        if self.stops_after is None:
            return ""
        start = f"after {self.stops_after:.0f} s" if round(self.stops_after) else ""
        if self.back_after is None:
            return start or "at once"
        if self.outcome == "pauses":
            end = f"for {self.back_after - self.stops_after:.0f} s"
        else:
            end = f"until {self.back_after:.0f} s after repair" if round(self.back_after) else "until the repair"
        return f"{start}, {end}" if start else end


@dataclass(frozen=True, slots=True)
class Row:
    """`struck`: what was done, in words. `repaired_after`: seconds."""

    losses: tuple[str, ...]
    struck: tuple[str, ...]
    repaired_after: float
    functions: dict[str, Cell]

    @property
    def name(self) -> str:
        return "+".join(self.losses) or "nothing"


def cell_of(outages: Sequence[Outage], repaired: float) -> Cell:
    """From the first outage to the last. A passing one that the repair itself causes is not the loss's."""
    own = [(start, end) for start, end in outages if start < repaired or end is None]
    if not own:
        return Cell("works")
    start, end = round(own[0][0], 1), own[-1][1]
    if end is None:
        return Cell("lost", start)
    return Cell("pauses", start, round(end, 1)) if end < repaired else Cell("stops", start, round(end - repaired, 1))
