"""The command line as a person uses it: every command as a process of its own, on a small cluster that is up."""

import json
import shutil
import signal
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.proc.harness import PATIENCE, Shell, running, until
from tests.subnets import OTHER_SUBNET, SUBNET

pytestmark = pytest.mark.proc

TIMEOUT = f"--timeout={PATIENCE:g}s"
POD = """
apiVersion: v1
kind: Pod
metadata: {name: %s, labels: {role: test}}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: busybox
    command: [sh, -c, "%s"]
"""


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    shell = Shell(tmp_path_factory.mktemp("cli"), "cli")
    with shell.up("--workers", "2") as said:
        assert "9 processes" in said
        assert "all nodes Ready" in said
        yield shell
    assert not shell.home.exists()


def test_a_deployment_from_apply_to_delete(shell: Shell) -> None:
    text = shell.run("create", "deployment", "web", "--image=nginx", "--replicas=2", "--dry-run=client", "-o", "yaml")
    file = shell.file("web.yaml", text)
    assert shell.run("apply", "-f", file) == "deployment.apps/web created\n"
    assert shell.run("apply", "-f", file) == "deployment.apps/web unchanged\n"
    assert shell.run("apply", "-f", "-", stdin=text.replace("replicas: 2", "replicas: 3")) == (
        "deployment.apps/web configured\n"
    )
    assert 'deployment "web" successfully rolled out' in shell.run("rollout", "status", "deploy/web", TIMEOUT)
    assert len(shell.run("get", "pods", "-l", "app=web", "-o", "name").splitlines()) == 3
    table = shell.run("get", "deploy,pods", "-o", "wide", "--show-labels")
    assert "deployment.apps/web" in table
    assert table.count("app=web,pod-template-hash=") == 3  # the LABELS of the pods
    whole = json.loads(shell.run("get", "deploy", "web", "-o", "json"))
    assert (whole["kind"], whole["spec"]["replicas"]) == ("Deployment", 3)
    described = shell.shows("ScalingReplicaSet", "describe", "deployment", "web")
    assert "3 desired | 3 updated | 3 total | 3 available" in described
    assert shell.run("scale", "deploy/web", "--replicas=1") == "deployment.apps/web scaled\n"
    assert shell.run("rollout", "restart", "deploy/web") == "deployment.apps/web restarted\n"
    shell.run("rollout", "status", "deploy/web", TIMEOUT)
    assert [line.split()[0] for line in shell.run("rollout", "history", "deploy/web").splitlines()[2:]] == ["1", "2"]
    assert shell.run("rollout", "pause", "deploy/web") == "deployment.apps/web paused\n"
    assert "already paused" in shell.run("rollout", "pause", "deploy/web", status=1)
    assert shell.run("rollout", "resume", "deploy/web") == "deployment.apps/web resumed\n"
    assert shell.run("rollout", "undo", "deploy/web") == "deployment.apps/web rolled back\n"
    assert shell.run("label", "deploy", "web", "tier=front") == "deployment.apps/web labeled\n"
    assert "already has a value" in shell.run("label", "deploy", "web", "tier=back", status=1)
    assert shell.run("label", "deploy", "web", "tier-") == "deployment.apps/web unlabeled\n"
    assert shell.run("delete", "-f", file) == 'deployment.apps "web" deleted\n'
    assert "not found" in shell.run("get", "deploy", "web", status=1)


def test_logs_and_exec(shell: Shell) -> None:
    shell.run(
        "apply", "-f", "-", stdin=POD % ("talker", "for i in 1 2 3 4; do echo tick $i; sleep 0.4; done; sleep 99")
    )
    shell.shows("Running", "get", "pod", "talker")
    follower = shell.start("logs", "-f", "talker")
    assert follower.stdout.readline() == "tick 1\n"
    assert shell.run("exec", "talker", "--", "sh", "-c", "echo out") == "out\n"
    failed = shell.run("exec", "talker", "--", "sh", "-c", "echo err >&2; exit 3", status=3)
    assert failed == "err\ncommand terminated with exit code 3\n"
    shell.shows("tick 4", "logs", "talker")
    assert shell.run("logs", "talker", "--tail=1") == "tick 4\n"
    assert "has no container 'x'" in shell.run("logs", "talker", "-c", "x", status=2)
    shell.run("delete", "pod", "talker")  # the log ends with its container, and the follower with it
    assert follower.end() == "tick 2\ntick 3\ntick 4\n"


