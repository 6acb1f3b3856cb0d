"""Chooses the rows to run: first those of the change, and then those that the record is too old to rule out.

Suppose that a commit since the record has made `start` call `parse`, and the change breaks `parse`. The record does not
know that the tests of `start` run `parse` now. So whatever differs from the record counts as changed too.
"""

from dataclasses import dataclass
from pathlib import Path

from tests.quick import order
from tests.quick.change import Change, compare
from tests.quick.impact import Impact, Suite, impact_of
from tests.quick.references import References
from tests.usage import checkout
from tests.usage.record import OTHERS, Record, Row, bits_of


@dataclass
class Choice:
    suite: Suite
    change: Change
    impact: Impact
    rows: list[Row]
    """The rows of the change, in the order in which they are to run."""
    stale_rows: list[Row]
    """The further rows that use something that differs from the record."""
    stale_files: list[str]
    essential: set[Row]
    """For each changed function and file, the cheapest row that uses it. The time limit gives way to these."""


class Chooser:
    """Compares the files in a checkout with earlier versions of them."""

    def __init__(self, root: Path, record: Record) -> None:
        self._root, self._record = root, record
        self.versions = checkout.working_versions(root)
        self._references = References(root, list(self.versions))
        self._contents: dict[str, bytes | None] = {}

    def change_between(self, before: checkout.Versions, after: checkout.Versions) -> Change:
        return compare(before, after, self._content)

    def since(self, commit: str) -> Choice:
        return self.choose(self.change_between(checkout.versions_at(self._root, commit), self.versions))

    def choose(self, change: Change) -> Choice:
        suite = Suite(self._record, list(self.versions))
        drift = self.change_between(self._record.versions, self.versions).without(change)
        impact = impact_of(change, suite, self._references, drift.edits)
        stale = impact_of(drift, suite, self._references)
        rows = self._ordered(impact, suite)
        taken = set(rows)
        stale_rows = [row for row in self._ordered(stale, suite) if row not in taken]
        cheapest = [suite.cheapest(hit.rows) for hit in impact.hits if hit.weight >= 1]
        essential = {suite.rows[number] for each in cheapest for number in bits_of(each)}
        return Choice(suite, change, impact, rows, stale_rows, drift.files, essential & taken)

    def _ordered(self, impact: Impact, suite: Suite) -> list[Row]:
        numbered = order.chances(impact.hits, suite, self._references)
        chance = {suite.rows[number]: value for number, value in numbered.items() if suite.exists(suite.rows[number])}
        # A row that was added for one test has taken that test out of the row of the others.
        of_others = {row.file: value for row, value in chance.items() if row.name == OTHERS}
        for row in suite.rows[len(self._record.rows) :]:
            if row.file in of_others:
                chance[row] = max(chance.get(row, 0.0), of_others[row.file])
        return order.ordered(chance)

    def _content(self, path: str, id: str) -> bytes | None:
        if self.versions.get(path) == id:
            return (self._root / path).read_bytes()
        if id not in self._contents:
            self._contents[id] = checkout.content_of(self._root, id)
        return self._contents[id]
