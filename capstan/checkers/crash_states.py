"""The check `crash-states`, which reports how a pod has recovered from the states of its recorded volumes.

The states are tried once, at the end of the run (`capstan.crash_states`). So judging a run's folder starts nothing.
"""

from collections.abc import Iterator, Mapping

from capstan.checkers.checker import Check, Finding, Needs, nothing_to_check
from capstan.checkers.options import Option, Options
from capstan.checkers.validity.gaps import Detail
from capstan.history.crash_states import (
    CHECK,
    NO_ANSWER,
    NO_RESTART,
    NO_START,
    NO_WRITE,
    NOT_KEPT,
    CrashFinding,
    Sweep,
    sweeps_in,
)
from capstan.history.run import Run
from cluster.base.wording import counted

_ENDINGS = {
    "states": "more may exist, so raise `states` to go on",
    "time": "more may exist, so raise `search` to go on",
    "exhausted": "no further one was found",
}
_WITHOUT_LOSS = (
    "either a mere kill does this harm, or the program keeps data outside of its volumes, "
    "or in a mapping that it has not synced"
)
_HARMS = {
    NO_START: "no longer starts",
    NO_ANSWER: "can no longer be read",
    NO_WRITE: "takes no more writes",
    NO_RESTART: "takes a write, and then fails at its next start",
    NOT_KEPT: "takes a write, and then loses data at its next start",
    "": "does not recover",
}


def headline(finding: CrashFinding, subject: str) -> str:
    harm = _HARMS.get(finding.kind, f"has missing or wrong data, as the check `{finding.kind}` shows")
    return f"after a power cut, {subject} {harm}"


def where_possible(finding: CrashFinding) -> str:
    """Returns a clause on the file systems and disks that could leave the state of a finding."""
    if not finding.loses_calls:
        return _WITHOUT_LOSS
    system = "ext4 can leave this state" if finding.ext4 else "POSIX allows this state, and our model of ext4 does not"
    return system + (", on a disk that writes only a part of a 4 KiB page" if finding.tears_page else "")


def _judge(run: Run, options: Options) -> Finding:
    sweeps = [each for each in sweeps_in(run.finals) if options["workload"] in ("", *each.workloads)]
    if not sweeps:
        return nothing_to_check(CHECK, "records, since no `crashPoint` with `record` or `state` was carried out")
    states = sum(each.states for each in sweeps)
    figures = {"states": float(states), "failed": float(sum(each.failed for each in sweeps))}
    if failing := [each for each in sweeps if each.findings]:
        return _violation(failing, states, figures)
    for sweep in sweeps:
        if why := _why_unfinished(sweep):
            tried = f" after {counted(sweep.tried, 'state')}" if sweep.tried else ""
            text = f"the states of pod {sweep.pod} cannot be judged{tried}: {why}"
            return Finding(CHECK, "unknown", text, states, figures=figures, missing="data")
    details = tuple(each for sweep in sweeps for each in _details(sweep))
    # The sweep has its own rule of what was at risk, since no fault has struck the run itself.
    return Finding(CHECK, "ok", "; ".join(map(_success, sweeps)), states, figures=figures, judged=(), details=details)


def _details(sweep: Sweep) -> Iterator[Detail]:
    if only_read := sweep.without_write if sweep.written else sweep.workloads:
        yield Detail(
            "states-only-read",
            f"the workload {', '.join(only_read)} made no write after a recovery, so its crash states were only read",
        )
    elif sweep.may_lose and sweep.sees_losses:  # checks that see no loss at all have a detail of their own
        yield Detail(
            "next-write-may-be-lost",
            f"the checks of {', '.join(sweep.may_lose)} allow losses, even of the write after a recovery",
        )


def _violation(sweeps: list[Sweep], states: int, figures: Mapping[str, float]) -> Finding:
    found = [(sweep, finding) for sweep in sweeps for finding in sweep.findings]
    sweep, first = found[0]
    summary = headline(first, f"pod {sweep.pod}") + (f" (1 of {len(found)} findings)" if len(found) > 1 else "")
    because = [first.harm, f"this happens if {first.cause}; {where_possible(first)}"]
    because += [_line(sweep, finding, is_first=finding is first) for sweep, finding in found]
    for sweep in sweeps:
        if why := _why_unfinished(sweep):
            because.append(f"the search for further causes in pod {sweep.pod} has ended early: {why}")
    return Finding(CHECK, "violated", summary, states, because, figures=figures)


def _why_unfinished(sweep: Sweep) -> str:
    return sweep.problem or ("" if sweep.ending else "the run was interrupted")


def _line(sweep: Sweep, finding: CrashFinding, *, is_first: bool) -> str:
    if sweep.is_replay:
        mend = "a mend that changes what the program writes, also in its recovery, needs a new record"
        return f"the stored files of {finding.bundle} still do harm; {mend}"
    what = "" if is_first else f": {headline(finding, 'the pod')}"
    return f"{finding.bundle} stands for {finding.states} of {counted(sweep.states, 'state')}{what}"


def _success(sweep: Sweep) -> str:
    if sweep.is_replay:
        return f"pod {sweep.pod} recovered from the bundle's state, as judged by {', '.join(sweep.checks)}"
    states = counted(sweep.states, "state") + (" that ext4 can leave" if sweep.order == "ext4" else "")
    pairs = f"{sweep.pairs_tried} of {counted(sweep.pairs, 'pair')} of call and file"
    clauses = [f"pod {sweep.pod} recovered from {states}, which cover {pairs}"]
    if 0 < sweep.written < sweep.states:
        clauses.append(f"it was given a write on only {sweep.written}")
    if sweep.left_out:
        clauses.append(f"{sweep.left_out} more gave a check too little to judge")
    return "; ".join([*clauses, _ENDINGS[sweep.ending]]) + _assumption(sweep)


def _assumption(sweep: Sweep) -> str:
    if not sweep.taken_as_durable:
        return ""
    others = f" and {counted(sweep.taken_as_durable - 1, 'other file')}" if sweep.taken_as_durable > 1 else ""
    change = f"a change of {sweep.example_of_taken}{others} from before the record"
    return f"; {change} was never synced and yet counted as durable, so try a `poweroff` too"


CHECKS: Mapping[str, Check] = {
    CHECK: Check(
        "A pod starts on each state that a power cut could leave of its recorded volumes, and keeps its promises.",
        _judge,
        ("operations", "finals"),
        {"workload": Option("text", "judge only the record of the pod that this workload asks", "")},
        about="store",
        needs=Needs(time="end", any_workload=True),
        clusters="together",
    )
}
