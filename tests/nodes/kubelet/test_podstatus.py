"""A pod's status, beyond what the tests of the state machine check."""

from dataclasses import replace
from random import Random

import pytest

from cluster.api.core.pod_status_rules import status_update
from cluster.api.validation.field_errors import Errors
from nodes.kubelet.observed_state import recover_facts
from nodes.kubelet.podstatus import qos_class
from tests.nodes.kubelet.fakes import Play, pod


def test_rendering_twice_gives_the_same_status() -> None:
    play = Play(pod("a", "b"))
    play.step()
    play.runs("a")
    play.runs("b")
    before = play.status
    play.wait(1000)
    assert play.status == before


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        ([{}], "BestEffort"),
        ([{"limits": {"cpu": "1", "memory": "1Gi"}}], "Guaranteed"),
        ([{"limits": {"cpu": "1", "memory": "1Gi"}}, {}], "Burstable"),
        ([{"requests": {"cpu": "1"}}], "Burstable"),
    ],
)
def test_qos_class(resources: list[dict[str, object]], expected: str) -> None:
    assert qos_class({"containers": [{"name": "c", "resources": r} for r in resources]}) == expected


class CheckedPlay(Play):
    """Holds each status against the apiserver's rules for the change from the one before."""

    def step(self):
        before, errors = self.status, Errors()
        outcome = super().step()
        status_update(self.status, before, self.pod["spec"], errors)
        assert errors.found == []
        return outcome


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["Always", "OnFailure", "Never"])
def test_the_apiserver_accepts_every_change_of_a_status(policy: str) -> None:
    for seed in range(40):
        rng = Random(seed)
        init = [{"name": "first", "image": "a"}, {"name": "side", "image": "a", "restartPolicy": "Always"}]
        play = CheckedPlay(pod("a", "b", initContainers=init, restartPolicy=policy))
        play.step()
        for _ in range(40):
            name, chance = rng.choice(("first", "side", "a", "b")), rng.random()
            phase = play.facts.of(name).phase
            if phase == "starting":
                play.runs(name)
            elif phase == "running" and chance < 0.3 and name != "first":
                play.sick(name)
                play.ends(name, rng.choice((0, 143)))
            elif phase == "running" and chance < 0.4 and name != "first" and policy != "Never":
                play.facts = replace(play.facts, resized={**play.facts.resized, name: play.facts.of(name).attempt})
                play.ends(name, 0)
            elif phase == "running" and (chance < 0.6 or name == "first"):
                play.ends(name, rng.choice((0, 0, 1)))
            elif chance > 0.9:  # the node reboots
                play.facts = replace(
                    recover_facts(play.pod, (), play.instant), ip=play.facts.ip, mounted=play.facts.mounted
                )
            play.wait(rng.choice((0, 20)))
