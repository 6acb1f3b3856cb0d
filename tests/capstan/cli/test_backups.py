"""Backups, `restore` and `doctor` on folders that are written here, without a process."""

import asyncio
import json
import socket
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from capstan.backups import backup_keys
from capstan.backups.backup import inspect, recover, restore_cluster, take_from_disk
from capstan.backups.backup_setup import Setup, infer_spec
from capstan.backups.disks import member_folders, state_of
from capstan.backups.stored_objects import apply_writes, objects, plan_move, service_subnets
from capstan.cli.main import main
from capstan.connection.cluster_folder import folder, load_spec, save_spec
from capstan.doctor.examine import examine
from capstan.lifecycle.certificates import make_identities
from capstan.lifecycle.options import audit_policy
from capstan.lifecycle.startup import check_before_start
from cluster.addons import ingress, kube_dns
from cluster.api.kinds import KINDS
from cluster.api.meta import key_of
from cluster.apiserver.registry.service_allocator import allocation_keys
from cluster.base.errors import UsageError
from cluster.bus.wire import pack
from cluster.config.added_hosts import AddedHosts
from cluster.config.addresses import pod_cidr
from cluster.config.spec import PROFILES, ClusterSpec
from cluster.pki.certificate_store import CertificateStore
from cluster.pki.encryption_at_rest import ENCRYPTED_PREFIX, read_encryption_config
from cluster.proc import disk_swap
from cluster.proc.disk.disk import ProcDisk
from cluster.proc.layout import Layout
from cluster.topology import PORTS, members, workers
from store.backup import BackupHead, write_backup
from store.raft.messages import Configuration, HardState, SnapshotMeta
from store.server.state_machine import StateMachine
from store.server.storage import Storage
from tests.subnets import OTHER_SUBNET as NEW
from tests.subnets import SUBNET as OLD

SPEC = ClusterSpec(
    masters=1,
    workers=2,
    subnet=OLD,
    zones=("a", "b"),
    dns=True,
    ingress=True,
    cloud=True,
    profile="kubernetes",
    timing=PROFILES["kubernetes"],
    store_options={"snapshot_entries": 500},
    without=("proxy",),
)
POLICY = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Request"}]}


def thing(kind, name, namespace="default", **parts):
    place = {"namespace": namespace} if KINDS[kind].namespaced else {}
    return {"kind": kind, "metadata": {"name": name, **place, "labels": parts.pop("labels", {})}, **parts}


def service(name, address, **parts):
    return thing("Service", name, spec={"clusterIP": address, "clusterIPs": [address]}, **parts)


def node(number, zone="", subnet=OLD):
    labels = {"topology.kubernetes.io/zone": zone} if zone else {}
    return thing("Node", f"worker-{number}", labels=labels, spec={"podCIDR": pod_cidr(subnet, f"worker-{number}")})


def holding(*things):
    machine = StateMachine()
    for obj in (service("kubernetes", f"127.{OLD}.240.1"), *things):
        machine.space.put((KINDS[obj["kind"]].storage_prefix + key_of(obj)).encode(), pack(obj))
        for key in allocation_keys(obj) if obj["kind"] == "Service" else ():
            machine.space.put(key.encode(), key_of(obj).encode())
    return machine


def backup(path, machine, setup=""):
    head = BackupHead("dev", 1, 1, machine.space.revision, 0.0, setup)
    path.write_bytes(b"".join(write_backup(head, machine.dump())))
    return path


def write_disk(where, name, disk_id, voters=None, index=5, machine=None, learners=()):
    """`voters`: the disk ids in its configuration; None for a member that has started and got no entry."""

    async def write():
        (where / "data" / name).mkdir(parents=True)
        disk = ProcDisk(where / "data" / name)
        storage, _ = await Storage.open(disk, 1 << 20)
        if voters:
            known = Configuration(tuple(voters), learners, (), (*voters.values(), *(0 for _ in learners)))
            await storage.save_snapshot(SnapshotMeta(index, 1, known), (machine or holding()).dump())
        storage.append(HardState(1, "", index if voters else 0, disk_id), [])
        await storage.sync()
        disk.close()

    asyncio.run(write())


def cluster(tmp_path, spec=SPEC, name="dev"):
    where = folder(name, tmp_path)
    where.mkdir(parents=True)
    Layout.of(where).prepare()
    Layout.of(where).clear_all()
    save_spec(where, spec)
    return where


