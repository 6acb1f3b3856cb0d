"""A mechanism that an experiment suggests is named if it had no work, and only then."""

import pytest

from cluster._experiments.controls.unused import unused_mechanisms
from tests.cluster.experiments.controls.playing import load, play
from tests.cluster.experiments.controls.test_of_controllers import BUDGET, NGINX, experiment

pytestmark = pytest.mark.slow
SCALE = "scale: {object: deployment/nginx, replicas: 3}"


def unused(text):
    scenario = load(text)
    run, verdict = play(scenario, 0)
    assert verdict.outcome == "holds", verdict.reason
    return [each.key for each in unused_mechanisms(scenario, run, verdict)]


@pytest.mark.parametrize(
    ("target", "keys"), [("follower:store", ["elections", "syncs"]), ("leader:store", ["syncs"]), ("masters", [])]
)
def test_of_the_store(target, keys):
    timeline = f"[wait: 1s, {{poweroff: '{target}', for: 2s}}]"
    more = {"cluster": {"only": "store", "masters": 3}, "workload": "register", "duration": "4s"}
    assert unused(experiment([], "store has a leader", timeline, "lost-writes", **more)) == keys


@pytest.mark.parametrize(
    ("masters", "timeline", "keys"),
    [
        (1, "poweroff: worker-1", ["replacement"]),
        (1, "kill: 'one of pods:app=nginx'", ["replacement"]),
        (1, "evict: 'one of pods:app=nginx'", ["disruption-budget"]),
        (1, "evict: 'pods:app=nginx'", []),
        (1, "kill: 'leader:scheduler'", ["lease-takeover"]),
        (3, "kill: 'leader:controller-manager'", ["work-after-takeover"]),
        (3, f"kill: 'leader:controller-manager', {SCALE}", []),
    ],
)
def test_of_the_cluster(masters, timeline, keys):
    timeline = f"[wait: 500ms, {timeline}, wait: 2s]"
    text = experiment([NGINX, BUDGET], "deployment nginx ready >= 2", timeline, "steady-state", masters, duration="1s")
    assert unused(text) == keys
