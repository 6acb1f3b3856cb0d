"""The checks of a simulated store that was observed from inside.

The run's inspector (capstan/execution/inspection) applies their rules while the run goes on, because it
needs every step of every member. These checks report what it found.
"""

from collections.abc import Mapping

from capstan.checkers.checker import Check, Finding, summarize
from capstan.checkers.options import Options
from capstan.history.run import Run

FINALS = "inspection"
"""The entry of `Run.finals` that has the first violation of each check as "broken", the "counts" of events, and
whether the inspection was "finished"."""
SAFETY, RECOVERY = "raft-safety", "store-recovers"
ANSWERS, LEASES, WATCHES = "answers-fit", "leases-fit", "watches-fit"


def _check(name: str, doc: str, counted: str, what: str) -> Check:
    def judge(run: Run, _: Options) -> Finding:
        report = run.finals.get(FINALS)
        if report is None:
            return Finding(name, "unknown", "the members of this run's store were not observed from inside")
        count = report["counts"].get(counted, 0)
        if broken := report["broken"].get(name):
            sentence = f"{broken['rule']}: {broken['text']} (found at {broken['time']:.3f} s)"
            return summarize(name, [sentence], count, what, {"rule": broken["rule"]}, hosts=broken.get("hosts", ()))
        if not report["finished"]:
            return Finding(name, "unknown", f"the run did not reach its end: {run.meta.problem or 'no write'}", count)
        return summarize(name, [], count, what)

    return Check(doc, judge, ("finals",), about="store")


CHECKS: Mapping[str, Check] = {
    name: _check(name, doc, counted, what)
    for name, doc, counted, what in (
        (
            SAFETY,
            "In the simulator, at every step: one leader in a term, matching logs, no committed entry lost, and equal "
            "states.",
            "entries applied",
            "applied entries",
        ),
        (
            RECOVERY,
            "In the simulator: no member stops by itself, and after healing the store takes writes and all members "
            "catch up.",
            "entries applied",
            "applied entries",
        ),
        (
            ANSWERS,
            "Each answer of the workload `mixed` fits its revision and is not stale. A write happens at most once, and "
            "never if it was refused.",
            "calls ok",
            "answers",
        ),
        (LEASES, "Each lease of the workload `mixed` ends, and none ends early.", "leases", "leases"),
        (
            WATCHES,
            "Each watcher of the workload `mixed` gets exactly the events that happened, in their order.",
            "batches watched",
            "batches of events",
        ),
    )
}
