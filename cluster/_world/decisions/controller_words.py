"""The sentences for the decisions of the controllers."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

Facts = Mapping[str, Any]
_PAST = {"create": "created", "update": "changed", "patch": "changed", "delete": "deleted"}


def _taints(*taints: str) -> str:
    return " and ".join(taint.removeprefix("node.kubernetes.io/") for taint in taints)


def _toleration(facts: Facts) -> str:
    taint, seconds = _taints(facts["taint"]), facts["seconds"]
    if seconds is None:
        return f"tolerates the taint {taint} for ever"
    return f"tolerates the taint {taint} for {seconds:g} s" if seconds else f"does not tolerate the taint {taint}"


def _never_evicted(facts: Facts) -> str:
    which = "a DaemonSet's pod that" if facts["owner_kind"] == "DaemonSet" else "which"
    return f"does not evict {facts['name']}, {which} {_toleration(facts)}"


SENTENCES: Mapping[str, str | Callable[[Facts], str]] = {
    # Any controller
    "no-reason": lambda f: f"{_PAST[f['verb']]} {f['kind']} {f['name']}, for which {f['controller']} gave no reason",
    "wait-ended": "no longer held {name} back",
    "create-refused": "cannot create a {kind} for {name}: {message}",
    # Nodes
    "node-marked-unknown": "saw no renewal of {name}'s Lease for {seconds:g} s, and marked the node NotReady",
    "node-tainted": lambda f: f"tainted {f['name']} with {_taints(*f['taints'])}",
    "node-untainted": lambda f: f"took the taint {_taints(*f['taints'])} off {f['name']}",
    "node-judged-anew": "took the NoExecute taint off {name}, since a new leader judges each node anew",
    "evictions-cancelled": "took the NoExecute taint off {name}, since no node at all was ready",
    "all-zones-down": "evicts nothing from {name}: no node is ready, so it suspects its own network",
    "zone-disrupted": "evicts nothing from {name} while most nodes of its zone are not ready",
    "zone-rate-limited": "waits to taint {name}, since it evicts from one node of a zone every {seconds:g} s",
    "pod-marked-not-ready": "marked {name} as not ready, since its node {node} was silent",
    "taint-tolerated": lambda f: f"waits to evict {f['name']}, which {_toleration(f)}",
    "taint-tolerated-for-ever": _never_evicted,
    "taint-evicted": lambda f: f"evicted {f['name']}, which {_toleration(f)}",
    "taint-evicted-again": "found {name} terminating already when it was due for eviction",
    # ReplicaSets
    "replica-created": "counted {pods} of {wanted} pods in {kind} {owner}, and created {name}",
    "replica-deleted": "counted {pods} of {wanted} pods in {kind} {owner}, and deleted {name}",
}
