"""The fault commands on a cluster that only records what is done to it: targets, messages, and what stays in force."""

import re
from collections.abc import Mapping, Sequence
from types import SimpleNamespace
from typing import Any

import pytest

from capstan.cli.cluster.faults import _add_counts, _tables
from capstan.cli.main import main
from capstan.connection.cluster_folder import save_spec
from capstan.connection.running_cluster import RunningCluster
from capstan.nemesis.injector import read
from capstan.scenario.model import ClusterShape
from capstan.scenario.notes import notes
from cluster.config.spec import ClusterSpec, Etcd
from cluster.faults.container_rules import ContainerClock, KillContainer, VolumeFault
from cluster.faults.power import FileLoss, PowerCut, VolumeLoss
from cluster.faults.rules import Delay, Loss, Partition, Rule, to_data
from cluster.proc.layout import Layout
from cluster.world.interface import HostStatus
from store.client.client import MemberStatus

STATES = {"running": "running", "stopped": "paused", "dead": "down"}


class RecordingWorld:
    """Two workers and three masters; `done`: what was done to hosts and machines; `rules`: with their duration."""

    def __init__(self) -> None:
        self.hosts = {f"{kind}-{i}": f"master-{i}" for i in range(3) for kind in ("store", "scheduler")}
        self.hosts |= {f"{kind}-{i}": f"worker-{i}" for i in range(2) for kind in ("kubelet", "proxy")}
        self.states = dict.fromkeys(self.hosts, "running")
        self.spec = ClusterSpec(masters=3, workers=2)
        self.done: list[tuple[str, str]] = []
        self.rules: list[tuple[Rule, float]] = []
        self.losses: list[VolumeLoss] = []

    def has_lost_supervisor(self) -> bool:
        return False

    def time(self) -> float:
        return 100.0

    def note_fault(self, event, data):
        pass

    async def call(self, op: str, **fields: Any) -> Any:
        if op in ("ping", "end"):
            return {}
        if op == "keep":
            return "h1"
        assert op == "hosts"
        return {name: {"machine": machine, "state": self.states[name]} for name, machine in self.hosts.items()}

    async def host_statuses(self) -> Mapping[str, HostStatus]:
        return {n: HostStatus(m, STATES[self.states[n]], 1) for n, m in self.hosts.items()}  # type: ignore[arg-type]

    async def rules_in_force(self) -> Sequence[Rule]:
        return []

    async def faults(self, rules: Sequence[Rule], *, duration: float = 0.0) -> list[str]:
        self.rules += [(rule, duration) for rule in rules]
        return [f"f{len(self.rules) - len(rules) + i + 1}" for i in range(len(rules))]

    async def poweroff(self, machine: str, cut: PowerCut | None = None) -> Sequence[VolumeLoss]:
        self.done.append(("poweroff", machine))
        self.cut = cut
        return self.losses

    note_action = note_spec = None  # only a simulated cluster logs its inputs

    def __getattr__(self, verb: str) -> Any:
        async def act(name: str, **options: Any) -> None:
            self.done.append((verb, name))

        return act


class _Store:
    async def status(self, member: str, *, timeout: float) -> MemberStatus:
        kind, _, number = member.partition("-")
        role, members = "leader" if number == "2" else "follower", tuple(f"{kind}-{i}" for i in range(3))
        return MemberStatus(member, role, 1, f"{kind}-2", 1, 1, 1, 0, members)


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch, tmp_path: Any) -> RecordingWorld:
    world = RecordingWorld()

    class Recorded(RunningCluster):
        @classmethod
        def named(cls, name: str, *, observer: bool) -> Recorded:
            save_spec(tmp_path, world.spec)
            return cls(tmp_path, observer=observer)

        async def __aenter__(self) -> Recorded:
            self._world = world
            return self

        async def store(self) -> _Store:
            return _Store()

        async def client(self) -> Any:
            lease = {
                "metadata": {"name": "kube-scheduler", "namespace": "kube-system", "resourceVersion": "5"},
                "spec": {"holderIdentity": "scheduler-1"},
            }

            async def listed(kind: str) -> Any:
                return {"metadata": {"resourceVersion": "7"}, "items": [lease] if kind == "Lease" else []}

            return SimpleNamespace(list=listed)

    world.layout = Layout.of(tmp_path)
    monkeypatch.setattr("capstan.connection.opening.RunningCluster", Recorded)
    monkeypatch.setattr("capstan.connection.context.LiveContext.store", lambda context: context.running.store())
    return world


