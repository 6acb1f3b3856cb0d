"""Scenarios on a hub and its members: entries, targets, conditions, evidence, and the run's record."""

import asyncio
import json
from dataclasses import replace

import pytest
from jsonschema import Draft7Validator

from capstan import Federation
from capstan.campaign.pinned_timeline import pin_timeline
from capstan.campaign.reductions import reduced_scenarios
from capstan.checkers.registry import CHECKS
from capstan.execution.cluster_hosts import start_cluster_hosts
from capstan.execution.recording import run_directory
from capstan.execution.recording.observer import Observer
from capstan.execution.runner import simulate
from capstan.execution.standing import StandingContext
from capstan.history.members import of_cluster
from capstan.scenario import reader, writer
from capstan.scenario.generated.json_schema import schema
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec, FederationMembers
from cluster.sim import SimWorld
from cluster.world.interface import eventually

pytestmark = pytest.mark.slow

HEAD = """
capstan: 1
checks: [faults-hit]
duration: 1s
settle: 0s
cluster:
  profile: fast
  masters: 1
  members:
    east: {workers: 2, objects: [deployment-nginx.yaml]}
    west: {workers: 1, mode: pull, labels: {tier: b}, objects: [deployment-nginx.yaml]}
"""
POLICY = {
    "apiVersion": "policy.karmada.io/v1alpha1",
    "kind": "PropagationPolicy",
    "metadata": {"name": "all"},
    "spec": {
        "resourceSelectors": [{"apiVersion": "apps/v1", "kind": "Deployment"}],
        "placement": {"replicaScheduling": {"replicaSchedulingType": "Divided"}},
    },
}
WEB = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "replicas": 4,
        "selector": {"matchLabels": {"app": "web"}},
        "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}},
    },
}


def read(text):
    return reader.read(HEAD + text, "test.yaml")


def outcomes(run):
    """Returns the outcome of each `await` by its condition."""
    waits = (moment for moment in run.moments if moment.role == "await")
    return [(moment.condition.text, moment.outcome) for moment in waits]


FAULTS = {
    'partition: "cluster:hub | cluster:east"': "partition hub | east",
    'partition: "cluster:west | rest"': "partition west | hub,east",
    'partition: "cluster:members | cluster:hub", oneWay: true': "partition east,west | hub (one way)",
    "isolate: east.master-0": "isolate east.master-0",
    "isolate: worker-1, cluster: east": "isolate worker-1 in east",
    "delay: {from: cluster:west, to: cluster:hub, by: 5ms}": "delay 5ms west -> hub",
    "loss: {probability: 50%}, cluster: west": "loss 50% anyone -> anyone in west",
    "bandwidth: {from: cluster:east, rate: 1MB}": "bandwidth 1MB/s east -> anyone",
    "pause: kind:kubelet on cluster:east except east.worker-0": "pause east.kubelet-1",
    "pause: kind:store on cluster:members": "pause east.store-0, west.store-0",
    "clockJump: {targets: workers except cluster:east, by: 1s}": "clock of west.worker-0 off by +1 s",
    "clockStrobe: {targets: worker-0, by: 1s}, cluster: west": "clocks of worker-0 strobe by +1 s in west",
    "disk: {targets: east.store-0, way: slow, by: 1ms}": "disk of east.store-0: slow",
    "api: {targets: cluster:west, way: slow, by: 1ms}": "west.apiserver-0: slow",
    "api: {way: slow, by: 1ms}": "apiserver-0: slow",
    "api: {way: slow, by: 1ms}, cluster: east": "apiserver-0: slow in east",
    "kill: leader:federation-manager": "kill federation-manager-0",
    "kill: leader:store, cluster: east": "kill store-0 in east",
    "poweroff: all, cluster: west": "power off master-0, worker-0 in west",
    "poweroff: cluster:east": "power off east",
}


@pytest.fixture(scope="module")
def struck():
    entries = "".join(f"- {{{entry}, for: 600ms, blocking: true}}\n" for entry in FAULTS)
    scenario = reader.read(HEAD.replace("duration: 1s\n", "") + "timeline:\n" + entries, "test.yaml")
    return scenario, simulate(scenario, 1)


