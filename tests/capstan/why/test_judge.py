"""The simulator confirms the causes that the explainer names, and refutes wrong ones."""

from dataclasses import replace

import pytest

from capstan.why.explainer import Explainer
from tests.capstan.why import judge

pytestmark = pytest.mark.slow


@pytest.mark.soak(runs=[200])
@pytest.mark.parametrize("runs", [3, 200])
def test_the_named_faults_suffice_and_none_of_them_is_harmless(runs):
    judged = [each for number in range(runs) for each in judge.judge(number)]
    assert {each.reaction.kind for each in judged} == {"replaced pod", "marked node", "new leader"}
    assert judge.meets_the_bar(judged), judge.misses(judged)


def test_an_explainer_that_blames_the_latest_fault_is_refuted(monkeypatch):
    class Guesser:
        def __init__(self, evidence):
            self._faults, self._right = evidence.faults, Explainer(evidence)

        def explain(self, subject, at):
            latest = max((fault for fault in self._faults if fault.since <= at), key=lambda fault: fault.since)
            return replace(self._right.explain(subject, at=at), faults=(latest.id,))

    monkeypatch.setattr(judge, "Explainer", Guesser)
    judged = judge.judge(0)
    assert any(each.blames_harmless and not each.is_confirmed for each in judged)


@pytest.mark.soak
@pytest.mark.parametrize("number", range(20))
def test_the_harmless_faults_alone_cause_nothing(number):
    cluster, faults = judge.drawn(number)
    assert judge.happenings(judge.play(cluster, [fault for fault in faults if fault.is_harmless])) == set()


@pytest.mark.parametrize("number", [17, 1105, 1147], ids=["unanswered deletion", "lost events", "one lost renewal"])
def test_a_lost_message_neither_hides_a_cause_nor_becomes_one(number):
    judged = judge.judge(number)
    assert judge.meets_the_bar(judged), judge.misses(judged)


def test_a_slightly_slow_disk_is_not_why_a_restarted_member_has_no_leader():
    judged = judge.judge(172)
    assert "node/worker-3" in [each.reaction.subject for each in judged]
    assert not any(each.blames_harmless for each in judged), judge.misses(judged)
