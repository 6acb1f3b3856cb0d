"""Words the answer of `cap -f`. Workloads that fare alike share a sentence."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from cluster._survive.cuts.plan import KINDS
from cluster._survive.cuts.result import CHANGES, MAJORITY, MINORITY, Answer, Availability, CutResult, Fate, Side
from cluster._survive.phrases import by_key, distinct, listed

SIDE_NAMES = {MAJORITY: "Majority", MINORITY: "Behind the cut"}
_CHANGE_NAMES = {"scaling": "Scaling", "rollout": "A rollout", "autoscaler": "An autoscaler"}
_OUTCOMES = {
    "works": "works for {}",
    "stalls": "stalls for {}",
    "refused": "cannot be begun for {}",
    "blind": "does not see the load of {}",
    "never": "fails for {} even without a cut",
    "unknown": "is unknown for {}",
}
_REACTIONS = {
    "tolerates": "It leaves the pods of {} there, which still tolerate a lost node.",
    "not-evicted": "It evicts no pod of {}.",
    "waits-for-pod": "It starts no new pod of {} before the old one is known to have stopped.",
    "waits-for-disk": "The new pod of {} waits for a disk that cannot move.",
    "waits-for-node": "No node fits the new pod of {}.",
    "not-replaced": "No working pod replaces that of {}.",
}


def duration(seconds: float) -> str:
    if seconds < 120:
        return f"{max(1, round(seconds))} s"
    return f"{round(seconds / 60, 1):g} min"


def percent(share: float) -> str:
    """Only all is 100%, and only none is 0%."""
    return f"{share:.0%}" if share in (0, 1) else f"{min(99, max(1, round(100 * share)))}%"


def _verb(names: Sequence[str], one: str, several: str) -> str:
    return f"{listed(names)} {one if len(names) == 1 else several}"


# ── the first lines ──────────────────────────────────────────────────────────────────────────────────────────


def summary(answer: Answer) -> list[str]:
    """Returns what the application gives up, in the worst of the cuts."""
    if not answer.made:
        return ["It is unknown what the application gives up in a partition, because no cut could be made."]
    said = [*_given_up(answer), *_behind_the_cuts(answer), _doubles(answer), _worst_way_back(answer)]
    if not answer.is_complete:
        said.append("This answer is incomplete, as its last lines say.")
    return said


def _given_up(answer: Answer) -> Iterator[str]:
    served = [pair for cut in answer.made for pair in cut.serving_side.services.items()]
    lost = [(name, got) for name, got in served if answer.is_lost(name, got)]
    if lost:
        yield f"In a partition, the application gives up {', and '.join(_losses(lost))}."
    elif served:
        yield "In a partition, the application gives up no Service, except behind the cut."
    else:
        yield "No Service was asked, so this answer is about the application's pods alone."
    names = {name for name, _ in lost}
    yield from _dependants(names, answer.needs)
    yield from _degraded([(name, got) for name, got in served if got.outcome == "recovers" and name not in names])


def _losses(lost: Sequence[tuple[str, Availability]]) -> Iterator[str]:
    """Yields a clause for each kind of loss. A Service stands only in its worst one."""
    for_good = distinct(name for name, got in lost if got.outcome == "down")
    in_part = distinct(name for name, got in lost if got.outcome == "partly" and name not in for_good)
    for_a_time = [(name, got) for name, got in lost if name not in (*for_good, *in_part)]
    if for_good:
        yield f"{listed(for_good)} until the cut heals"
    if in_part:
        yield f"a part of the requests to {listed(in_part)} until the cut heals"
    if for_a_time:
        longest = duration(max(got.longest_silence for _, got in for_a_time))
        yield f"{listed(distinct(name for name, _ in for_a_time))} for up to {longest}"


def _dependants(lost: set[str], needs: Mapping[str, Sequence[str]]) -> Iterator[str]:
    if callers := _callers_of(lost, needs):
        needed = listed(distinct(each for name in callers for each in needs[name] if each in lost))
        yield f"{_verb(callers, 'depends', 'depend')} on {needed}, and may fail meanwhile too."


def _degraded(recovered: Sequence[tuple[str, Availability]]) -> Iterator[str]:
    if recovered:
        share = percent(1 - min(_least_share(got) for _, got in recovered))
        longest = duration(max(got.answers_from or 0.0 for _, got in recovered))
        losing = _verb(distinct(name for name, _ in recovered), "loses", "lose")
        yield f"In the first {longest}, {losing} up to {share} of the requests."


def _callers_of(called: set[str], needs: Mapping[str, Sequence[str]]) -> list[str]:
    """Returns the other Services that call one of these, also by way of a third."""
    callers = by_key((needed, name) for name, own in needs.items() for needed in own)
    known, waiting = set(called), list(called)
    while waiting:
        new = [name for name in callers.get(waiting.pop(), ()) if name not in known]
        known.update(new)
        waiting += new
    return sorted(known - called)


def _least_share(got: Availability) -> float:
    """Returns the lowest share until it answered all requests again."""
    return min(phase.share for phase in got.phases if phase.since < (got.answers_from or 0.0))


def _behind_the_cuts(answer: Answer) -> Iterator[str]:
    sides = [cut.sides[MINORITY] for cut in answer.made]
    failing = distinct(name for side in sides for name, got in side.services.items() if got.final_share < 1)
    is_frozen = all(map(_is_frozen, sides))
    if failing and is_frozen:
        yield f"Behind a cut, nothing can be changed, and requests to {listed(failing)} keep failing."
    elif failing:
        yield f"Behind a cut, requests to {listed(failing)} keep failing."
    elif is_frozen:
        yield "Behind a cut, nothing can be changed."


def _is_frozen(side: Side) -> bool:
    outcomes = {outcome for own in side.changes.values() for outcome in own.values()}
    return "refused" in outcomes and outcomes <= {"refused", "blind", "never"}


def _doubles(answer: Answer) -> str:
    if doubled := [fate for cut in answer.made for fate in cut.doubled]:
        since = duration(min(fate.twice.since for fate in doubled if fate.twice))
        names = distinct(fate.name for fate in doubled)
        return f"After {since}, {_verb(names, 'runs', 'run')} twice: behind the cut, and as a replacement."
    fates = [fate for cut in answer.made for fate in cut.workloads.values() if fate.runs_once]
    evicted = {fate.name for fate in fates if fate.evicted_after is not None}
    if others := distinct(fate.name for fate in fates if fate.name not in evicted):
        return f"No singleton or Job ran twice, but no cut got as far as evicting {listed(others)}."
    return "No singleton or Job runs twice."


def _worst_way_back(answer: Answer) -> str:
    times = [cut.way_back.seconds for cut in answer.made if cut.way_back]
    if None in times:
        return "After the healing, the application does not always come back by itself."
    longest = duration(max(filter(None, times), default=0.0))
    if answer.is_shortened:
        return f"After the healing, all is back within {longest}, and Kubernetes' back-offs can add a minute."
    if silent := distinct(name for cut in answer.made for name in _silences_after(cut)):
        return f"After the healing, all is back within {longest}, but {listed(silent)} can fall silent on the way."
    return f"After the healing, all is back within {longest}."


# ── one cut ──────────────────────────────────────────────────────────────────────────────────────────────────


def heading(cut: CutResult) -> str:
    length = duration(cut.seconds)
    if cut.kind == "masters":
        return f"The workers are cut off from all masters for {length}"
    if cut.kind == "minority":
        return f"One of three masters is cut off with {cut.victim} for {length}"
    return f"A {cut.kind}, {cut.victim}, is cut off for {length}"


def pods_behind(cut: CutResult) -> str:
    behind = [fate.name for fate in cut.workloads.values() if fate.pods_behind]
    others = [fate.name for fate in cut.workloads.values() if not fate.pods_behind]
    if not behind:
        return "No pod lies behind this cut."
    if not others:
        return "Every workload has a pod there."
    return f"It has pods of {listed(behind)}, and none of {listed(others)}."


def rows(cut: CutResult) -> dict[str, str]:
    """Returns all that is said of a cut, by the labels of its lines."""
    if cut.problem:
        return {"Unknown": f"{cut.problem}."}
    names = {title: fate.name for title, fate in cut.workloads.items()}
    found = {SIDE_NAMES[name]: [*_services(side), *_changes(side, names)] for name, side in cut.sides.items()}
    found |= {"Kubernetes": list(_reactions(cut)), "Twice": list(_twice(cut)), "Way back": [_way_back(cut)]}
    return {label: " ".join(said) for label, said in found.items() if said}


def _services(side: Side) -> Iterator[str]:
    for (outcome, _), names in by_key((_likeness(got), name) for name, got in side.services.items()).items():
        alike = [side.services[name] for name in names]
        answers = _verb(names, "answers", "answer")
        if outcome == "answers":
            yield f"{answers} every request."
        elif outcome == "partly":
            yield f"{answers} only {percent(alike[0].final_share)} of the requests."
        elif outcome == "down":
            yield f"{_verb(names, 'does', 'do')} not answer."
        else:
            since, least = duration(max(got.answers_from or 0.0 for got in alike)), _least_share(alike[0])
            if least:
                yield f"{answers} {percent(least)} of the requests, and all after {since}."
            else:
                yield f"{answers} again after {since}."


def _likeness(got: Availability) -> tuple[str, object]:
    if got.outcome == "recovers":
        return got.outcome, (round(_least_share(got), 1), (got.answers_from or 0.0) > 120)
    return got.outcome, percent(got.final_share)


def _changes(side: Side, names: Mapping[str, str]) -> Iterator[str]:
    if _is_frozen(side):
        is_blind = any("blind" in own.values() for own in side.changes.values())
        yield "Nothing can be changed, and no autoscaler sees this load." if is_blind else "Nothing can be changed."
        return
    outcomes = {outcome for own in side.changes.values() for outcome in own.values()}
    if outcomes == {"stalls"}:
        yield "Changes are accepted, but none finishes."
        return
    if outcomes == {"works"}:
        yield "Every change works."
        return
    for change in CHANGES:
        pairs = ((own[change], names.get(title, title)) for title, own in side.changes.items() if change in own)
        if clauses := [_OUTCOMES[outcome].format(listed(own)) for outcome, own in by_key(pairs).items()]:
            yield f"{_CHANGE_NAMES[change]} {', and '.join(clauses)}."


def _reactions(cut: CutResult) -> Iterator[str]:
    if cut.nodes_lost_after is None:
        yield "It does not notice the cut in this time."
        return
    fates = by_key((fate.reaction, fate) for fate in cut.workloads.values() if fate.pods_behind)
    evictions = [fate.evicted_after for fate in cut.workloads.values() if fate.evicted_after is not None]
    noticed = f"It notices the cut after {duration(cut.nodes_lost_after)}"
    if cut.kind == "masters" and not evictions:
        yield f"{noticed}, and evicts nothing, because all nodes are lost."
        return
    yield f"{noticed}, and evicts pods after {duration(min(evictions))}." if evictions else f"{noticed}."
    if replaced := fates.pop("replaced", None):
        yield f"It replaces those of {_names(replaced)}."
    for reaction, alike in fates.items():
        yield _REACTIONS[reaction].format(_names(alike))


def _names(fates: Sequence[Fate]) -> str:
    return listed([fate.name for fate in fates])


def _twice(cut: CutResult) -> Iterator[str]:
    if spans := [fate.twice for fate in cut.doubled if fate.twice]:
        running = _verb([fate.name for fate in cut.doubled], "runs", "run")
        since, ends = duration(min(span.since for span in spans)), [span.until for span in spans]
        if None in ends:
            yield f"{running} twice after {since}, and the old pod outlives the run."
        else:
            later = duration(max(filter(None, ends)) - cut.seconds)
            yield f"{running} twice after {since}, until {later} after the healing."
    if surplus := [fate for fate in cut.workloads.values() if fate.twice and not fate.runs_once]:
        yield f"Old pods of {_names(surplus)} run on beside their replacements."


def _silences_after(cut: CutResult) -> dict[str, float]:
    """Returns the longest time without an answer of each Service that fell silent only after the healing."""
    found: dict[str, float] = {}
    for name, got in cut.serving_side.services.items():
        later = [phase for phase in got.phases if phase.since >= cut.seconds and not phase.share]
        if later and got.final_share:
            found[name] = max(phase.until - phase.since for phase in later)
    return found


def _way_back(cut: CutResult) -> str:
    back = cut.way_back
    assert back is not None
    if back.seconds is None:
        parts = {"nodes": back.nodes, "pods": back.pods, "answers": back.requests}
        missing = listed([name for name, seconds in parts.items() if seconds is None])
        return f"Some {missing} were still missing when the run ended."
    if silences := _silences_after(cut):
        silent = _verb(list(silences), "does", "do")
        return (
            f"It takes {duration(back.seconds)}, in which {silent} not answer for {duration(max(silences.values()))}."
        )
    if back.requests:
        return f"It takes {duration(back.seconds)}, and the last request fails after {duration(back.requests)}."
    return f"It takes {duration(back.seconds)}, and no request fails."


# ── what the answer does not know ────────────────────────────────────────────────────────────────────────────


def gaps(answer: Answer) -> Iterator[str]:
    """Yields a sentence for each part of the question that has no answer."""
    for part in answer.unread:
        yield f"Not read: {part.title}: {part.reason}."
    if answer.unanswered:
        yield f"Left out, because they did not work even without a cut: {listed(answer.unanswered)}."
    for kind, why in answer.untried.items():
        yield f"Not tried, because {why}: {KINDS[kind]}."
    for kind, cuts in by_key((cut.kind, cut) for cut in answer.made).items():
        fates = [fate for cut in cuts for fate in cut.workloads.values()]
        struck = {fate.name for fate in fates if fate.pods_behind}
        if missed := distinct(fate.name for fate in fates if fate.name not in struck):
            yield f"No cut `{kind}` had a pod of {listed(missed)} behind it. Choose its worker with --victim."


def limits(answer: Answer) -> list[str]:
    if answer.world == "sim":
        said = [
            "The pods were simulated, so this judges routing and placement, and never the consistency of your data."
        ]
    else:
        said = ["The containers were real, but only their answers were counted, never the consistency of your data."]
    if any(cut.kind == "masters" for cut in answer.made):
        said.append("When all nodes are lost at once, a race in Kubernetes can still evict the pods of a few.")
    if answer.is_shortened:
        said.append("Kubernetes' long waits were shortened and converted back. With --seconds they take their time.")
    return said
