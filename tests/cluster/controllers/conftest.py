"""Each reason that a reconciler gives in these tests must fit into the journal, and have the facts of its sentence."""

import pytest

from cluster.bus.wire import pack
from cluster.controllers import reasons
from cluster.journal.decisions.values import Decision
from cluster.journal.decisions.words import sentence


@pytest.fixture(autouse=True)
def _reasons_render(monkeypatch):
    given = {}

    def kept(*fields, **named):
        decision = Decision(*fields, **named)
        given[decision.rule, *decision.facts] = decision
        return decision

    monkeypatch.setattr(reasons, "Decision", kept)
    yield
    for decision in given.values():
        assert "None" not in sentence(decision)
        assert len(pack(decision.facts)) < 1000
