"""The cluster for tests of controllers, its pytest plugin, and the check on stale caches."""

import os
import re
import subprocess
import sys
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path

import aiohttp
import pytest

from capstan.testing.baseline import place_of
from capstan.testing.fixture import Cluster
from capstan.testing.stale_cache.check import check_operator
from capstan.testing.stale_cache.compare import Reference
from capstan.testing.stale_cache.faults import FAULTS, reordered
from capstan.testing.stale_cache.proxy import Proxy
from capstan.testing.stale_cache.steps import read_steps
from capstan.testing.stale_cache.trial import Options, Trial, Violated
from cluster.base.errors import UsageError
from tests.clients.place import config_map, definition, deployment, needed, pond
from tests.proc.harness import Shell
from tests.subnets import free_subnet

pytestmark = [pytest.mark.proc, pytest.mark.usefixtures("forked_clusters")]
ROOT = Path(__file__).resolve().parents[3]
EXAMPLES = ROOT / "labs" / "operators"
QUICK = Options(lag=0.1, quiet=0.1, within=120)


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with free_subnet() as subnet:
        options = f"--workers 1 --profile kubernetes --subnet {subnet}".split()
        with Cluster(tmp_path_factory.mktemp("controllers"), options) as cluster:
            cluster.apply(EXAMPLES / "definition.yaml")
            cluster.apply(config_map("changed", a="1"))
            cluster.apply(config_map("deleted", a="1"))
            cluster.apply(deployment("kept"))
            cluster.keep()
            yield cluster


@pytest.fixture
def cluster(shared):
    yield shared
    shared.reset()


def in_namespace(obj, namespace, **meta):
    return {**obj, "metadata": {**obj["metadata"], "namespace": namespace, **meta}}


def test_owners_collect_and_namespaces_end(cluster):
    cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "mine"}})
    cluster.apply(in_namespace(deployment("web", 2), "mine"))
    cluster.wait(lambda: len(cluster.list("pods", "mine")) == 2)
    cluster.delete("deploy", "web", "mine")
    cluster.wait(lambda: not cluster.list("pods", "mine"))
    cluster.delete("ns", "mine")
    cluster.wait(lambda: not cluster.get("Namespace", "mine"))
    with pytest.raises(AssertionError, match="not within 0.1 s: nodes = 7"):
        cluster.wait("nodes = 7", within=0.1)


def test_a_reset_brings_back_what_was_kept_and_nothing_else(cluster):
    def places():
        return {place_of(obj) for obj in cluster.run(cluster.client.list_all(["Event", "Lease"]))["items"]}

    cluster.wait("pods app=kept ready = 1")
    before = places()
    cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "mine"}})
    cluster.apply(definition())
    cluster.apply(in_namespace(pond("held"), "mine", finalizers=["example.com/never"]))
    cluster.apply(in_namespace(deployment("web", 2), "mine"))
    cluster.apply({**config_map("changed", b="2"), "immutable": True})
    cluster.delete("cm", "deleted")
    node = {"metadata": {"name": "worker-0", "labels": {"x": "y"}}, "spec": {"unschedulable": True}}
    cluster.apply({"apiVersion": "v1", "kind": "Node", **node})
    cluster.reset()
    assert places() == before
    assert [cluster.get("cm", name)["data"] for name in ("changed", "deleted")] == [{"a": "1"}] * 2
    node = cluster.get("Node", "worker-0")
    assert (node["metadata"]["labels"].get("x"), bool(node["spec"].get("unschedulable"))) == (None, False)


def test_faults_end_with_their_block_or_with_the_reset(cluster):
    with cluster.api("error", code=503, verbs=["create"], kinds=["Pod"]) as fault:
        cluster.apply(deployment("web"))
        cluster.wait(lambda: fault.hits)
        assert cluster.list("Pod", labels="app=web") == []
    cluster.wait("pods app=web ready = 1")
    cluster.partition("worker-0", "rest")
    cluster.delay("10ms", from_="worker-0")
    assert cluster.kill("proxy-0").hits == 1
    cluster.reset()
    status = cluster.run(cluster.world.status())
    assert (len(status["rules"]), cluster.world.running("proxy-0")) == (0, True)
    with pytest.raises(UsageError, match="no worker-5"):
        cluster.poweroff("worker-5")


