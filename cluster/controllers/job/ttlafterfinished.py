"""Deletes Jobs some time after they have finished (spec.ttlSecondsAfterFinished), with their pods.

The time counts from the stamp of the condition, by the clock of the manager that leads now.
"""

from collections.abc import Iterator

from cluster.api import meta
from cluster.controllers.controller import Context, Controller
from cluster.controllers.job.controller import finished
from cluster.controllers.plan import DONE, Delete, Object, Plan, Verify
from cluster.controllers.reasons import decided, seen
from cluster.controllers.view import View


def reconcile(view: View, key: str, ctx: Context) -> Plan:
    job = view.get("Job", *meta.split_key(key))
    end = None if job is None or meta.deleting(job) else _end_of_life(job)
    if job is None or end is None:
        return DONE
    if end > ctx.now:
        return Plan((), end - ctx.now)
    place = ("Job", meta.namespace_of(job), meta.name_of(job))
    # The TTL may have been extended meanwhile.
    check = Verify(*place, "unchanged", resource_version=job["metadata"]["resourceVersion"])
    delete = Delete(*place, uid=meta.uid_of(job), propagation="Foreground")
    seconds = job["spec"]["ttlSecondsAfterFinished"]
    return Plan((check, decided(delete, "job-expired", seen(job, "created", "spec"), seconds=seconds)))


def _end_of_life(job: Object) -> float | None:
    """In seconds since 1970; None for a Job that goes on, or stays."""
    ttl, end = job["spec"].get("ttlSecondsAfterFinished"), finished(job)
    since = (meta.condition(job, end) or {}).get("lastTransitionTime") if end else None
    return None if ttl is None or not since else meta.parse_time(str(since)) + float(ttl)


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if new is not None and new["spec"].get("ttlSecondsAfterFinished") is not None and finished(new):
        yield meta.key_of(new)


CONTROLLER = Controller(name="ttl-after-finished-controller", kinds=("Job",), keys=_keys, reconcile=reconcile)
