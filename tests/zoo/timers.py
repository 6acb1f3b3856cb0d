"""The scenarios about timers and lost quorums. They are in the scenario language, since checks read their faults."""

import json

from capstan.checkers.registry import CHECKS
from capstan.scenario.model import Scenario
from capstan.scenario.reader import read
from tests.zoo.objects import pod, service, workload

_TOLERATIONS = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 3}]
_POD = pod("x", nodeName="worker-0", tolerations=_TOLERATIONS, terminationGracePeriodSeconds=1)
_PINNED = json.dumps(workload("Deployment", "web", replicas=1, pod=_POD["spec"]))
_FRAME = f"""
capstan: 1
cluster: {{profile: fast, masters: 1, workers: 2, journal: events, objects: [{_PINNED}]}}
steadyState: [deployment web is rolled out]
settle: 0.1s
checks: [nodes-get-their-grace, {{evicted-by-the-rules: {{within: 1s}}}}, pods-bounded, one-holder-per-lease]
"""
_TEXTS = {
    "pinned-replica": """
title: A replica names a node that is lost for longer than its pods tolerate.
timeline:
- {isolate: worker-0}
- await: pods app=web terminating >= 2
- wait: 200ms
""",
    "hand-made-taint": """
title: A node gets a NoExecute taint without timeAdded.
timeline:
- patch: {object: node/worker-0, patch: {spec: {taints: [{key: repair, effect: NoExecute}]}}}
- wait: 5.5s
- patch: {object: node/worker-0, patch: {spec: {taints: []}}}
""",
    "restarted-leader": """
title: The leading controller manager is restarted while a pod's toleration runs.
timeline:
- {isolate: worker-0}
- await: node worker-0 is Unknown
- wait: 1.5s
- {kill: "leader:controller-manager", for: 100ms}
- await: pods app=web terminating >= 1
""",
    "lost-quorum": """
title: The store is away for longer than a node may be silent, and one node stays away for longer still.
timeline:
- wait: 1s
- {kill: store-0, for: 3s}
- {isolate: worker-0, for: 7s}
- wait: 8s
""",
}
_SERVED = json.dumps([workload("Deployment", "web", replicas=2), service("web")])
_MINORITY = f"""
capstan: 1
name: minority
title: A pod goes while a proxy's apiserver is cut off from the other masters.
cluster: {{profile: fast, masters: 3, workers: 3, journal: events, objects: {_SERVED}}}
steadyState: [deployment web is rolled out]
timeline:
- partition: master-2 | master-0, master-1
- scale: {{object: deployment/web, replicas: 1}}
- await: pods app=web ready = 1
- wait: 6s
settle: 0.1s
checks: [{{proxies-follow: {{within: 5s, reconnect: 0s}}}}]
"""
TIMERS: dict[str, Scenario] = {
    name: read(f"name: {name}{_FRAME}{text}", f"{name}.yaml", None, CHECKS) for name, text in _TEXTS.items()
}
_SILENT_FOLLOWER = """
capstan: 1
name: silent-follower
title: A follower of the store is cut off for many election timeouts, and comes back.
cluster: {profile: fast, only: store, masters: 3, journal: events}
steadyState: [store is writable]
timeline:
- {isolate: "follower:store", for: 3s, blocking: true}
- wait: 1s
settle: 0.1s
checks: [{elections: {terms: 0}}]
"""
TIMERS["silent-follower"] = read(_SILENT_FOLLOWER, "silent-follower.yaml", None, CHECKS)
TIMERS["minority"] = read(_MINORITY, "minority.yaml", None, CHECKS)
