"""The views of the hosts' states over the time of a run, as a report's page holds them."""

import math
from itertools import groupby
from operator import itemgetter
from typing import Any

import orjson

from capstan.history.run import Run
from capstan.history.secrets.values import Secrets
from capstan.report.diagrams.state_views import StateViews
from cluster.journal.records import JOURNAL_SPOOLING
from cluster.journal.shown_states import EVENTS, STATE

MOST_VIEWS = 12_000
"""A page has about so many views of all hosts together. Half of them are the last ones, which lead to a finding."""


class _Pool:
    """Holds each value once, since most of a view is as it was in the one before."""

    def __init__(self) -> None:
        self.values: list[Any] = [None]
        self._numbers = {b"null": 0}

    def number_of(self, value: Any) -> int:
        number = self._numbers.setdefault(orjson.dumps(value), len(self.values))
        if number == len(self.values):
            self.values.append(value)
        return number

    def of_field(self, field: dict[str, Any]) -> int:
        if "cells" in field:
            field = field | {"cells": list(map(self.number_of, field["cells"]))}
        return self.number_of(field)


def state_frames(run: Run) -> dict[str, Any]:
    """Returns the [time, view] of each of the `hosts`, in which fields and cells are indexes into the `pool`.

    Before the time `exactSince`, some changes are shown only together with later ones."""
    notes = sorted(JOURNAL_SPOOLING.select(run.records, EVENTS), key=itemgetter(0))
    showing = {note[2] for note in notes if note[4] == STATE}
    instants = [list(group) for _, group in groupby((n for n in notes if n[2] in showing), key=itemgetter(0))]
    half = MOST_VIEWS // (2 * max(1, len(showing)))
    early = max(0, len(instants) - half)
    stride = max(1, math.ceil(early / half))
    views, pool = StateViews(Secrets() if run.secrets is None else run.secrets, run.meta.added), _Pool()
    hosts: dict[str, list[Any]] = {}
    for number, instant in enumerate(instants):
        for note in instant:
            views.take(note)
        if number >= early or number % stride == 0:
            for host, view in views.take_changes().items():
                packed = view | {"fields": list(map(pool.of_field, view["fields"]))}
                hosts.setdefault(host, []).append([instant[0][0], packed])
    return {"hosts": hosts, "pool": pool.values, "exactSince": instants[early][0][0] if stride > 1 else 0}
