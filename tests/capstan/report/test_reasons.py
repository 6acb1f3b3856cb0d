"""The main chain, the table of a failover and the explanation of a failed run follow the recorded decisions."""

from dataclasses import replace
from functools import cache

import pytest

from capstan.checkers.checker import CheckResult, Finding, Verdict
from capstan.report.diagrams.failover_clocks import node_failovers
from capstan.report.explanation import explanation_lines
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from capstan.why.main_chain import main_chain
from cluster.journal.decisions.values import CHANGE, DECISION
from cluster.journal.reasons import WITNESSED
from tests.capstan.report.test_explanation import FAILED, deployment, play, said, service, shop

pytestmark = pytest.mark.slow
TOLERANT = (
    "tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 4}]"
)
TIMELINE = """
steadyState: [endpoints web = 4]
settle: 0s
checks: [faults-hit]
timeline:
- wait: 1s
- poweroff: worker-1
- {delay: {from: worker-0, to: masters, by: 1ms}, name: harmless}
- wait: 3s
- {await: node worker-1 is Ready, within: 100ms}
- delete: one of pods:app=web on worker-1
- wait: 5s
"""


@cache
def lost_node():
    """A node with two pods loses its power. One of them is deleted before the other is evicted."""
    return play(deployment("web", 4, spec=TOLERANT) + service("web", "web"), TIMELINE)[1]


def new_pods():
    """Returns the replacement of the deleted pod, and that of the evicted one."""
    late = (event for event in lost_node().events if event.time > lost_node().strikes[0].since)
    names = (event.object["metadata"]["name"] for event in late if (event.kind, event.type) == ("Pod", "ADDED"))
    return [name for name in names if name.startswith("web-")]


def without_reasons(run):
    return replace(run, records=tuple(each for each in run.records if each[4] not in (DECISION, CHANGE, WITNESSED)))


def chain_of(run, *findings):
    return main_chain(Explainer(evidence_of_run(run)), run, Verdict("holds", "", tuple(map(CheckResult, findings))))


def test_the_main_chain_is_about_the_failed_check_or_the_failed_condition_or_a_replaced_pod():
    run, (first, second) = lost_node(), new_pods()
    finding = Finding("any", "violated", "", evidence={"objects": [["Pod", f"default/{second}", "0"], ["X", "y", ""]]})
    assert chain_of(run, finding).subject == f"Pod/default/{second}"
    assert chain_of(run).subject == "Node/worker-1"
    assert chain_of(replace(run, moments=())).subject == f"Pod/default/{first}"
    assert chain_of(without_reasons(run)) is None


@pytest.mark.fast
def test_a_pod_that_is_deleted_during_a_failover_does_not_count_as_evicted():
    def recreated(run):
        (clock,) = node_failovers(run)
        return next(step.what for step in clock.steps if step.name == "recreated")

    assert [recreated(without_reasons(lost_node())), recreated(lost_node())] == new_pods()


@pytest.mark.fast
def test_a_failed_condition_names_its_recorded_cause_and_no_harmless_fault():
    text = said(lost_node())
    assert "because worker-1 lost power" in text.partition("Why: ")[2]
    assert "harmless" not in text
    assert text.count("worker-1 is NotReady because") == 1
    old = said(without_reasons(lost_node()))
    assert ("`harmless`" in old, "Why: " in old) == (True, False)


def test_an_outage_ends_with_the_chain_that_took_its_endpoint():
    lines = explanation_lines(shop(), FAILED)
    (start,) = (number for number, line in enumerate(lines) if line.startswith("Why: db-"))
    assert "That was the state at " in lines[start]
    assert "isolate" in lines[start + 1]
    assert any("saw no renewal of worker-1's Lease" in line for line in lines[start:])
