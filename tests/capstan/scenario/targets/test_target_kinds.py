"""Every action is tried on every kind of target. What is accepted can be carried out, and advice leads to
acceptance."""

import json

import pytest

from capstan import Cluster
from capstan.execution.context import RunEnvironment, cluster_spec
from capstan.scenario import reader
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import ClusterShape
from capstan.scenario.targets import semantics as target_semantics
from capstan.scenario.targets.kinds import refusals
from cluster.base.errors import UsageError

SHAPE = ClusterShape(masters=3, workers=3)
PODS = ("pod:web-0", "one of pods:app=web")
TARGETS = (
    *(*PODS, "pod:web-0, store-0", "worker-0", "node-of:web-0", "machine of pod:web-0", "kubelet-0"),
    *("master-0", "leader:store", "apiserver-0", "leader:scheduler"),
)
NEEDED = {
    **dict.fromkeys(("clockJump", "clockStrobe", "delay"), ({"by": "1s"},)),
    **dict.fromkeys(("clockDrift", "bandwidth"), ({"rate": 2},)),
    "dropNth": ({"n": 1},),
    "http": ({"status": 503},),
    "stress": ({"cpu": 1},),
    "killAfter": ({"kinds": "raft.*"},),
    "api": ({"way": "slow"},),
    "kill": ({}, {"disk": "synced"}, {"disk": "wipe"}, {"containers": "app"}),
    "restart": ({}, {"disk": "wipe"}),
    "disk": ({"way": "slow"}, {"way": "wipe"}, {"way": "error", "volume": "/data"}),
}
AIMED = [
    (action, name)
    for action, spec in ACTIONS.items()
    for name, field in spec.fields.items()
    if field.type == "targets" and name in ("targets", "to") and action != "call"  # it takes only added hosts
]


def read(action, fields):
    return reader.entry(json.dumps({action: fields}), SHAPE)


def refused(action, fields, monkeypatch):
    """Returns the refusals of an entry, which the reader must raise with their advice."""
    with monkeypatch.context() as patch:
        patch.setattr(target_semantics, "refusals", lambda step, master_nodes: ())
        found = list(refusals(read(action, fields).timeline[0]))
    if found:
        with pytest.raises(UsageError) as caught:
            read(action, fields)
        assert caught.value.problems[0].remedy == found[0].advice.sentence
    return found


@pytest.mark.slow
@pytest.mark.parametrize(("action", "name"), AIMED)
def test_advice_leads_to_an_entry_that_is_accepted(action, name, monkeypatch):
    for target in TARGETS:
        for more in NEEDED.get(action, ({},)):
            now, fields = action, {name: target, **more}
            for _ in range(2):  # a mixed target is mended first, and may then show what pods lack
                for refusal in refused(now, fields, monkeypatch)[:1]:
                    advice = refusal.advice
                    now = advice.action or now
                    fields = {k: v for k, v in {**fields, **advice.fields}.items() if k not in advice.without}
            read(now, fields)


def test_only_these_actions_take_no_pod(monkeypatch):
    without = {a for a, name in AIMED if refused(a, {name: PODS[0], **NEEDED.get(a, ({},))[0]}, monkeypatch)}
    assert without == {
        *"killAfter leave cordon taint drain shrink replaceMember moveLeader loseDisk api runtime".split()
    }


@pytest.mark.parametrize("entry", ["cordon: leader:scheduler", "shrink: node-of:web-0", "moveLeader: pod:web-0"])
def test_what_would_fail_in_the_run_is_refused_before(entry):
    with pytest.raises(UsageError, match="not"):
        reader.entry(entry, SHAPE)


def test_one_pod_cannot_be_divided():
    with pytest.raises(UsageError, match="halves divides at least 2, and there are 1"):
        read("partition", {"shape": "halves", "of": "pod:web-0"})


