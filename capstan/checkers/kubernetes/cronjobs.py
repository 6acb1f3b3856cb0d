"""CronJobs: one Job for each time at most, and none beside a running one where that is forbidden."""

from collections.abc import Iterator, Mapping

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.object_checks import Object, ObjectCache, ViolationCollector, describe_object
from capstan.checkers.options import Options
from capstan.history.run import Run
from cluster.api import meta

SCHEDULED = "batch.kubernetes.io/cronjob-scheduled-timestamp"


def _check_runs(run: Run, _: Options) -> Finding:
    """Kubernetes, "CronJob": Job names and concurrency policy."""
    violations, objects = ViolationCollector("cronjob-runs-once"), ObjectCache()
    first: dict[tuple[str, str], Object] = {}
    for event, before in objects.follow(run, "CronJob", "Job"):
        owner, due = _scheduled_by(event.object)
        if event.kind != "Job" or before is not None or event.type == "DELETED" or not due:
            continue
        violations.looked_at += 1
        job, where = event.object, f"at {event.time:.3f} s"
        known = first.setdefault((owner, due), job)
        if meta.uid_of(known) != meta.uid_of(job):
            sentence = f"{describe_object(job)} was created {where} for {due}, though {describe_object(known)} had been"
            violations.add_violation(sentence, known, job)
        cronjob = next((each for each in objects.by_kind("CronJob").values() if meta.uid_of(each) == owner), None)
        if cronjob is None or (cronjob.get("spec") or {}).get("concurrencyPolicy") != "Forbid":
            continue
        for other in _running(objects, owner):
            if meta.uid_of(other) != meta.uid_of(job):
                policy = f"{describe_object(cronjob)} forbids that"
                sentence = f"{describe_object(job)} was created {where} while {describe_object(other)} ran; {policy}"
                violations.add_violation(sentence, other, job)
    return violations.finding("Jobs of CronJobs")


def _scheduled_by(job: Object) -> tuple[str, str]:
    """The uid of the CronJob and the due time; ("", "") for other Jobs."""
    owner, due = meta.controller_of(job), meta.annotations_of(job).get(SCHEDULED, "")
    return (str(owner["uid"]), due) if owner is not None and owner["kind"] == "CronJob" and due else ("", "")


def _running(objects: ObjectCache, owner: str) -> Iterator[Object]:
    for job in objects.by_kind("Job").values():
        ended = any((meta.condition(job, end) or {}).get("status") == "True" for end in ("Complete", "Failed"))
        if _scheduled_by(job)[0] == owner and not ended:
            yield job


CHECKS: Mapping[str, Check] = {
    "cronjob-runs-once": Check(
        "A CronJob creates one Job for each time at most, and with Forbid none while another runs.",
        _check_runs,
        ("events",),
        needs=Needs(kinds=("Job", "CronJob")),
    ),
}
