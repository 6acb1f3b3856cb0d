"""The sentences of Raft's decisions stay true when its rule of commits is switched off."""

import pytest

from cluster.journal.text import describe
from tests.scenarios.test_shipped_scenarios import load, play


@pytest.mark.slow
@pytest.mark.parametrize(("name", "is_safe"), [("lesson-figure-8", False), ("lesson-figure-8-kept", True)])
def test_only_a_safe_raft_calls_the_entries_that_it_overwrites_uncommitted(name, is_safe):
    run, _ = play(load(name), 0)
    texts = [describe(record[4], record[5]) for record in run.records if record[4] == "decision"]
    assert {"uncommitted" in text for text in texts if text.startswith("overwrote")} == {is_safe}
    assert any(text.startswith("committed entry 2 of the earlier term 2 by counting") for text in texts) != is_safe
