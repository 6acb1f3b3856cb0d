"""The questions that `why` lists when it is given no subject."""

from capstan.checkers.registry import CHECKS
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from capstan.why.evidence import Evidence
from capstan.why.loading import evidence_of_run
from capstan.why.suggestions import suggestions
from cluster.journal.decisions.values import DECISION, Decision
from tests.capstan.why.test_causes import MACHINES, Story

SCENARIO = """
capstan: 1
cluster: {profile: fast, masters: 1, workers: 1, objects: [pod-web-0.yaml]}
steadyState: [pods default/ ready = 1]
timeline: [{kill: proxy-0, for: 1s}, {restart: "pod:web-0"}]
duration: 3s
checks: [faults-hit]
"""


def test_a_pod_is_listed_for_the_fault_that_restarted_it_and_for_no_other(tmp_path):
    run = simulate(read(SCENARIO, "restart.yaml", tmp_path, CHECKS), 0)
    (listed,) = suggestions(evidence_of_run(run))
    assert listed.subject == "pod/web-0"
    assert "proxy" not in listed.headline


def test_a_role_that_changes_hands_without_a_cause_takes_one_row():
    story = Story()
    for number in range(12):
        story.now += 1
        facts = {"own": False, "holder": "", "released_by": ""}
        story.note(DECISION, Decision("leader:scheduler", "lease-acquired", facts)._asdict(), f"scheduler-{number % 2}")
    listed = suggestions(Evidence(story.notes, (), MACHINES, story.now))
    assert [row.subject for row in listed] == ["leader:scheduler"]
