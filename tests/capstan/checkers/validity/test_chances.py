"""An ok of operations counts its chances to fail, and is unknown without any."""

import pytest

from capstan.report.verdict import from_data, to_data
from tests.capstan.checkers.test_sides_and_reactions import NGINX
from tests.capstan.controls.playing import load, play

pytestmark = pytest.mark.slow

CUT = """
capstan: 1
cluster: {profile: fast, only: store, engine: %s}
workload: {type: register, clients: 6, rate: 10, keys: %d, at: masters}
timeline: [wait: 1s, {partition: "master-0 | master-1, master-2", for: 3s}]
duration: 5s
checks: [linearizable]
"""
UPDATE = """
capstan: 1
cluster:
  profile: fast
  masters: 1
  workers: 1
  startup: 1s
  objects:
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [port: 80]}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      strategy: {type: %s}
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "nginx:1.27"}]}}
workload: {type: http, clients: 1, rate: %s, options: {service: web}}
steadyState: [deployment web is rolled out]
warmUp: [wait: 2s]
timeline: [wait: 6s, %s]
duration: 12s
checks: [availability: {atLeast: 100%%}]
"""
NEW_IMAGE = 'setImage: {object: deployment/web, image: "nginx:1.28"}'


def verdict_of(text):
    return play(load(text), 0)[1]


def test_a_cut_is_tested_by_reads_of_keys_that_the_other_side_wrote():
    lonely = verdict_of(CUT % ("eventual", 1_000_000))
    assert (lonely.outcome, lonely.missing) == ("unknown", "cut-not-met")
    assert "no client read a key that another side had tried to write" in lonely.reason
    assert verdict_of(CUT % ("eventual", 2)).outcome == "violated"
    shared = verdict_of(CUT % ("raft", 2))
    assert shared.outcome == "holds"
    assert from_data(to_data(shared)).results[0].finding.chances == shared.results[0].finding.chances > 0


@pytest.mark.parametrize(
    ("strategy", "entry"), [("Recreate", NEW_IMAGE), ("RollingUpdate", NEW_IMAGE), ("Recreate", "delete: pods:app=web")]
)
def test_an_outage_between_two_requests_is_not_green(strategy, entry):
    rare = verdict_of(UPDATE % (strategy, 0.2, entry))
    assert (rare.outcome, rare.missing) == ("unknown", "few-requests")
    assert "raise the workload's `rate`" in rare.reason
    assert verdict_of(UPDATE % (strategy, 5, entry)).outcome == "violated"


def test_an_unseen_outage_that_the_limit_allows_leaves_the_check_ok():
    text = UPDATE.replace("atLeast: 100%%", "atLeast: 50%%") % ("Recreate", 0.2, "delete: pods:app=web")
    assert verdict_of(text).outcome == "holds"


@pytest.mark.fast
def test_requests_during_a_fault_that_spares_the_pods_are_chances_and_leave_no_doubt():
    text = """
workload: {type: http, clients: 1, rate: 5, options: {service: nginx}}
timeline: [wait: 1s, {poweroff: masters, for: 2s}]
duration: 4s
checks: [availability: {atLeast: 100%}]
"""
    verdict = verdict_of(NGINX + text)
    assert (verdict.outcome, verdict.gaps, verdict.results[0].finding.chances) == ("holds", (), 10)
    assert [detail.key for detail in verdict.details] == ["no-pod-touched"]
