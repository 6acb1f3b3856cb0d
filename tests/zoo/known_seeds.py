"""For each planted bug a seed under which its check finds it.

A seed may stop finding its bug when components send their messages in another order. `launch.py zoo NAME -o json` finds
a new one.
"""

from __future__ import annotations

from collections.abc import Mapping

from tests.store.bugs.found import FOUND as STORE
from tests.zoo.bugs.store import SELECTED

KNOWN_SEEDS: Mapping[str, int] = {
    **{f"store-{name}": found[1] for name, found in STORE.items() if name in SELECTED},
    "lost-update": 1,
    "create-overwrites": 0,
    "status-overwrites-spec": 0,
    "bound-again": 0,
    "vanishing-pod": 0,
    "finalizers-ignored": 0,
    "namespace-goes-early": 0,
    "stale-list": 0,
    "watch-resumes-late": 0,
    "no-410": 0,
    "bookmark-ahead": 0,
    "delete-without-uid": 0,
    "gc-trusts-its-cache": 0,
    "gc-ignores-uid": 4,
    "foreground-does-not-wait": 0,
    "namespace-let-go": 0,
    "no-expectations": 0,
    "takes-over-at-once": 5,
    "window-forgotten": 0,
    "maximum-ignored": 0,
    "daemon-names-random": 1,
    "max-unavailable-ignored": 0,
    "unready-first-kept": 0,
    "successor-too-early": 1,
    "partition-forgotten": 0,
    "all-at-once": 0,
    "counts-by-its-status": 0,
    "keeps-what-was-relabelled": 0,
    "endpoints-of-the-unready": 0,
    "endpoints-of-the-ended": 0,
    "volume-taken-twice": 0,
    "binding-not-resumed": 0,
    "data-outlives-volume": 0,
    "retain-ignored": 0,
    "claim-not-protected": 0,
    "volume-not-protected": 1,
    "ephemeral-claim-unowned": 0,
    "ephemeral-claim-not-awaited": 1,
    "detached-in-use": 0,
    "attached-twice": 0,
    "mounted-unattached": 0,
    "finalizer-goes-first": 2,
    "counted-with-finalizer": 5,
    "ttl-from-creation": 0,
    "failed-jobs-stay": 0,
    "cron-names-random": 0,
    "forbid-forgotten": 0,
    "evicts-everywhere": 0,
    "toleration-seconds-ignored": 0,
    "pods-of-the-silent-stay-ready": 0,
    "no-renew-deadline": 0,
    "woken-not-fenced": 2,
    "missed-deletions": 1,
    "goes-back-in-time": 1,
    "assumes-nothing": 0,
    "ending-pods-weigh-nothing": 0,
    "taints-ignored": 0,
    "not-ready-is-fine": 0,
    "selectors-ignored": 0,
    "ports-ignored": 0,
    "deleted-nodes-stay": 0,
    "failed-bind-forgotten": 1,
    "deletion-not-heeded": 0,
    "orphans-run-on": 2,
    "removal-not-heeded": 0,
    "restart-forgets-containers": 0,
    "address-given-twice": 1,
    "ready-before-its-probe": 0,
    "restart-policy-ignored": 0,
    "no-crash-backoff": 0,
    "status-by-name": 0,
    "status-not-written-again": 0,
    "endpoints-never-leave": 0,
    "unready-endpoints-served": 0,
    "relist-not-told": 1,
}
"""Name of the bug to the lowest seed that finds it (for bugs of the store: the seed that tests/store/bugs records)."""

FIXED: Mapping[tuple[str, int], str] = {
    ("namespaces", 0): "objects were created through an apiserver with an old cache, and outlived their namespace",
    ("rollouts", 2): "a rollout counted pods that it had just deleted, and left two available pods instead of three",
    ("rollouts", 47): "the check did not know that scaling down during a rollout removes pods in proportion",
    ("silences", 171): "a pod that became ready while its node was reachable for a moment remained a ready endpoint",
}
"""(scenario, seed) to an error of the product or of a check that it showed. They are fixed, and tested again."""
