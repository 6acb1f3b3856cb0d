"""Finished Jobs are deleted when their time to live is over."""

import math
from collections.abc import Mapping

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.fault_windows import without_gaps
from capstan.checkers.kubernetes.manager_timers import manager_outages
from capstan.checkers.object_checks import Object, ViolationCollector, describe_object, observer_events
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.api import meta
from cluster.config import timers


def _check_expiry(run: Run, options: Options) -> Finding:
    """Kubernetes, "Automatic Cleanup for Finished Jobs"."""
    violations, outages = ViolationCollector("finished-jobs-expire"), manager_outages(run)
    finished: dict[str, tuple[float, Object]] = {}
    deleted: dict[str, float] = {}
    for event in observer_events(run, "Job"):
        job, uid = event.object, meta.uid_of(event.object)
        if event.type == "DELETED" or meta.deleting(job):
            deleted.setdefault(uid, event.time)
        elif any((meta.condition(job, end) or {}).get("status") == "True" for end in ("Complete", "Failed")):
            finished[uid] = (finished[uid][0] if uid in finished else event.time, job)
    for uid, (since, job) in finished.items():
        ttl, lived = job["spec"].get("ttlSecondsAfterFinished"), deleted.get(uid, run.meta.seconds) - since
        if ttl is None:
            continue
        # The limit begins anew after each time without a working controller manager.
        working = without_gaps([(since + ttl, math.inf)], outages)
        latest = next(begin + options["within"] for begin, end in working if end - begin > options["within"])
        if uid not in deleted and not violations.is_due(latest, run):
            continue
        violations.looked_at += 1
        if not ttl - options["slack"] <= lived <= latest - since:
            state = "was deleted" if uid in deleted else "was still there"
            sentence = f"{describe_object(job)} {state} {lived:.1f} s after its end; its time to live is {ttl} s"
            violations.add_violation(sentence, job)
    return violations.finding("Jobs with a time to live")


CHECKS: Mapping[str, Check] = {
    "finished-jobs-expire": Check(
        "A finished Job is deleted after ttlSecondsAfterFinished, and not before, by hand or otherwise.",
        _check_expiry,
        ("events", "strikes"),
        {
            "within": Option("duration", "how late it may be", 10.0, grows_with=timers.RECONCILED),
            "slack": Option("duration", "how early it may be: stamps have whole seconds", 2.0),
        },
        needs=Needs(kinds=("Job", "Lease"), quiet=True),
    ),
}