def stored(where):
    spec = load_spec(where)
    return asyncio.run(state_of(Layout.of(where), spec, members(spec)[0])).space


def restore(file, where, **options):
    return asyncio.run(restore_cluster(file, where, **options))


def findings(where):
    return [
        found for found in asyncio.run(examine(Layout.of(where))) if found.area not in ("machine", "disk", "runtime")
    ]


def before_start(where):
    asyncio.run(check_before_start(where, load_spec(where)))


def test_the_keys_of_an_earlier_backup_of_that_name_are_kept(tmp_path):
    names = []
    for name in ("old", "new"):
        where = cluster(tmp_path, name=name)
        (where / "pki").mkdir()
        names.append(CertificateStore(where / "pki").add_encryption_key())
        backup_keys.require_room_for_keys(where, tmp_path / "nightly")
        file = backup_keys.save_keys(where, tmp_path / "nightly")
    assert list(read_encryption_config(str(file)).keys) == names[::-1]
    (tmp_path / "latest").symlink_to("nightly")
    assert backup_keys.take_keys(tmp_path / "fresh", tmp_path / "latest", names)
    assert backup_keys.missing_keys(tmp_path / "fresh", names) == []


def test_a_restore_removes_what_a_killed_one_has_left(tmp_path, monkeypatch):
    with monkeypatch.context() as killed:
        killed.setattr("os.getpid", lambda: 99_999_999)  # no process has this ID
        disk_swap.stage(tmp_path, {"a": {"f": b""}}, {})
    (tmp_path / "restoring-k3j_x9qa.part").mkdir()  # of an earlier release
    assert len(list(tmp_path.iterdir())) == 2
    going_on = disk_swap.stage(tmp_path, {"a": {"f": b"1"}}, {})
    assert {disk_swap.stage(tmp_path, {}, {}), going_on} == set(tmp_path.iterdir())
    assert (going_on / "incoming/a/f").read_bytes() == b"1"


# ── what a backup carries ────────────────────────────────────────────────────────────────────────────────────


@pytest.mark.slow
@pytest.mark.parametrize("policy", [POLICY, {}, None])
def test_the_whole_spec_and_the_audit_policy_come_back(tmp_path, policy):
    spec = replace(SPEC, stores={"store-4": "master-0"}, worker_numbers=(0, 5))
    where = cluster(tmp_path / "old", spec)
    audit_policy.save_policy(where, policy)
    write_disk(where, "store-4", 7, {"store-4": 7})
    asyncio.run(take_from_disk(where, tmp_path / "b"))
    assert inspect(tmp_path / "b")["spec"] == asdict(spec)
    new = folder("new", tmp_path)
    assert restore(tmp_path / "b", new)["warnings"] == []
    assert load_spec(new) == spec
    assert audit_policy.load_policy(new) == audit_policy.load_policy(where)
    assert findings(new) == []


def test_the_checksums_cover_the_spec(tmp_path):
    file = backup(tmp_path / "b", holding(), Setup(SPEC).encode())
    file.write_bytes(file.read_bytes().replace(b'"workers": 2', b'"workers": 3'))
    with pytest.raises(UsageError, match="damaged"):
        inspect(file)


def test_the_commands_say_what_is_in_a_backup_and_what_is_not(tmp_path, monkeypatch, capsys):
    claims = thing("PersistentVolumeClaim", "db", spec={"volumeName": "v"}), thing("PersistentVolumeClaim", "waits")
    write_disk(cluster(tmp_path), "store-0", 7, {"store-0": 7}, machine=holding(*claims))
    monkeypatch.chdir(tmp_path)
    for line, warning in (
        ("store backup b --from-disk", "is not in the backup: default/db\n"),
        ("store verify b", "is not in the backup: default/db\n"),
        ("store restore b --cluster new", "will be bound to empty disks: default/db\n"),
    ):
        assert main(line.split()) == 0
        said = capsys.readouterr().out
        assert warning in said
        assert "does not hold the contents of volumes, or your images" in said
        assert "profile kubernetes, zones a,b, dns, ingress, cloud, without proxy" in said


