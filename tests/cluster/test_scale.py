"""What changes with the size of a cluster, and what must not grow with it."""

from collections import Counter
from random import Random

import pytest

from capstan.lifecycle.options.packs import with_packs
from capstan.ui.view.network import Fault, link_states
from cluster.api.selectors import Selector, parse_field_selector
from cluster.apiserver.auth.node_authorizer import NodeAuthorizer
from cluster.apiserver.registry import service_allocator
from cluster.apiserver.storage.broadcaster import CacheWatcher, Codec, WatchBroadcaster
from cluster.apiserver.storage.watch_cache import Selection, StoreEvent, VersionedObject, WatchCache
from cluster.base.errors import StatusError
from cluster.client.election import Candidate
from cluster.client.workload import TimeSlice, lease_stretch
from cluster.faults.rules import Partition
from cluster.scheduler.cycle import SchedulingCycle
from cluster.scheduler.infos import NodeInfo, PodInfo
from cluster.scheduler.snapshot import Snapshot
from tests.cluster.scheduler.objects import node, pod

ZONE = "topology.kubernetes.io/zone"
TERM = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "few"}}}
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
NAMED = {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["n0007"]}]}]}
SPECS = {
    "plain": {},
    "daemon": {"affinity": {"nodeAffinity": {REQUIRED: NAMED}}},
    "apart": {"affinity": {"podAntiAffinity": {REQUIRED: [TERM]}}},
    "spread": {"topologySpreadConstraints": [{**TERM, "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}]},
    "strict": {"topologySpreadConstraints": [{**TERM, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}]},
}


def calls(patch, cls, name):
    seen, original = [], getattr(cls, name)
    patch.setattr(cls, name, lambda *args: seen.append(None) or original(*args))
    return seen


@pytest.mark.slow
@pytest.mark.parametrize("spec", SPECS)
def test_a_decision_looks_at_no_more_among_1000_nodes_than_among_100(spec):
    def looks(size):
        snapshot = Snapshot()
        for i in range(size):
            snapshot.set_node(node(f"n{i:04}", labels={ZONE: "abc"[i % 3]}))
            snapshot.set_pod(pod(f"p{i}", owner="rs", nodeName=f"n{i:04}", labels={"app": "many" if i else "few"}))
        wanted = PodInfo.of(pod("new", owner="rs", **SPECS[spec]))
        if spec == "strict":
            SchedulingCycle(snapshot, Random(0)).filters(wanted)  # the first pod of a kind finds its domains
        with pytest.MonkeyPatch.context() as patch:
            nodes, pods = calls(patch, NodeInfo, "__getattribute__"), calls(patch, Selector, "matches")
            assert SchedulingCycle(snapshot, Random(0), percentage=5).schedule(wanted).node
        return len(nodes) + len(pods)

    assert 0 < looks(1000) <= 1.02 * looks(100)


@pytest.mark.parametrize("spec", ["apart", "spread", "strict", "near"])
def test_a_decision_reads_no_more_among_600_pods_that_its_rules_select_than_among_60(spec):
    def looks(size):
        snapshot = Snapshot()
        for i in range(8):
            snapshot.set_node(node(f"n{i}", pods="1000"))
        for i in range(size):
            snapshot.set_pod(pod(f"p{i}", nodeName=f"n{i % 4}", labels={"app": "few"}, **rules))
            own = {**TERM, "labelSelector": {"matchLabels": {"app": f"other-{i}"}}}
            snapshot.set_pod(pod(f"q{i}", nodeName="n0", affinity={"podAntiAffinity": {REQUIRED: [own]}}))
        cycle, wanted = SchedulingCycle(snapshot, Random(0)), PodInfo.of(pod("new", labels={"app": "few"}, **rules))
        cycle.schedule(wanted)  # the first pod of a kind counts the others
        with pytest.MonkeyPatch.context() as patch:
            pods = calls(patch, PodInfo, "__getattribute__")
            snapshot.assume(wanted, cycle.schedule(wanted).node)
        return len(pods)

    rules = SPECS.get(spec) or {"affinity": {"podAffinity": {REQUIRED: [TERM]}}}
    assert 0 < looks(300) == looks(30)


def test_the_node_authorizer_and_the_service_allocator_read_only_what_concerns_them(monkeypatch):
    def write(kind, name, spec):
        obj = {"kind": kind, "metadata": {"name": name, "namespace": "x"}, "spec": spec} if spec else None
        cache.apply(cache.revision + 1, [StoreEvent(kind, f"x/{name}", cache.revision + 1, obj)])

    cache, rng = WatchCache(["Pod", "Service"], 3), Random(0)
    authorizer, allocator = NodeAuthorizer(cache), service_allocator.ServiceAllocator(None, cache, None, None)
    for step in range(200):
        write("Pod", f"p{step}", {"nodeName": f"n{step}"})
        write("Service", f"s{rng.randrange(40)}", rng.random() < 0.8 and {"clusterIP": f"10.0.0.{rng.randrange(50)}"})
        if step % 50 == 49:
            cache.reset(cache.revision - 1, [])
        if rng.random() < 0.4:
            held = {key for stored in cache.objects("Service") for key in service_allocator.allocation_keys(stored.obj)}
            assert allocator._all_held() == held
    reads = []
    for step in range(50):
        write("Pod", f"p{step}", {"nodeName": f"n{step}"})
        write("Service", f"s{step}", {"clusterIP": f"10.0.0.{step}"})
        with monkeypatch.context() as patch:
            read = calls(patch, VersionedObject, "__getattribute__")
            allocator._all_held()
            assert authorizer._names(f"n{step}")["pods"] == {f"x/p{step}"}
        reads.append(len(read))
    assert 0 < reads[49] == reads[5]


def test_the_sums_by_zone_follow_every_change():
    rng, snapshot = Random(0), Snapshot()
    for _ in range(1000):
        name, at = rng.choice("pqrst"), rng.choice("xyz")
        match rng.randrange(6):
            case 0:
                snapshot.remove_node(at)
            case 1:
                snapshot.remove_pod(f"default/{name}")
            case 2 | 3:
                snapshot.set_node(node(at, labels={ZONE: rng.choice("ab")}))
            case _:
                snapshot.set_pod(pod(name, owner=rng.choice("uv"), nodeName=at, labels={"app": at}))
        nodes = snapshot.nodes.values()
        assert snapshot.names == list(snapshot.nodes) == sorted(snapshot.nodes)
        assert snapshot.zone_sizes == Counter(n.zone for n in nodes)
        assert snapshot.zone_pods == Counter((p.owner, n.zone) for n in nodes for p in n.pods.values())


@pytest.mark.parametrize(("kind", "field"), [("Node", "metadata.name"), ("Pod", "spec.nodeName")])
def test_a_kubelets_list_and_watch_touch_its_own_objects_only(kind, field, monkeypatch):
    def write(revision, name, exists=True):
        obj = {"kind": kind, "metadata": {"name": name}, "spec": {"nodeName": name}} if exists else None
        return cache.apply(revision, [StoreEvent(kind, name, revision, obj)])

    cache, watches, sent = WatchCache([kind], 10), WatchBroadcaster(), []
    looks = calls(monkeypatch, Selection, "matches")
    for i in range(1, 101):
        own = Selection(fields=parse_field_selector(f"{field}=n{i}"))
        watches.add(CacheWatcher(kind, own, sent.extend, None, Codec("", lambda type, obj: type, None)))
        watches.publish(write(i, f"n{i}"))
        assert len(cache.list(kind, own)) == 1
    assert len(looks) == 200
    assert sent == ["ADDED"] * 100
    write(101, "n100", exists=False)
    assert not cache.list(kind, own)


@pytest.mark.parametrize(("step", "size", "kept"), [(1.0, 1, 10), (100.0, 1, 2), (1.0, 20, 5)])
def test_the_watch_window_follows_time_and_bytes(step, size, kept):
    cache = WatchCache(["Node"], 2, 100, 10.0)
    for i in range(1, 31):
        cache.apply(i, [StoreEvent("Node", "n", i, node("n"), size=size)], i * step)
    assert len(cache.since("Node", 30 - kept)) == kept
    with pytest.raises(StatusError):
        cache.since("Node", 29 - kept)


def test_a_stretched_lease_ends_for_its_holder_before_another_may_take_it():
    assert [lease_stretch(pods, 0.75) for pods in (300, 400, 10**5)] == [1, 4, 20]
    assert lease_stretch(10**5, 15.0) == 1
    leader, other = Candidate("a", 0.75, 0.5), Candidate("b", 0.75, 0.5)
    leader.record_renewal(leader.next_lease("x", 0), 0, 0)
    longer = leader.next_lease("x", 0, 4)
    assert leader.leading_until() == 0.5
    leader.record_renewal(longer, 0, 0)
    other.observe(longer, 0)
    assert leader.leading_until() == 2
    assert not other.may_take(2.9)
    assert other.may_take(3)
    leader.next_lease("x", 0)  # its answer may never come
    assert leader.leading_until() == 0.5


def test_a_time_slice_counts_work_and_not_waiting():
    working, over = TimeSlice(iter([0, 0.003, 9, 9.003, 20, 20.003]).__next__), []
    for _ in range(3):
        with working:
            pass
        over.append(working.is_over())
    assert over == [False, True, False]


@pytest.mark.parametrize(
    ("given", "chosen"),
    [
        ({"workers": 200}, (0, "process", "fast")),
        ({"workers": 1000}, (250, "simulated", "kubernetes")),
        ({"workers": 1000, "profile": "fast"}, (250, "simulated", "fast")),
        ({"workers": 1000, "runtime": "process"}, (0, "process", "fast")),
        ({"workers": 1000, "pack": 0}, (0, "process", "fast")),
        ({"workers": 6, "pack": 3}, (3, "simulated", "fast")),
    ],
)
def test_up_chooses_packs_by_size_and_keeps_what_was_given(given, chosen):
    flags = with_packs({"pack": 0, "runtime": "process", "profile": "fast", **given}, given)
    assert (flags["pack"], flags["runtime"], flags["profile"]) == chosen


def test_the_live_page_follows_the_masters_links_of_a_large_cluster():
    machines = {"store-0": "master-0", **{f"kubelet-{i}": f"worker-{i}" for i in range(1000)}}
    cut = Fault("f1", "isolate", "cut", (Partition(src=("worker-7",)),))
    assert link_states(machines, [cut]) == {"master-0 worker-7": "cut", "worker-7 master-0": "cut"}
