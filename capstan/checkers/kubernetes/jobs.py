"""Jobs: every pod that has ended is counted once, whatever crashes in between.

The status of a Job lists the uid of an ended pod first. When the pod has lost its finalizer, the uid leaves the status
and a counter rises (Kubernetes enhancement 2307).
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.object_checks import Object, RawWatchEvent, ViolationCollector, describe_object, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.api import meta, views
from cluster.config import timers

TRACKING = "batch.kubernetes.io/job-tracking"
INDEX = "batch.kubernetes.io/job-completion-index"


@dataclass(slots=True)
class _JobHistory:
    """What the versions of one Job have said."""

    job: Object
    left_at: int = 0
    """The revision at which the Job was deleted, or marked for it; 0: neither."""
    listed: dict[str, set[str]] = field(default_factory=dict)
    """By counter: the uids that its newest version lists."""
    counter_of: dict[str, str] = field(default_factory=dict)
    """By uid: the counter that it was listed for."""

    @property
    def indexed(self) -> bool:
        return bool((self.job.get("spec") or {}).get("completionMode") == "Indexed")

    def apply(self, job: Object) -> Iterator[str]:
        """Takes the next version, and says what is wrong with it."""
        before, now = self.job.get("status") or {}, job.get("status") or {}
        for counter in ("succeeded", "failed"):
            uids = set((now.get("uncountedTerminatedPods") or {}).get(counter) or ())
            old = self.listed.get(counter, set())
            for uid in sorted(uids - old):
                if uid in self.counter_of:
                    yield f"lists pod {uid} as {counter}, though it was counted as {self.counter_of[uid]} before"
                self.counter_of.setdefault(uid, counter)
            count = int(now.get(counter) or 0)
            rise, indexes = count - int(before.get(counter) or 0), now.get("completedIndexes") or ""
            if not (self.indexed and counter == "succeeded"):
                if rise != len(old - uids):
                    yield f"counts {rise} more pods as {counter}, but {len(old - uids)} were waiting to be counted"
            elif count != sum(map(len, _spans(indexes))):
                yield f"counts {count} pods as succeeded, but its completed indexes are {indexes!r}"
            self.listed[counter] = uids
        self.job = job

    def excuses(self, pod: Object) -> bool:
        """Whether the pod need not be counted: one of an index that has succeeded or does not exist, or a failure that
        a podFailurePolicy may ignore."""
        spec, status = self.job.get("spec") or {}, self.job.get("status") or {}
        if self.indexed:
            index = meta.annotations_of(pod).get(INDEX, "")
            if not index.isdecimal() or int(index) >= int(spec.get("completions") or 0):
                return True
            if views.pod_phase(pod) == "Succeeded":
                return any(int(index) in span for span in _spans(status.get("completedIndexes") or ""))
        return views.pod_phase(pod) == "Failed" and spec.get("podFailurePolicy") is not None


def _spans(indexes: str) -> Iterator[range]:
    for part in filter(None, indexes.split(",")):
        first, _, last = part.partition("-")
        yield range(int(first), int(last or first) + 1)


@dataclass(slots=True)
class _TrackedPod:
    """The newest version of a pod with the finalizer. `released_at`: the revision at which it had lost it."""

    pod: Object
    job: str
    time: float
    released_at: int = 0


@dataclass(slots=True)
class JobHistories:
    """Follows Jobs and their pods through the events of a watch."""

    jobs: dict[str, _JobHistory] = field(default_factory=dict)
    pods: dict[str, _TrackedPod] = field(default_factory=dict)

    def apply(self, event: RawWatchEvent, time: float = 0.0) -> Iterator[str]:
        """Takes the next event, and yields a sentence for each violation that it shows."""
        type, obj = event["type"], event["object"]
        if type == "BOOKMARK":
            return
        if obj.get("kind") == "Pod":
            self._pod(type, obj, time)
        elif obj.get("kind") == "Job":
            known = self.jobs.setdefault(meta.uid_of(obj), _JobHistory(obj))
            yield from (f"{describe_object(obj)} {what}" for what in known.apply(obj))
            if (type == "DELETED" or meta.deleting(obj)) and not known.left_at:
                known.left_at = meta.revision_of(obj)

    def _pod(self, type: str, pod: Object, time: float) -> None:
        owner, uid = meta.controller_of(pod), meta.uid_of(pod)
        if type != "DELETED" and TRACKING in meta.finalizers_of(pod) and owner is not None and owner["kind"] == "Job":
            known = self.pods.get(uid)
            same = known is not None and views.pod_phase(known.pod) == views.pod_phase(pod)
            self.pods[uid] = _TrackedPod(pod, str(owner["uid"]), known.time if known is not None and same else time)
        elif uid in self.pods and not self.pods[uid].released_at:
            self.pods[uid].released_at = meta.revision_of(pod)

    def uncounted(self, latest: float = float("inf")) -> Iterator[str]:
        """Pods that have ended, but count for nothing: they have lost the finalizer, or have waited since `latest`."""
        for uid, tracked in self.pods.items():
            job, pod = self.jobs.get(tracked.job), tracked.pod
            if job is None or not views.pod_terminal(pod) or uid in job.counter_of or job.excuses(pod):
                continue
            if job.left_at and (not tracked.released_at or tracked.released_at >= job.left_at):
                continue
            waits = (job.job.get("spec") or {}).get("backoffLimitPerIndex") is not None
            if tracked.released_at or (tracked.time <= latest and not waits):
                phase = views.pod_phase(pod)
                what = "lost its finalizer" if tracked.released_at else f"waits since {tracked.time:.1f} s"
                sentence = f"{describe_object(pod)} ended as {phase} and {what}, but {describe_object(job.job)} "
                yield f"{sentence}has not counted it"


def _check_counting(run: Run, options: Options) -> Finding:
    """Kubernetes, "Job tracking with finalizers"."""
    violations, histories = ViolationCollector("job-pods-counted-once"), JobHistories()
    for event in observer_events(run, "Job", "Pod"):
        raw: Mapping[str, Any] = {"type": event.type, "object": {**event.object, "kind": event.kind}}
        violations.violations += histories.apply(raw, event.time)
    overdue = list(histories.uncounted(run.meta.seconds - options["within"]))
    if len(list(histories.uncounted())) > len(overdue):
        violations.is_due(max(tracked.time for tracked in histories.pods.values()) + options["within"], run)
    violations.violations += overdue
    violations.looked_at = sum(views.pod_terminal(tracked.pod) for tracked in histories.pods.values())
    return violations.finding("ended pods of Jobs")


CHECKS: Mapping[str, Check] = {
    "job-pods-counted-once": Check(
        "Every pod of a Job that has ended is counted once, as succeeded or as failed.",
        _check_counting,
        ("events",),
        {"within": Option("duration", "time that counting an ended pod may take", 8.0, grows_with=timers.SETTLED)},
        needs=Needs(kinds=("Pod", "Job"), quiet=True),
    ),
}
