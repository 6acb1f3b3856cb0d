"""Reads from the recorded decisions which pods a stress has ended, and what the control plane has run out of."""

import math
from collections.abc import Iterator
from typing import Literal, NamedTuple

from capstan.history.run import InjectedFault, Run
from cluster.config.cluster_names import cluster_of, in_world
from cluster.faults.rules import POD
from cluster.journal.decisions.overload import OVERLOADED, STORE_FULL
from cluster.journal.decisions.values import DECISION, Decision, Earlier, Struck, decision_of
from cluster.journal.decisions.words import sentence
from cluster.journal.records import JOURNAL_SPOOLING

Fate = Literal["OOM-killed", "evicted"]
_FATES: dict[str, Fate] = {
    "container-exited": "OOM-killed",  # no other exit names a stress as its cause
    "container-oom-victim": "OOM-killed",
    "pod-evicted-for-pressure": "evicted",
    "pod-over-storage-limit": "evicted",
}
_OF_NODES = ("node-oom", "threshold-met")


class Victim(NamedTuple):
    """A pod that had met its fate by `time`."""

    fate: Fate
    time: float


def victims(run: Run, fault: InjectedFault) -> Iterator[Victim]:
    """Yields those of the pods in which a stress ran that it has ended, and so itself."""
    filled: dict[tuple[str, str], float] = {}
    for time, host, decision in _decisions(run, *_FATES, *_OF_NODES):
        rule, triggers = decision.rule, decision.because
        is_struck = any(isinstance(each, Struck) and each.rule in fault.rules for each in triggers)
        if rule in _OF_NODES:
            filled.pop((host, rule), None)
            if is_struck:
                filled[host, rule] = time
        elif is_struck or any(isinstance(each, Earlier) and (host, each.rule) in filled for each in triggers):
            pod = in_world(cluster_of(host), decision.subject.removeprefix("Pod/"))
            # A kubelet hears of a full node at once, and of a container's end only when it next lists them.
            by = filled[host, "node-oom"] if rule == "container-oom-victim" else time
            if POD + pod in fault.targets:
                yield Victim(_FATES[rule], by)


def before_faults(run: Run) -> str:
    """Returns a sentence about a full store or an overloaded apiserver that no fault has caused, or ""."""
    first = min((fault.since for fault in run.strikes), default=math.inf)
    for rule, field in ((STORE_FULL, "quotaBytes"), (OVERLOADED, "apiserver.capacity")):
        for time, host, decision in _decisions(run, rule):
            if time < first:
                return f"{host} {sentence(decision)} (see `{field}`)."
    return ""


def _decisions(run: Run, *rules: str) -> Iterator[tuple[float, str, Decision]]:
    for record in JOURNAL_SPOOLING.select(run.records, (DECISION,)):
        if record[5]["rule"] in rules:
            yield record[0], record[2], decision_of(record[5])
