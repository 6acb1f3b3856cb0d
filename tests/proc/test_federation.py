"""One federation on real processes, used in the order of this file: a hub, east (push) and west (pull)."""

import sys
from contextlib import ExitStack

import pytest

import capstan
from capstan.connection.cluster_folder import load_spec
from cluster.config.addresses import dns_ip
from cluster.proc.layout import Layout
from cluster.proc.network import seccomp
from tests.kubectl.kubectl import Kubectl
from tests.proc.harness import PATIENCE, Shell, shows
from tests.subnets import SUBNET, reserve

pytestmark = [pytest.mark.proc, pytest.mark.usefixtures("forked_clusters")]

UP = (
    "federation",
    "up",
    "--members",
    "east,west",
    "--pull-members",
    "west",
    "--workers",
    "1",
    "--label",
    "east:tier=a",
)
WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {terminationGracePeriodSeconds: 1, containers: [{name: web, image: nginx}]}
---
apiVersion: policy.karmada.io/v1alpha1
kind: PropagationPolicy
metadata: {name: web}
spec:
  resourceSelectors: [{apiVersion: apps/v1, kind: Deployment, name: web}]
  placement: {}
"""
EXPORTED = """
{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {clusterIP: None, selector: {app: db}, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: front}, spec: {selector: {app: db}, ports: [{port: 80}]}}
---
{apiVersion: multicluster.x-k8s.io/v1beta1, kind: ServiceExport, metadata: {name: db}}
---
{apiVersion: multicluster.x-k8s.io/v1beta1, kind: ServiceExport, metadata: {name: front}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: whoami}]}}
"""
ONLY_FROM = """
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: db}
spec: {podSelector: {matchLabels: {app: db}}, ingress: [{from: [%s]}]}
"""


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    """The hub's shell. Both members run one pod of the Deployment `web`."""
    shell = Shell(tmp_path_factory.mktemp("federation"))
    claims = ExitStack()
    try:
        shell.run(*UP, "--profile", "kubernetes", "--dns", "--subnet", SUBNET)
        with capstan.Federation.connect(directory=shell.folder) as federation:
            federation.hub.apply(WEB)
            for name in federation.members:
                claims.enter_context(reserve(federation[name].spec.subnet))
                federation[name].wait("pods app=web ready = 1", PATIENCE)
        yield shell
    finally:
        claims.close()
        for name in ("dev", "east", "west"):
            if (shell.home.parent / name).exists():
                Shell(shell.folder, name).run("down", "--wipe")


@pytest.fixture
def east(shell):
    return Shell(shell.folder, "east")


def test_one_kubeconfig_reaches_the_hub_and_each_member_in_its_own_subnet(shell):
    kubectl = Kubectl(shell)
    assert kubectl.run("config", "get-contexts", "-o", "name") == (0, "east\nhub\nwest\n")
    shows("east", lambda: kubectl.run("get", "clusters", "-l", "tier=a", "-o", "name")[1])
    subnets = {name: load_spec(shell.home.parent / name).subnet for name in ("dev", "east", "west")}
    assert len(set(subnets.values())) == 3
    for name in ("east", "west"):
        shows(f"127.{subnets[name]}.16.", lambda name=name: kubectl.run("--context", name, "get", "pods", "-owide")[1])
        assert shell.control("hosts")[f"{name}.kubelet-0"]["ip"] == f"127.{subnets[name]}.1.1"


def test_a_container_on_the_hub_is_refused_with_the_members_that_could_run_it(shell):
    assert "the hub runs no pods; --cluster with one of its members: east, west" in shell.run(
        "container", "run", "-d", "nginx", status=2
    )


def test_a_rollout_on_the_hub_is_undone_by_the_earlier_manifest(shell):
    assert "apply the earlier manifest to the hub" in shell.run("rollout", "undo", "deployment/web", status=1)


def test_commands_act_on_a_member_under_its_own_names(shell, east):
    assert east.run("exec", "deploy/web", "--", "hostname").startswith("web-")
    assert east.run("kill", "scheduler-0") == "scheduler-0 killed\n"
    states = {name: host["state"] for name, host in shell.control("hosts").items()}
    assert [name for name, state in states.items() if state == "dead"] == ["east.scheduler-0"]
    assert {host["name"] for host in east.data("status")["hosts"]} == {n[5:] for n in states if n.startswith("east.")}
    [own], [seen_by_hub] = east.data("faults"), shell.data("faults")
    assert (own["src"], seen_by_hub["src"]) == (["scheduler-0"], ["east.scheduler-0"])
    shell.control("pause", name="west.proxy-0")
    assert east.run("heal", "--all") == f"healed: {own['id']}\n"
    stopped = [name for name, host in shell.control("hosts").items() if host["state"] != "running"]
    shell.control("resume", name="west.proxy-0")
    assert stopped == ["west.proxy-0"]
    assert "became leader" in east.run("logs", "--component", "store-0")
    assert Layout.of(east.home).is_up()
    assert any((east.home / "data" / "store-0" / "wal").iterdir())


