"""A sound application loses no request in a rollout while the workers still reach a master that is in the minority."""

from pathlib import Path

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario.reader import read

SCENARIO = """
capstan: 1
cluster:
  masters: 3
  workers: 3
  profile: kubernetes
  objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 3
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers:
          - name: web
            image: "nginx:1"
            lifecycle: {preStop: {sleep: {seconds: 5}}}
            readinessProbe: {httpGet: {port: 80}}
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
workload: {type: http, clients: 3, rate: 1, at: workers, options: {service: web}}
steadyState: [endpoints web = 3]
timeline:
- partition: "master-1 | master-0, master-2"
  for: 50s
- wait: 20s
- setImage: {object: deployment/web, image: "nginx:2"}
- wait: 30s
checks:
- availability: {atLeast: 100%}
- faults-hit
"""


@pytest.mark.slow
@pytest.mark.costly
def test_proxies_leave_the_apiserver_in_the_minority(seed):
    scenario = read(SCENARIO, "minority.yaml", Path(), CHECKS)
    verdict = evaluate(simulate(scenario, seed), scenario.checks)
    assert verdict.outcome == "holds", verdict.reason