USERS_TESTS = """
import os, sys, pytest

def test_nothing_is_imported_before_it_is_used():
    assert "capstan._pytest_plugin" in sys.modules and not {"cluster", "zmq", "yaml"} & set(sys.modules)

@pytest.mark.parametrize("again", [0, 1])
def test_each_begins_anew(capstan_cluster, again):
    assert os.environ["KUBECONFIG"] == capstan_cluster.kubeconfig and os.path.exists(capstan_cluster.kubeconfig)
    assert capstan_cluster.get("Secret", "s") is None
    capstan_cluster.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}})
"""


def test_the_plugin_in_another_project(tmp_path):
    (tmp_path / "test_mine.py").write_text(USERS_TESTS)
    env = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONPATH": str(ROOT), "PYTEST_ADDOPTS": ""}
    words = [sys.executable, "-m", "pytest", "-p", "capstan", "-Werror", "--basetemp", "temp"]
    with free_subnet() as subnet:
        (tmp_path / "pytest.ini").write_text(f"[pytest]\ncapstan_up = --workers 1 --subnet {subnet}")
        done = subprocess.run(words, cwd=tmp_path, env=env, text=True, capture_output=True)
    assert (done.returncode, "3 passed" in done.stdout) == (0, True), done.stdout + done.stderr
    assert not list(tmp_path.glob("temp/*/.capstan/dev"))


@pytest.mark.parametrize("program", [["-m", "pytest"], ["-Pm", "pytest"]], ids=["python -m pytest", "pytest"])
def test_a_project_with_its_own_module_cluster(tmp_path, program):
    (tmp_path / "cluster.py").write_text("SIZE = 3")
    (tmp_path / "test_mine.py").write_text("import cluster\ndef test_size(): assert cluster.SIZE == 3")
    env = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""}
    words = [sys.executable, *program, "-p", "capstan", "-Werror"]
    done = subprocess.run(words, cwd=tmp_path, env=env, text=True, capture_output=True)
    assert (done.returncode, "1 passed" in done.stdout) == (0, True), done.stdout + done.stderr


def small(mistake):
    return [sys.executable, "-S", str(Path(__file__).with_name("small_operator.py")), mistake]


@pytest.mark.soak
def test_a_careful_operator_holds_under_every_fault(tmp_path):
    (tmp_path / "steps.yaml").write_text("---\n".join((EXAMPLES / "steps.yaml").read_text().split("---\n")[:4]))
    options = "--steps steps.yaml --lag 0.1 --settle 0.1 --within 120".split()
    with free_subnet() as subnet:
        options += ["--setup", str(EXAMPLES / "definition.yaml"), "--up", f"--workers 1 --subnet {subnet}"]
        said = Shell(tmp_path).run("check-operator", *options, "--", *small("none"))
    assert [name for name in (*FAULTS, "reordered:pools") if f"{name}: the same result" not in said] == []


def play(cluster, argv, fault, options=QUICK, reference=None, steps=2):
    cluster.reset()
    trial = Trial(cluster, argv, cluster.directory / "operator.log", options, reference)
    cluster.run(trial.play(read_steps(EXAMPLES / "steps.yaml")[:steps], fault))
    return trial.trace


@pytest.fixture(scope="module")
def reference(shared):
    return Reference(*(play(shared, small("none"), Trial.act) for _ in range(2)))


def after_watches(fault):
    async def waiting(trial, step):
        await trial.until(lambda: sum(not watch.cut for watch in trial.proxy.watches) == 2, 120)
        await fault(trial, step)

    return waiting


