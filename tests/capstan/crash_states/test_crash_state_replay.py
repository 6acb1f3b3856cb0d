"""The replay of a bundle sets up the same pod as its run did, and waits for nothing that only a fault brings about."""

import json

from capstan.checkers.registry import CHECKS
from capstan.crash_states import bundle
from capstan.scenario import reader, writer
from capstan.scenario.crash_states import bundle_of, tries_states, with_absolute_bundles
from capstan.scenario.semantics import walk_steps

POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "db"}}
POD["spec"] = {"containers": [{"name": "db", "image": "db:1"}]}
RECORD = {"crashPoint": "pod:db", "record": "1s"}
FAULT = [{"isolate": "worker-1", "name": "cut"}, {"await": "node worker-1 is NotReady"}, {"heal": "cut"}]


def replayed(folder, timeline):
    """Returns the entries of the replay, which is read without the files that the scenario names."""
    (folder / "pod.yaml").write_text(json.dumps(POD))
    workload = {"type": "set", "client": {"command": ["true"]}}
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast"},
        "worlds": ["proc"],
        "workload": workload,
        "timeline": timeline,
        "checks": ["set"],
    }
    scenario = reader.read(json.dumps(document), "a.yaml", folder, CHECKS)
    text = bundle._replay(scenario, next(filter(tries_states, walk_steps(scenario.timeline))), scenario.checks[1:])
    (folder / "pod.yaml").unlink()
    return list(walk_steps(reader.read(text, "replay.yaml", folder, CHECKS).timeline))


def test_changes_of_objects_stay_with_their_waits_and_faults_go(tmp_path):
    set_up = {"sequence": [{"apply": "pod.yaml"}, {"await": "pod db is Ready"}]}
    upgrade = {"setImage": {"object": "pod/db", "image": "db:2"}}
    steps = replayed(tmp_path, [set_up, *FAULT, {**RECORD, "after": "5s"}, upgrade])
    assert (
        " ".join(each.action for each in steps) == "sequence apply await say say say sequence await crashPoint setImage"
    )
    assert steps[1].args["object"][0]["spec"] == POD["spec"]
    assert (steps[6].after, steps[8].args["state"]) == (5.0, ".")


def test_without_a_set_up_only_the_state_is_tried(tmp_path):
    assert [each.action for each in replayed(tmp_path, [*FAULT, {"wait": "9s"}, RECORD])] == ["await", "crashPoint"]


def test_a_worker_that_reads_only_the_text_of_a_replay_finds_its_bundle(tmp_path):
    workload = {"type": "set", "client": {"command": ["true"]}}
    timeline = [{"sequence": [{"crashPoint": "pod:db", "state": "."}]}]
    text = json.dumps(
        {
            "capstan": 1,
            "cluster": {"profile": "fast"},
            "worlds": ["proc"],
            "workload": workload,
            "timeline": timeline,
            "checks": ["set"],
        }
    )
    scenario = with_absolute_bundles(reader.read(text, str(tmp_path / "replay.yaml"), tmp_path, CHECKS))
    [sequence] = reader.read(writer.dump(scenario), "scenario.yaml", None, CHECKS).timeline
    assert bundle_of(sequence.steps[0]) == tmp_path
