"""Pods that a restore of the store has removed without a deletion, so that no watch tells their kubelets.

Source: kubernetes/kubernetes#131115, and etcd's "Disaster recovery". The check reads the notes of apiservers and
kubelets. The API would not do, since its caches may still list such a pod.
"""

import math
from collections.abc import Mapping

from capstan.checkers.checker import Check, Finding
from capstan.checkers.kubernetes.containers import container_runs
from capstan.checkers.object_checks import ViolationCollector, journal_events
from capstan.checkers.options import Option, Options
from capstan.history.restores import Restores
from capstan.history.run import Run
from cluster.config import timers
from cluster.journal.decisions.values import CHANGE, Change

_NAME = "forgotten-pods-stop"


def _check_forgotten_pods(run: Run, options: Options) -> Finding:
    violations, restores, creations = ViolationCollector(_NAME), Restores.among(run.strikes), _creations(run)
    for container in container_runs(run):
        if container.uid not in creations:
            continue
        created_at, creation = creations[container.uid]
        end = min(container.until, run.meta.seconds)
        restore = restores.loser_of(created_at, creation.revision, end)
        if restore is None:
            continue
        deadline = restore.until + options["within"]
        if container.until == math.inf and not violations.is_due(deadline, run):
            continue
        violations.looked_at += 1
        if end > deadline:
            pod = creation.subject.removeprefix("Pod/")
            violations.add_violation(
                f"container {container.name} of pod {pod} ran on {container.node} until "
                f"{'the end' if container.until == math.inf else f'{end:.1f} s'}, although the store has not had "
                f"that pod since its restore at {restore.until:.1f} s",
                hosts=[container.node, *(host for host in run.meta.machines if host.startswith("store-"))],
            )
    return violations.finding("containers of pods that a restore has removed")


def _creations(run: Run) -> dict[str, tuple[float, Change]]:
    """Returns the time and the write of each pod's creation, by the pod's uid."""
    found = {}
    for time, _, data, _ in journal_events(run, CHANGE):
        change = Change(**data)
        if change.subject.startswith("Pod/") and "created" in change.aspects:
            found[change.uid] = time, change
    return found


CHECKS: Mapping[str, Check] = {
    _NAME: Check(
        "The containers of a pod that a restore has removed from the store are stopped.",
        _check_forgotten_pods,
        ("records", "strikes"),
        {"within": Option("duration", "time after the restore", 5.0, grows_with=timers.POD_SYNCED)},
    ),
}
