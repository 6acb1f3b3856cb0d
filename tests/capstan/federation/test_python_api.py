"""`capstan.Federation` in the simulator, and the options and folders that `federation up` and `join` refuse."""

import asyncio
from dataclasses import replace

import pytest

import capstan
from capstan.backups.backup import _spec_for
from capstan.cli.main import main
from capstan.connection.cluster_folder import folder, load_members, load_spec, save_spec, suggest
from capstan.connection.loops import VirtualLoop
from capstan.doctor.running import stopped_hosts
from capstan.federation.lifecycle import processes, request
from capstan.federation.lifecycle.status import describe
from capstan.lifecycle import boot
from cluster.config.spec import ClusterSpec, FederationMembers, Member
from cluster.faults.rules import Delay, Partition
from cluster.proc.launch import down
from cluster.proc.layout import Layout
from cluster.world.interface import HostStatus
from tests.proc.test_federation import WEB

pytestmark = pytest.mark.slow


@pytest.mark.fast
def test_members_join_are_cut_off_and_leave():
    with capstan.Federation.simulated(members=["east"], workers=1, profile="kubernetes") as federation:
        federation.hub.apply(WEB)
        west = federation.join("west", mode="pull", workers=1, labels={"tier": "b"})
        federation.wait("pods app=web ready = 2 in members")
        assert federation.hub.get("cluster", "west")["metadata"]["labels"] == {"tier": "b"}
        assert (west.find("kind:store"), west.find("workers")) == (("store-0",), ("worker-0",))
        with pytest.raises(capstan.UsageError, match="is a member already"):
            federation.join("west")
        with pytest.raises(capstan.UsageError, match="north has not joined"):
            federation.join("north", workers=0, labels={"no label": ""})
        assert not [host for host in federation.hub.status().hosts if host.startswith("north.")]

        with federation.partition("cluster:hub", "cluster:east"):
            federation.wait(lambda: federation.sleep(5) or federation.status()["east"].taints, within="2m")
            east = federation.status()["east"]
            assert (east.ready, east.link, east.nodes_ready, east.hosts_running) == ("False", "cut", 1, east.hosts)
            with pytest.raises(capstan.UsageError, match="--force"):
                federation.leave("east", within=1)
            assert federation.status()["east"].registration == "leaving"
            federation.leave("east", force=True)
        assert federation["east"].get("deployment", "web")
        federation.leave("east", stop=True)

        federation.leave("west")
        assert (west.get("deployment", "web"), federation.status()["west"].registration) == (None, "left")
        federation.join("west", mode="push")
        assert "west.federation-agent-0" not in federation.hub.status().hosts
        west.wait("deployment web available = 1")
        assert federation.members == ("west",)
        with pytest.raises(capstan.UsageError, match="does not stop alone"):
            west.down()
        with pytest.raises(capstan.UsageError, match="run it in the hub"):
            west.run("minority-with-leader")
        with pytest.raises(capstan.UsageError, match="a hub has no workers"):
            federation.hub.add_worker()
    with pytest.raises(capstan.UsageError, match="was closed"):
        west.status()


@pytest.mark.fast
def test_a_run_in_the_hub_finds_the_workers_that_a_member_has_now():
    scenario = """
        capstan: 1
        name: grown
        cluster: {members: {east: {workers: 1}}, profile: kubernetes}
        timeline: [{await: nodes ready = 1 in east}]
        checks: [one-leader-per-term]
    """
    with capstan.Federation.simulated(members=["east"], workers=0, profile="kubernetes") as federation:
        with pytest.raises(capstan.UsageError, match="needs 1 worker"):
            federation.hub.run(scenario)
        federation["east"].add_worker()
        assert federation.hub.run(scenario).run.meta.complete


def test_a_seed_repeats_a_simulated_federation():
    async def started(federation):
        return federation.time(), (await federation.hub.get("cluster", "east"))["metadata"]["uid"]

    runs = [capstan.AsyncFederation.simulate(started, members="east", workers=0, seed=seed) for seed in (1, 1, 2)]
    assert runs[0] == runs[1] != runs[2]


MANAGERS = {f"federation-manager-{i}": HostStatus(f"master-{i}", "running", 1) for i in range(2)}
HOSTS = {**MANAGERS, "east.apiserver-0": HostStatus("east.master-0", "paused", 1)}


@pytest.mark.fast
@pytest.mark.parametrize(
    ("rule", "link"),
    [
        (Partition(("master-0", "master-1"), ("east.master-0",), both=True), "cut"),
        (Partition(("east.master-0",), ("master-0", "master-1"), both=False), "cut one way"),
        (Partition(("master-0",), ("east.master-0",), both=True), "partly cut"),
        (Partition(("master-0", "master-1"), ("east.master-0",), kinds=("api.*",), both=True), "impaired"),
        (Delay(("master-0",)), "impaired"),
        (Partition(("master-0", "master-1"), ("east.worker-0",), both=True), "open"),
    ],
)
def test_the_status_judges_the_links_between_manager_and_apiservers(rule, link):
    assert describe("east", None, None, HOSTS, [rule]) == capstan.MemberStatus(
        "unknown", "", "", (), 0, 1, link, None, None
    )