Capture = pytest.CaptureFixture[str]


def test_a_host_a_machine_and_roles(world: RecordingWorld, capsys: Capture) -> None:
    assert main(["kill", "store-1", "worker-0", "leader:store", "leader:scheduler", "machine of follower:store"]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "store-1 killed",
        "worker-0 killed (kubelet-0, proxy-0)",
        "store-2 killed",
        "scheduler-1 killed",
        "master-0 killed (store-0, scheduler-0)",
    ]
    names = ["store-1", "kubelet-0", "proxy-0", "store-2", "scheduler-1", "store-0", "scheduler-0"]
    assert world.done == [("crash", name) for name in names]


def test_a_list_of_names_is_not_repeated_after_each(world: RecordingWorld, capsys: Capture) -> None:
    assert main(["kill", "store-0..store-1"]) == 0
    assert capsys.readouterr().out.splitlines() == ["store-0 killed", "store-1 killed"]


def test_a_random_choice_is_named_and_is_one_that_can_be_hit(world: RecordingWorld, capsys: Capture) -> None:
    world.states |= {"store-0": "dead", "store-2": "dead", "kubelet-1": "dead", "proxy-1": "dead"}
    assert main(["kill", "one of members", "one of workers"]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "store-1 killed (one of members)",
        "worker-0 killed (one of workers: kubelet-0, proxy-0)",
    ]
    assert main(["pause", "kind:store"]) == 0
    assert capsys.readouterr().out == "store-1 paused (kind:store)\n"


@pytest.mark.parametrize(
    ("words", "status", "message"),
    [
        (["kill", "store-1", "store-9"], 2, "there is no machine or host 'store-9'; did you mean 'store-2'?"),
        (["kill", "leder:store"], 2, "unknown role 'leder' in 'leder:store'; did you mean leader:WHAT?"),
        (["kill", "db"], 2, "(name pods by a label, as in pods:app=db, or one pod by its whole name as pod:NAME)"),
        (["kill", "pod/db"], 2, "; write pod:db"),
        (["kill", "pod/default/db"], 2, "; write pod:default/db"),
        (["kill", "deployment/web"], 2, "; name pods by their labels, as pods:LABEL=VALUE (such as pods:app=web)"),
        (["kill", "node-of:web"], 1, "node-of:web: no pod web is on a node now"),
        (["kill", "proxy-0"], 1, "kill: proxy-0 is dead; kill is for hosts that are running, starting or stopped"),
        (
            ["resume", "members"],
            1,
            "resume: store-0, store-1, store-2 are running; resume is for hosts that are stopped",
        ),
        (["poweroff", "store-1"], 2, "poweroff: 'store-1' is a host; power is a machine's: poweroff master-1;"),
        (["partition", "master-0"], 2, 'one group is no partition; such as "master-0 | rest"'),
        (["partition", "master-0 | "], 2, "an empty group in"),
        (
            ["partition", "master-0 | all"],
            2,
            "master-0 is on two sides of the partition; name each machine on one side only",
        ),
        (["isolate", "store-1", "--for", "soon"], 2, "--for: 'soon' is not a duration; such as 250ms, 10s, 1m30s"),
        (["poweroff", "worker-1", "--for", "0s"], 2, "--for: a fault must last longer than 0s; such as 5s"),
        (["isolate", "store-1", "--for", "0"], 2, "--for: a fault must last longer than 0s; such as 5s"),
        (["delay", "-1s"], 2, "No such option"),
        (["delay", "1s", "--jitter", "x"], 2, "--jitter: 'x' is not a duration"),
        (["delay", "1s", "--distribution", "x"], 2, "distribution: 'x' is not possible here; one of constant, uniform"),
        (["loss", "200%"], 2, "SHARE: '200%' is not a share from 0 to 1"),
    ],
)
def test_what_cannot_be_done_is_one_line_and_nothing_is_done(
    world: RecordingWorld, capsys: Capture, words: list[str], status: int, message: str
) -> None:
    world.states["proxy-0"] = "dead"
    assert main(words) == status
    error = capsys.readouterr().err
    assert message in error
    assert len(error.splitlines()) == 1
    assert world.done == world.rules == []