def test_pods_find_the_new_certificate_authority_from_their_first_start(tmp_path):
    machine = holding(thing("ConfigMap", "kube-root-ca.crt", "team", data={"ca.crt": "the old one"}))
    machine.space.put(b"/registry/configmaps/secret/kube-root-ca.crt", ENCRYPTED_PREFIX + b"key:...")
    restore(backup(tmp_path / "b", machine, Setup(SPEC).encode()), tmp_path / "new")
    make_identities(tmp_path / "new", SPEC)  # as `up` does
    found = {name: obj["data"] for name, obj in objects(stored(tmp_path / "new"), "configmaps").items()}
    assert found == {"team/kube-root-ca.crt": {"ca.crt": (tmp_path / "new/pki/ca.crt").read_text()}}


def test_code_that_a_backup_names_is_not_run(tmp_path):
    added = {"spy": AddedHosts("/theirs/spy.py:run")}
    setup = Setup(replace(SPEC, replace={"scheduler": "/theirs/mine:run"}, added=added))
    of_added, warning = restore(backup(tmp_path / "b", holding(), setup.encode()), tmp_path / "new")["warnings"]
    assert "--replace scheduler=/theirs/mine:run, which is left out" in warning
    assert "/theirs/spy.py:run as spy, which is left out" in of_added
    assert load_spec(tmp_path / "new") == SPEC


@pytest.mark.parametrize(
    "setup",
    [
        {"spec": {"stores": {"../../outside": "master-0"}}},
        {"spec": {"stores": {"store-0": "nowhere"}}},
        {"spec": {"engine": "eventual"}},
        {"spec": {"of_a_later_version": 1}},
        {"spec": {}, "audit": {"kind": "Pod"}},
        [],
    ],
)
def test_a_setup_that_makes_no_sense_is_refused_before_anything_is_written(tmp_path, setup):
    with pytest.raises(UsageError, match="written by another version"):
        restore(backup(tmp_path / "b", holding(), json.dumps(setup)), folder("new", tmp_path))
    assert [path.name for path in tmp_path.iterdir()] == ["b"]


def test_the_cluster_of_an_earlier_backup_is_inferred_from_its_objects(tmp_path):
    addons = [
        obj for obj in (*kube_dns.objects(SPEC, "127.0.0.9"), *ingress.objects(SPEC)) if obj["kind"] == "Deployment"
    ]
    leases = [
        thing("Lease", "worker-0", "kube-node-lease", spec={"leaseDurationSeconds": 40}),
        thing("Lease", "cloud-controller-manager", "kube-system"),
    ]
    file = backup(tmp_path / "b", holding(node(0, "a"), node(1, "b"), *addons, *leases))
    (warning,) = restore(file, tmp_path / "new")["warnings"]
    assert f"its objects show 2 workers, subnet {OLD}, profile kubernetes, zones a,b, dns, ingress, cloud;" in warning
    assert load_spec(tmp_path / "new") == replace(
        SPEC, masters=3, dns_upstream="127.0.0.9", store_options={}, without=()
    )


@pytest.mark.parametrize("zones", ["abcab", "aab", "a.ca", ".b", "aaaa"])
def test_inferred_workers_and_zones_are_those_of_the_nodes(zones):
    nodes = {number: zone for number, zone in enumerate(zones) if zone != "."}
    spec = infer_spec(holding(*(node(*each) for each in nodes.items())).space)
    assert workers(spec) == [f"worker-{number}" for number in nodes]
    assert {number: spec.zones[number % len(spec.zones)] for number in nodes} == nodes


def test_a_folder_that_exists_keeps_its_subnet_and_masters_and_gets_the_other_options(tmp_path):
    file = backup(tmp_path / "b", holding(), Setup(SPEC).encode())
    where = cluster(tmp_path, ClusterSpec(masters=2, subnet=NEW))
    with pytest.raises(UsageError, match=f"has {NEW}"):
        restore(file, where, subnet=OLD)
    assert member_folders(Layout.of(where)) == []
    restore(file, where)
    assert load_spec(where) == replace(SPEC, masters=2, subnet=NEW)
    assert service_subnets(stored(where)) == {"default/kubernetes": NEW}


# ── addresses ────────────────────────────────────────────────────────────────────────────────────────────────


