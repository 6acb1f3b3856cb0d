"""Says whether rollouts could bring all pods of a Deployment into one zone or onto one node."""

import math
from collections import Counter

from capstan.survival.application import placement
from capstan.survival.application.model import Workload
from capstan.survival.application.setup import Setup
from cluster.api import views
from cluster.api.meta import Object


def may_gather(setup: Setup, workload: Workload, places: str) -> bool:
    """Returns whether it is worth trying, and cannot stall. `places` is "zones" or "nodes"."""
    if setup.stage.topology is None or not placement.drifts_in_rollouts(workload):
        return False
    if workload.has_claims or placement.exclusive_keys(workload) or setup.room_of(workload.ref):
        return False
    if workload.pod.get("affinity") or workload.pod.get("nodeSelector"):
        return True  # they can narrow the domains, or outweigh a constraint
    zones = Counter(node.zone for node in setup.stage.topology.nodes)
    nodes = max(zones.values()) if places == "zones" else 1
    domains = dict.fromkeys(placement.ZONE_KEYS, (1, len(zones) - 1))
    domains[placement.HOSTNAME] = nodes, zones.total() - nodes
    for rule in placement.counting_old_pods(workload):
        is_own = setup.application.selected_by(rule["labelSelector"], workload.ref.namespace) == [workload.ref]
        if is_own and not _skew_allows(workload, rule, *domains.get(rule["topologyKey"], (1, 0))):
            return False
    return True


def _skew_allows(workload: Workload, rule: Object, inside: int, outside: int) -> bool:
    """When a domain inside the place gets its last new pod, old pods must make each domain outside nearly as full."""
    pods, rolling = workload.replicas, workload.spec["strategy"]["rollingUpdate"]
    surge = views.int_or_percent(rolling["maxSurge"], pods, round_up=True)
    just_leaving = views.int_or_percent(rolling["maxUnavailable"], pods, round_up=False)
    fullest = math.ceil(pods / inside)
    skew: int = rule["maxSkew"] if rule["whenUnsatisfiable"] == "DoNotSchedule" else 1
    return outside * (fullest - skew) <= min(pods, pods + surge + just_leaving - fullest)
