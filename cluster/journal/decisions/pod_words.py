"""The sentences for the decisions of the scheduler, the kubelet and kube-proxy."""

from collections.abc import Callable, Mapping
from typing import Any

Facts = Mapping[str, Any]

_CLOSED = {
    "": "{node} is cordoned",
    "node.kubernetes.io/unschedulable": "{node} is cordoned",
    "node.kubernetes.io/unreachable": "{node} is unreachable",
    "node.kubernetes.io/not-ready": "{node} is not ready",
}
_SHORTAGES = {
    "limit": "is throttled at its CPU limit of {limit:g}",
    "node": "gets too little of the busy node's CPU",
    "threads": "gets more requests than its threads can serve",
}
_STOPS = {
    "liveness": "stopped {it}, whose liveness probe had failed",
    "startup": "stopped {it}, whose startup probe had failed",
    "hook": "stopped {it}, whose postStart hook had failed",
    "resize": "stopped {it} to give it its new resources",
    "fault": "stopped {it}, whose image a fault had changed",
    "restart-all": "stopped {it} to restart all containers of the pod",
    "shutdown": "stopped {it}, since its machine was about to shut down",
    "end": "stopped {it}, since the pod's work was done",
}


def _bound(facts: Facts) -> str:
    if facts["nodes"] > 1:
        return "chose {node} for {name}, the best of {nodes} nodes".format_map(facts)
    return "chose {node} for {name}, the only candidate".format_map(facts)


def _unschedulable(facts: Facts) -> str:
    reasons = [
        _CLOSED.get(taint, "{node} has the taint {taint}").format(node=node, taint=taint)
        for node, taint in facts["closed"].items()
    ]
    if "reasons" in facts:
        reasons += [f"{count} {reason}" for reason, count in facts["reasons"].items()]
    elif facts["others"]:  # beside a closed node the scheduler records only their number
        reasons.append("and no other node fits")
    return f"finds no node for {facts['name']}: {', '.join(reasons) or 'there is no candidate'}"


def _gated(facts: Facts) -> str:
    return f"does not place {facts['name']} until its scheduling gates are removed: {', '.join(facts['gates'])}"


def _awaits_claims(facts: Facts) -> str:
    return f"holds {facts['node']} for {facts['name']} until its claims are bound: {', '.join(facts['claims'])}"


def _with_container(words: str, facts: Facts) -> str:
    """Fills in `it`, which is the pod if it has no other container."""
    it = facts["name"] if facts["alone"] else f"container {facts['container']} of {facts['name']}"
    return words.format(it=it, **facts)


def _container(words: str) -> Callable[[Facts], str]:
    return lambda facts: _with_container(words, facts)


def _with_failure(words: str, facts: Facts) -> str:
    """Adds how a probe has failed. A command may fail without any output, and earlier releases did not record it."""
    sentence = _with_container(words, facts)
    return f"{sentence}: {facts['message']}" if facts.get("message") else sentence


def _probe_failed(facts: Facts) -> str:
    return _with_failure("declared {it} not ready, since its readiness probe had failed", facts)


def _awaits_probe(facts: Facts) -> str:
    if "message" in facts:
        return _with_failure("finds that the {probe} probe of {it} fails", facts)
    return _with_container("waits for {it} to pass its {probe} probe", facts)


def _exited(facts: Facts) -> str:
    if facts["reason"] == "OOMKilled":
        return _with_container("saw {it} killed for exceeding its memory limit", facts)
    return _with_container("saw {it} exit with code {code}", facts)


def _mebibytes(amount: int) -> str:
    return f"{amount / 2**20:,.0f} MiB"


def _threshold_met(facts: Facts) -> str:
    left = f"{_mebibytes(facts['available'])} of {facts['resource']} left on {facts['name']}"
    largest = f"{facts['largest']} was furthest above its request"
    return f"found {left}, below the threshold of {_mebibytes(facts['least'])}; {largest}"


def _evicted_for_pressure(facts: Facts) -> str:
    used, request = _mebibytes(facts["used"]), _mebibytes(facts["request"])
    return f"evicted {facts['name']}, which used {used} of {facts['resource']} and had requested {request}"


def _pressure(facts: Facts) -> str:
    return f"declared that {facts['name']} has {' and '.join(facts['conditions']) or 'no pressure any more'}"


def _rejected(facts: Facts) -> str:
    if facts.get("lacks"):
        return f"rejected {facts['name']}, which asks for a node with {facts['lacks']}"
    return f"rejected {facts['name']} with the reason {facts['reason']}"