async def takeover_of_the_second_step(trial, step):
    await (FAULTS["takeover"] if trial.step == 2 else Trial.act)(trial, step)


@pytest.mark.parametrize(
    ("mistake", "fault", "times", "words"),
    [
        ("counts", reordered("configmaps"), {"lag": 120}, "acted twice: it created ConfigMap default/blue-"),
        ("believes", takeover_of_the_second_step, {"lag": 120}, "own write: it set status.size .* 2 back to 1"),
        ("edges", FAULTS["half-open"], {"within": 1}, "never came together: .* there are 0, and 1 without the fault"),
    ],
)
def test_a_mistake_is_named(cluster, reference, mistake, fault, times, words, monkeypatch):
    monkeypatch.setattr("capstan.testing.stale_cache.faults.EVENT_SECONDS", 120)
    with pytest.raises(Violated, match=words):
        play(cluster, small(mistake), after_watches(fault), replace(QUICK, **times), reference)


@pytest.mark.fast
def test_an_operator_that_does_not_start_is_not_judged(cluster, tmp_path):
    verdict = check_operator(cluster, ["sh", "-c", "echo no luck; exit 3"], EXAMPLES / "steps.yaml", tmp_path)
    assert (verdict.status, verdict.reason) == (2, "no-fault: the operator ended with status 3")
    assert verdict.results[0].finding.because == ("no luck",)


@pytest.mark.fast
def test_a_create_without_a_content_type_arrives(cluster):
    (state,) = play(cluster, small("untyped"), Trial.act, steps=1).states
    assert sorted(obj["kind"] for obj in state) == ["ConfigMap", "Pool"]


@pytest.mark.fast
def test_an_operator_whose_create_never_succeeds_does_not_hold(cluster, tmp_path):
    (tmp_path / "steps.yaml").write_text("---\n".join((EXAMPLES / "steps.yaml").read_text().split("---\n")[:2]))
    verdict = check_operator(cluster, small("invalid"), tmp_path / "steps.yaml", tmp_path, ["lagging"], QUICK)
    assert [result.finding.outcome for result in verdict.results] == ["unknown", "ok"]
    assert verdict.status == 2
    assert re.search("never succeeded, .*: POST configmaps blue- was refused .* with 422: .*not a key", verdict.reason)


@pytest.mark.fast
def test_a_request_that_the_proxy_itself_breaks_leaves_the_check_unknown(cluster, tmp_path, monkeypatch):
    forward, broken = Proxy._forward, []

    async def break_the_first_create(proxy, request, url):
        if request.method == "POST" and not broken:
            broken.append(request.path)
            raise aiohttp.ServerDisconnectedError
        return await forward(proxy, request, url)

    monkeypatch.setattr(Proxy, "_forward", break_the_first_create)
    verdict = check_operator(cluster, small("none"), EXAMPLES / "steps.yaml", tmp_path, ["lagging"], QUICK)
    assert verdict.status == 2
    assert verdict.reason.startswith(
        f"no-fault: the check's own proxy failed a request of the operator: POST {broken[0]}"
    )


def kopf(sample):
    for module in ("kopf", "lightkube"):
        if not find_spec(module):
            needed(module)
    return [sys.executable, "-m", "kopf", "run", "--standalone", "-n", "default", str(EXAMPLES / sample)]


def test_the_safe_sample_gets_through_its_steps(cluster):
    states = play(cluster, kopf("safe.py"), Trial.act, steps=3).states
    names = [sorted(obj["metadata"]["name"] for obj in state) for state in states]
    assert names == [["blue", "blue-0"], ["blue", "blue-0", "blue-1"], []]


def test_the_unsafe_sample_acts_twice_after_a_crash(cluster, reference):
    with pytest.raises(Violated, match="acted twice: it created ConfigMap default/blue-. 2 times, and 1 time"):
        play(cluster, kopf("unsafe.py"), FAULTS["crash"], QUICK, reference)
