"""The check "runs-once", for a singleton or a Job that the hub may have started in a second member."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from cluster.api import meta
from cluster.api._pod_selectors import split_namespace
from cluster.checkers._federation.running import PODS, PodRun, pod_runs, selected_by, span
from cluster.checkers.checker import MAX_SENTENCES, Check, Finding, nothing_to_check
from cluster.checkers.numbers import counted
from cluster.checkers.object_checks import Object
from cluster.checkers.options import Option, Options
from cluster.history.run import Run

NAME = "runs-once"


def _check(run: Run, options: Options) -> Finding:
    job, pods = options["job"], options["pods"]
    if bool(job) == bool(pods):
        return Finding(NAME, "unknown", "nothing to check: give either `pods` or `job`")
    what = f"Job {job}" if job else pods
    runs = pod_runs(run, (lambda pod: bool(_job_uid(pod, job))) if job else selected_by(pods))
    if not runs:
        return nothing_to_check(NAME, f"pods of {what} that ran in a member")
    twice = _repetitions(runs, job)
    if not twice:
        clusters = " and ".join(dict.fromkeys(each.cluster for each in runs))
        number = counted(len({(each.cluster, meta.uid_of(each.pod)) for each in runs}), "pod")
        return Finding(NAME, "ok", f"{what} never ran twice: {number} in {clusters}", len(runs))
    sentences = [_describe(run, what, first, second) for first, second in twice[:MAX_SENTENCES]]
    more = f" (and {len(twice) - 1} more)" if len(twice) > 1 else ""
    evidence = {"intervals": [each.interval() for each in twice[0]]} if twice[0][0].until > twice[0][1].since else {}
    return Finding(NAME, "violated", sentences[0] + more, len(runs), sentences, evidence)


def _job_uid(pod: Object, job: str) -> str:
    """Returns the uid of the pod's Job if that has this name, and "" otherwise."""
    namespace, name = split_namespace(job)
    owners = pod["metadata"].get("ownerReferences") or () if namespace in ("", meta.namespace_of(pod)) else ()
    return next((str(each["uid"]) for each in owners if (each["kind"], each["name"]) == ("Job", name)), "")


def _repetitions(runs: Sequence[PodRun], job: str) -> list[tuple[PodRun, PodRun]]:
    """Returns each run that repeats an earlier one, after that one.

    One copy of a Job may have many pods. A later copy repeats work if it overlaps an earlier one, or if a pod of that
    has succeeded. It may take over from a copy whose pods were lost or stopped before they succeeded."""

    def copy(each: PodRun) -> tuple[str, str]:
        return each.cluster, _job_uid(each.pod, job) if job else meta.uid_of(each.pod)

    found = []
    for number, second in enumerate(runs):
        others = (first for first in runs[:number] if copy(first) != copy(second))
        if first := next((each for each in others if each.until > second.since or (job and each.succeeded)), None):
            found.append((first, second))
    return found


def _describe(run: Run, what: str, first: PodRun, second: PodRun) -> str:
    places = f"in {first.cluster}" + (f" and in {second.cluster}" if second.cluster != first.cluster else "")
    if first.until > second.since:
        both = span(run, second.since, min(first.until, second.until))
        return f"{what} ran twice {places} {both}: pod {first.name} and pod {second.name}"
    return (
        f"{what} ran twice {places}: pod {first.name} had succeeded at {first.until:.2f} s, "
        f"and pod {second.name} started at {second.since:.2f} s"
    )


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "Over all members, no two pods of a singleton run at a time, and no second copy of a Job repeats its work.",
        _check,
        ("records", "events", "strikes"),
        {"pods": PODS, "job": Option("text", "a Job instead, such as report or shop/report", "")},
    )
}