def addressed(subnet):
    pod, block = f"127.{subnet}.16.2", {"ipBlock": {"cidr": f"127.{subnet}.0.0/16"}}
    return [
        service("web", f"127.{subnet}.241.7", status={"loadBalancer": {"ingress": [{"ip": f"127.{subnet}.14.1"}]}}),
        node(0, subnet=subnet),
        node(300, subnet=subnet),
        thing("Pod", "web", spec={"containers": [{"args": [f"127.{OLD}.241.7"]}]}, status={"podIP": pod}),
        thing("Endpoints", "web", subsets=[{"addresses": [{"ip": pod}, {"ip": "127.0.0.1"}]}]),
        thing("EndpointSlice", "web", endpoints=[{"addresses": [pod]}]),
        thing("NetworkPolicy", "in", spec={"ingress": [{"from": [block, {"ipBlock": {"cidr": "127.0.0.0/8"}}]}]}),
        thing("ConfigMap", "mine", data={"url": f"http://127.{OLD}.241.7:80/"}),
    ]


def values(space):
    return {row[0]: row[1] for row in space.walk(b"\0", b"\0")}


def test_stored_addresses_move_and_text_stays(tmp_path):
    machine = holding(*addressed(OLD))
    data = restore(backup(tmp_path / "b", machine, Setup(SPEC).encode()), tmp_path / "new", subnet=NEW, bump=1)
    wanted = holding(*addressed(NEW), service("kubernetes", f"127.{NEW}.240.1")).space
    wanted.delete(f"/registry/ranges/serviceips/127.{OLD}.240.1".encode(), None, wanted.revision + 1)
    assert values(stored(tmp_path / "new")) == values(wanted)
    assert data["revision"] == machine.space.revision + 1
    assert data["warnings"][1].endswith("old address, so edit them: configmaps/default/mine, pods/default/web")


def test_the_subnet_of_a_neighbour_or_with_a_busy_port_is_not_taken(tmp_path):
    file = backup(tmp_path / "b", holding(), Setup(SPEC).encode())
    with socket.create_server((f"127.{OLD}.0.1", PORTS["store"])):
        restore(file, folder("busy", tmp_path))
    restore(file, folder("first", tmp_path))
    restore(file, folder("second", tmp_path))
    subnets = {name: load_spec(folder(name, tmp_path)).subnet for name in ("busy", "first", "second")}
    assert subnets["first"] == OLD
    assert len(set(subnets.values())) == 3
    for name, subnet in subnets.items():
        assert service_subnets(stored(folder(name, tmp_path))) == {"default/kubernetes": subnet}


def test_nodes_move_too_if_only_they_are_in_another_subnet():
    status = {"addresses": [{"type": "InternalIP", "address": f"127.{NEW}.1.1"}]}
    space = holding({**node(0, subnet=NEW), "status": status}).space
    apply_writes(space, plan_move(space, OLD).writes)
    assert objects(space, "nodes")["worker-0"]["spec"] == node(0)["spec"]


def test_encrypted_addresses_are_not_moved_in_silence():
    space = holding().space
    space.put(b"/registry/pods/default/web", ENCRYPTED_PREFIX + b"key:...")
    assert plan_move(space, OLD).writes == ()
    with pytest.raises(UsageError, match=f"pods/default/web is encrypted.*--subnet {OLD}"):
        plan_move(space, NEW)


def test_services_outside_of_the_subnet_are_found_and_moved(tmp_path):
    """As an earlier version left a restored cluster: old Services in one subnet, later ones in another."""
    where = cluster(tmp_path, replace(SPEC, subnet=NEW))
    machine = holding(service("old", f"127.{OLD}.241.7"), service("later", f"127.{NEW}.241.7"))
    write_disk(where, "store-0", 7, {"store-0": 7}, machine=machine)
    (found,) = findings(where)
    assert found.level == "error"
    assert found.problem.endswith(f"127.{NEW}.x.y: default/kubernetes, default/old")
    assert "store recover --accept-data-loss" in found.remedy
    assert "no acknowledged write is lost" in asyncio.run(recover(where, accepted=True))["risk"]
    assert findings(where) == []
    assert load_spec(where) == replace(SPEC, subnet=NEW)
    addresses = {name: obj["spec"]["clusterIP"] for name, obj in objects(stored(where), "services").items()}
    assert addresses["default/later"] == f"127.{NEW}.241.7"
    assert addresses["default/old"] == f"127.{NEW}.255.254"
    assert service_subnets(stored(where)) == dict.fromkeys(addresses, NEW)


# ── members ──────────────────────────────────────────────────────────────────────────────────────────────────


