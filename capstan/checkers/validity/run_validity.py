"""Checks of the experiment itself: faults took effect, the steady state held, replicas agree in the end."""

from collections.abc import Mapping
from typing import Any

from capstan.checkers.checker import Check, Finding, Needs, nothing_to_check
from capstan.checkers.fault_windows import struck_by
from capstan.checkers.options import Option, Options
from capstan.history.host_states import ending_rule
from capstan.history.run import InjectedFault, Run
from cluster.base.wording import counted


def _check_faults_hit(run: Run, options: Options) -> Finding:
    """A fault that let messages pass which it should have hit is a violation. One that could not be injected, or that
    had nothing to hit, leaves the outcome unknown: the run did not test what it was to test."""
    if not run.strikes:
        return nothing_to_check("faults-hit", "faults")
    sentences = [_describe_fault(fault) for fault in run.strikes]
    demanded = _demanded(run)
    failed = [f for f in demanded if f.error]
    passed = [f for f in demanded if not f.error and f.proof == "not confirmed" and not f.may_miss]
    idle = [f for f in demanded if not f.error and f.proof != "confirmed" and f not in passed]
    figures = {"strikes": float(len(run.strikes)), "confirmed": float(sum(f.proof == "confirmed" for f in run.strikes))}
    evidence = {"strikes": [f.id for f in (*passed, *failed, *idle)]}
    count = len(run.strikes)
    if passed:
        first, hosts = _describe_fault(passed[0]), struck_by(run.strikes)
        return Finding("faults-hit", "violated", first, count, sentences, evidence, figures, hosts=hosts)
    if failed or idle:
        first = _describe_fault((*failed, *idle)[0])
        return Finding("faults-hit", "unknown", first, count, sentences, evidence, figures)
    hits = sum(link.hit for fault in run.strikes for link in fault.links)
    if hits < options["atLeast"]:
        text = f"the faults were too short or too weak: {counted(hits, 'hit')} of at least {options['atLeast']}"
        return Finding("faults-hit", "unknown", text, count, sentences, evidence, figures)
    summary = "the only fault took effect" if count == 1 else f"all {count} faults took effect"
    if figures["confirmed"] < count:
        summary = f"{figures['confirmed']:g} of {count} faults took effect, and the others may miss"
    return Finding("faults-hit", "ok", summary, count, sentences, figures=figures)


def missed_entry(run: Run) -> str:
    """The first entry of the timeline that was out of reach, or never hit anything, in words; "" if there is none."""
    missed = first_missed(run)
    return f"{missed.place}: {_describe_fault(missed)}" if missed else ""


def first_missed(run: Run) -> InjectedFault | None:
    hit = {(fault.place, fault.action) for fault in run.strikes if fault.proof == "confirmed"}
    for fault in _demanded(run):
        # A repetition may find nothing to hit. One that could not reach what it found is weaker than it was written.
        if fault.proof == "out of reach" or (fault.place, fault.action) not in hit:
            return fault
    return None


def _demanded(run: Run) -> list[InjectedFault]:
    """Returns the faults that have to hit. If none has hit, the run has tested nothing, and no miss is excused."""
    any_hit = any(fault.proof == "confirmed" for fault in run.strikes)
    demanded = [fault for fault in run.strikes if not (fault.may_miss and any_hit)]
    if ended := ending_rule(run):  # a fault that was still in force might yet have hit
        return [fault for fault in demanded if fault.error or (fault.until is not None and fault.until < ended.time)]
    return demanded


def _describe_fault(fault: InjectedFault) -> str:
    name = f"{fault.name} at {fault.since:.1f} s"
    if fault.error:
        return f"{name} could not be injected: {fault.error}"
    if fault.effect:
        return f"{name}: {fault.proof}: {fault.effect}"
    hit, passed = sum(link.hit for link in fault.links), sum(link.passed for link in fault.links)
    counts = f" ({hit} hit, {passed} let through)" if fault.links else ""
    return f"{name}: {fault.proof}{counts}"


def _check_steady_state(run: Run, _: Options) -> Finding:
    """The scenario's steady state before the timeline, and again after healing."""
    conditions = [m for m in run.moments if m.role in ("steady", "steady again")]
    if not conditions:
        return nothing_to_check("steady-state", "conditions of a steady state")
    sentences = [f"{m.time:.1f} s: {m.text}: {m.outcome}" for m in conditions]
    failed = next((m for m in conditions if m.outcome == "violated"), None)
    if failed is not None:
        summary = f"{failed.text} did not hold at {failed.time:.1f} s"
        hosts = [str(name) for m in conditions if (c := m.condition) for name in (c.name, c.value, c.where)]
        return Finding("steady-state", "violated", summary, len(conditions), sentences, hosts=hosts)
    unknown = next((m for m in conditions if m.outcome != "ok"), None)
    if unknown is not None:
        summary = f"unknown at {unknown.time:.1f} s: {unknown.text}"
        return Finding("steady-state", "unknown", summary, len(conditions), sentences)
    if not any(m.role == "steady again" for m in conditions):
        return Finding("steady-state", "unknown", "it was not looked at after healing", len(conditions), sentences)
    return Finding("steady-state", "ok", f"{len(conditions)} conditions held", len(conditions), sentences)