@pytest.mark.fast
@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("up", "needs members"),
        ("up --members east,east", "named twice"),
        ("up --members hub", "the name of the hub"),
        ("up --members ../east", "not a member's name"),
        ("up --members dev", "the hub has the folder"),
        ("up --members runs", "another command has the folder"),
        ("up --members east --pull-members west", "not among the members"),
        ("up --members east --label west:a=b", "names no member"),
        ("up --members east --label east:a", "KEY=VALUE"),
        ("up --members east --masters 0", "1 to 9"),
        ("up --members a,b,c,d,e,f,g,h,i,j,k", "too many"),
        ("up --members east,mine", "federation join mine"),
        ("up --members east --cluster mine", "which is no hub"),
        ("down --wipe --cluster mine", "is no hub"),
        ("join east", "there is no federation"),
    ],
)
def test_what_is_refused_leaves_the_folders_as_they_were(words, said, tmp_path, capsys):
    mine = cluster_in(tmp_path, "mine")
    before = sorted(tmp_path.rglob("*"))
    simulated = ["--runtime", "simulated"] if words.startswith("up") else []
    assert main(["-C", str(tmp_path), "federation", *words.split(), *simulated]) in (1, 2)
    assert said in capsys.readouterr().err
    assert sorted(tmp_path.rglob("*")) == before
    assert mine.exists()


def cluster_in(directory, name, **fields):
    where = folder(name, directory)
    where.mkdir(parents=True)
    save_spec(where, ClusterSpec(**{"masters": 1, "workers": 0, "runtime": "simulated", **fields}))
    return where


@pytest.fixture
def hub(tmp_path):
    """The folder of a hub that is down, beside that of its member east."""
    where = cluster_in(tmp_path, "dev", federation=FederationMembers({"east": Member(workers=1, pull=True)}))
    Layout.of(where).link(Layout.of(cluster_in(tmp_path, "east", workers=3, subnet=78)))
    return where


@pytest.mark.fast
def test_a_second_up_has_the_saved_options_and_changes_only_what_can_change(hub):
    plan = processes.plan(hub, request.read(["east"], {"workers": 1, "failover": True, "profile": "kubernetes"}))
    assert plan.federation == FederationMembers({"east": Member(workers=1, pull=True)}, failover=True)
    east = plan.members["east"]
    assert (east.workers, east.subnet, east.profile, plan.new) == (3, 78, "kubernetes", [])
    for members, given, said in ((["north"], {}, "has no member"), (None, {"masters": 3}, "has masters=1")):
        with pytest.raises(capstan.UsageError, match=said):
            processes.plan(hub, request.read(members, given))


@pytest.mark.fast
def test_a_member_is_an_ordinary_cluster_once_its_hub_is_gone(hub):
    east = hub.with_name("east")
    assert Layout.of(hub).data("east.store-0").resolve() == east / "data" / "store-0"
    assert (Layout.of(east).control, list(load_members(hub))) == (Layout.of(hub).control, ["east"])
    assert suggest(east, "up") == suggest(hub, "federation up")
    for where, said in ((east, "does not start alone"), (hub, "is the hub")):
        with pytest.raises(capstan.UsageError, match=said):
            boot.plan(where, {})
    hub.rename(hub.with_name("moved"))
    assert boot.plan(east, {}).spec.workers == 3
    down(hub.with_name("moved"), wipe=True)
    assert east.exists()


@pytest.mark.parametrize(
    ("fields", "said"),
    [
        ({"engine": "eventual"}, "has the store eventual"),
        ({"subnet": 78}, "subnet of 'east'"),
        ({"cloud": True}, "cloud"),
    ],
)
def test_a_cluster_that_does_not_fit_is_not_taken_in(hub, fields, said):
    cluster_in(hub.parents[1], "mine", **{"subnet": 79, **fields})
    with pytest.raises(capstan.UsageError, match=said):
        asyncio.run(processes.spec_for_join(hub, "mine", Member()))


@pytest.mark.fast
def test_a_restored_hub_has_the_members_of_its_folder(hub):
    old = ClusterSpec(1, 0, federation=FederationMembers({"west": Member()}, failover=True))
    assert list(_spec_for(hub, old, 0, 0, inferred=False).federation.members) == ["east"]
    assert _spec_for(hub.with_name("new"), old, 0, 9, inferred=False).federation == FederationMembers({}, failover=True)
    for where, spec in ((hub.with_name("east"), old), (hub, replace(old, federation=None))):
        with pytest.raises(capstan.UsageError, match="each other's backups"):
            _spec_for(where, spec, 0, 0, inferred=False)


@pytest.mark.fast
def test_the_name_hub_points_to_the_real_name(hub):
    with pytest.raises(capstan.UsageError, match=f"use --cluster {hub.name}$"):
        load_spec(hub.with_name("hub"))


@pytest.mark.fast
def test_a_whole_cluster_that_is_paused_is_resumed_by_its_name(hub):
    states = {"store-0": "running", "east.store-0": "stopped", "east.kubelet-0": "stopped"}
    states |= {"west.store-0": "stopped", "west.kubelet-0": "running"}
    hosts = {name: {"state": state, "machine": name} for name, state in states.items()}
    [found] = stopped_hosts(hub, {"hosts": hosts, "off": []})
    assert found.remedy == suggest(hub, "resume cluster:east west.store-0")


def test_a_simulation_that_is_dropped_is_closed_when_the_next_one_starts():
    ended = []

    async def forever():
        try:
            await asyncio.Event().wait()
        finally:
            ended.append(asyncio.get_running_loop())

    async def begin():
        task = asyncio.create_task(forever())
        await asyncio.sleep(1)
        assert not task.done()

    dropped = VirtualLoop(0)
    dropped.run(begin())
    loop = dropped.world.loop
    del dropped
    VirtualLoop(1).close()
    assert loop.is_closed()
    assert ended == [loop]
