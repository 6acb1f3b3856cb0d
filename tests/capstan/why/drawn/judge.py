"""Judges every answer about a drawn sequence by replays, and the replays by harmless inputs in the place of roots."""

from collections import Counter
from dataclasses import dataclass, field, replace

from capstan.why.answer import Answer, Replay
from capstan.why.explainer import Explainer
from capstan.why.gathering.verification import recording_in_context
from capstan.why.gathering.why import evidence_in_context
from capstan.why.replay import words
from capstan.why.replay.oracle import Oracle
from capstan.why.replay.verifier import Verifier
from tests.capstan.why.drawn import present
from tests.capstan.why.drawn.episodes import play_episode
from tests.capstan.why.drawn.sequence import Played, play


@dataclass
class Judged:
    """`counts` has "answers", and of those that are "telling" the "false", "incomplete" and "undecided" ones.

    An answer is telling if it has a root or a difference, or should have one. "swaps" counts the harmless inputs that
    were put in the place of an answer's roots, and "rejected" those that the replays have withdrawn.

    "claims" counts the statements about the present that the simulator could judge, and "outdated" the answers with a
    false one, or with a root that a later cause has replaced."""

    counts: Counter[str] = field(default_factory=Counter)
    findings: list[tuple[str, str]] = field(default_factory=list)
    log: list[tuple[float, str]] = field(default_factory=list)

    def note(self, verdict: str, at: float, answer: Answer, remarks: list[str]) -> None:
        self.counts[verdict] += 1
        self.findings.append((verdict, "\n    ".join([f"{answer.subject} at {at:.3f}: {answer.headline}", *remarks])))


def judge(seed: int, episode: str = "", *, replays: bool = True) -> Judged:
    """`episode` is the action of one of `episodes`. Without it, the whole sequence is drawn."""
    with play_episode(episode, seed) if episode else play(seed) as played:
        context = played.cluster._async._running.live
        evidence, recording = evidence_in_context(context), recording_in_context(context)
        explainer, judged = Explainer(evidence), Judged(log=played.log)
        asked = [(moment, subject) for moment in played.moments for subject in moment.subjects]
        answers = [(moment, subject, explainer.explain(subject, moment.time)) for moment, subject in asked]
        judged.counts["answers"] = len(answers)
        _judge_present(judged, [(moment, answer) for moment, _, answer in answers])
        if not replays:
            return judged
        telling = [
            (moment, moment.troubled.get(subject, ""), answer)
            for moment, subject, answer in answers
            if answer.roots or answer.differences or subject in moment.troubled
        ]
        questions = [explainer.question(answer.subject, moment.time) for moment, _, answer in telling]
        oracle = Oracle(recording, questions) if questions else None
        for (moment, trouble, answer), question in zip(telling, questions, strict=True):
            original, inputs = explainer.situation(answer.subject, moment.time), oracle.inputs_until(moment.time)
            _judge_answer(
                judged,
                moment.time,
                answer,
                trouble,
                Verifier(oracle, evidence, answer, question, original),
                inputs,
                played.healthy,
            )
            for number in _harmless(played, inputs) if answer.roots else ():
                swapped = replace(answer, roots=(words.root_of(number, inputs, evidence),), differences=(), steps=())
                [replay] = Verifier(oracle, evidence, swapped, question, original).of_roots()
                judged.counts["swaps"] += 1
                if replay.verdict == "withdrawn":
                    judged.counts["rejected"] += 1
                else:
                    judged.note("not rejected", moment.time, answer, [replay.text])
    return judged


def _judge_present(judged, answers):
    truths = (present.truth_of(claim, moment) for moment, answer in answers for claim in answer.claims)
    judged.counts["claims"] = sum(truth is not None for truth in truths)
    for each in present.outdated(answers):
        judged.note("outdated", each.time, each.answer, each.remarks)


def _judge_answer(judged, at, answer, trouble, verifier, inputs, began):
    judged.counts["telling"] += 1
    replays = verifier.of_roots()
    is_all_well = not answer.differences and (not answer.roots or answer.headline.startswith("All is as wanted"))
    if trouble and is_all_well:
        judged.note("false", at, answer, [f"In truth: {trouble}"])
    elif withdrawn := [replay.text for replay in replays if replay.verdict == "withdrawn"]:
        judged.note("false", at, answer, withdrawn)
    if undecided := [replay.text for replay in replays if replay.verdict == "undecided"]:
        judged.note("undecided", at, answer, undecided)
    if answer.differences or trouble:
        found = [
            (inputs[number], replay)
            for number, replay in verifier.of_others().items()
            if replay.verdict == "found" and inputs[number].time >= began
        ]
        if omitted := [replay.text for each, replay in found if not _is_among_steps(each, replay, answer)]:
            judged.note("incomplete", at, answer, omitted)


def _is_among_steps(each, replay: Replay, answer: Answer) -> bool:
    root = replay.roots[0]
    if root.kind == "fault":
        return root.fault in answer.faults
    return any(step.revision == each.revision for step in answer.steps)


def _harmless(played: Played, inputs):
    for harmless in played.harmless:
        later = (number for number, each in enumerate(inputs) if each.time >= harmless.time)
        number = next(later, None)
        if number is not None and getattr(inputs[number], "subject", harmless.subject) == harmless.subject:
            yield number