def test_faults_on_clusters_have_short_names_and_are_confirmed(struck):
    _, run = struck
    assert run.meta.complete
    assert [(fault.name, fault.proof) for fault in run.strikes] == [(name, "confirmed") for name in FAULTS.values()]


@pytest.mark.fast
def test_a_fault_is_recorded_under_the_names_of_the_world_and_stays_in_its_cluster(struck):
    by_name = {fault.name: fault for fault in struck[1].strikes}
    assert by_name["kill store-0 in east"].targets == ("east.store-0",)
    assert by_name["apiserver-0: slow in east"].targets == ("east.apiserver-0",)
    assert by_name["partition hub | east"].groups == (
        ("master-0",),
        ("east.master-0", "east.worker-0", "east.worker-1"),
    )
    ends = {end for link in by_name["loss 50% anyone -> anyone in west"].links for end in (link.src, link.dst)}
    assert {end.partition(".")[0] for end in ends} == {"west"}
    rules = {rule for fault in by_name.values() for rule in fault.rules}
    cut_off = {end for r in struck[1].records if r[4] == "drop" and r[8] in rules for end in (r[2], r[6])}
    assert "east.apiserver-0" in cut_off
    assert not [host for host in cut_off if "observer" in host]


@pytest.mark.fast
def test_a_pinned_timeline_names_the_same_targets_and_shrinks(struck):
    scenario, run = struck
    between_two = ("delay", "api")  # the record does not say which end a target was
    kept = tuple(step for step in scenario.timeline if step.action not in between_two)
    strikes = tuple(fault for fault in run.strikes if fault.action not in between_two)
    pinned = pin_timeline(replace(scenario, timeline=kept), replace(run, strikes=strikes))
    entries = writer.scenario_to_dict(reader.read(writer.dump(pinned), "pinned.yaml"))["timeline"]
    assert [(each["kill"], each.get("cluster")) for each in entries if "kill" in each] == [
        ("federation-manager-0", None),
        ("store-0", "east"),
    ]
    shapes = [each.shape for each in reduced_scenarios(scenario)]
    assert {tuple(shape.members) for shape in shapes} == {("east",), ("west",), ("east", "west")}
    assert {shape.only for shape in shapes} == {"cluster"}


TIMELINE = f"""
steadyState: [deployment nginx is rolled out in members]
workload: [{{type: register, cluster: east, clients: 1, at: worker-0}}, {{type: objects, cluster: west, clients: 2}}]
timeline:
- apply: {json.dumps(POLICY)}
- apply: {json.dumps(WEB)}
- await: placement deployment/web on east = 2
- await: placement deployment/web clusters = 2
- await: placement deployment/web is on west
- await: object propagationpolicy/all exists
- {{await: placement deployment/wbe is gone, within: 0s}}
- {{partition: "cluster:hub | cluster:east", name: cut}}
- await: cluster east is NotReady
- cluster: east
  sequence:
  - scale: {{object: deployment/nginx, replicas: 1}}
  - {{await: pods app=nginx ready = 1, when: cluster east is NotReady}}
  - {{await: pods app=nginx ready = 2, cluster: west}}
  - {{kill: "pods:app=nginx", for: 100ms, when: pods app=nginx = 1}}
- await: east.worker-1 is Ready
- {{await: deployment nginx ready = 9 in members, within: 0s}}
- {{heal: cut}}
- await: cluster east is Ready
- await: pods app=nginx ready = 3 in members
- {{poweroff: west.master-0, name: master}}
- {{await: pods app=nginx ready >= 1 in members, within: 0s}}
- {{poweroff: west.worker-0, name: worker}}
- await: pods app=nginx ready = 1 in members
- await: pods app=nginx running = 0 in west
- {{await: pods app=nginx = 0 in west, within: 0s}}
- {{await: all nodes are Ready in members, within: 0s}}
- {{await: store has a leader in members, within: 0s}}
"""


