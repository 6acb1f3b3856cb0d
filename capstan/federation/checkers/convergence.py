"""The check "clusters-converge", which compares the hub and its members at the end of a run."""

from collections.abc import Mapping, Sequence

from capstan.checkers.checker import MAX_SENTENCES, Check, Finding, Needs, nothing_to_check
from capstan.checkers.fault_windows import fault_end
from capstan.checkers.options import Option, Options
from capstan.federation.checkers.state import (
    State,
    bound_to,
    disagreements,
    exported_services,
    failures,
    left_out,
    state_at,
    targets_of,
)
from capstan.history.run import Run
from cluster.base.wording import and_more, counted
from cluster.config import timers
from cluster.federation.api import names

NAME = "clusters-converge"


def _check(run: Run, options: Options) -> Finding:
    end, within, kinds = run.meta.seconds, options["within"], options["kinds"]
    state = state_at(run, end)
    ever = (event.object for event in run.events if event.kind in (names.BINDING, names.CLUSTER_BINDING))
    placed = {bound_to(each) for each in ever if not kinds or bound_to(each)[0] in kinds}
    exported = exported_services(state) if not kinds or "Service" in kinds else {}
    looked_at = len(placed) + len(exported)
    if not looked_at or not state.joined:
        return nothing_to_check(NAME, "objects that a hub has placed or a member has exported")
    if now := _wrong(state, kinds):
        healed = max((fault_end(fault, run) for fault in run.strikes), default=0.0)
        earlier = _wrong(state_at(run, end - within), kinds) if healed <= end - within else ()
        if lasting := [sentence for sentence in now if sentence in earlier]:
            summary = f"at the end ({end:.1f} s), as {within:g} s before it: {lasting[0]}{and_more(len(lasting))}"
            return Finding(NAME, "violated", summary, looked_at, (summary, *lasting[1:MAX_SENTENCES]))
        summary = f"the run ended less than {within:g} s after a fault or a change, so raise `settle`: {now[0]}"
        return Finding(NAME, "unknown", summary, looked_at, now[:MAX_SENTENCES], open_until=[end + within])
    if unseen := sorted({kind for kind, _ in placed} - state.recorded):
        summary = f"a run does not record {unseen[0]} objects; name the other kinds in the option `kinds`"
        return Finding(NAME, "unknown", summary, looked_at)
    if unmatched := [kind for kind in kinds if kind not in {each for each, _ in placed} and kind != "Service"]:
        known = ", ".join(sorted({bound_to(each)[0] for each in state.bindings}))
        return Finding(NAME, "unknown", f"the hub has placed no {unmatched[0]}; its kinds are {known}", looked_at)
    if strangers := sorted({name for each in state.bindings for name in targets_of(each)} - set(state.members)):
        return Finding(NAME, "unknown", f"the run has not observed the member {strangers[0]}", looked_at)
    services = f" and {counted(len(exported), 'exported Service')}" if exported else ""
    summary = f"at the end, the hub and {', '.join(state.joined)} agree on {counted(len(placed), 'object')}{services}"
    if omitted := list(left_out(state, kinds)):
        summary += f"; {omitted[0]}{and_more(len(omitted))}"
    return Finding(NAME, "ok", summary, looked_at, omitted[:MAX_SENTENCES])


def _wrong(state: State, kinds: Sequence[str]) -> list[str]:
    """Returns the hub's own reasons first, since they explain the differences."""
    return [*failures(state, kinds), *disagreements(state, kinds)]


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "At the end every member is Ready and has just what its bindings say, and Works, status and imports agree.",
        _check,
        ("events", "strikes"),
        {
            "within": Option(
                "duration", "time that they may disagree after the last fault or change", 5.0, grows_with=timers.SETTLED
            ),
            "kinds": Option("words", "compare only objects of these kinds; empty: all", ()),
        },
        needs=Needs(time="end", quiet=True),
        clusters="compared",
    )
}
