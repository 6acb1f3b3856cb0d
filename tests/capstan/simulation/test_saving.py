"""The rules by which actions become a scenario. `tests/proc/test_sequences.py` runs such scenarios."""

from pathlib import Path

import pytest
import yaml

from capstan.nemesis.pod_targets import targets_of
from capstan.simulation.actions import Action
from capstan.simulation.scenario import scenario_text
from capstan.simulation.writes import Write, action_of
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec

LEAVES_OUT = "# This file leaves out: "
KILL = Action(1, 1, "kill proxy-0", {"kill": "proxy-0"}, ids=["h1"])


def saved(*actions):
    """Returns the entries without their times, and what the file names as left out."""
    text = scenario_text("mine", ClusterSpec(), 0, actions, 100.0, "", Path())
    left_out = [line.removeprefix(LEAVES_OUT)[:-1] for line in text.splitlines() if line.startswith(LEAVES_OUT)]
    entries = yaml.safe_load(text)["timeline"]
    return [{name: value for name, value in entry.items() if name != "at"} for entry in entries], left_out


def kill(since, **fields):
    return Action(since, since, "kill proxy-0", {"kill": "proxy-0"}, **fields)


def written(verb, kind, result, **details):
    write = Write(verb, kind, "default", result["metadata"]["name"], "", result, **details)
    return Action(**action_of(write, 1.0, 1.0))


def config_map(**data):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c", "namespace": "default"}, "data": data}


def pod(name, node, **labels):
    metadata = {"name": name, "namespace": "default", "generateName": "x-", "labels": {"app": "web", **labels}}
    return {"metadata": metadata, "spec": {"nodeName": node}}


def test_a_healed_fault_gets_its_length():
    assert saved(kill(1, ids=["h1"], ended=6)) == ([{"kill": "proxy-0", "for": "5s"}], [])


def test_an_end_keeps_its_place_among_the_commands_of_its_instant():
    entries, _ = saved(kill(1, ids=["h1"], ended=6), kill(6, ids=["h2"]))
    assert entries == [{"kill": "proxy-0", "name": "kill-1"}, {"heal": "kill-1"}, {"kill": "proxy-0"}]


def test_a_fault_that_a_restart_has_ended_is_not_ended_twice():
    restart = Action(6, 6, "restart proxy-0", {"restart": "proxy-0"}, ends=True, overrules=["h1"])
    assert saved(kill(1, ids=["h1"], ended=6), restart) == ([{"kill": "proxy-0"}, {"restart": "proxy-0"}], [])


def test_the_end_of_one_rule_among_several_is_named():
    assert saved(kill(1, ids=["f1", "f2"], partly_ended=True))[1] == ["the end of a part of kill proxy-0"]


def test_all_that_is_left_out_is_named_however_much_it_is():
    others = [Action(2, 2, f"create secret/key-{number}", writes=True) for number in range(30)]
    assert saved(KILL, *others)[1] == [each.text for each in others]


def test_what_is_left_out_is_named_even_if_nothing_is_saved():
    with pytest.raises(UsageError, match="leave out: store compact"):
        saved(Action(1, 1, "store compact", writes=True))


def test_an_entry_that_no_file_may_have_is_left_out_alone():
    refused = Action(2, 2, "kill master-9", {"kill": "master-9"})
    assert saved(KILL, refused, kill(3)) == ([{"kill": "proxy-0"}] * 2, ["kill master-9"])


def test_a_worker_that_join_would_name_otherwise_is_left_out_with_all_that_names_it():
    def add(name):
        return Action(2, 2, f"add {name}", {"join": None}, writes=True, names=[name])

    pause = Action(3, 3, "pause kubelet-7", {"pause": "kubelet-7"}, names=["kubelet-7"])
    entries, left_out = saved(add("worker-7"), add("worker-3"), pause)
    assert (entries, left_out) == ([{"join": None, "blocking": True}], ["add worker-7", "pause kubelet-7"])


def test_a_whole_object_removes_what_the_earlier_writes_have_set():
    created = written("create", "ConfigMap", config_map(a="1"))
    patched = written("patch", "ConfigMap", config_map(a="1", b="2"), sent={"data": {"b": "2"}}, patch_type="merge")
    entries, _ = saved(created, patched, written("update", "ConfigMap", config_map(c="3")))
    assert [entry["patch"]["patch"]["data"] for entry in entries[1:]] == [{"b": "2"}, {"a": None, "b": None, "c": "3"}]


def test_a_whole_object_whose_earlier_fields_are_unknown_is_left_out():
    assert saved(KILL, written("update", "ConfigMap", config_map(c="3")))[1] == ["update configmap/c"]


def test_a_secret_is_never_saved():
    secret = {**config_map(password="aHVudGVyMg=="), "kind": "Secret"}
    for verb in ("create", "update", "patch", "delete"):
        assert written(verb, "Secret", secret, sent={"data": secret["data"]}, patch_type="merge").entry is None


def test_pods_with_drawn_names_are_named_by_their_labels_and_nodes():
    a, b, c = (pod(name, node, **{"pod-template-hash": "5d9c"}) for name, node in ("an", "bn", "cm"))
    stateful = pod("db-0", "n", **{"statefulset.kubernetes.io/pod-name": "db-0"})
    pods = [a, b, c, stateful]
    assert targets_of([a, b, c], pods) == ["pods:default/app=web"]
    assert targets_of([c, stateful], pods) == ["pods:default/app=web on m", "pod:default/db-0"]
    assert targets_of([a], pods) == ["1 of pods:default/app=web on n"]