@pytest.fixture(scope="module")
def observed():
    return simulate(read(TIMELINE), 1)


def test_conditions_see_the_hub_and_members_that_are_cut_off_but_not_those_that_are_off(observed):
    assert observed.meta.complete
    assert outcomes(observed) == [
        ("placement deployment/web on east = 2", "ok"),
        ("placement deployment/web clusters = 2", "ok"),
        ("placement deployment/web is on west", "ok"),
        ("object propagationpolicy/all exists", "ok"),
        ("placement deployment/wbe is gone", "unknown"),
        ("cluster east is NotReady", "ok"),
        ("pods app=nginx ready = 1", "ok"),
        ("pods app=nginx ready = 2", "ok"),
        ("east.worker-1 is Ready", "ok"),
        ("deployment nginx ready = 9 in members", "violated"),
        ("cluster east is Ready", "ok"),
        ("pods app=nginx ready = 3 in members", "ok"),
        ("pods app=nginx ready >= 1 in members", "unknown"),
        ("pods app=nginx ready = 1 in members", "ok"),
        ("pods app=nginx running = 0 in west", "ok"),
        ("pods app=nginx = 0 in west", "unknown"),
        ("all nodes are Ready in members", "unknown"),
        ("store has a leader in members", "violated"),
    ]
    assert sum(moment.text.endswith("no apiserver of west runs") for moment in observed.moments) == 3
    assert [moment.outcome for moment in observed.moments if "again" in moment.text] == ["ok"]
    assert {fault.proof for fault in observed.strikes} == {"confirmed"}


def test_one_cluster_of_a_run_looks_as_if_it_stood_alone(observed):
    hub, east, west = (of_cluster(observed, name) for name in ("hub", "east", "west"))
    assert {each.workload for each in east.operations} == {"register"}
    assert [event for event in west.events if event.observer != "observer"]
    assert not [event for event in east.events if event.observer != "observer"]
    assert {each.workload for each in west.operations} == {"objects"}
    assert east.finals["keys"]
    assert (hub.finals["keys"], hub.operations) == ({}, ())
    assert east.meta.machines["register-client-0"] == east.meta.machines["kubelet-0"] == "worker-0"
    assert not [record for record in east.records if "." in record[2]]
    assert east.strikes[0].groups[0] == ("hub.master-0",)
    assert east.strikes[1].targets[0].startswith("pod/default/nginx-")
    assert {event.object["metadata"]["name"] for event in west.events if event.kind == "Node"} == {"worker-0"}
    assert not [event for event in hub.events if event.kind in ("Node", "Pod")]
    assert observed.meta.federation["members"]["west"]["labels"] == {"tier": "b"}


def test_a_run_folder_holds_the_members(observed, tmp_path):
    run_directory.write(observed, None, tmp_path)
    loaded, _ = run_directory.load(tmp_path)
    assert loaded.meta == observed.meta
    assert loaded.members == observed.members
    assert run_directory.missing_parts(tmp_path, loaded) == []
    (tmp_path / "members/west/events.msgpack").write_bytes(b"")
    [missing] = run_directory.missing_parts(tmp_path, run_directory.load(tmp_path)[0])
    assert missing.startswith("members/west/events.msgpack holds 0 of")


def test_an_observer_waits_for_kinds_that_the_manager_has_not_defined_yet():
    spec = ClusterSpec(masters=1, workers=0, runtime="simulated", federation=FederationMembers())

    async def main(world):
        await start_cluster_hosts(world, spec)
        await world.crash("federation-manager-0")
        observer = Observer(StandingContext(world, spec, 0))
        await observer.start()
        await eventually(lambda: "Node" not in observer.unlisted(), within=10)
        await asyncio.sleep(0.5)
        assert not observer.is_current()
        await world.restart("federation-manager-0")
        await eventually(observer.is_current, within=10)

    with SimWorld(0) as world:
        world.run(main(world))


