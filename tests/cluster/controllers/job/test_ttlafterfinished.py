"""Finished Jobs are deleted after their ttlSecondsAfterFinished."""

from cluster.controllers.job.ttlafterfinished import CONTROLLER, reconcile
from cluster.controllers.plan import DONE, Delete, Verify
from tests.cluster.controllers.objects import ctx, make, stamp, view


def ended(ttl=60, type="Complete", ago=0, **metadata):
    job = make("Job", "work", {} if ttl is None else {"ttlSecondsAfterFinished": ttl}, **metadata)
    job["status"] = {"conditions": [{"type": type, "status": "True", "lastTransitionTime": stamp(ago)}]}
    return job


def look(job):
    return reconcile(view(job), "default/work", ctx())


def test_it_waits_and_deletes():
    assert look(ended(ago=20)).requeue_after == 40
    for job in (ended(ago=60), ended(0), ended(ago=90, type="Failed")):
        verify, delete = look(job).actions
        assert (type(verify), verify.expect) == (Verify, "unchanged")
        assert (type(delete), delete.uid, delete.propagation) == (Delete, "job-work", "Foreground")


def test_what_stays():
    assert look(ended(None)) == look(ended(type="Suspended")) == look(ended(0, deletionTimestamp=stamp())) == DONE
    assert list(CONTROLLER.keys(view(), "Job", None, ended())) == ["default/work"]
    assert list(CONTROLLER.keys(view(), "Job", None, ended(None))) == []
