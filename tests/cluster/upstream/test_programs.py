"""Tests where Kubernetes' own programs are placed, what they are started with, and what their logs mean."""

import json
from dataclasses import replace
from random import Random

import pytest

from capstan.lifecycle.certificates import certificate_requests
from cluster.api.coordination.holder import holder_of
from cluster.apiserver.auth.bootstrap_roles import bootstrap_objects
from cluster.apiserver.auth.defaultroles import rule
from cluster.apiserver.auth.escalation import uncovered_rules
from cluster.apiserver.auth.rbac import parse_rule, rules_of
from cluster.config.addresses import host_at, host_ip
from cluster.config.spec import PROFILES, ClusterSpec, parse
from cluster.faults.rules import Partition
from cluster.journal.text import ERROR, INFO, WARNING
from cluster.topology import ClusterPaths, placements, upstream_programs
from cluster.upstream import programs
from nodes.network.datapath.routing import End, Router
from nodes.network.datapath.shaping import FORTH, Flow
from nodes.proxy.table import ServiceAddress
from tests.nodes.network.datapath.test_shaping import network

BOTH = {"scheduler": "upstream", "controller-manager": "upstream"}
SPEC = ClusterSpec(engine="etcd", replace=BOTH, subnet=9)


def config_of(name, spec=SPEC):
    [host] = [each for each in placements(spec, ClusterPaths(pki="/c/pki")) if each.name == name]
    return parse(programs.Config, host.spec.config)


def flags(command):
    return dict(word.removeprefix("--").split("=", 1) for word in command.arguments)


def test_which_hosts_run_a_program():
    spec = ClusterSpec(masters=2, replace={"scheduler": "upstream", "scheduler-0": "/x/mine:run"})
    assert upstream_programs(spec) == {"scheduler-1": "kube-scheduler"}
    assert upstream_programs(replace(spec, without=("scheduler",))) == {}
    assert upstream_programs(ClusterSpec(masters=1, engine="etcd")) == {"store-0": "etcd"}


def test_nothing_listens_but_etcd_on_its_own_address_and_no_path_leaves_the_folder():
    member = flags(programs.etcd_command("store-1", config_of("store-1")))
    assert (member["listen-client-urls"], member["listen-peer-urls"]) == tuple(
        f"https://127.9.13.2:{port}" for port in (2379, 2380)
    )
    assert member["client-cert-auth"] == member["peer-client-cert-auth"] == "true"
    manager = flags(programs.manager_command(config_of("controller-manager-1"), 2))
    scheduler = flags(programs.scheduler_command(config_of("scheduler-1"), 2))
    assert manager["secure-port"] == scheduler["secure-port"] == "0"
    assert "flex-volume-plugin-dir" in manager
    paths = [value for each in (member, manager, scheduler) for value in each.values() if value.startswith("/")]
    made = {*certificate_requests(SPEC), "ca", "sa"}
    assert paths
    assert all(path.removeprefix("/c/pki/").partition(".")[0] in made for path in paths)


@pytest.mark.parametrize(("profile", "lease"), [("fast", "2000ms"), ("kubernetes", "15000ms")])
def test_the_scheduler_gets_the_users_file_its_own_certificate_and_a_lease_of_whole_seconds(profile, lease):
    chosen = {"profiles": [{"schedulerName": "other"}]}
    spec = replace(SPEC, timing=PROFILES[profile], scheduler_config=chosen)
    files = programs.scheduler_command(
        config_of("scheduler-2", spec), programs.lease_seconds(spec.timing, 0.5, 0)
    ).files
    settings, kubeconfig = json.loads(files["config.json"]), json.loads(files["kubeconfig"])
    assert (settings["profiles"], settings["leaderElection"]["leaseDuration"]) == (chosen["profiles"], lease)
    assert kubeconfig["clusters"][0]["cluster"]["server"] == "https://127.9.0.3:6443"
    assert kubeconfig["users"][0]["user"]["client-certificate"] == "/c/pki/kube-scheduler.crt"


@pytest.mark.parametrize(("load", "early_losses", "seconds"), [(1.9, 0, 2), (3.0, 0, 6), (0.0, 2, 8), (9.0, 99, 15)])
def test_a_lease_grows_on_a_busy_machine_up_to_that_of_kubernetes(load, early_losses, seconds):
    assert programs.lease_seconds(PROFILES["fast"], load, early_losses) == seconds
    assert programs.lease_seconds(PROFILES["kubernetes"], load, early_losses) == 15