def test_processes_of_a_real_etcd_are_left_alone(world: RecordingWorld, capsys: Capture) -> None:
    urls = tuple(f"http://127.0.0.1:{port}" for port in (1, 2, 3))
    world.spec = ClusterSpec(masters=3, workers=2, engine="etcd", etcd=Etcd(urls))
    for target, name, url in (("leader:store", "etcd-2", urls[2]), ("follower:store", "etcd-0", urls[0])):
        for command in ("kill", "isolate"):
            assert main([command, target]) == 1
            error = capsys.readouterr().err
            assert f"{target}: {name} ({url}) is a real etcd's process, not one of this cluster" in error
    assert world.done == world.rules == []


def test_power_is_a_machines(world: RecordingWorld, capsys: Capture) -> None:
    assert main(["poweroff", "leader:store", "worker-1"]) == 0
    assert capsys.readouterr().out == "master-2 is off (store-2, scheduler-2)\nworker-1 is off (kubelet-1, proxy-1)\n"
    assert world.done == [("poweroff", "master-2"), ("poweroff", "worker-1")]


def test_a_power_cut_takes_its_options_and_says_what_the_volumes_lost(world: RecordingWorld, capsys: Capture) -> None:
    world.losses = [
        VolumeLoss("default/db", "/data", 12, 0, (FileLoss("/data/wal", 12),)),
        VolumeLoss("default/web", "/cache", spared="untracked"),
    ]
    assert main(["poweroff", "worker-1", "--unsynced", "pages", "--write-order", "ext4"]) == 0
    assert (world.cut.unsynced, world.cut.order) == ("pages", "ext4")
    said = capsys.readouterr().out.splitlines()[1]
    assert "/data/wal of default/db: 12 bytes" in said
    assert "/cache of default/web kept what was not synced" in said
    assert "up --track-volumes" in said


def test_a_power_cut_names_each_volume_that_it_has_spared(world: RecordingWorld, capsys: Capture) -> None:
    world.losses = [VolumeLoss("default/db", mount, spared="untracked") for mount in ("/data", "/wal")]
    assert main(["poweroff", "worker-1"]) == 0
    assert "2 volumes (/data of default/db, /wal of default/db) kept what was not synced" in capsys.readouterr().out


def test_a_partition_stays_until_it_is_healed_or_its_time_is_over(world: RecordingWorld, capsys: Capture) -> None:
    assert main(["partition", "machine of leader:store | rest"]) == 0
    assert main(["partition", "master-0, | worker-0,worker-1,,worker-1", "--for", "1.5 min", "--kind", "raft.*"]) == 0
    assert main(["isolate", "leader:store", "--for", "90"]) == 0
    rest = ("master-0", "master-1", "worker-0", "worker-1")
    assert world.rules == [
        (Partition(src=("master-2",), dst=rest, outside=("beside-dst",)), 0.0),
        (Partition(src=("master-0",), dst=("worker-0", "worker-1"), kinds=("raft.*",), outside=("beside-dst",)), 90.0),
        (
            Partition(
                src=("store-2",), dst=("master-0", "master-1", "master-2", "worker-0", "worker-1"), outside=("dst",)
            ),
            90.0,
        ),
    ]
    first, second, third = capsys.readouterr().out.splitlines()
    assert re.fullmatch(r"f1: partition master-2 \| master-0,.*worker-1, in force after \d+ ms", first)
    assert second.startswith("f2: partition master-0 | worker-0,worker-1 [raft.*] for 90 s, in force after ")
    assert third.startswith("f3: isolation store-2 | master-0,master-1,master-2,worker-0,worker-1 for 90 s")


