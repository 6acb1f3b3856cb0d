"""The sentences about the gate, the entrances and the diff."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster._experiments.checkers.numbers import counted
from cluster._survive.causes.kinds import CAUSES
from cluster._survive.phrases import listed
from cluster._survive.report import groups, wording
from cluster._survive.report.entrances import chains_from
from cluster._survive.report.result import Gate, Stale, Standing, Survival, Threat
from cluster._survive.trials.faults import FAULTS
from cluster._survive.trials.observation import JUDGE

WORDS = {0: "PASSES", 1: "FAILS", 2: "UNKNOWN"}


def verdict(survival: Survival) -> tuple[str, str]:
    """Returns the word and the sentences that come first. A gate's are about what has changed."""
    if survival.gate is None:
        return wording.WORDS[survival.outcome], wording.headline(survival)
    return WORDS[survival.status], " ".join(_gate_sentences(survival, survival.gate))


def _gate_sentences(survival: Survival, gate: Gate) -> Iterator[str]:
    yield _decision(survival, gate)
    weighty = (standing for finding, standing in survival.standings if finding.category != "inherent")
    passing = [standing.word for standing in weighty if not standing.fails]
    if changed := passing.count("new") + passing.count("worse") if gate.baseline else 0:
        yield f"{_are(changed, 'finding')} new or worse without failing the job."
    for word in ("known", "accepted"):
        if count := passing.count(word):
            yield f"{_are(count, 'finding')} {word}."
    if survival.status == 0 and (down := _down(survival)):
        yield f"{listed(down)} can still go down."


def _down(survival: Survival) -> list[str]:
    names = (name for name in groups.in_order(survival) if name != JUDGE)
    return [name for name in names if any(row[name].outcome == "down" for row in survival.table.values())]


def _decision(survival: Survival, gate: Gate) -> str:
    if failing := [standing.word for standing in gate.standings if standing.fails]:
        counts = ((failing.count(word), word) for word in ("new", "worse"))
        names = {"new": "new" if gate.baseline else "not accepted", "worse": "worse"}
        parts = [f"{_are(count, 'finding')} {names[word]}" for count, word in counts if count]
        return f"{' and '.join(parts)}{f', compared with {gate.baseline}' if gate.baseline else ''}."
    if survival.status:
        return wording.doubt(survival)
    if gate.baseline and not any(standing.word in ("new", "worse") for standing in gate.standings):
        return f"Nothing is new or worse, compared with {gate.baseline}."
    return "No finding fails the job." if survival.findings else "Nothing was found."


def _are(count: int, noun: str) -> str:
    return f"{counted(count, noun)} {'is' if count == 1 else 'are'}"


def standing_text(standing: Standing | None, gate: Gate | None) -> str:
    """Returns what a gate makes of a finding, or "" if that goes without saying."""
    if standing is None or gate is None:
        return ""
    if standing.word == "accepted" and standing.accepted:
        return f"Accepted: {standing.accepted.reason}"
    if standing.threat is not None:
        entrance, *rest = chain = standing.threat.chain
        return f"Worse: it now takes an entrance down, since {' needs '.join(chain) if rest else f'{entrance} is one'}."
    if standing.word == "worse" and standing.accepted:
        limit = standing.accepted.up_to
        most = f"for up to {wording.duration(limit)}" if limit else "as long as no Service is down"
        return f"Worse: {standing.accepted.place} accepts it only {most}."
    if standing.word == "worse" and standing.before is None:
        return "Worse: the baseline has no such outage."
    if standing.word == "worse" and standing.before is not None:
        return f'Worse: it was "{wording.harm_text(standing.before)}".'
    if standing.word == "uncovered":
        return "It shows in the place of a finding that has gone, and does no more harm."
    return {"new": "New." if gate.baseline else "", "known": "Known."}.get(standing.word, "")


def improvements(gate: Gate) -> Iterator[str]:
    for change in gate.better:
        before, now = map(wording.harm_text, (change.before, change.now))
        yield f'{change.service} went from "{before}" to "{now}" under "{FAULTS[change.fault].title}".'
    yield from (f"No longer so: {sentence}" for sentence in gate.mended)