def test_a_watch_shows_changes_until_interrupted(shell: Shell) -> None:
    shell.run("create", "cm", "watched", "--from-literal=a=1")
    watch = shell.start("get", "cm", "watched", "-w", "--no-headers", "--show-labels")
    assert watch.stdout.readline().split()[-1] == "<none>"
    shell.run("label", "cm", "watched", "k=v")
    assert watch.stdout.readline().split()[-1] == "k=v"
    watch.send_signal(signal.SIGINT)
    done = watch.wait()
    assert (done.status, done.error.strip()) == (130, "")


DEFINED = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: kites.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: kites, kind: Kite, shortNames: [ki]}
  versions:
  - name: v1
    served: true
    storage: true
    additionalPrinterColumns: [{name: Length, type: integer, jsonPath: .spec.length}]
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
{apiVersion: example.com/v1, kind: Kite, metadata: {name: red}, spec: {length: 7}}
"""


def test_a_custom_resource_and_metrics(shell: Shell) -> None:
    file = shell.file("kites.yaml", DEFINED)
    assert shell.run("apply", "-f", file).endswith("kite.example.com/red created\n")
    assert shell.run("get", "ki").splitlines()[1].split() == ["red", "7"]
    assert 'kite.example.com "red" deleted\n' in shell.run("delete", "-f", file)
    assert "resource type 'ki'" in shell.run("get", "ki", status=2)
    name, cpu, _, memory, _ = until(lambda: shell.attempt("top", "node", "worker-0", "--no-headers").out).split()
    assert (name, cpu[-1:], int(memory.removesuffix("Mi")) > 0) == ("worker-0", "m", True)


def test_each_object_of_a_file_is_applied_by_itself(shell: Shell) -> None:
    good = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\n"
    bad = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: b}\ndat: {a: b}\n"
    file = shell.file("three.yaml", "---\n".join([good % "a", bad, good % "c"]))
    said = set(shell.run("apply", "-f", file, status=1).splitlines())
    assert {"configmap/a created", "configmap/c created"} < said
    (wrong,) = said - {"configmap/a created", "configmap/c created"}
    assert 'error when applying "three.yaml:8"' in wrong
    assert 'dat: unknown field, did you mean "data"?' in wrong


@pytest.mark.parametrize(
    ("text", "status", "message"),
    [
        ("a: b: c\n", 2, "bad.yaml:1:5: not YAML"),
        ("apiVersion: v1\nkind: Foo\nmetadata: {name: a}\n", 2, "bad.yaml:2: kind: no kind 'Foo' is known"),
        ("apiVersion: v1\nkind: Pod\nmetadata: {name: 5}\n", 2, "bad.yaml:3: metadata.name: Invalid value: 5"),
        (
            "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: 5}\n",
            1,
            "spec.containers: Invalid value",
        ),
        ("apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a}]}\n", 1, "containers[0].image"),
        ("apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspce: {}\n", 1, 'unknown field, did you mean "spec"?'),
    ],
)
def test_a_bad_manifest_is_one_line_with_its_place(shell: Shell, text: str, status: int, message: str) -> None:
    shell.file("bad.yaml", text)
    said = shell.run("apply", "-f", "bad.yaml", status=status)
    assert message in said
    assert "bad.yaml" in said
    assert len(said.splitlines()) == 1


def test_processes_are_killed_paused_and_brought_back(shell: Shell) -> None:
    assert shell.run("kill", "leader:scheduler") == "scheduler-0 killed\n"
    assert "scheduler-0 is dead" in shell.run("kill", "scheduler-0", status=1)
    assert shell.run("restart", "scheduler-0") == "scheduler-0 restarted\n"
    assert shell.run("pause", "proxy-1") == "proxy-1 paused\n"
    assert [h["state"] for h in json.loads(shell.run("status", "-o", "json"))["hosts"] if h["name"] == "proxy-1"] == [
        "stopped"
    ]
    assert shell.run("resume", "proxy-1") == "proxy-1 resumed\n"
    said = shell.run("kill", "one of kind:proxy")
    name = said.partition(" ")[0]
    assert said == f"{name} killed (one of kind:proxy)\n"
    assert shell.run("restart", name) == f"{name} restarted\n"
    assert "no machine or host 'store-9'" in shell.run("kill", "worker-1", "store-9", status=2)
    assert {host["state"] for host in shell.data("status")["hosts"]} == {"running"}, "nothing half done"


def test_a_node_without_power_is_not_ready(tmp_path: Path) -> None:
    with running(tmp_path, "--profile", "fast", "--subnet", OTHER_SUBNET) as shell:
        assert shell.run("poweroff", "worker-0") == "worker-0 is off (kubelet-0, proxy-0)\n"
        shell.shows("NotReady", "get", "node", "worker-0")
        assert shell.run("poweron", "worker-0") == "worker-0 is on (kubelet-0, proxy-0)\n"
        shell.shows(" Ready", "get", "node", "worker-0")


def test_faults_come_and_go(shell: Shell) -> None:
    assert "partition master-0 | worker-0,worker-1" in shell.run("partition", "master-0 | worker-0,worker-1")
    assert "partition worker-0,worker-1 | master-0" in shell.run("partition", "workers | machine of leader:store")
    shell.run("heal", "f2")
    shell.run("isolate", "worker-1", "--for", "1h")
    shell.run("delay", "100ms", "--from", "master-0", "--jitter", "20ms", "--distribution", "normal")
    shell.run("loss", "30%", "--from", "worker-1", "--kind", "lease.renew")
    faults = json.loads(shell.run("faults", "-o", "json"))
    assert [f["type"] for f in faults] == ["partition", "partition", "delay", "loss"]
    shell.run("heal", faults[0]["id"])
    assert len(shell.run("faults").splitlines()) == 4
    assert "no fault 'f99'" in shell.run("heal", "f99", status=1)
    shell.run("heal")
    assert shell.run("faults") == "No faults in force.\n"
    for words in (["delay", "soon"], ["loss", "200%"], ["partition", "master-0"], ["partition", "master-0 | nobody"]):
        shell.run(*words, status=2)


def test_a_worker_joins_and_leaves(shell: Shell) -> None:
    assert shell.run("node", "add") == "worker-2 joined\n"
    assert "worker-2   Ready" in shell.run("get", "nodes")
    assert shell.run("node", "remove", "worker-2") == "worker-2 left\n"
    assert "worker-2" not in shell.run("get", "nodes")


def test_up_and_down_that_are_refused(shell: Shell) -> None:
    assert "is up already" in shell.run("up", status=1)
    other = Shell(shell.folder, "other")
    assert "is in use" in other.run("up", "--masters", "1", "--subnet", SUBNET, status=1)
    assert not other.home.exists(), "nothing half done"
    assert "there is no cluster 'other'" in other.run("down", status=1)
    assert "there is no cluster 'other'" in other.run("get", "pods", status=1)


def test_objects_survive_down_and_up(tmp_path: Path) -> None:
    with running(tmp_path, "--subnet", OTHER_SUBNET, name="again") as shell:
        shell.run("create", "cm", "kept", "--from-literal=a=1")
        shell.run("down")
        assert "is down already" in shell.run("down", status=1)
        assert "no cluster is up" in shell.run("get", "cm", status=1)
        assert "--masters: cluster 'again' has 1" in shell.run("up", "--masters", "3", status=2)
        version = (shell.home / "VERSION").read_text()
        (shell.home / "VERSION").write_text("capstan 0\n")
        assert "the data folder is of 'capstan 0'" in shell.run("up", status=1)
        (shell.home / "VERSION").write_text(version)
        assert "1 master, 1 worker," in shell.run("up")
        assert "kept" in shell.run("get", "cm")


def test_keys_of_the_bus(tmp_path: Path) -> None:
    """Made by `up`, also for a cluster from before there were any; who has none is named; without them if one likes."""

    def ready() -> bool:
        rows = shell.run("get", "nodes", "--no-headers").splitlines()
        return bool(rows) and all(row.split()[1] == "Ready" for row in rows)

    with running(tmp_path, "--subnet", OTHER_SUBNET, name="keys") as shell:
        keys = shell.home / "pki" / "bus"
        hosts = {host["name"]: host for host in shell.data("status")["hosts"]}
        assert {path.stem for path in keys.iterdir()} == {"admin", *hosts}
        assert {path.stat().st_mode & 0o777 for path in keys.iterdir()} == {0o600}
        with socket.create_connection((hosts["store-0"]["ip"], hosts["store-0"]["port"])) as sock:
            sock.sendall(b"GET / HTTP/1.1\r\n\r\n")
            shell.shows("store-0 refused a peer: ", "status")
        assert shell.run("node", "add") == "worker-1 joined\n"
        assert (keys / "kubelet-1.key").exists()
        shell.run("node", "remove", "worker-1")  # `up` would not start it, and its Node would turn NotReady
        shell.run("down")
        shutil.rmtree(keys)
        shell.run("up")
        assert {path.stem for path in keys.iterdir()} == {"admin", *hosts}
        shell.run("down")
        shutil.rmtree(keys)
        shell.run("up", "--no-bus-curve")
        assert ready()
        shell.run("down")
        shell.run("up")  # as it was
        assert ready()
        assert not keys.exists()