def test_what_is_accepted_for_a_pod_is_carried_out(monkeypatch):
    app = {"name": "app", "image": "nginx", "volumeMounts": [{"name": "v", "mountPath": "/data"}]}
    spec = {"containers": [app], "volumes": [{"name": "v", "emptyDir": {}}]}
    entries = [
        {action: fields}
        for action, name in AIMED
        for more in NEEDED.get(action, ({},))
        if "sim" in ACTIONS[action].worlds and action not in ("evict", "delete")
        if not refused(action, fields := {name: PODS[0], **more}, monkeypatch)
    ]
    entries += [{"partition": {"shape": shape, "of": "pods:app=web"}} for shape in ("majorities-ring", "bridge")]
    with Cluster.simulated(masters=1, workers=1, profile="kubernetes") as cluster:
        for name in ("web-0", "web-1", "web-2"):
            meta = {"name": name, "labels": {"app": "web"}}
            cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec})
        cluster.wait("pods app=web ready = 3")
        for entry in [*entries, {"disk": {"targets": "worker-0", "way": "wipe"}}]:
            [fault] = cluster.strike(entry | ({"for": "100ms"} if ACTIONS[next(iter(entry))].reversible else {}))
            assert not fault.error, entry
        assert fault.proof == "out of reach"


@pytest.mark.parametrize(
    ("entry", "tracks"),
    [
        ("poweroff: node-of:app=db", True),
        ("poweroff: all", True),
        ("loseUnsynced: pod:db-0", True),
        ("{kill: one of workers, disk: synced}", True),
        ("{disk: 'pod:db-0', way: full}", True),
        ("poweroff: masters", False),
        ("poweroff: machine of leader:store", False),
        ("{poweroff: worker-0, unsynced: kept}", False),
        ("{kill: members, disk: synced}", False),
        ("{disk: kubelet-0, way: slow}", False),
        ("{disk: 'pod:db-0', way: flip}", False),
        ("pause: worker-0", False),
    ],
)
def test_volumes_are_tracked_only_for_a_fault_that_needs_it(entry, tracks):
    assert cluster_spec(reader.entry(entry, SHAPE), RunEnvironment("proc")).track_volumes == tracks


def scenario_with(entry, cluster):
    text = f"capstan: 1\nworlds: [proc]\ncluster: {{{cluster}}}\ntimeline: [{entry}]\nchecks: [faults-hit]"
    return reader.read(text, "s.yaml")


@pytest.mark.parametrize(
    "entry",
    [
        "{crashPoint: 'pod:db-0', n: 1}",
        "{sequence: [{loseUnsynced: 'pod:db-0'}]}",
        "{disk: 'pod:db-0', way: lie}",
        "{disk: worker-0, way: sync-drop}",
        "{kill: worker-0, disk: synced}",
        "{poweroff: worker-0, unsynced: pages}",
        "{poweroff: worker-0, order: ext4}",
    ],
)
def test_what_only_tracked_volumes_can_do_is_refused_without_them(entry):
    with pytest.raises(UsageError, match="needs tracked volumes") as caught:
        scenario_with(entry, "trackVolumes: false")
    assert caught.value.problems[0].remedy == "leave out `cluster.trackVolumes`"
    assert cluster_spec(scenario_with(entry, ""), RunEnvironment("proc")).track_volumes


@pytest.mark.parametrize(
    "entry", ["{poweroff: worker-0}", "{disk: 'pod:db-0', way: full}", "{disk: store-0, way: lie}"]
)
def test_other_faults_are_accepted_without_tracked_volumes(entry):
    assert not cluster_spec(scenario_with(entry, "trackVolumes: false"), RunEnvironment("proc")).track_volumes


def test_a_crash_point_is_refused_on_packed_workers():
    with pytest.raises(UsageError, match=r"write no files; cluster\.pack: 0"):
        scenario_with("{crashPoint: 'pod:db-0', n: 1}", "pack: 2")
    scenario_with("{crashPoint: 'pod:db-0', n: 1}", "pack: 0")


def test_an_error_is_given_by_its_number_or_its_name():
    def error(given):
        return read("disk", {"targets": "pod:web-0", "way": "error", "errno": given}).timeline[0].args["errno"]

    assert error("ENOSPC") == error(28) == 28
    with pytest.raises(UsageError, match="'ENOPE' is not the name of an error"):
        error("ENOPE")