def warnings(gate: Gate) -> Iterator[str]:
    if gate.unasked:
        yield f"Only the baseline has {listed(gate.unasked)}, so nothing of that was compared."
    yield from map(_stale_text, gate.stale)


def _stale_text(stale: Stale) -> str:
    text = f"{stale.accepted.place}: these runs did not show the accepted risk {stale.accepted.finding}. "
    end = f", or else correct it: {stale.hint}" if stale.hint else "."
    return f"{text}Remove the entry if it is mended{end}"


# ── the entrances ────────────────────────────────────────────────────────────────────────────────────────────


def entrance_lines(survival: Survival) -> Iterator[str]:
    """Yields what takes each entrance down, and then the entrances that nothing did."""
    if len(survival.roles) < 2:
        return
    for threats in groups.threats_by_chain(survival):
        yield threat_text(survival, threats)
    threatened = {threat.chain[0] for threat in survival.threats}
    if spared := [name for name, role in survival.roles.items() if role.entrance and name not in threatened]:
        is_assumed = any(survival.roles[name].ground == "assumed" for name in spared)
        mark = wording.MARK if is_assumed else ""
        yield f"No fault that was tried took {listed(spared)} down.{mark}{_gaps(survival, spared)}"


def _gaps(survival: Survival, spared: Sequence[str]) -> str:
    needed = (name for entrance in spared for name in chains_from(entrance, survival.roles))
    unasked = list(dict.fromkeys(other for name in needed for other in survival.roles[name].unasked))
    return f" But nothing is known of {listed(unasked)}, which may be needed for an answer." if unasked else ""


def threat_text(survival: Survival, threats: Sequence[Threat]) -> str:
    """Returns a sentence such as "web needs api needs db, which has one pod", with the worst harm."""
    causes = {finding.id: finding.cause for finding in survival.findings}
    traits = list(dict.fromkeys(CAUSES[causes[threat.finding]].trait for threat in threats))
    worst = threats[0]
    ends = list(dict.fromkeys(threat.chain[-1] for threat in threats))
    subject = " needs ".join([*worst.chain[:-1], listed(ends)])
    if len(worst.chain) > 1:
        subject += ", each of which" if len(ends) > 1 else ", which"
    mark = wording.MARK if worst.assumes or worst.incident.assumes else ""
    harm = wording.harm_text(worst.incident.harm)
    return f"{subject} has {listed(traits)}. When {worst.incident.moment}: {harm}{mark}."


def entrances_text(survival: Survival) -> Iterator[str]:
    by_reason: dict[str, list[str]] = {}
    for name, role in survival.roles.items():
        if role.entrance and not role.is_guess:
            by_reason.setdefault(role.entrance, []).append(name)
    for reason, names in by_reason.items():
        yield f"Taken for an entrance, because {reason}: {listed(names)}."


# ── the diff ─────────────────────────────────────────────────────────────────────────────────────────────────


def diff_text(survival: Survival) -> str:
    diff = survival.diff
    if diff is None or not diff.file:
        return ""
    count = "the one patch" if len(diff.included) == 1 else f"{len(diff.included)} patches"
    proof = "were put through the faults again" if diff.has_runs_of_its_own else "give what the proofs have tried"
    return f"The diff has {count}. With it, your files were read again, and {proof}."


def conditions(survival: Survival) -> Iterator[str]:
    """Yields what must be true before the diff is applied."""
    included = survival.diff.included if survival.diff else ()
    names: dict[str, dict[str, None]] = {}
    for finding in survival.findings:
        if finding.condition and finding.id in included:
            names.setdefault(finding.condition, {})[finding.workload] = None
    return (f"For {listed(list(own))}: {condition}" for condition, own in names.items())


def omissions(survival: Survival) -> Iterator[str]:
    by_reason: dict[str, list[str]] = {}
    for id, reason in (survival.diff.left_out if survival.diff else {}).items():
        by_reason.setdefault(reason, []).append(id)
    return (f"Not in the diff, because {reason}: {listed(ids)}." for reason, ids in by_reason.items())
