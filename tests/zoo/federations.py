"""The scenarios with a federation. They are written in the scenario language, whose runner observes every member."""

from pathlib import Path

from capstan.checkers.registry import CHECKS
from capstan.scenario.model import Scenario
from capstan.scenario.reader import read

_SHIPPED = Path(__file__).resolve().parents[2] / "scenarios"
_TEXTS = {
    "cut-members": """
title: Without failover, a member is cut off while one Deployment is scaled and a singleton gets a new image.
cluster:
  profile: fast
  masters: 1
  journal: events
  members: {east: {workers: 1}, west: {workers: 1, mode: pull}}
  objects: [federation-web.yaml, federation-singleton.yaml]
timeline:
- await: pods app=web ready = 2 in members
- await: pods app=billing ready = 1 in members
- {partition: "cluster:hub | cluster:east", for: 5s}
- await: cluster east is NotReady
- scale: {object: deployment/web, replicas: 4}
- setImage: {object: deployment/billing, image: "whoami:2"}
- wait: 2s
- delete: {kind: Deployment, name: web}
- await: cluster east is Ready
duration: 3s
settle: 3s
checks:
- replicas-over-clusters: {pods: app=web, atMost: 4}
- runs-once: {pods: app=billing}
- clusters-converge: {within: 2s}
""",
    "lost-clusters": """
title: With failover, the hub's manager is away for longer than a Lease lasts, and later a member is cut off.
cluster:
  profile: fast
  masters: 1
  journal: events
  members: {east: {workers: 1, mode: pull}, west: {workers: 1}}
  failover: true
  objects: [federation-web.yaml]
steadyState: [deployment web is rolled out]
timeline:
- {poweroff: cluster:hub, for: 3s}
- wait: 8s
- {partition: "cluster:hub | cluster:west", for: 4s}
- wait: 4s
duration: 12s
settle: 0.1s
checks: [hub-loss-harmless, cluster-failover]
""",
}
FEDERATIONS: dict[str, Scenario] = {
    name: read(f"capstan: 1\nname: {name}{text}", f"{name}.yaml", _SHIPPED, CHECKS) for name, text in _TEXTS.items()
}
