"""The check "runs-once", for a singleton or a Job that the hub may have started in a second member."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from capstan.checkers.checker import MAX_SENTENCES, Check, Finding, Needs, PodChoice, nothing_to_check
from capstan.checkers.object_checks import Object
from capstan.checkers.options import Option, Options
from capstan.federation.checkers.running import PODS, PodRun, by_cluster, pod_runs, selected_by, span
from capstan.federation.checkers.state import bound_to, is_divided, targets_of
from capstan.history.run import Run
from cluster.api import meta
from cluster.api.pod_selectors import split_namespace
from cluster.base.wording import and_more, counted
from cluster.federation.api import names

NAME = "runs-once"
_INDEX = "batch.kubernetes.io/job-completion-index"


def _check(run: Run, options: Options) -> Finding:
    job, pods = options["job"], options["pods"]
    if bool(job) == bool(pods):
        return Finding(NAME, "unknown", "nothing to check: give either `pods` or `job`")
    what = f"Job {job}" if job else pods
    runs = pod_runs(run, (lambda pod: bool(_job_uid(pod, job))) if job else selected_by(pods))
    if not runs:
        return nothing_to_check(NAME, f"pods of {what} that ran in a member")
    if job and len(namespaces := sorted({meta.namespace_of(each.pod) for each in runs})) > 1:
        return Finding(NAME, "unknown", f"several namespaces have a {what}; name one, as in {namespaces[0]}/{job}")
    key = f"{meta.namespace_of(runs[0].pod)}/{split_namespace(job)[1]}"
    is_shared = bool(job) and _was_divided(run, key)
    if is_shared and not any(map(_index, runs)):
        return _of_shares(run, runs, job, key)
    twice = _repetitions(runs, job, by_index=is_shared)
    if not twice:
        clusters = " and ".join(dict.fromkeys(each.cluster for each in runs))
        number = counted(len({(each.cluster, meta.uid_of(each.pod)) for each in runs}), "pod")
        return Finding(NAME, "ok", f"{what} never ran twice: {number} in {clusters}", len(runs))
    sentences = [_describe(run, what, first, second) for first, second in twice[:MAX_SENTENCES]]
    evidence = {"intervals": [each.interval() for each in twice[0]]} if twice[0][0].until > twice[0][1].since else {}
    nodes = [each.node for pair in twice[:MAX_SENTENCES] for each in pair]
    return Finding(NAME, "violated", sentences[0] + and_more(len(twice)), len(runs), sentences, evidence, hosts=nodes)


def _job_uid(pod: Object, job: str) -> str:
    """Returns the uid of the pod's Job if that has this name, and "" otherwise."""
    namespace, name = split_namespace(job)
    owners = pod["metadata"].get("ownerReferences") or () if namespace in ("", meta.namespace_of(pod)) else ()
    return next((str(each["uid"]) for each in owners if (each["kind"], each["name"]) == ("Job", name)), "")


def _index(each: PodRun) -> str:
    return meta.annotations_of(each.pod).get(_INDEX, "")


def _was_divided(run: Run, key: str) -> bool:
    bindings = (e.object for e in run.events if e.kind == names.BINDING and bound_to(e.object) == ("Job", key))
    return any(is_divided(each) and len(targets_of(each)) > 1 for each in bindings)


def _of_shares(run: Run, runs: Sequence[PodRun], job: str, key: str) -> Finding:
    """Judges a Job whose completions are divided. Its pods are alike, so only their number shows a repetition."""
    what, templates = f"Job {job}", [e.object for e in run.events if e.kind == "Job" and meta.key_of(e.object) == key]
    if len(set(map(meta.uid_of, templates))) > 1:
        return Finding(NAME, "unknown", f"{what} is divided and was created more than once in the hub", len(runs))
    if not templates or (wanted := templates[-1]["spec"].get("completions")) is None:
        summary = f"{what} is divided and has no `completions`, so a run does not show whether its pods repeat work"
        return Finding(NAME, "unknown", summary, len(runs))
    shares = {
        (cluster, meta.uid_of(e.object)): e.object["spec"].get("completions", wanted)
        for cluster, member in run.members.items()
        for e in member.events
        if e.kind == "Job" and meta.key_of(e.object) == key
    }
    copies: dict[tuple[str, str], list[PodRun]] = {}
    for last in runs:
        copies.setdefault((last.cluster, _job_uid(last.pod, job)), []).append(last)
        # A copy may replace a pod that is still stopping, which repeats nothing of another share.
        begun = [
            each
            for copy, own in copies.items()
            for each in [pod for pod in own if pod.succeeded or pod.until > last.since][: shares.get(copy, wanted)]
        ]
        if len(begun) > wanted:
            summary = (
                f"{what} asks for {counted(wanted, 'completion')}, and {len(begun)} pods ran or had succeeded "
                f"({by_cluster(begun)}) when pod {last.name} started at {last.since:.2f} s"
            )
            return Finding(NAME, "violated", summary, len(runs), (summary,), hosts=[last.node])
    done = [each for each in runs if each.succeeded]
    progress = f"{len(done)} of {counted(wanted, 'completion')}" + (f" ({by_cluster(done)})" if done else "")
    if len(done) > wanted:
        return Finding(NAME, "violated", f"{what} reached {progress}", len(runs))
    if len(done) < wanted < sum(shares.get(copy, wanted) for copy in copies):
        summary = f"a share of {what} was started again, and the run ended after {progress}, so raise `settle`"
        return Finding(NAME, "unknown", summary, len(runs))
    return Finding(NAME, "ok", f"the shares of {what} repeated no work: {progress}", len(runs))


def _repetitions(runs: Sequence[PodRun], job: str, *, by_index: bool) -> list[tuple[PodRun, PodRun]]:
    """Returns each run that repeats an earlier one, after that one.

    One copy of a Job may have many pods. A later copy repeats work if it overlaps an earlier one, or if a pod of that
    has succeeded. It may take over from a copy whose pods were lost or stopped before they succeeded.
    With `by_index`, only pods with the same completion index do the same work."""

    def copy(each: PodRun) -> tuple[str, str]:
        return each.cluster, _job_uid(each.pod, job) if job else meta.uid_of(each.pod)

    found = []
    for number, second in enumerate(runs):
        others = (first for first in runs[:number] if copy(first) != copy(second))
        others = (first for first in others if not by_index or _index(first) == _index(second))
        if first := next((each for each in others if each.until > second.since or (job and each.succeeded)), None):
            found.append((first, second))
    return found


def _describe(run: Run, what: str, first: PodRun, second: PodRun) -> str:
    places = f"in {first.cluster}" + (f" and in {second.cluster}" if second.cluster != first.cluster else "")
    if _index(first) and _index(first) == _index(second):
        what = f"index {_index(first)} of {what}"
    if first.until > second.since:
        both = span(run, second.since, min(first.until, second.until))
        return f"{what} ran twice {places} {both}: pod {first.name} and pod {second.name}"
    return (
        f"{what} ran twice {places}: pod {first.name} had succeeded at {first.until:.2f} s, "
        f"and pod {second.name} started at {second.since:.2f} s"
    )


def _vary(check: Check, options: Options) -> Check:
    return replace(check, needs=replace(check.needs, pods=PodChoice(labels=options["pods"], name=options["job"])))


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "Over all members, no two pods of a singleton run at a time, and no second copy of a Job repeats its work.",
        _check,
        ("records", "events", "strikes"),
        {"pods": PODS, "job": Option("text", "a Job instead, such as report or shop/report", "")},
        needs=Needs(kinds=("Pod", "Job", names.BINDING)),
        clusters="compared",
        vary=_vary,
    )
}
