"""The option `--pod-network`, the ways in that commands print, and backups of private clusters, without a process."""

import asyncio
import json
from dataclasses import replace

import pytest

from capstan.backups.backup_setup import Setup
from capstan.backups.stored_objects import objects
from capstan.cli.cluster import ways_in
from capstan.connection import exposed_ports as exposing
from capstan.connection.cluster_folder import folder, load_spec
from capstan.doctor import runtime
from capstan.federation.lifecycle import processes, request
from capstan.lifecycle import boot
from capstan.lifecycle.certificates import make_identities
from capstan.scenario import reader
from cluster.addons import ingress
from cluster.api.meta import key_of
from cluster.base.errors import UsageError
from cluster.config.address_plan import INGRESS_SERVICE
from cluster.config.spec import ClusterSpec, FederationMembers, Member
from cluster.proc.netns import support
from cluster.proc.network.blocked_ports import BlockedPort
from cluster.proc.sandbox import support as sandbox
from tests.capstan.cli.test_backups import backup, cluster, holding, restore, service, stored, thing
from tests.subnets import OTHER_SUBNET, SUBNET

LOOPBACK = ClusterSpec(masters=1, workers=2, runtime="container", subnet=9)
PRIVATE = replace(LOOPBACK, pod_network="private")
MEMBER = replace(PRIVATE, member_ranges=True)


@pytest.fixture(autouse=True)
def a_users_machine(monkeypatch):
    """It allows namespaces, and shifts low ports."""
    for module in (support, sandbox):
        monkeypatch.setattr(module, "unavailable", lambda: "")
    for module in (exposing, ways_in):
        monkeypatch.setattr(module, "local_port", lambda port: port + 20_000 * (port < 1024))


@pytest.mark.parametrize(
    ("given", "error"),
    [
        ({"pod_network": "bridge"}, "--pod-network: unknown pod network 'bridge'; loopback or private"),
        ({"runtime": "process"}, "--runtime process: .* needs containers; --runtime container"),
        ({"runtime": "simulated"}, "--runtime simulated: .* needs containers"),
        ({"pack": 2}, "--pack: .* needs containers; --pack 0, or a new cluster with --pod-network loopback$"),
        ({"pack": 2, "runtime": "simulated"}, "--pack: .* needs containers"),
        ({"workers": 225}, "worker-224; at most 224 workers"),
    ],
)
def test_options_that_do_not_fit_are_refused_before_anything_is_made(tmp_path, given, error):
    with pytest.raises(UsageError, match=error):
        boot.plan(folder("dev", tmp_path), {"pod_network": "private", **given})
    assert list(tmp_path.iterdir()) == []


def test_a_new_cluster_is_on_loopback_and_a_large_private_one_still_has_containers(tmp_path):
    assert boot.plan(folder("dev", tmp_path), {}).spec.pod_network == "loopback"
    spec = boot.plan(folder("dev", tmp_path), {"pod_network": "private", "workers": 224}).spec
    assert (spec.runtime, spec.pack) == ("container", 0)


@pytest.mark.parametrize(("spec", "other"), [(LOOPBACK, "private"), (PRIVATE, "loopback"), (MEMBER, "loopback")])
def test_a_cluster_keeps_its_network(tmp_path, spec, other):
    where = cluster(tmp_path, spec)
    assert boot.plan(where, {"workers": 3}).spec.addresses == spec.addresses
    with pytest.raises(UsageError, match=f"has {spec.pod_network}; `down --wipe` first"):
        boot.plan(where, {"pod_network": other})


def test_it_keeps_its_network_also_if_its_spec_is_lost(tmp_path):
    where = cluster(tmp_path, PRIVATE)
    make_identities(where, PRIVATE)
    (where / "boots" / "apiserver-0").write_text("1")
    for file in where.glob("cluster.json*"):
        file.unlink()
    given = {"masters": 1, "workers": 2, "subnet": 9}
    with pytest.raises(UsageError, match="--subnet 9 --pod-network private"):
        boot.plan(where, given)
    assert boot.plan(where, {**given, "pod_network": "private"}).spec.addresses == PRIVATE.addresses