def test_a_simulated_federation_takes_the_same_entries_and_conditions():
    with Federation.simulated(members=["east", "west"], workers=1) as federation:
        hub = federation.hub
        cut = hub.partition("cluster:hub", "cluster:east")
        hub.wait("cluster east is NotReady")
        [killed] = hub.strike({"kill": "proxy-0", "cluster": "west"}, "100ms")
        assert (killed.targets, killed.proof) == (("west.proxy-0",), "confirmed")
        hub.kill("kind:kubelet on cluster:west")
        hub.wait("west.kubelet-0 is down")
        assert federation["west"].find("all") == ("master-0", "worker-0")
        assert federation["west"].find("cluster:hub") == ("hub.master-0",)
        with pytest.raises(UsageError, match="write cluster:east"):
            hub.find("east")
        with pytest.raises(UsageError, match="one of hub, east, west"):
            hub.find("cluster:eats")
        with pytest.raises(UsageError, match="write pod:default/v with `--cluster west`"):
            hub.find("pod:west.default/v")
        hub.wait("nodes ready = 1 in members")
        cut.heal()
        hub.wait("cluster east is Ready")
        assert "taints" not in hub.get("cluster", "east")["spec"]
        with pytest.raises(UsageError, match="give it to east itself"):
            hub.strike({"join": None, "cluster": "east"})


def test_a_seed_gives_one_digest():
    scenario = read("timeline: [{kill: one of kind:kubelet}]")
    assert simulate(scenario, 3).meta.digest == simulate(scenario, 3).meta.digest


def test_a_written_scenario_fits_the_schema_and_reads_back_the_same():
    nested = "- {cluster: east, parallel: [{kill: store-0}, {kill: store-0, cluster: hub}]}\n"
    scenario = read(TIMELINE + nested)
    again = reader.read(writer.dump(scenario), "again.yaml")
    Draft7Validator(schema(CHECKS)).validate(writer.scenario_to_dict(scenario))
    assert again.shape == scenario.shape
    assert writer.dump(again) == writer.dump(scenario)
    assert [step.cluster for step in again.timeline[-1].steps] == ["east", ""]