def _ended(facts: Facts) -> str:
    words = "declared {name} {phase} with the reason {reason}" if facts["reason"] else "declared {name} {phase}"
    return words.format_map(facts)


def _short_of_cpu(facts: Facts) -> str:
    words = "runs {name}, whose container {container} " + _SHORTAGES[facts["cause"]]
    words += "; a request has waited {seconds:g} s"
    return (words + ", with {queued} behind it" if facts["queued"] else words).format_map(facts)


def _routed(facts: Facts) -> str:
    if facts["endpoints"] == 0:
        return "was left without a ready endpoint for Service {name}".format_map(facts)
    if facts["endpoints"] == 1:
        return "routed Service {name} to 1 ready endpoint".format_map(facts)
    return "routed Service {name} to {endpoints} ready endpoints".format_map(facts)


SENTENCES: Mapping[str, str | Callable[[Facts], str]] = {
    # the scheduler
    "pod-bound": _bound,
    "pod-preempted": "preempted {name} to make room on {node} for {by}; the youngest of the lowest priority go first",
    "pod-unschedulable": _unschedulable,
    "pod-blocked": "cannot place {name}: {message}",
    "pod-gated": _gated,
    "pod-awaits-claims": _awaits_claims,
    "pod-awaits-room": "holds {node} for {name} until the preempted pods are gone",
    # the kubelet
    "node-registered": "registered the node {name}",
    "node-ready": "declared {name} Ready again",
    "node-not-ready": "declared {name} not ready: {message}",
    "node-shutdown": "learned that {name} was about to shut down, and began to end its pods",
    "pod-shut-down": "ended {name}, which has the priority {priority}, with a grace period of {grace:g} s",
    "pod-awaits-runtime": "can neither start nor stop the containers of {name} without its container runtime",
    "kubelet-awaits-runtime": "cannot start without its container runtime",
    "kubelet-has-runtime": "reached its container runtime",
    "mirror-created": "created {name} as the mirror pod of {host}",
    "mirror-updated": "wrote that into the mirror pod {name}",
    "threshold-met": _threshold_met,
    "node-pressure": _pressure,
    "node-oom": "saw {name} run out of memory, of which {largest} used most",
    "container-oom-victim": _container("saw the kernel kill {it}, which had the highest OOM score"),
    "pod-evicted-for-pressure": _evicted_for_pressure,
    "pod-over-storage-limit": "evicted {name}, which had written more than its limit allows",
    "pod-over-deadline": "ended {name}, whose deadline of {seconds} s had passed",
    "pod-admitted": "admitted {name}",
    "pod-rejected": _rejected,
    "container-started": _container("started {it}"),
    "container-restarted": _container("started {it} again (restart {attempt})"),
    "container-stopped": lambda facts: _with_failure(_STOPS[facts["cause"]], facts),
    "container-stopping": _container("waits out the grace period of {grace:g} s before it kills {it}"),
    "container-exited": _exited,
    "container-lost": _container("found that {it} had ended while the machine was off"),
    "pod-ready": "declared {name} ready",
    "pod-ready-again": "declared {name} ready, since its containers still were",
    "pod-not-ready": "declared {name} not ready",
    "pod-probe-failed": _probe_failed,
    "pod-probed-anew": _container("declared {it} not ready until it had made a readiness probe itself"),
    "pod-ended": _ended,
    "pod-removed": "confirmed that {name} had stopped, so that it could be removed",
    "pod-stopping": "is stopping {name}, and waits up to {grace:g} s for its containers to exit",
    "pod-awaits-volume": "waits for a volume of {name}: {message}",
    "pod-awaits-address": "has no free address for {name}",
    "pod-awaits-image": "cannot pull the image {image} for {name}",
    "pod-awaits-init": "waits for the init container {container} of {name} to finish",
    "pod-awaits-hook": _container("waits for the postStart hook of {it}"),
    "pod-awaits-probe": _awaits_probe,
    "container-backoff": _container("waits {seconds:g} s before it starts {it} again (CrashLoopBackOff)"),
    "container-kept-down": _container("cannot start {it}, which a fault keeps down"),
    "container-cannot-start": _container("cannot start {it}: {message}"),
    "container-awaits-api": _container("needs the API to start {it}, since it has no copy of {uncached}"),
    "cpu-short": _short_of_cpu,
    "cpu-enough": "has no more requests that wait for CPU in container {container} of {name}",
    # kube-proxy
    "service-routed": _routed,
}