def test_a_backup_keeps_the_pod_network_as_the_clusters_folder_does(tmp_path):
    files = (cluster(tmp_path, LOOPBACK) / "cluster.json").read_text(), Setup(LOOPBACK).encode()
    assert json.loads(files[0]) == json.loads(files[1])["spec"]
    assert Setup.decode(Setup(MEMBER).encode()).spec == MEMBER


def test_doctor_says_why_a_private_cluster_cannot_start(tmp_path, monkeypatch):
    assert list(runtime.check_runtime(tmp_path, PRIVATE)) == []
    monkeypatch.setattr(support, "unavailable", lambda: "cannot make a veth pair")
    [found] = runtime.check_runtime(tmp_path, PRIVATE)
    assert (found.level, "veth pair" in found.problem, "modprobe" in found.remedy) == ("error", True, True)
    assert list(runtime.check_runtime(tmp_path, LOOPBACK)) == []


def test_members_get_ranges_of_their_own(tmp_path):
    where, given = folder("dev", tmp_path), {"pod_network": "private"}
    plan = processes.plan(where, request.read("east,west", given))
    specs = plan.hub.spec, *plan.members.values()
    assert all(spec.addresses.private for spec in specs)
    assert len({spec.addresses.service_cidr for spec in specs}) == 3
    with pytest.raises(UsageError, match="at most 24 workers"):
        processes.plan(where, request.read("east", {**given, "workers": 25}))


@pytest.mark.parametrize(
    ("hub", "joining", "error"),
    [
        (PRIVATE, LOOPBACK, "has the pod network loopback, unlike the hub"),
        (LOOPBACK, MEMBER, "has the pod network private, unlike the hub"),
        (PRIVATE, PRIVATE, "ranges that overlap"),
    ],
)
def test_a_cluster_whose_addresses_do_not_fit_cannot_join(tmp_path, hub, joining, error):
    where = cluster(tmp_path, replace(hub, workers=0, subnet=8, federation=FederationMembers()))
    cluster(tmp_path, joining, "east")
    with pytest.raises(UsageError, match=error):
        asyncio.run(processes.spec_for_join(where, "east", Member()))


def backup_of(tmp_path, spec):
    """Returns a backup with a Service, a pod's address and that of a host outside."""
    plan = spec.addresses
    addresses = [{"ip": plan.pod_cidr("worker-1").replace("0/24", "7")}, {"ip": "10.1.2.3"}]
    machine = holding(service("web", plan.dns_ip), thing("Endpoints", "web", subsets=[{"addresses": addresses}]))
    for key in ("services/default/kubernetes", f"ranges/serviceips/127.{SUBNET}.240.1"):
        machine.space.delete(f"/registry/{key}".encode(), None, machine.space.revision + 1)
    return backup(tmp_path / "file", machine, Setup(spec).encode())


@pytest.mark.parametrize("spec", [PRIVATE, MEMBER])
def test_in_another_subnet_only_the_addresses_of_a_member_move(tmp_path, spec):
    where = folder("new", tmp_path)
    done = restore(backup_of(tmp_path, replace(spec, subnet=SUBNET)), where, subnet=OTHER_SUBNET)
    plan, space = load_spec(where).addresses, stored(where)
    assert plan == replace(spec.addresses, subnet=OTHER_SUBNET)
    assert objects(space, "services")["default/web"]["spec"]["clusterIP"] == plan.dns_ip
    found = [each["ip"] for each in objects(space, "endpoints")["default/web"]["subsets"][0]["addresses"]]
    assert found == [plan.pod_cidr("worker-1").replace("0/24", "7"), "10.1.2.3"]
    assert ["/19 to 10." in warning for warning in done["warnings"]] == [True] * spec.member_ranges


def test_a_backup_is_not_restored_into_a_cluster_on_another_network(tmp_path):
    where = cluster(tmp_path, LOOPBACK)
    with pytest.raises(UsageError, match="has the pod network loopback, and the backup has the pod network private"):
        restore(backup_of(tmp_path, PRIVATE), where)
    assert load_spec(where) == LOOPBACK


