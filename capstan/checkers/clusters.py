"""Says which clusters of a federation a check judges, and joins its findings in them to one."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from capstan.checkers.checker import MAX_SENTENCES, Check, Finding
from capstan.checkers.options import Option, Options
from cluster.config.cluster_names import HUB

OPTION = Option("text", "in a federation, judge only the member with this name, or `hub`", "")
_OF_WORKERS = frozenset(("Pod", "ReplicaSet", "Job", "HorizontalPodAutoscaler"))
"""A hub keeps workloads as templates and runs none, so a check that reads one of these kinds does not apply to it."""


def with_option(check: Check) -> Check:
    return check if check.clusters == "compared" else replace(check, options={**check.options, "cluster": OPTION})


def refusal(named: str, members: Sequence[str], kinds: Sequence[str]) -> str:
    """Returns why a check that reads these kinds cannot judge the named cluster, or ""."""
    if named and not members:
        return f"this run is of a single cluster, so it has no cluster {named!r}; leave out the option `cluster`"
    if named and named not in (HUB, *members):
        return f"this run has no cluster {named!r}; name one of {', '.join((HUB, *members))}"
    if named == HUB and _OF_WORKERS.intersection(kinds):
        return f"a hub runs no pods; name one of {', '.join(members)}"
    return ""


def judged_by(check: Check, options: Options, members: Sequence[str], kinds: Sequence[str]) -> list[str]:
    """Returns the clusters that a check judges one by one. There are none if it judges the whole run."""
    if named := options.values.get("cluster"):
        return [named]
    if not members or check.clusters != "each":
        return []
    return [*members] if _OF_WORKERS.intersection(kinds) else [HUB, *members]


def joined(findings: Mapping[str, Finding], idle: Sequence[str]) -> Finding:
    """Returns the worst of the findings by cluster. The `idle` clusters were seen whole, and had nothing to judge."""
    counting = {cluster: each for cluster, each in findings.items() if cluster not in idle}
    if not counting:
        last = [*findings.values()][-1]
        return replace(last, summary=f"{last.summary} (in {', '.join(findings)})")
    outcome = min((each.outcome for each in counting.values()), key=("violated", "unknown", "ok").index)
    worst = {cluster: each for cluster, each in counting.items() if each.outcome == outcome}
    cluster, first = next(iter(worst.items()))
    if outcome == "ok":
        summary = "; ".join(f"in {name}: {each.summary}" for name, each in worst.items())
        summary += f"; nothing to check in {', '.join(idle)}" if idle else ""
    elif all(each.summary == first.summary for each in worst.values()):
        summary = f"in {', '.join(worst)}: {first.summary}"
    else:
        summary = f"in {cluster}: {first.summary} (also {outcome} in {', '.join([*worst][1:])})"
    because = [f"in {name}: {line}" for name, each in worst.items() for line in each.because[:MAX_SENTENCES]]
    looked_at = sum(each.looked_at for each in counting.values())
    figures = _by_cluster({name: each.figures for name, each in counting.items()})
    predicted = _by_cluster({name: each.predictions for name, each in counting.items()})
    return replace(first, summary=summary, looked_at=looked_at, because=because, figures=figures, predictions=predicted)


def _by_cluster[Value](found: Mapping[str, Mapping[str, Value]]) -> dict[str, Value]:
    """Returns the values of all clusters, with each cluster's name in front if there are several."""
    if len(found) == 1:
        return dict(*found.values())
    return {f"{name}: {key}": value for name, values in found.items() for key, value in values.items()}
