"""The tables of `capstan export`, which are all that a naive computation may know of a run."""

import json
from functools import cached_property

from capstan.report.rows import TABLES
from capstan.runs.tables import rows_of
from capstan.scenario.actions import ACTIONS


class Tables:
    """Has each table as an attribute, made when it is first read. `document` is the scenario as its user wrote it."""

    def __init__(self, run, document):
        self._run, self.document = run, document
        self.seconds, self.records = run.meta.seconds, len(run.records)

    def __getattr__(self, name):
        if name not in TABLES:
            raise AttributeError(name)
        setattr(self, name, list(rows_of(self._run, name, None)))
        return getattr(self, name)

    def changes_of(self, kind):
        return [{**row, **json.loads(row["facts"])} for row in self.events if row["kind"] == kind]

    @cached_property
    def injected(self):
        """The faults that could be injected. One that lasted to the end of the run ends there."""
        found = (row for row in self.faults if not row["error"])
        return [{**row, "end": self.seconds if row["end"] is None else row["end"]} for row in found]

    @property
    def has_shutdown(self):
        """Whether a node was shut down in order. The tables do not tell such a node from one that is silent."""
        return any(entry.get("poweroff", {}).get("way") == "graceful" for entry in self.document["timeline"])

    def has_only(self, *kinds):
        """Returns whether each fault is one of these actions, or in one of these groups of actions."""
        return all(row["action"] in kinds or ACTIONS[row["action"]].group in kinds for row in self.injected)

    def manifest(self, name):
        objects = self.document["cluster"]["objects"]
        return next((each for each in objects if each["metadata"]["name"] == name), None)
