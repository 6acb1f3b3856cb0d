"""Two things need no control to be seen: a side of a partition without clients, and an `await` that was never false."""

import pytest

from tests.capstan.controls.playing import load, play

pytestmark = pytest.mark.slow

STORE = """
capstan: 1
cluster: {profile: fast, only: store, masters: 3}
workload: {type: register, rate: 5, %s}
steadyState: [store is writable]
settle: 0s
timeline: [wait: 1s, {partition: "master-0 | master-1, master-2", for: 3s, blocking: true}]
checks: [%s]
"""
NGINX = """
capstan: 1
cluster: {profile: fast, masters: 1, workers: 2, objects: [deployment-nginx.yaml]}
steadyState: [deployment nginx ready = 2]
settle: 0s
"""


def details(verdict, key):
    assert verdict.outcome == "holds", verdict.reason
    return [each.text for each in verdict.details if each.key == key]


@pytest.mark.parametrize(
    ("at", "place", "sides"),
    [
        ("reads: serializable", "on both sides", "clients at master-0 | master-1 and master-2"),
        ("at: master-1", "on the side of master-1 and master-2", "no clients on the side of master-0"),
        ("at: masters", "on both sides", "clients at master-0 | master-1 and master-2"),
    ],
)
def test_a_check_of_the_store_names_the_sides_of_its_clients(at, place, sides):
    checks = "linearizable: {serializable: false}, availability: {during: partition, atLeast: 10%}"
    _, verdict = play(load(STORE % (at, checks)), 0)
    sentence = f"the partition had {sides}"
    assert all(sentence in result.finding.because for result in verdict.results)
    assert details(verdict, "side-without-clients") == ([sentence] if at == "at: master-1" else [])
    assert f" operations {place} were answered" in verdict.results[1].finding.summary


def test_each_line_of_availability_has_its_side_and_its_bound():
    checks = """availability: {site: majority, during: partition, atLeast: 10%},
        availability: {site: minority, during: partition, atMost: 0%}"""
    _, verdict = play(load(STORE % ("at: masters", checks)), 0)
    majority, minority = (result.finding.summary for result in verdict.results)
    assert " in the majority " in majority
    assert majority.endswith("at least 10.0% must be answered")
    assert minority.startswith("0.0% of ")
    assert " in the minority " in minority
    assert minority.endswith("at most 0.0% may be answered")


@pytest.mark.parametrize(("at", "expected"), [("worker-0", ["no clients on the side of worker-1"]), ("workers", [])])
def test_a_check_of_an_application_names_the_side_without_clients(at, expected):
    text = f"""
workload: {{type: http, clients: 2, at: {at}, options: {{service: nginx}}}}
timeline: [wait: 1s, {{partition: "worker-0 | worker-1", for: 2s, blocking: true}}]
checks: [availability: {{atLeast: 1%}}]
"""
    _, verdict = play(load(NGINX + text), 0)
    assert details(verdict, "side-without-clients") == [f"the partition had {sides}" for sides in expected]


def test_an_await_is_a_reaction_only_if_it_was_false_since_the_fault():
    text = """
timeline:
- await: deployment nginx ready = 2     # before any fault
- delete: one of pods:app=nginx
- wait: 8s
- await: deployment nginx ready = 2     # it was false during the wait
- poweroff: one of nodes-of:app=nginx
- await: deployment nginx ready = 2
- await: nodes ready = 1
checks: [faults-hit]
"""
    run, verdict = play(load(NGINX + text), 0)
    assert [event.never_false for event in run.moments if event.role == "await"] == [False, False, True, False]
    assert (verdict.outcome, verdict.missing) == ("unknown", "await-never-false")


@pytest.mark.parametrize(("target", "never_false"), [("leader:store", False), ("follower:store", True)])
def test_the_store_reacts_only_to_the_loss_of_its_leader(target, never_false):
    text = f"""
capstan: 1
cluster: {{profile: fast, only: store, masters: 3}}
steadyState: [store is writable]
timeline: [kill: "one of {target}", await: store is writable]
checks: [faults-hit]
"""
    _, verdict = play(load(text), 0)
    assert bool(details(verdict, "never-false")) is never_false
