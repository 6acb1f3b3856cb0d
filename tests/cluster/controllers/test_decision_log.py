"""What is recorded of a plan: writes with their revisions, and waits once."""

import ast
import asyncio
import re
from pathlib import Path
from types import SimpleNamespace

import pytest

from cluster.base.errors import StatusError
from cluster.controllers import reasons
from cluster.controllers.decision_log import DecisionLog
from cluster.controllers.plan import DONE, Create, Delete, Plan, Update
from cluster.controllers.reasons import awaited, counted, decided, seen, waiting
from cluster.journal.decisions.controller_words import SENTENCES
from cluster.journal.decisions.values import Decision, decision_of
from cluster.journal.decisions.words import sentence
from tests.cluster.controllers.objects import owned, pod, workload
from tests.cluster.controllers.test_plan_executor import Setup

SET = workload("ReplicaSet")


class Logged(Setup):
    def __init__(self, *objects):
        super().__init__(*objects)
        self.noted = []
        host = SimpleNamespace(note=lambda event, data: self.noted.append(decision_of(data)))
        self.log = DecisionLog(host, "a-controller")
        self.executor.on_write = self.log.wrote


def replica(name):
    facts = {"pods": 0, "wanted": 1, "kind": "ReplicaSet", "owner": "web"}
    return decided(Create(owned(pod(name), SET)), "replica-created", counted(SET), **facts)


def awaiting(name, revision=1):
    because = seen(SET, "spec")._replace(revision=revision), awaited(pod(name), "ready")
    return Plan(waits=(waiting(SET, "rollout-awaits-pod", *because, pod=name),))


def test_reasons_change_neither_the_equality_nor_the_text_of_a_plan():
    plain, reasoned = Plan((Create(owned(pod("a"), SET)),)), Plan((replica("a"),), waits=awaiting("a").waits)
    assert (plain, repr(plain)) == (reasoned, repr(reasoned))


def test_each_write_of_a_batch_is_recorded_with_its_own_revision():
    setup = Logged()
    setup.execute(*map(replica, "abc"))
    assert [(d.subject[-1], d.revision) for d in setup.noted] == [("a", 1), ("b", 2), ("c", 3)]


@pytest.mark.parametrize(("reason", "revisions"), [("Timeout", [-1, 2]), ("Forbidden", [])])
def test_a_failed_write_is_recorded_only_if_it_may_have_been_made(reason, revisions):
    setup = Logged()
    setup.server.broken = [StatusError(reason, "no")]
    setup.execute(replica("a"), replica("b"))
    assert [decision.revision for decision in setup.noted] == revisions


def test_a_write_that_the_end_of_a_leadership_interrupts_is_recorded_without_a_revision():
    async def interrupted(obj):
        raise asyncio.CancelledError

    setup = Logged()
    setup.server.create = interrupted
    with pytest.raises(asyncio.CancelledError):
        setup.execute(replica("a"))
    assert [decision.revision for decision in setup.noted] == [-1]


def test_a_write_without_a_reason_is_recorded_as_such_unless_it_is_a_status():
    setup = Logged(pod("a"))
    (stored,) = setup.server.all("Pod")
    setup.execute(Update({**stored, "status": {"phase": "Running"}}, "status"), Delete("Pod", "default", "a"))
    assert list(map(sentence, setup.noted)) == ["deleted Pod a, for which a-controller gave no reason"]


def test_a_wait_is_recorded_when_it_begins_changes_and_ends():
    setup = Logged()
    for plan in (awaiting("a"), Plan(waits=None), awaiting("a", revision=2), awaiting("b"), DONE, DONE):
        setup.log.succeeded("default/web", plan)
    assert [decision.facts.get("pod", decision.rule) for decision in setup.noted] == ["a", "b", "wait-ended"]
    assert not setup.log.waiting_keys()


def test_creates_that_are_refused_under_different_names_are_one_wait():
    setup = Logged()
    for name in "abc":
        setup.server.broken = [StatusError("Forbidden", f'pods "{name}" is forbidden: exceeded quota: few')]
        setup.log.failed("default/web", DONE, setup.execute(replica(name)))
    (wait,) = setup.noted
    assert (wait.subject, wait.waits) == ("ReplicaSet/default/web", True)
    assert sentence(wait).endswith("exceeded quota: few")


def _rules_in(node):
    """Returns the literals that have a rule's form, where a rule is passed, returned or assigned."""
    match node:
        case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name), args=args):
            places = args[1:3] if name in ("decided", "waiting", "Decision", "_delete", "_delete_pod") else []
        case ast.Assign(targets=[ast.Name(id="rule")], value=value):
            places = [value]
        case ast.Return(value=ast.Tuple(elts=[ast.Constant(value=str(text)) as value, _])) if "-" in text:
            places = [value]
        case _:
            places = []
    options = [each for at in places for each in ((at.body, at.orelse) if isinstance(at, ast.IfExp) else (at,))]
    return {each.value for each in options if isinstance(each, ast.Constant) and re.fullmatch("[a-z-]+", each.value)}


@pytest.mark.slow
def test_the_controllers_use_exactly_the_rules_that_have_a_sentence():
    trees = [ast.parse(path.read_text()) for path in Path(reasons.__file__).parent.rglob("*.py")]
    assert {rule for tree in trees for node in ast.walk(tree) for rule in _rules_in(node)} == set(SENTENCES)


def test_every_sentence_renders_as_one_short_line():
    texts = "kind owner owner_kind controller message node taint pod next set claim job outcome schedule due reason"
    texts += " dependent finalizer namespace service volume"
    numbers = "seconds wanted number before replicas partition failures count is_new attempts"
    facts = dict.fromkeys(texts.split(), "worker-1") | dict.fromkeys(numbers.split(), 2)
    facts |= {"verb": "create", "taints": ["unreachable:NoExecute"], "pods": ["web-0"]}
    for rule in SENTENCES:
        assert re.fullmatch("[a-z][^{}]{15,90}", sentence(Decision("Pod/default/web-0", rule, facts))), rule