def test_one_way_is_from_left_to_right(world: RecordingWorld) -> None:
    assert main(["partition", "master-0 | master-1 | one of workers", "--one-way"]) == 0
    (first, _), (second, _) = world.rules
    assert (first.src, first.dst[0], first.both) == (("master-0",), "master-1", False)
    assert (second.src, second.dst, second.both) == (("master-1",), first.dst[1:], False), "drawn once"


def test_delay_and_loss_reach_clients_outside_of_the_cluster_too(world: RecordingWorld, capsys: Capture) -> None:
    assert main(["delay", "100ms", "--jitter", "20ms", "--distribution", "normal", "--from", "leader:store"]) == 0
    assert main(["loss", "30%", "--to", "worker-1, store-0", "--both", "--kind", "lease.renew"]) == 0
    anyone = ("master-0", "master-1", "master-2", "worker-0", "worker-1", "client")
    assert world.rules == [
        (Delay(src=("store-2",), dst=anyone, outside=("dst",), seconds=0.1, jitter=0.02, distribution="normal"), 0.0),
        (
            Loss(
                src=anyone,
                dst=("worker-1", "store-0"),
                outside=("src",),
                both=True,
                kinds=("lease.renew",),
                probability=0.3,
            ),
            0.0,
        ),
    ]
    first, second = capsys.readouterr().out.splitlines()
    assert first.startswith("f1: delay of 100ms store-2 -> anyone, in force after ")
    assert second.startswith("f2: loss of 30% anyone <-> worker-1,store-0 [lease.renew], in force after ")


def test_the_row_of_a_fault_on_containers_says_what_it_is() -> None:
    pod = ("pod/default/db",)
    full = VolumeFault(pod, id="f1", way="full", volume="/data", files=("wal",), error=28, probability=0.5)
    rules = [full, ContainerClock(pod, id="f2", offset=-7200.0), KillContainer(pod, id="f3", kinds=("redis",))]
    counts = [[("a", "had a write fail", 3, 4)], [], [("a", "killed", 1, 0), ("a", "kept from starting", 18, 0)]]
    rows = [to_data(rule) for rule in rules]
    for row, counted in zip(rows, counts, strict=True):
        _add_counts(row, counted)
    assert [re.sub("  +", "|", line.strip()) for line in _tables(rows, 0).splitlines()] == [
        "ID|FAULT|POD|CONTAINERS|LASTS|HIT|PASSED",
        "f1|disk full: ENOSPC on 50% of write in /data (wal)|default/db|all|until healed|3 calls|4",
        "f2|clock -2h|default/db|all|until healed|0 readings|0",
        "f3|kill|default/db|redis|until healed|1 container|0",
    ]


@pytest.mark.parametrize(
    ("entry", "ignored"),
    [
        ("disk: store-0, way: full, by: 1s", ["by"]),
        ("disk: store-0, way: slow, by: 1s", []),
        ("api: stale, by: 1s, code: 503, probability: 0.5, users: a", ["by", "code", "probability", "users"]),
        ("api: error, code: 503, probability: 0.5, users: a", []),
    ],
)
def test_a_field_that_the_way_ignores_is_noted(entry: str, ignored: list[str]) -> None:
    said = [note for _, note in notes(read(f"{{{entry}}}", ClusterShape()))]
    assert re.findall(r"`(\w+)` has no effect", " ".join(said)) == ignored