def test_the_status_shows_a_cut_and_a_member_heals_only_its_own_faults(shell, east):
    with capstan.Federation.connect(directory=shell.folder) as federation:
        federation.partition("cluster:hub", "cluster:east")
        federation["west"].isolate("balancer")
        members = shell.data("federation", "status")["members"]
        assert {name: each["link"] for name, each in members.items()} == {"east": "cut", "west": "open"}
        east.run("heal")
        assert [rule["src"] for rule in shell.control("rules")] == [["west.balancer"]]
    assert shell.control("rules") == []


@pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable())
def test_a_pod_reaches_the_other_member_by_name_unless_a_cut_or_a_policy_is_in_the_way(shell):
    west, name = Shell(shell.folder, "west"), "front.default.svc.clusterset.local"
    subnet = load_spec(west.home).subnet

    def in_west(command, text):
        west.shows(text, "exec", "deploy/web", "--", "sh", "-c", command)

    # This makes sure that no query will reach the machine's own server.
    in_west("echo [$CAPSTAN_NAMESERVER $CAPSTAN_NODE]", f"[{dns_ip(subnet)} worker-0]")
    with capstan.Federation.connect(directory=shell.folder) as federation:
        federation["east"].apply(EXPORTED)
        for host in (name, "db-0.east.db.default.svc.clusterset.local"):
            in_west(f"curl -sm 20 {host}", "pod: db-0")
        federation.partition("cluster:east", "cluster:west")
        shell.shows(": partition\ndropped", "trace", "west.worker-0", name)
        in_west(f"curl -sm 0.5 {name}; echo status $?", "status 28")
        shell.control("heal")
        lookup = f"import socket; print(socket.gethostbyname('{name}'))"
        shell.shows(f"127.{subnet}.2", "run-on", "west.worker-0", "--cluster-dns", "--", sys.executable, "-c", lookup)
        federation["east"].apply(ONLY_FROM % "{podSelector: {matchLabels: {app: web}}}")  # east has such a pod too
        pod = federation["west"].list("pods")[0]["metadata"]["name"]
        west.shows("denied by default/db", "trace", f"pod/{pod}", "pod/east.default/db-0:80")
        in_west(f"curl -sm 0.5 {name}; echo status $?", "status 28")
        federation["east"].apply(ONLY_FROM % f"{{ipBlock: {{cidr: 127.{subnet}.0.0/16}}}}")
        in_west(f"curl -sm 20 {name}", "pod: db-0")


def test_a_member_does_not_stop_alone(shell, east):
    assert "federation leave east --stop" in east.run("down", "--wipe", status=1)
    assert shell.control("hosts")["east.store-0"]["state"] == "running"


# The tests from here on change the members.


def test_a_member_leaves_and_a_join_that_fails_keeps_its_data(shell):
    with capstan.Federation.connect(directory=shell.folder) as federation:
        federation["west"].apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "own"}})
        federation.leave("west", stop=True, within=PATIENCE)
        assert not list(shell.home.parent.glob("west/containers/*/*/*/[0-9]/layer"))
        assert not [name for name in shell.control("hosts") if name.startswith("west.")]
        assert "west" not in (shell.home / "kubeconfig").read_text().split()
        with pytest.raises(capstan.UsageError, match=r"not accepted its Cluster.*west has not joined"):
            federation.join("west", labels={"no label": ""})
        assert federation.members == ("east",)


def test_a_federation_goes_on_with_its_data_and_a_wipe_spares_a_cluster_that_it_took_in(shell):
    shell.run("federation", "down")
    assert not list(shell.home.parent.glob("east/containers/*/*/*/[0-9]/layer"))
    with capstan.Federation.up(directory=shell.folder) as federation:
        assert federation.members == ("east",)
        assert federation["east"].get("deployment", "web")
        assert federation["east"].status().hosts["store-0"].boot == 2
        federation.join("west")  # it has been an ordinary cluster since it left
        federation.leave("west", within=PATIENCE)
        federation.down(wipe=True)
    assert [path.name for path in shell.home.parent.glob("[a-z]*")] == ["west"]
    with capstan.Cluster.up("west", shell.folder, dns=False) as alone:
        assert alone.get("configmap", "own")
        assert alone.get("deployment", "web") is None
