"""The checks that the page offers for the draft: first the few that fit its clicks, then the others by subject."""

from typing import Any

from capstan.checkers.registry import CHECKS
from capstan.federation.scenario import checks as federation_checks
from capstan.scenario.model import CheckSpec
from capstan.scenario.sections import CHECK_WORKLOADS
from capstan.ui.draft import Draft

MOST_FITTING = 5
_NEED_OPTIONS = ("availability", "latency", "own", "invariant", "eventually", "staleness", "steady-state")
"""They say nothing without limits or conditions, which the page writes only for what the user has watched."""
_BY_KIND = {
    "StatefulSet": ("one-running-pod-per-identity",),
    "PersistentVolumeClaim": ("one-writer-per-volume",),
    "Job": ("job-pods-counted-once",),
    "CronJob": ("cronjob-runs-once",),
    "Deployment": ("replicas-reached",),
}
"""The checks that fit an application with objects of these kinds."""
_SUBJECTS = {"application": "your application", "cluster": "the cluster", "store": "Capstan's store"}


def offers(draft: Draft) -> dict[str, Any]:
    """Returns the names of the checks that can be added: those that are `fitting`, and `groups` with a title each."""
    possible = [name for name in CHECKS if name not in draft.further_checks() and _can_judge(name, draft)]
    fitting = [name for name in dict.fromkeys(_fitting(draft)) if name in possible][:MOST_FITTING]
    others = sorted(set(possible) - set(fitting))
    groups = ((title, [name for name in others if CHECKS[name].about == key]) for key, title in _SUBJECTS.items())
    return {"fitting": fitting, "groups": [(title, names) for title, names in groups if names]}


def _can_judge(name: str, draft: Draft) -> bool:
    if draft.shape.only == "hosts":
        return False
    if name in (*_NEED_OPTIONS, "replicas-agree") or "register" not in CHECK_WORKLOADS.get(name, ("register",)):
        return False
    if name == "converged":
        return draft.shape.masters > 1
    return not any(federation_checks.problems(CheckSpec("", name), draft.shape))


def _fitting(draft: Draft) -> list[str]:
    """Returns the checks that ask about what was clicked, the nearest first."""
    found = ["clusters-converge"] if draft.shape.members else []
    if any(click.masters for click in draft.clicks):
        found += ["linearizable", "lost-writes", "one-leader-per-term", "one-holder-per-lease"]
    kinds = {obj["kind"] for obj in draft.shape.objects}
    found += [name for kind, names in _BY_KIND.items() if kind in kinds for name in names]
    if any(click.workers for click in draft.clicks):
        found += ["evicted-by-the-rules", "no-dead-endpoints", "nodes-get-their-grace"]
    return [*found, "faults-hit"]
