"""Reports the recent failovers that `why` traces to a busy machine. Load that has done no harm is no problem."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from capstan.connection.cluster_folder import suggest
from capstan.doctor.finding import Finding
from cluster.base.wording import first_few
from cluster.config.cluster_names import split
from cluster.proc.layout import Layout
from cluster.proc.reason_files import hosts_in, last_mention
from cluster.world.starvation import STARVED, measurement_text

if TYPE_CHECKING:
    from capstan.why.evidence import Evidence

RECENT = 600.0
"""Seconds for which such a failover is reported."""
_TIMEOUTS = ("lease-lost", "raft-timeout", "raft-lost-quorum", "node-marked-unknown")
"""Each failover that a silence has caused leaves a decision by one of these rules."""


def check_starvation(where: Path, status: Mapping[str, Any]) -> Iterator[Finding]:
    """Reading all reasons would double the time of `status`, so two cheap signs have to be there first."""
    layout, since = Layout.of(where), max(status["now"] - RECENT, status["started"])
    if (status.get("last_starved") or 0.0) < since:  # a simulated cluster does not measure
        return
    hosts = (host for host in hosts_in(layout.reasons) if not split(host)[1].startswith(("kubelet-", "proxy-")))
    if all(last_mention(layout.reasons, host, _TIMEOUTS) < since for host in hosts):
        return
    from capstan.why.gathering.evidence import evidence_of_cluster

    yield from failovers_by_starvation(where, evidence_of_cluster(layout), since)


def failovers_by_starvation(where: Path, evidence: Evidence, since: float) -> Iterator[Finding]:
    from capstan.why.explainer import Explainer
    from capstan.why.subjects import as_typed

    explainer = Explainer(evidence)
    subjects: list[str] = []
    wait_ratio = 0.0
    for reaction in explainer.reactions():
        if reaction.time < since or reaction.kind == "replaced pod":
            continue
        answer = explainer.explain(reaction.subject, at=reaction.time)
        # A standstill has no ratio, and no warning either: it is over, and there is no load to stop.
        ratios = [step.facts.get("wait_ratio", 0.0) for step in answer.steps if step.rule == STARVED]
        if answer.origin == "machine" and any(ratios):
            subjects.append(as_typed(reaction.subject))
            wait_ratio = max(wait_ratio, *ratios)
    if not subjects:
        return
    count = "1 failover" if len(subjects) == 1 else f"{len(subjects)} failovers"
    problem = (
        f"your machine was too busy, and caused {count} in the last {RECENT / 60:g} minutes "
        f"({first_few(sorted(set(subjects)))}): {measurement_text(wait_ratio)}"
    )
    restart = f"{suggest(where, 'down')} and {suggest(where, 'up --profile kubernetes')}"
    yield Finding("warning", "machine", problem, f"stop other work, or get longer timeouts with {restart}")
