"""Sequences of commands with undos between them, and the scenarios that they save (`tests/proc/sequences`)."""

import json
import shutil

import pytest

from capstan.scenario import files
from capstan.scenario.actions import ACTIONS
from tests.proc.sequences import recipes
from tests.proc.sequences.playing import Result, check_saving, clusters_in, play

pytestmark = pytest.mark.proc


@pytest.fixture(scope="module")
def with_masters(tmp_path_factory):
    with clusters_in(tmp_path_factory.mktemp("seq")) as with_masters:
        yield with_masters


def test_each_command_and_each_action_has_a_recipe_or_a_reason_to_have_none():
    assert sorted([*recipes.COMMANDS, "strike", *recipes.OTHER_COMMANDS]) == sorted(recipes.all_commands())
    assert sorted([*recipes.STRIKES, *recipes.OTHER_ACTIONS]) == sorted(ACTIONS)


def test_one_sequence_as_a_sample(with_masters):
    result = play(12, with_masters)
    assert "time back" in result.typed
    assert result.of_undo + result.of_saving == [], str(result)


@pytest.mark.soak
@pytest.mark.timeout(3600)  # it works for several minutes, and a loaded machine must not make that a hang
def test_200_sequences_in_which_every_command_and_action_changes_the_cluster(with_masters):
    results = [play(number, with_masters) for number in range(200)]
    assert [str(result) for result in results if result.of_undo or result.of_saving] == []
    changed = {name for result in results for name in result.changed}
    assert changed == {name for name, _ in recipes.all_recipes(with_kubectl=bool(shutil.which("kubectl")))}


def saved_after(cluster, *lines):
    """Returns the entries that follow those of `start.yaml`, and what is left out. The run has to end the same."""
    cluster.begin_anew()
    for line in lines:
        cluster.run(line)
    result = Result(0)
    check_saving(cluster, result)
    assert result.of_saving == []
    return files.load(cluster.folder / "saved.yaml").timeline[2:], result.left_out


def test_restarts_are_saved_and_a_removed_worker_holds(with_masters):
    cluster = with_masters(1)
    lines = "restart worker-1", "restart leader:store", "time step 1s", "node remove worker-2", "node add"
    steps, left_out = saved_after(cluster, *lines, "pause kubelet-2")
    done = [(step.action, step.args["targets"][0].text) for step in steps]
    assert done == [("restart", "worker-1"), ("restart", "store-0"), ("leave", "worker-2")]
    assert left_out == ["add worker-2", "pause kubelet-2"]
    assert "HOLDS" in cluster.run("run saved.yaml --world sim --out run-saved")


def test_a_drain_of_kubectl_is_saved_with_its_own_worker(with_masters):
    if not shutil.which("kubectl"):
        pytest.skip("kubectl is not installed")
    steps, left_out = saved_after(with_masters(1), "kubectl drain worker-1 --pod-selector app=web")
    assert [step.action for step in steps] == ["patch", "evict"]
    assert [target.text for target in steps[1].args["targets"]] == ["pods:default/app=web on worker-1"]
    assert left_out == []


def test_each_restart_of_a_rollout_has_a_new_stamp_of_the_stopped_clock(with_masters):
    cluster = with_masters(1)
    cluster.begin_anew()
    stamps = []
    for _ in range(2):
        cluster.run("rollout restart deployment/web")
        template = json.loads(cluster.run("get deployment web -o json"))["spec"]["template"]
        stamps += template["metadata"]["annotations"].values()
    assert stamps == ["2026-01-01T00:00:01Z", "2026-01-01T00:00:02Z"]


@pytest.mark.soak
@pytest.mark.parametrize("fault", ["poweroff master-0", "pause master-0", "isolate master-0", "pause store-0"])
def test_a_saved_write_finds_a_working_apiserver_as_its_command_did(with_masters, fault):
    steps, left_out = saved_after(with_masters(3), fault, "time step 1s", "create configmap late --from-literal a=b")
    assert (steps[-1].action, left_out) == ("apply", [])


def test_a_worker_that_is_removed_while_it_boots_leaves_no_node(with_masters):
    cluster = with_masters(1)
    saved_after(cluster, "poweroff worker-2", "time step 20ms", "poweron worker-2", "node remove worker-2")
    assert "worker-2" not in cluster.run("get nodes")
