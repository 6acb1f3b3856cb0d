"""The kinds of gaps, each with its key, its rank and its words. A gap is what a run seems to test and did not."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

WORDS: Mapping[str, str] = {
    "cut-not-met": "no request could have met `{fault}`",
    "side-without-clients": "the partition had no clients {where}",
    "no-read-across-cut": "during `{fault}` no client read a key that another side had tried to write",
    "cut-bridged": "{members} reached all sides, so no member of the store lost its quorum; put each on a side",
    "only-kubelet-cut": "no request passes a kubelet; to cut off its pods too, name {nodes} instead",
    "mechanism-unseen": "another program had the job of {mechanisms}, so it is not known whether that had work",
    "fault-too-short": "the faults ended before {event}",
    "no-pod-replaced": "no pod was evicted or deleted, and `{check}` is about what follows that",
    "limit-cannot-fail": "no outcome of this run could have broken the limits of `{check}`",
    "limit-diluted": "`{check}` passes thanks to the calm time, and fails with `during: fault`",
    "limit-kept-by-waiting": "`{check}` passes as the clients' `timeout` outlasts the fault; write `during: fault`",
    "few-requests": "`{check}` rests on only {requests}; raise the workload's `rate`",
    "run-too-short": "the run ended before `{check}` could judge everything, which needs a `settle` of {seconds} s",
    "await-never-false": "`{condition}` was never false, so it shows no reaction to the fault",
    "settings-unapplied": "the running cluster was not started with `{settings}`",
    "link-not-met": "nothing was sent over the entry of `links` at {place}",
    "no-fault": "there was no fault",
    "no-hit": "no fault hit anything",
    "no-pod-touched": "no pod of the application was touched",
    "application-untouched": "no pod was touched in {application}",
    "daemonset-untouched": "no fault touched a node of the DaemonSet {daemonsets}",
    "answered-while-down": "the client answered `ok` while `{fault}` kept every pod down",
    "no-request-during-fault": "no client asked during {faults}",
    "weak-fault": "`{fault}` {lacking}",
    "healed-at-once": "{faults} was healed at once",
    "only-sidecar-hit": "`{fault}` left the container {container} alone",
    "answers-unjudged": "no check judges the answers to {workloads}",
    "failures-uncounted": "no check counts the failed requests of {workloads}",
    "data-unjudged": "no check judges the data of {workloads}",
    "losses-unjudged": "no check looks for lost writes of {workloads}",
    "states-only-read": "the workload {workloads} made no write after a recovery, so its crash states were only read",
    "next-write-may-be-lost": "the checks of {workloads} allow losses, even of the write after a recovery",
    "stale-reads-allowed": "later reads lacked {elements}, and `{check}` allows that without `linearizable: true`",
    "duplicates-allowed": "`{check}` saw {duplicates}, and allows that without `duplicates: false`",
    "no-restart": "no restart followed `{fault}`, so the answers may have come from memory",
    "quiet-before-cut": "no write was acknowledged in the {seconds} s before a power cut",
    "one-replica-read": "the final reads reached only {pod}",
    "store-untouched": "no fault touched Capstan's store",
    "fault-left-out": "chance left out the fault at {place}",
    "pods-unknown": "it is not known which pods the clients used ({why})",
    "pods-unasked": "no client asked the pods",
}
"""The order is the rank: a gap that is more likely to make the whole experiment worthless comes earlier."""
UNTOUCHED = ("no-pod-touched", "application-untouched", "daemonset-untouched")
"""That a fault spares the pods may be the very claim of an experiment. So these are shown as facts, not as doubts."""


@dataclass(frozen=True, slots=True)
class Gap:
    """One thing that a run did not test. `key` names its kind, and `facts` has the names and numbers in its words."""

    key: str
    facts: Mapping[str, str] = field(default_factory=dict, hash=False)

    def __str__(self) -> str:
        words = WORDS[self.key]
        if self.key in UNTOUCHED and "nodes" in self.facts:
            words += ": the faults struck {nodes}, but made no pod there unready"
        return words.format_map(self.facts)


def gap(key: str, **facts: object) -> Gap:
    return Gap(key, {name: str(value) for name, value in facts.items()})


def ranked(gaps: Iterable[Gap]) -> tuple[Gap, ...]:
    """Returns each gap once, the most important one first."""
    return tuple(sorted(dict.fromkeys(gaps), key=lambda each: list(WORDS).index(each.key)))