def test_options_of_the_store_become_those_of_etcd():
    spec = replace(SPEC, store_options={"election": 3.0, "snapshot_entries": 100.0, "pre_vote": False})
    member = flags(programs.etcd_command("store-0", config_of("store-0", spec)))
    assert (member["election-timeout"], member["snapshot-count"], member["pre-vote"]) == ("3000", "100", "false")


@pytest.mark.parametrize(
    ("text", "level", "started", "leads"),
    [
        (
            'I1226 12:27:03.283114    3261 server.go:175] "Starting Kubernetes Scheduler" version="v1"',
            INFO,
            True,
            False,
        ),
        ('I1226 12:27:03.283114    3261 x.go:1] "Starting" controller="job"', INFO, False, False),
        (
            "I1226 12:27:03.283114 3261 x.go:2] successfully acquired lease kube-system/kube-scheduler",
            INFO,
            False,
            True,
        ),
        ('E1226 12:27:03.283114    3261 server.go:319] "Leaderelection lost"', ERROR, False, False),
        ("Error: unknown flag: --config", WARNING, False, False),
    ],
)
def test_lines_of_kubernetes(text, level, started, leads):
    line = programs.read_klog("kube-scheduler", text)
    role = {"name": "kube-scheduler", "role": "leader"} if leads else None
    assert (line.level, line.started, line.role) == (level, started, role)


def test_lines_of_etcd_give_roles_by_the_names_of_hosts():
    log = programs.EtcdLog("store-0", config_of("store-0"))

    def role(message, **fields):
        return log.read(json.dumps({"level": "info", "msg": message, **fields})).role

    assert role("added member", **{"added-peer-id": "b2", "added-peer-peer-urls": ["https://127.9.13.3:2380"]}) is None
    assert role("raft.node: a1 elected leader b2 at term 4") == {"term": 4, "role": "follower", "leader": "store-2"}
    assert role("a1 became leader at term 5") == {"term": 5, "role": "leader", "leader": "store-0"}
    assert role("raft.node: a1 elected leader a1 at term 5") is None
    assert [log.read(text).level for text in ("panic: no", "[]", '{"level": "fatal", "msg": ""}')] == [30, 30, ERROR]


def test_the_holder_of_a_lease_is_named_like_its_host():
    suffix = "_33f5e0a1-8290-4840-98e6-027b01f2c794"
    names = (f"scheduler-2{suffix}", "scheduler-2", f"laptop{suffix}")
    assert [holder_of({"spec": {"holderIdentity": name}}) for name in names] == [names[1], names[1], names[2]]


def test_each_host_of_a_master_has_an_address_of_its_own():
    hosts = [each.name for each in placements(ClusterSpec(masters=9, workers=0))]
    assert [host_at(host_ip(9, host)) for host in hosts] == hosts
    assert [host_at(ip) for ip in ("127.9.0.1", "127.9.13.10", "127.9.13.41", "10.9.13.1", "::1", "")] == [""] * 6


@pytest.mark.parametrize(
    ("src", "dst", "cut"),
    [
        (("scheduler-0",), ("apiserver-0",), True),
        (("scheduler-0",), ("master-0", "master-1"), True),
        (("controller-manager-0",), ("master-0", "master-1"), False),
        (("master-0",), ("master-1",), False),
    ],
)
def test_a_fault_of_one_host_reaches_only_its_connections(src, dst, cut):
    router = Router(Random(0))
    router.machines["127.9.0.1"] = End("127.9.0.1", "master-0")
    source = End(host_ip(9, "scheduler-0"), "master-0", host="scheduler-0")
    route = router.route(source, ServiceAddress("127.9.0.1", 6443, "TCP"), 0.0)
    assert Flow(network(Partition(src=src, dst=dst)), route.hops, "TCP").is_cut(FORTH) == cut


def test_the_role_of_the_scheduler_lets_it_fill_its_caches():
    [role] = [
        o for o in bootstrap_objects() if (o["kind"], o["metadata"]["name"]) == ("ClusterRole", "system:kube-scheduler")
    ]
    needed = (
        rule("list watch", "resource.k8s.io", "resourceslices resourceclaims deviceclasses"),
        rule("list watch", "storage.k8s.io", "csistoragecapacities"),
    )
    assert not uncovered_rules(rules_of(role), map(parse_rule, needed))