@pytest.mark.parametrize(
    ("text", "problem", "remedy"),
    [
        ("  workers: 2", "cluster.workers: a hub has no workers", "give them to a member"),
        ("  only: store", "a federation needs whole clusters", "only: cluster"),
        ("  engine: eventual", "cannot run on the engine eventual", "raft"),
        ("  replace: {scheduler: upstream}", "own components only", "replace nothing"),
        ("  pack: 5", "cannot be packed", "leave it out"),
        ("  addons: [ingress]", "the add-on ingress", "only dns"),
        ("    hub: {}", "'hub' is the name of the hub", "another name"),
        ("    members: {}", "stands for all members", "another name"),
        ("    North: {}", "is not a member's name", "lower-case"),
        ("    north: {mode: pul}", "north.mode: 'pul' is not possible", "pull"),
        ("    north: {masters: 0}", "under the limit", "at least 1"),
        ("    north: {labels: {tier: 1}}", "is no text", "quotes"),
        ("    north: 3", "where the fields of a member are meant", "such as"),
        (f"    north: {{objects: [{json.dumps(POLICY)}]}}", "belongs in the hub, and not in north", "apply it to"),
        ("timeline: [{apply: {apiVersion: policy.karmada.io/v1, kind: PropagationPolicy}}]", "has no Prop", "v1alpha1"),
        ("timeline: [{apply: {apiVersion: policy.karmada.io/v1alpha1, kind: Policy}}]", "no kind 'Policy'", "one of"),
        ("timeline: [{kill: store-0, cluster: eats}]", "there is no cluster 'eats'", "did you mean 'east'?"),
        ("timeline: [{kill: store-0, cluster: members}]", "there is no cluster 'members'", "one of hub, east, west"),
        ("timeline: [{poweroff: 'cluster:north'}]", "there is no cluster 'north'", "one of hub, east, west"),
        ("timeline: [{poweroff: east}]", "east is a cluster", "write cluster:east"),
        ("timeline: [{poweroff: worker-0}]", "the hub has no worker-0", "east.worker-0"),
        ("timeline: [{poweroff: west.worker-1}]", "west: this cluster has no worker-1", "worker-0"),
        ("timeline: [{poweroff: 4 of workers}]", "there are only 3", "up to 3"),
        ("timeline: [{kill: 'pods:app=web'}]", "in a hub, which has no nodes", "cluster: east"),
        ("timeline: [{kill: 'leader:federation-agent', cluster: east}]", "has no federation-agent", "mode: pull"),
        ("timeline: [{drain: east.worker-0}]", "a hub has no workers", "cluster: east"),
        ("timeline: [{drain: west.worker-0, cluster: east}]", "acts within one cluster", "plain names"),
        ("timeline: [{await: pods app=web = 1}]", "a hub has no nodes and no pods", "in members"),
        ("timeline: [{await: pods app=web = 1 in north}]", "there is no cluster 'north'", "one of"),
        ("timeline: [{await: worker-1 is Ready in members}]", "has no worker-1", "worker-0"),
        ("timeline: [{await: east.worker-0 is Ready in west}]", "names both east and west", "one cluster"),
        ("timeline: [{await: cluster east is Ready in west}]", "belongs to no member", "leave out"),
        ("timeline: [{await: 'cluster:east is NotReady'}]", "is several machines", "cluster east is NotReady"),
        ("timeline: [{await: cluster hub is Ready}]", "the hub is no member", "east, west"),
        ("timeline: [{await: placement deployment/web on north = 1}]", "there is no cluster 'north'", "one of"),
        (
            "workload: [register, {type: register, cluster: east, options: {keysOf: register}}]",
            "another cluster",
            "hub",
        ),
        ("workload: http", "a hub runs none", "cluster: east"),
        ("workload: {type: register, cluster: north}", "there is no cluster 'north'", "one of"),
    ],
)
def test_a_mistake_in_a_federation_is_refused_with_a_remedy(text, problem, remedy):
    with pytest.raises(UsageError) as refused:
        read(text)
    assert problem in refused.value.args[0]
    assert remedy in refused.value.remedy
    assert refused.value.place.startswith("test.yaml:")


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("cluster: {profile: fast, failover: true}", "failover is for a federation"),
        ("cluster: {profile: fast, members: 2}", "members have names"),
        ("cluster: {profile: fast, members: []}", "a federation without members"),
        ("cluster: {profile: fast, members: [a, a]}", "a member stands twice"),
        ("cluster: {profile: fast, members: [a, b, c, d, e, f, g, h, i, j, k]}", "11 members are too many"),
        (f"cluster: {{profile: fast, objects: [{json.dumps(POLICY)}]}}", "a PropagationPolicy needs a federation"),
        ("timeline: [{poweroff: 'cluster:east'}]", "this is no federation"),
        ("timeline: [{kill: store-0, cluster: east}]", "this is no federation"),
        ("timeline: [{kill: 'kind:federation-manager'}]", "has no federation-manager"),
        ("timeline: [{await: cluster east is Ready}]", "needs the hub of a federation"),
        ("timeline: [{await: store is whole in members}]", "this is no federation"),
    ],
)
def test_what_needs_members_is_refused_without_them(text, problem):
    with pytest.raises(UsageError, match=problem):
        reader.read(f"capstan: 1\nchecks: [faults-hit]\n{text}", "test.yaml")


def test_a_check_of_a_store_needs_a_workload_in_its_cluster():
    text = HEAD.replace("faults-hit", "{}") + "workload: {type: register, cluster: east}"
    reader.read(text.replace("[{}]", "[{linearizable: {cluster: east}}]"), "test.yaml")
    with pytest.raises(UsageError, match="looks at the store of hub"):
        reader.read(text.replace("[{}]", "[linearizable]"), "test.yaml")
    with pytest.raises(UsageError, match="there is no cluster 'north'"):
        reader.read(text.replace("[{}]", "[{converged: {cluster: north}}]"), "test.yaml")
