"""HTTP requests within and between members that have the same names for their nodes, pods and Services."""

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.history.members import of_cluster
from capstan.history.record import from_text, to_text
from capstan.report.summary import summary
from capstan.scenario.reader import read
from cluster.base.errors import UsageError

pytestmark = pytest.mark.slow

WEB = """
      - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
      - apiVersion: v1
        kind: Pod
        metadata: {name: web-0, labels: {app: web}}
        spec: {containers: [{name: web, image: nginx}]}"""
SCENARIO = f"""
capstan: 1
cluster:
  profile: fast
  masters: 1
  members:
    east:
      workers: 1
      objects: {WEB}
      - {{apiVersion: multicluster.x-k8s.io/v1beta1, kind: ServiceExport, metadata: {{name: web}}}}
    west:
      workers: 1
      objects: {WEB}
workloads: %s
settle: 0s
timeline: %s
checks: [availability]
"""
WORKLOADS = """
- {type: http, name: far, cluster: west, clients: 1, rate: 10, timeout: 250ms,
   options: {service: web.svc.clusterset.local}}
- {type: http, name: west, cluster: west, clients: 1, rate: 10, timeout: 250ms, at: worker-0, options: {service: web}}
- {type: http, name: east, cluster: east, clients: 1, rate: 10, timeout: 250ms, options: {service: web}}
"""
TIMELINE = """
- wait: 1s
- {partition: "cluster:east | cluster:west", for: 1s}
- wait: 1500ms
- {delay: {by: 300ms, from: east.worker-0, to: west.worker-0}, for: 1s}
- wait: 1500ms
- {pause: "pod:web-0", cluster: east, for: 1s}
- wait: 1500ms
- {kill: "pod:web-0", cluster: west, for: 1s}
- wait: 1500ms
- await: pods app=web are Ready in west
- wait: 500ms
- {poweroff: east.worker-0, for: 1s}
- wait: 1500ms
"""


def answers(run, since, until):
    """Returns for each workload the members that answered it, with "" for a request that failed."""
    found = {}
    for operation in run.operations:
        if since <= operation.start < until:
            found.setdefault(operation.workload, set()).add(operation.answered_by)
    return {workload: "/".join(sorted(members)) for workload, members in found.items()}


@pytest.mark.fast
def test_each_fault_hits_the_requests_whose_way_it_is_on():
    run = simulate(read(SCENARIO % (WORKLOADS, TIMELINE), "s.yaml", None, CHECKS), 1)
    assert answers(run, 0, run.strikes[0].since - 0.1) == {"far": "east", "west": "west", "east": "east"}
    assert [answers(run, strike.since + 0.1, strike.since + 0.6) for strike in run.strikes] == [
        {"far": "", "west": "west", "east": "east"},
        {"far": "", "west": "west", "east": "east"},
        {"far": "", "west": "west", "east": ""},
        {"far": "east", "west": "", "east": "east"},
        {"far": "", "west": "west", "east": ""},
    ]
    assert [strike.proof for strike in run.strikes] == ["confirmed"] * 5
    assert from_text(to_text(run.operations)) == run.operations
    assert of_cluster(run, "west").operations == tuple(each for each in run.operations if each.workload != "east")
    assert "x HTTP 200 from east" in summary(run, evaluate(run, ()))


@pytest.mark.parametrize("workload", ["{type: http}", "{type: register, client: {use: redis}}"])
def test_a_workload_that_needs_pods_has_to_name_a_member(workload):
    with pytest.raises(UsageError, match="a hub runs none"):
        read(SCENARIO % (f"[{workload}]", "[wait: 1s]"), "s.yaml", None, CHECKS)
