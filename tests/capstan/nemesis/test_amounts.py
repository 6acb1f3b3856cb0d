"""Amounts in targets ("up to 40% of workers"), and pods selected by namespace and several labels."""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from capstan.execution.runner import simulate
from capstan.nemesis.targets import select_amount
from capstan.scenario.reader import read
from capstan.scenario.targets.target import parse
from cluster.api.meta import name_of

pytestmark = pytest.mark.slow

NAMES = [f"worker-{i}" for i in range(10)]


@given(st.integers(1, 10), st.integers(1, 100), st.integers(0, 1000))
def test_up_to_a_share_is_at_least_one_and_never_more(count: int, percent: int, seed: int) -> None:
    chosen = select_amount(NAMES[:count], parse(f"up to {percent}% of workers"), Random(seed))
    assert 1 <= len(chosen) <= max(1, count * percent // 100)
    assert chosen == sorted(set(chosen), key=NAMES.index)


def test_up_to_a_share_is_sometimes_less() -> None:
    sizes = {len(select_amount(NAMES, parse("up to 40% of workers"), Random(seed))) for seed in range(100)}
    assert sizes == {1, 2, 3, 4}


@pytest.mark.parametrize(("percent", "count", "wanted"), [(40, 3, 2), (21, 10, 3), (28, 25, 7), (1, 5, 1), (100, 4, 4)])
def test_a_share_rounded_up(percent: int, count: int, wanted: int) -> None:
    names = [f"worker-{i}" for i in range(count)]
    assert len(select_amount(names, parse(f"{percent}% rounded up of workers"), Random(0))) == wanted
    up_to = parse(f"up to {percent}% rounded up of workers")
    assert {len(select_amount(names, up_to, Random(seed))) for seed in range(100)} == set(range(1, wanted + 1))


SCENARIO = """\
capstan: 1
checks: [bound-once]
cluster: {profile: fast, objects: [deployment-nginx.yaml]}
steadyState: [deployment nginx is rolled out]
timeline:
- scale: {object: deployment/nginx, replicas: 4}
- await: pods app=nginx ready = 4
- ENTRY
- wait: 500ms
"""


def deleted(entry: str) -> set[str]:
    """The pods that the entry deleted."""
    run = simulate(read(SCENARIO.replace("ENTRY", entry), "scenario.yaml"), 3)
    assert run.meta.complete, run.meta.problem
    marked = {name_of(e.object) for e in run.events if e.kind == "Pod" and "deletionTimestamp" in e.object["metadata"]}
    said = [strike.effect for strike in run.strikes]
    assert len(said) == 1
    assert all(f"pod/{name}" in said[0] for name in marked)
    return marked


@pytest.mark.parametrize(("amount", "count"), [("one", 1), ("2", 2), ("75%", 3)])
def test_delete_removes_as_many_pods_with_the_labels_as_the_amount_says(amount: str, count: int) -> None:
    assert len(deleted(f"delete: {{kind: Pod, labels: app=nginx, amount: {amount}}}")) == count


def test_pods_by_namespace_and_several_labels() -> None:
    targets = ("app=nginx", "default/app=nginx", "kube-system/app=nginx", "app=nginx+tier=web")
    entries = "".join(f"- pause: nodes-of:{labels}\n  for: 100ms\n- wait: 200ms\n" for labels in targets)
    run = simulate(read(SCENARIO.partition("- ENTRY")[0] + entries, "scenario.yaml"), 3)
    everywhere, default, system, web = run.strikes
    assert everywhere.targets
    assert default.targets == everywhere.targets
    assert system.error == "nodes-of:kube-system/app=nginx: no pod with these labels is on a node now"
    assert web.error == "nodes-of:app=nginx+tier=web: no pod with these labels is on a node now"
