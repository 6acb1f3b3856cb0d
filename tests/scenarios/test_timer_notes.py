"""A timer that the map draws runs out when its host then decides."""

import pytest

import capstan
from capstan.execution.recording import run_directory
from capstan.report.diagrams.map_data import timer_spans
from capstan.scenario.parse_context import SHIPPED
from cluster.journal.decisions.values import DECISION

SCENARIO = """
capstan: 1
cluster:
  profile: kubernetes
  objects: [%s/manifests/deployment-nginx.yaml]
  timers: {default-toleration-seconds: 20s}
timeline:
- wait: 12s
- poweroff: worker-1
- wait: 75s
- isolate: machine of leader:store
  for: 3s
- wait: 8s
- isolate: machine of leader:scheduler
- wait: 22s
checks: [faults-hit]
"""
DECIDES = {
    "node-grace": ("node-marked-unknown", 0.1),
    "toleration": ("taint-evicted", 0.1),
    "quorum": ("raft-lost-quorum", 0.11),  # it looks at each heartbeat
    "election": ("raft-timeout", 0.001),
    "lease": ("lease-lost", 0.001),
    "takeover": ("lease-acquired", 4.5),  # it tries every 2 to 4.4 s
}


@pytest.fixture(scope="module")
def records(tmp_path_factory):
    result = capstan.run(SCENARIO % SHIPPED, world="sim", out=tmp_path_factory.mktemp("timers") / "run")
    return run_directory.load(result.folder)[0].records


@pytest.mark.slow
@pytest.mark.parametrize("name", DECIDES)
def test_the_first_timer_to_run_out_decides_then(records, name):
    rule, lag = DECIDES[name]
    spans = [span for span in timer_spans(records) if span[0] > 12 and span[2]["name"] == name]
    decided = [each for each in records if each[0] > 12 and each[4] == DECISION and each[5]["rule"] == rule]
    time, _, host, *_ = decided[0]
    since, _, timer = [span for span in spans if span[2]["host"] == host and span[0] < time][-1]
    assert since < timer["due"] - 0.2 * timer["all"]
    assert -1e-5 < time - timer["due"] < lag


@pytest.mark.slow
def test_a_healthy_cluster_notes_no_timer(records):
    assert [span for span in timer_spans(records) if span[0] < 12 and (span[1] or 12) > 2] == []
