"""Counts the ended pods of a Job, each exactly once, whatever crashes in between.

Every pod has a finalizer until it is counted, so it cannot vanish before.

    1. The status gets the uid of the ended pod (`uncountedTerminatedPods`).
    2. The pod loses its finalizer.
    3. The status loses the uid, and its counter rises.

Each write of the status requires the version that was read. A successor of a leader that died between two steps finds
in the status and in the finalizer how far it came. A success of an Indexed Job needs no uid: its index is in the status
already when it is counted again.
"""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any

from cluster.api import meta, views
from cluster.controllers.job.failures import Outcome, counts, has_failed
from cluster.controllers.job.index_set import IndexSet
from cluster.controllers.job.indexes import format_indexes, index_of, is_indexed, parse_indexes, valid_index
from cluster.controllers.plan import Object, Patch
from cluster.controllers.reasons import decided, seen

TRACKING = "batch.kubernetes.io/job-tracking"
"""The finalizer of pods that are not counted yet."""
MAX_UNCOUNTED = 500
"""Pods that one status lists, so that it stays small."""


def is_tracked(pod: Object) -> bool:
    return TRACKING in meta.finalizers_of(pod)


def release(pod: Object, *, unchanged: bool = False) -> Patch:
    """Takes the finalizer from a pod. `unchanged`: only from this version of it, because a pod that is not counted must
    still be active."""
    metadata: Object = {"uid": meta.uid_of(pod), "$deleteFromPrimitiveList/finalizers": [TRACKING]}
    if unchanged:
        metadata["resourceVersion"] = pod["metadata"].get("resourceVersion", "")
    patch = Patch("Pod", meta.namespace_of(pod), meta.name_of(pod), {"metadata": metadata}, type="strategic")
    return decided(patch, "job-pod-released", seen(pod, "deleting")) if meta.deleting(pod) else patch


@dataclass(slots=True)
class Tally:
    """What the status says, and what the ended pods add to it.

    `succeeded`, `failed`: the counters of the status after this look. `uncounted_*`: uids that it will list.
    `new_succeeded`, `new_failed`: ended pods that no status lists yet; those that the podFailurePolicy ignores are left
    out. `indexes`: that have succeeded, including new ones."""

    succeeded: int
    failed: int
    uncounted_succeeded: list[str]
    uncounted_failed: list[str]
    indexes: IndexSet
    new_succeeded: int = 0
    new_failed: int = 0
    full: bool = False
    """There were more pods than one status may list."""
    releases: list[Patch] = field(default_factory=list)
    """Takes the finalizers, once the status is written."""

    @property
    def all_succeeded(self) -> int:
        return self.succeeded + len(self.uncounted_succeeded) + self.new_succeeded

    @property
    def all_failed(self) -> int:
        return self.failed + len(self.uncounted_failed) + self.new_failed

    @property
    def settled(self) -> bool:
        """Whether the status and the finalizers say the same: nothing is left to count."""
        return not (self.uncounted_succeeded or self.uncounted_failed or self.releases or self.full)


def read_tally(job: Object, pods: list[Object]) -> Tally:
    """Step 3, for the pods that have lost their finalizer, and a first look at those that have ended since."""
    status: dict[str, Any] = job.get("status") or {}
    listed = status.get("uncountedTerminatedPods") or {}
    tracked = {meta.uid_of(pod) for pod in pods if is_tracked(pod)}
    succeeded, failed = (listed.get(which) or [] for which in ("succeeded", "failed"))
    left_succeeded = [uid for uid in succeeded if uid in tracked]
    left_failed = [uid for uid in failed if uid in tracked]
    tally = Tally(
        succeeded=int(status.get("succeeded") or 0) + len(succeeded) - len(left_succeeded),
        failed=int(status.get("failed") or 0) + len(failed) - len(left_failed),
        uncounted_succeeded=left_succeeded,
        uncounted_failed=left_failed,
        indexes=_indexes_before(job),
    )
    known = {*left_succeeded, *left_failed}
    for pod in pods:
        if not is_tracked(pod) or not valid_index(job, pod) or meta.uid_of(pod) in known:
            continue
        if views.pod_phase(pod) == "Succeeded":
            tally.new_succeeded += 1
            if is_indexed(job):
                tally.indexes.add(index_of(pod))
        elif has_failed(job, pod) and counts(job, pod):
            tally.new_failed += 1
    return tally


def _indexes_before(job: Object) -> IndexSet:
    if not is_indexed(job):
        return IndexSet()
    return parse_indexes((job.get("status") or {}).get("completedIndexes") or "", int(job["spec"]["completions"]))


def list_ended(tally: Tally, job: Object, pods: list[Object], outcome: Outcome | None, kept: Collection[str]) -> None:
    """Step 1: moves the new pods into the lists of uids, and says which may lose their finalizer then. `kept`: uids of
    failed pods whose successors do not exist yet."""
    tally.new_succeeded = tally.new_failed = 0
    tally.indexes = _indexes_before(job)
    known = {*tally.uncounted_succeeded, *tally.uncounted_failed}
    all_end = outcome is not None or meta.deleting(job)
    for pod in sorted(pods, key=index_of):
        uid, success, failed = meta.uid_of(pod), views.pod_phase(pod) == "Succeeded", has_failed(job, pod)
        if outcome is not None:  # pods that a failed Job stops have failed, those of a successful one have not
            failed = outcome.failed or views.pod_phase(pod) == "Failed"
        if not is_tracked(pod) or not (all_end or success or (failed and uid not in kept)):
            continue
        counted = views.pod_terminal(pod) or uid in known
        if uid in known or not valid_index(job, pod):
            pass
        elif success and is_indexed(job):
            tally.indexes.add(index_of(pod))
        elif success:
            tally.uncounted_succeeded.append(uid)
        elif failed and counts(job, pod):
            tally.uncounted_failed.append(uid)
            counted = True
        tally.releases.append(release(pod, unchanged=not counted))
        if len(tally.releases) >= MAX_UNCOUNTED:
            tally.full = True
            break


def counters(tally: Tally, job: Object, failed_indexes: Collection[int] | None) -> Object:
    """The fields of the status that count ended pods."""
    uncounted = {"succeeded": tally.uncounted_succeeded, "failed": tally.uncounted_failed}
    status: Object = {
        "succeeded": len(tally.indexes) if is_indexed(job) else tally.succeeded,
        "failed": tally.failed,
        "completedIndexes": format_indexes(tally.indexes),
        "uncountedTerminatedPods": {which: uids for which, uids in uncounted.items() if uids},
    }
    if failed_indexes is not None:
        status["failedIndexes"] = format_indexes(failed_indexes)
    return {
        name: value for name, value in status.items() if value or name in ("uncountedTerminatedPods", "failedIndexes")
    }
