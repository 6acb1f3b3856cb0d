"""An answer names no state that has passed, and no cause that a later one has replaced."""

import pytest

from capstan.scenario.actions import ACTIONS
from capstan.why.answer import Claim
from capstan.why.indexes import index
from tests.capstan.why.drawn import judge
from tests.capstan.why.drawn.episodes import EPISODES, RETURNS
from tests.capstan.why.test_later_moments import patch, roots, small, web

pytestmark = pytest.mark.slow


def findings(judged):
    return "\n".join([*(f"{time:.1f} {text}" for time, text in judged.log), *(text for _, text in judged.findings)])


def test_each_fault_that_holds_hosts_or_nodes_has_an_episode_in_which_one_returns():
    holding = {name for name, spec in ACTIONS.items() if spec.holds in ("down", "paused", "off", "cordoned", "tainted")}
    assert holding - {"crashPoint"} == RETURNS.keys()  # that one needs real processes


@pytest.mark.costly
@pytest.mark.soak(
    episode=[episode for episode in EPISODES if episode not in ("poweroff", "kill", "pause", "cordon", "taint")]
)
@pytest.mark.parametrize("episode", EPISODES)
def test_what_the_answers_say_of_the_present_is_so(episode, seed):
    judged = judge.judge(seed, episode, replays=False)
    assert judged.counts["claims"] > 100
    assert not judged.counts["outdated"], findings(judged)


@pytest.mark.soak
@pytest.mark.parametrize("number", range(1, 11))
@pytest.mark.parametrize("episode", RETURNS)
def test_that_holds_in_further_episodes_of_a_return(episode, number):
    judged = judge.judge(number, episode, replays=False)
    assert not judged.counts["outdated"], findings(judged)


def test_an_explainer_that_misses_a_return_is_refuted(monkeypatch):
    monkeypatch.setattr(index, "with_returns", lambda faults, *_: faults)
    assert judge.judge(0, "poweroff", replays=False).counts["outdated"]


def off(answer):
    return {claim.subject for claim in answer.claims if claim.condition == "off"}


@pytest.mark.fast
def test_of_two_nodes_without_power_only_the_one_that_stays_off_is_named():
    with small() as cluster:
        cluster.apply(web(3))
        cluster.sleep(3)
        fault = cluster.poweroff("worker-0,worker-1")
        cluster.sleep(1)
        cluster.strike({"poweron": "worker-1"})
        cluster.sleep(6)
        answer = cluster.why("deployment/web")
        assert [(each.count, each.roots[0].fault) for each in answer.differences] == [(1, *fault.ids)]
        assert off(answer) == {"worker-0"}
        assert cluster.why("node/worker-1").in_force == ()
        (name,) = (pod["metadata"]["name"] for pod in cluster.list("pods") if pod["spec"]["nodeName"] == "worker-1")
        assert Claim(f"Pod/default/{name}", "running", cluster.time()) in cluster.why(f"pod/{name}").claims


def test_a_pod_that_is_not_ready_again_yet_is_explained_by_its_own_node_which_has_returned():
    slow = {"readinessProbe": {"tcpSocket": {"port": 80}, "initialDelaySeconds": 8}}
    with small(workers=2) as cluster:
        cluster.apply(web(1, slow, nodeName="worker-1"))
        cluster.wait("deployment web ready = 1")
        fault = cluster.poweroff("worker-0,worker-1")
        cluster.sleep(4)
        cluster.strike({"poweron": "worker-1"})
        returned = cluster.time()
        cluster.sleep(3)
        answer = cluster.why("deployment/web")
    assert roots(answer) == set(fault.ids)
    assert off(answer) == set()
    assert [step.time for step in answer.steps if step.rule == "return"] == [pytest.approx(returned)]


@pytest.mark.parametrize("action", ["cordon", "taint", "poweroff"])
def test_a_fault_that_has_found_its_work_done_is_the_root_once_the_first_is_healed(action):
    with small() as cluster:
        first = cluster.fault(action, "worker-0,worker-1")
        cluster.sleep(4)
        second = cluster.fault(action, "worker-1")
        cluster.sleep(1)
        first.heal()
        cluster.sleep(2)
        assert roots(cluster.why("node/worker-1")) == set(second.ids)


def test_your_own_cordon_is_not_blamed_on_a_fault_whose_cordon_you_had_lifted():
    with small(workers=2) as cluster:
        cluster.fault("cordon", "worker-0,worker-1")
        for value in (None, True):
            cluster.sleep(1)
            patch(cluster, "node/worker-1", {"spec": {"unschedulable": value}})
        cluster.sleep(1)
        assert [(root.kind, root.subject) for root in cluster.why("node/worker-1").roots] == [
            ("request", "Node/worker-1")
        ]


def _delete_set(cluster):
    name = cluster.list("replicasets")[0]["metadata"]["name"]
    cluster.delete("ReplicaSet", name)
    return f"ReplicaSet/default/{name}"


def _disown(cluster, kind):
    obj = cluster.list(kind)[0]
    name, (owner,) = obj["metadata"]["name"], obj["metadata"]["ownerReferences"]
    metadata = {"name": name, "ownerReferences": [{**owner, "uid": "11111111-1111-1111-1111-111111111111"}]}
    cluster.apply({"apiVersion": obj["apiVersion"], "kind": kind, "metadata": metadata}, merge=True)
    return f"{kind}/default/{name}"


@pytest.mark.fast
@pytest.mark.parametrize("loss", ["deletion", "Pod", "ReplicaSet"])
def test_the_newest_pod_is_owed_to_a_loss_and_not_to_the_scaling_before_it(loss):
    with small(workers=1) as cluster:
        cluster.apply(web(1))
        cluster.sleep(1)
        cluster.strike({"scale": {"object": "deployment/web", "replicas": 2}})
        cluster.sleep(1)
        lost = _delete_set(cluster) if loss == "deletion" else _disown(cluster, loss)
        cluster.sleep(3)
        steps = cluster.why("deployment/web").steps
    assert [step.subject for step in steps if step.rule == "request"] == [lost]