def _check_converged(run: Run, _: Options) -> Finding:
    replicas: Mapping[str, Mapping[str, object]] = run.finals.get("store") or {}
    # A member with a new disk is refused until it is replaced, and a fault from before the run may still hold one back.
    is_excused = run.meta.left_in_force or any(fault.did("wiped") for fault in run.strikes)
    if (behind := run.finals.get("behind")) and not is_excused:
        text = "; ".join(f"{name} has not caught up, and stays at revision {at}" for name, at in behind.items())
        return Finding("converged", "violated", text, len(replicas) + len(behind), hosts=tuple(behind))
    return _compare_replicas(run, replicas)


def _compare_replicas(run: Run, replicas: Mapping[str, Mapping[str, object]]) -> Finding:
    if len(replicas) < 2:
        return nothing_to_check("converged", "final states of two or more replicas")
    sentences = [
        f"{name}: {row.get('hash')} at revision {row.get('revision')}" for name, row in sorted(replicas.items())
    ]
    evidence: dict[str, list[Any]] = {"replicas": sorted(replicas)}
    count = len(replicas)
    if len({row.get("hash") for row in replicas.values()}) == 1:
        if silent := ", ".join(run.finals.get("unanswered") or ()):
            text = f"{count} replicas have the same state; no answer from {silent}"
            return Finding("converged", "unknown", text, count, sentences, evidence)
        return Finding("converged", "ok", f"all {count} replicas have the same state", count, sentences, evidence)
    revisions = {row.get("revision") for row in replicas.values()}
    if len(revisions) > 1:
        text = f"{count} replicas are at {len(revisions)} different revisions: {'; '.join(sentences)}"
    else:
        text = f"replicas differ at the same revision: {'; '.join(sentences)}"
    if (differences := run.finals.get("differences")) and differences["keys"]:
        keys = [_describe_difference(run, row) for row in differences["keys"]]
        keys.sort(key=lambda pair: not pair[1])  # a refused write that took effect is the likeliest cause
        text += f"; {counted(differences['count'], 'key')} differ{'s' * (differences['count'] == 1)}: {keys[0][0]}"
        sentences += [sentence for sentence, _ in keys]
        evidence["operations"] = [number for _, numbers in keys for number in numbers]
    return Finding("converged", "violated", text, count, sentences, evidence, hosts=tuple(replicas))


def _describe_difference(run: Run, row: Mapping[str, Any]) -> tuple[str, list[int]]:
    """Returns what the members have under a key, and the refused writes whose value one of them has."""
    holders: dict[str, list[str]] = {}
    for member, kv in sorted(row["members"].items()):
        state = f"{kv.get('value', 'present')} (revision {kv['revision']}, version {kv['version']})" if kv else "absent"
        holders.setdefault(state, []).append(member)
    text = f'"{row["key"]}" is ' + ", but ".join(f"{state} on {' and '.join(on)}" for state, on in holders.items())
    values = {kv.get("value") for kv in row["members"].values() if kv}
    refused = [
        number
        for number, o in enumerate(run.operations)
        if (o.key, o.kind, o.outcome) == (row["key"], "write", "fail") and str(o.value) in values
    ]
    for o in (run.operations[number] for number in refused[:1]):
        text += f"; the {o.sentence()} was refused ({o.error})"
    return text, refused


CHECKS: Mapping[str, Check] = {
    "faults-hit": Check(
        "Every injected fault took effect.",
        _check_faults_hit,
        ("strikes",),
        {"atLeast": Option("integer", "the fewest hits of all faults together; fewer is unknown", 0, above=-1)},
        needs=Needs(faults=False),
        of_experiment=True,
        clusters="together",
    ),
    "steady-state": Check(
        "The steady state held before the faults and again after healing.",
        _check_steady_state,
        ("moments",),
        of_experiment=True,
        clusters="together",
    ),
    "converged": Check(
        "At the end all replicas of the store have the same state; it is unknown if one cannot be read.",
        _check_converged,
        ("finals",),
        about="store",
        assumes_healing=True,
    ),
}