def served(name, ip, namespace="default", node_port=0, balancer=""):
    spec = {"clusterIP": ip, "type": "LoadBalancer" if balancer else "", "ports": [{"port": 80, "nodePort": node_port}]}
    return thing("Service", name, namespace, spec=spec, status={"loadBalancer": {"ingress": [{"ip": balancer}]}})


@pytest.mark.parametrize(
    ("spec", "obj", "addresses"),
    [
        (PRIVATE, served("web", "10.96.0.5"), []),
        (PRIVATE, served("web", "10.96.0.5", node_port=30080), ["127.9.1.1:30080", "127.9.1.2:30080"]),
        (PRIVATE, served("web", "10.96.0.5", balancer="10.240.14.3"), ["127.9.14.3:20080"]),
        (PRIVATE, served("kube-ingress", "10.96.0.5", "kube-system"), ["127.9.240.80:20080"]),
        (PRIVATE, served("web", "None"), []),
        (MEMBER, served("web", "10.193.36.5", node_port=30080), ["127.9.1.1:30080", "127.9.1.2:30080"]),
        (LOOPBACK, served("web", "127.9.240.5", balancer="10.240.14.3"), ["127.9.240.5:20080"]),
        (replace(LOOPBACK, runtime="simulated"), served("web", "127.9.240.5"), []),
    ],
)
def test_where_the_machine_reaches_a_service(spec, obj, addresses):
    assert [port.address for port in exposing.exposed_ports(spec, [obj])] == addresses


def test_an_ingress_and_a_gateway_are_reached_through_the_services_that_serve_them():
    assert [key_of(each) for each in ingress.objects(PRIVATE) if each["kind"] == "Service"] == [INGRESS_SERVICE]
    own = served("gateway-shop", "10.96.0.6", "kube-system", node_port=30081)
    own["metadata"]["annotations"] = {ingress.GATEWAY_OF: "default/shop"}
    services = [served("kube-ingress", "10.96.0.5", "kube-system", node_port=30080), own]
    shown = [
        ("Ingress", thing("Ingress", "ours", status={"loadBalancer": {"ingress": [{"ip": "10.96.0.5"}]}})),
        ("Ingress", thing("Ingress", "unserved")),
        ("Gateway", {"metadata": {"name": "shop", "namespace": "default"}}),
        ("Gateway", {"metadata": {"name": "shop", "namespace": "other"}}),
    ]
    assert list(ways_in.notes(PRIVATE, shown, services)) == [
        "this shell reaches ingress/ours at 127.9.240.80:20080 (port 80/TCP)",
        "this shell reaches gateway/shop at 127.9.1.1:30081 (port 80/TCP)",
    ]


@pytest.mark.parametrize(
    ("cause", "by"), [("program", ""), ("host", "kubelet-1"), ("collision", "10.240.14.3:20080"), ("error", "no files")]
)
def test_a_blocked_way_is_explained_and_the_next_one_is_named(cause, by):
    web = served("web", "10.96.0.5", node_port=30080, balancer="10.240.14.3")
    port = BlockedPort("svc/default/web", "TCP", "10.240.14.3:80", "127.9.14.3:20080", cause, by)
    good, bad = ways_in.notes(PRIVATE, [("Service", web)], [web], [port, replace(port, protocol="UDP")])
    assert good == "this shell reaches service/web at 127.9.1.1:30080 (port 80/TCP)"
    assert bad.startswith("this shell does not reach svc/default/web (10.240.14.3:80/TCP) at 127.9.14.3:20080: ")
    assert (by or "another program") in bad


def test_a_scenario_need_not_name_the_add_ons_of_a_running_cluster():
    text = "capstan: 1\nworlds: [proc]\nworkload: {type: http, options: {service: db, resolve: true}}\n"
    text += "checks: [availability]\n"
    with pytest.raises(UsageError, match="needs an add-on"):
        reader.read(text, "file", addons=("cloud",))
    assert reader.read(reader.read(text, "file", addons=("dns",)).text, "record").shape.addons == ("dns",)
