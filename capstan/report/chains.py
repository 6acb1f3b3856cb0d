"""The answers of `capstan why` that a report carries, in the form that assets/chain.js shows.

A page cannot ask later, so it gets an answer for each state of each pod, node, leader and added host, and for each
failed operation. A big run has too many. Its page gets the reactions to losses first, and says how many it leaves out.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Any, NamedTuple

from capstan.checkers.checker import Verdict
from capstan.federation.checkers.losses import stops
from capstan.federation.report import clusters_of
from capstan.history.own_hosts import added_hosts_in
from capstan.history.run import Run
from capstan.why.answer import YOU, YOUR_MACHINE, Answer, Step
from capstan.why.change_times import change_times, host_change_times
from capstan.why.evidence import Evidence
from capstan.why.explainer import Explainer
from capstan.why.formats import most_telling, other_faults
from capstan.why.loading import evidence_of_run
from capstan.why.main_chain import main_chain
from cluster.base.errors import UsageError
from cluster.base.printable import printable
from cluster.config.cluster_names import HUB, in_world
from cluster.journal.decisions.own_words import PREFIX

Chain = dict[str, Any]
SETTLED = 0.25
"""Seconds without a record about a subject, after which it counts as being in a new state. With less, each stage of a
pod's start would take one of the page's chains."""
_CLICKABLE = ("Pod/", "Node/", "leader:")


@dataclass(slots=True)
class Chains:
    """The chains of one page. `left_out` counts those for which it has no room."""

    has_reasons: bool = False
    main: Chain | None = None
    others: list[Chain] = field(default_factory=list)
    left_out: int = 0


class _Question(NamedTuple):
    """The answer about the time `at` is shown for a click from `since` to `until`. None is the end of the run."""

    subject: str
    since: float
    until: float | None = None
    at: float | None = None


def chain_of(answer: Answer, cluster: str = HUB) -> Chain:
    """Returns an answer for a page. The hosts of a federation's member `cluster` get the names of the whole world."""
    steps = most_telling(answer.steps)
    left_out = len(answer.steps) - len(steps)
    note = f"{left_out} steps in between are left out. With -o json, capstan why has them all."
    rules = sorted({step.rule.removeprefix(PREFIX) for step in answer.steps if step.rule.startswith(PREFIX)})
    return {
        **({"code": rules} if rules else {}),
        "subject": answer.subject,
        "cluster": cluster,
        "headline": printable(answer.headline if cluster == HUB else f"In {cluster}: {answer.headline}"),
        "origin": answer.origin,
        "steps": [_step(step, cluster) for step in steps],
        "note": f"{note if left_out else ''} {other_faults(answer)}".strip(),
    }


def _step(step: Step, cluster: str) -> dict[str, Any]:
    look = "wait" if step.waits else "decision"
    is_outside = step.host in (YOU, YOUR_MACHINE)
    return {
        "time": step.time,
        "host": step.host if is_outside else printable(in_world(cluster, step.host)),
        "text": printable(step.text),
        "look": "origin" if is_outside else look,
        "revision": step.revision,
        "peers": [in_world(cluster, peer) for peer in step.peers],
        "kinds": list(step.kinds),
    }


def chains_of(run: Run, verdict: Verdict, most: int) -> Chains:
    """Returns the run's main chain, and at most `most` others."""
    found = Chains()
    parts = clusters_of(run) if run.members else {HUB: run}
    if run.members:
        verdict = replace(verdict, results=())  # what a check names in one cluster would be looked up in another
    for cluster, part in parts.items():
        evidence = evidence_of_run(part)
        if not evidence.has_reasons:
            continue
        found.has_reasons = True
        explainer = Explainer(evidence)
        # What matters about a lost cluster is how the others react, and not how it starts again.
        is_lost = bool(run.members) and any(stops(run, fault, cluster) for fault in run.strikes)
        if found.main is None and not is_lost and (main := main_chain(explainer, part, verdict)):
            found.main = chain_of(main, cluster)
        added = set(added_hosts_in(part.meta))
        states, failures = [*_states(evidence), *_states_of_hosts(evidence, added)], list(_failures(evidence))
        chosen = _choose(states, failures, explainer, most // len(parts), added)
        found.left_out += len(states) + len(failures) - len(chosen)
        found.others += _answered(chosen, explainer, cluster)
    found.others.sort(key=lambda chain: chain["since"])
    return found


def _states(evidence: Evidence) -> Iterator[_Question]:
    for subject, times in change_times(evidence, _CLICKABLE):
        since = times[0]
        for time, following in pairwise(times):
            if following > time + SETTLED:
                yield _Question(subject, since, following, (time + following) / 2)
                since = following
        yield _Question(subject, since)


def _states_of_hosts(evidence: Evidence, added: Collection[str]) -> Iterator[_Question]:
    """Each decision has a mark that can be clicked, so those that follow each other closely are not merged."""
    for host, times in host_change_times(evidence, added):
        for time, following in pairwise(times):
            yield _Question(host, time, following, (time + following) / 2)
        yield _Question(host, times[-1])


def _failures(evidence: Evidence) -> Iterator[_Question]:
    for number, operation in enumerate(evidence.operations):
        if operation.outcome != "ok":
            yield _Question(f"op/{number}", operation.start)


def _choose(
    states: Sequence[_Question], failures: Sequence[_Question], explainer: Explainer, most: int, added: Collection[str]
) -> list[_Question]:
    """Failed operations get half of the room, and more if the states leave it."""
    reacting = {reaction.subject for reaction in explainer.reactions()}
    chosen = _evenly(failures, max(most // 2, most - len(states)))
    chosen += _evenly([state for state in states if state.subject in reacting], most - len(chosen))
    others = [state for state in states if state.subject not in reacting]
    chosen += _evenly([state for state in others if state.subject in added], most - len(chosen))
    return chosen + _evenly([state for state in others if state.subject not in added], most - len(chosen))


def _evenly(questions: Sequence[_Question], most: int) -> list[_Question]:
    count = min(most, len(questions))
    return [questions[number * len(questions) // count] for number in range(count)]


def _answered(questions: Iterable[_Question], explainer: Explainer, cluster: str) -> list[Chain]:
    """Neighbouring states with the same answer share one chain."""
    chains: list[Chain] = []
    previous: Chain = {}
    for question in questions:
        try:
            chain = chain_of(explainer.explain(question.subject, at=question.at), cluster)
        except UsageError:
            continue  # a decision may be about an object that never came to exist
        if chain == previous and chains[-1]["until"] == question.since:
            chains[-1]["until"] = question.until
        else:
            chains.append(chain | question._asdict())
        previous = chain
    return chains
