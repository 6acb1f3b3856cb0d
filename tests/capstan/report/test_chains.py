"""The chains of causes that a report carries."""

import re
from dataclasses import replace
from html import unescape

import pytest

from capstan.report.chains import chains_of
from capstan.report.diagrams.counterexample import Limits
from capstan.report.page import render_report
from cluster.journal.decisions.values import DECISION
from cluster.journal.reasons import REASONS
from tests.capstan.report.runs import cluster_run, store_run, verdict

pytestmark = pytest.mark.slow

MARKUP = "</script><img src=x>"


def run_with_markup():
    """Returns a run in which the members' decisions name a leader whose name is HTML."""

    def marked(record):
        if record[4] != DECISION or "leader" not in record[5]["facts"]:
            return record
        return (*record[:5], record[5] | {"facts": record[5]["facts"] | {"leader": MARKUP}})

    return replace(store_run(), records=tuple(map(marked, store_run().records)))


@pytest.mark.fast
def test_the_main_chain_follows_the_verdict_as_plain_html():
    run = run_with_markup()
    page = render_report(run, verdict(), Limits(chains=1))
    assert re.findall(r'<section id="(\w+)"', page)[:2] == ["verdict", "chain"]
    shown = [unescape(text) for text in re.findall(r'<span class="chain-text">([^<]*)</span>', page)]
    assert shown == [step["text"] for step in chains_of(run, verdict(), 0).main["steps"]]
    assert MARKUP in "".join(shown)
    assert re.search(r"leaves out \d+ of them; <code>capstan why", page)


@pytest.mark.fast
def test_a_page_with_little_room_keeps_the_reactions_to_a_fault():
    whole, few = (chains_of(cluster_run(), verdict(), most) for most in (400, 6))
    assert whole.left_out == 0
    assert len(few.others) <= 6 < len(whole.others) <= 6 + few.left_out
    assert few.main == whole.main
    assert few.main["subject"] in [chain["subject"] for chain in few.others]


@pytest.mark.fast
def test_a_run_of_an_earlier_release_says_that_it_has_no_reasons():
    old = replace(store_run(), records=tuple(record for record in store_run().records if record[4] not in REASONS))
    page = render_report(old, verdict())
    assert "This run has recorded no reasons" in page
    assert '<section id="chain"' not in page