def store_of(where, *numbers, **options):
    voters = {f"store-{number}": 100 + number for number in numbers}
    for name, disk_id in voters.items():
        write_disk(where, name, disk_id, voters, machine=holding(thing("ConfigMap", "keep")), **options)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("masters", "voters", "started_empty", "can_start"),
    [
        pytest.param(1, [1], [], False, id="replaced-the-only-one"),
        pytest.param(3, [1, 2, 3], [], True, id="replaced-one-of-three"),
        pytest.param(3, [1, 2, 3], [0], True, id="replaced-and-started-again"),
        pytest.param(3, [2, 3, 4], [0, 1], False, id="replaced-two-of-three"),
        pytest.param(1, [0, 1, 2], [], False, id="grown-from-one"),
        pytest.param(3, [0, 1, 2, 3], [], True, id="grown-from-three"),
        pytest.param(3, [0, 1], [], True, id="shrunk"),
    ],
)
def test_cluster_json_is_corrected_from_the_store(tmp_path, capsys, masters, voters, started_empty, can_start):
    where = cluster(tmp_path, replace(SPEC, masters=masters))
    store_of(where, *voters)
    for number in started_empty:
        write_disk(where, f"store-{number}", 9)
    (found,) = findings(where)
    assert found.level == "error"
    assert "doctor --fix" in found.remedy
    if can_start:
        before_start(where)
        assert f"warning: {found}" in capsys.readouterr().err
    else:
        with pytest.raises(UsageError, match="doctor --fix"):
            before_start(where)
    assert main(["-C", str(tmp_path), "doctor", "--fix"]) == 0
    assert findings(where) == []
    spec, names = load_spec(where), [f"store-{number}" for number in voters]
    assert list(members(spec)) == member_folders(Layout.of(where)) == names
    assert len(set(spec.stores.values())) == len(names)
    assert "default/keep" in objects(stored(where), "configmaps")


@pytest.mark.slow
def test_the_objects_of_a_store_that_an_empty_one_has_hidden_come_back(tmp_path):
    where = cluster(tmp_path)
    store_of(where, 1)
    write_disk(where, "store-0", 9, {"store-0": 9}, index=50, machine=holding(thing("ConfigMap", "since")))
    (found,) = findings(where)
    assert (found.level, found.fix) == ("error", None)
    assert "store recover --member store-1 --accept-data-loss" in found.remedy
    before_start(where)
    asyncio.run(take_from_disk(where, tmp_path / "b", "store-1"))
    restore(tmp_path / "b", tmp_path / "new")
    kept = asyncio.run(recover(where, "store-1", accepted=True))["kept"]
    assert sorted(path.name for path in Path(kept).iterdir()) == ["backup", "store-0", "store-1"]
    for each in (where, tmp_path / "new"):
        assert list(objects(stored(each), "configmaps")) == ["default/keep"]
        assert findings(each) == []
    assert load_spec(where) == SPEC


def test_no_empty_store_is_started_beside_a_disk_that_cannot_be_read(tmp_path):
    where = cluster(tmp_path)
    store_of(where, 1)
    for file in where.glob("data/store-1/snap*/*"):
        file.write_bytes(b"damaged")
    with pytest.raises(UsageError, match="the disk of store-1 is damaged"):
        before_start(where)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("listed", "has_entries", "learner", "problem", "remedy"),
    [
        (False, False, False, "belongs to no member", "doctor --fix"),
        (True, False, False, "the addition of store-1 was interrupted", "store member add store-1"),
        (True, False, True, "store-1 is a learner", "store member add store-1"),
        (True, True, False, "the removal of store-1 was interrupted", "store member remove store-1"),
        (False, True, False, "belongs to no member", "doctor --fix"),
    ],
)
def test_each_step_of_adding_and_removing_has_its_remedy(tmp_path, listed, has_entries, learner, problem, remedy):
    where = cluster(
        tmp_path, replace(SPEC, stores={"store-0": "master-0"} | ({"store-1": "master-1"} if listed else {}))
    )
    store_of(where, 0, learners=("store-1",) if learner else ())
    write_disk(where, "store-1", 101, {"store-0": 100, "store-1": 101} if has_entries else None, index=4)
    (found,) = findings(where)
    assert found.level == "warning"
    assert problem in found.problem
    assert remedy in found.remedy
    before_start(where)


def test_up_reads_no_log_of_a_healthy_folder(tmp_path, monkeypatch):
    where = cluster(tmp_path)
    store_of(where, 0)
    monkeypatch.setattr(Storage, "open", None)
    before_start(where)
    write = where / "data" / "store-1" / "wal"
    write.mkdir(parents=True)
    (write / "1").touch()
    with pytest.raises(TypeError):
        before_start(where)
