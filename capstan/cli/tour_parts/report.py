"""The record of a tour."""

import time
from dataclasses import dataclass, field
from typing import Any


@dataclass(slots=True)
class TourReport:
    """What was printed, measured and expected so far."""

    quiet: bool
    began: float = field(default_factory=time.monotonic)
    data: dict[str, Any] = field(default_factory=dict)
    expectations: list[dict[str, Any]] = field(default_factory=list)

    def title(self, text: str) -> None:
        self.write_line(f"\n── {text} ──" if self.expectations else f"── {text} ──")

    def write_line(self, text: str) -> None:
        if not self.quiet:
            print(text, flush=True)

    def expect(self, holds: bool, text: str) -> None:
        self.expectations.append({"holds": bool(holds), "expectation": text})
        self.write_line(f"   {'ok    ' if holds else 'FAILED'}  {text}")

    @property
    def failed(self) -> list[str]:
        return [e["expectation"] for e in self.expectations if not e["holds"]]
