"""Files of Chaos Mesh on a simulated application: what they strike, and what their verdict says about it."""

import json

import pytest
import yaml

from capstan import Cluster
from capstan.cli.main import main
from capstan.execution.recording import run_directory
from cluster.base.errors import UsageError
from tests.capstan.execution.scenarios import NGINX
from tests.capstan.scenario.test_chaosmesh import every, expression, resource

pytestmark = pytest.mark.slow

ONE = {"mode": "one", "selector": {"labelSelectors": {"app": "nginx"}}}
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"selector": {"app": "nginx"}, "ports": [{"port": 80}]},
}


def pod(name, namespace="default", node="worker-0", **labels):
    metadata = {"name": name, "namespace": namespace, "labels": labels, "annotations": {"a.b/c": name}}
    spec = {"nodeName": node, "containers": [{"name": "main", "image": "nginx"}, {"name": "side", "image": "redis"}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


@pytest.fixture
def cluster():
    with Cluster.simulated(masters=1, workers=2, zones=["a", "b"], profile="kubernetes") as cluster:
        cluster.apply(NGINX)
        cluster.apply(SERVICE)
        cluster.wait("pods app=nginx are Ready")
        yield cluster


def test_the_users_own_etcd_is_struck_and_missed_afterwards(cluster):
    cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}})
    cluster.apply(pod("etcd-0", "shop", component="etcd"))
    spec = {"action": "pod-kill", **every(namespaces=["shop"], labelSelectors={"component": "etcd"})}
    result = cluster.run(resource("PodChaos", spec))
    assert [fault.targets for fault in result.run.strikes] == [("pod/shop/etcd-0",)]
    assert result.outcome == "violated"
    assert "pod shop/etcd-0 is gone, and nothing replaces it" in result.reason


def test_a_selector_passes_over_namespaces_values_and_names_without_pods(cluster):
    cluster.apply(pod("a", tier="x"))
    failure = {"action": "pod-failure", "duration": "1s"}
    for selector in (
        every(namespaces=["empty", "default"], labelSelectors={"tier": "x"}),
        every(expressionSelectors=expression("tier", "In", "absent", "x")),
        every(pods={"default": ["absent", "a"]}),
    ):
        result = cluster.run(resource("PodChaos", failure | selector))
        assert (result.outcome, result.run.strikes[0].targets) == ("holds", ("pod/default/a",)), result.reason
    result = cluster.run(resource("PodChaos", failure | every(namespaces=["a", "b"], labelSelectors={"tier": "x"})))
    assert (result.outcome, result.run.strikes) == ("unknown", ())
    assert "could not start" in result.reason
    assert "that b/tier=x selects (there are default/tier=x)" in result.reason


def test_a_union_of_selectors_needs_one_match_and_a_list_all(cluster):
    cluster.apply(pod("a", tier="x"))
    cluster.wait("pods tier=x;app=nginx;shop/;tier=z ready = 3")
    assert len(cluster.strike({"pause": "pods:tier=z;tier=x;default/tier=*"}, "1ms")[0].targets) == 1
    with pytest.raises(UsageError, match="no pod with these labels"):
        cluster.pause("pods:tier=z, pods:tier=x")
    for wrong in ("tier=x;", ";tier=x", "a/b=c;" * 100 + "?"):
        with pytest.raises(UsageError):
            cluster.pause(f"pods:{wrong}")
        with pytest.raises(UsageError):
            cluster.wait(f"pods {wrong} ready >= 1")


def test_all_parts_of_a_netem_meet_the_same_pods_in_each_turn(cluster):
    netem = {"action": "netem", "delay": {"latency": "1ms"}, "loss": {"loss": "1"}, "duration": "1s"}
    schedule = {"schedule": "@every 2s", "type": "NetworkChaos", "networkChaos": {**ONE, **netem, "target": ONE}}
    faults = cluster.run(resource("Schedule", schedule)).run.strikes
    assert [fault.action for fault in faults] == ["delay", "loss"] * 3
    assert [fault.targets for fault in faults[::2]] == [fault.targets for fault in faults[1::2]]
    assert all(len(set(fault.targets)) == 2 for fault in faults)
    assert len({fault.targets for fault in faults}) > 1


@pytest.mark.fast
def test_what_targets_select(cluster):
    cluster.apply(pod("a", tier="x"))
    cluster.apply(pod("b", node="worker-1", tier="y"))
    cluster.wait("pods app!=nginx are Ready")
    for target, names in {
        "pods:default/tier=*": "ab",
        "pods:default/app!=*+tier!=x": "b",
        "pods:.metadata.annotations.a.b/c=a+.status.phase=Running": "a",
        "at most 5 of pods:tier=* on zone-of:b": "b",
    }.items():
        [fault] = cluster.strike({"pause": target, "containers": "(first)"}, "1ms")
        assert fault.targets == tuple(f"pod/default/{name}" for name in names)
        assert "side" not in fault.effect
    with pytest.raises(UsageError, match="none of them is on such a machine"):
        cluster.pause("pods:tier=x on worker-1")
    [cut] = cluster.strike({"partition": "pods:tier=* | pods:tier=*"}, "1ms")
    assert cut.groups[0] == cut.groups[1]


@pytest.mark.parametrize(("down", "outcome"), [("1s", "holds"), ("25s", "violated")])
def test_a_status_check_fails_after_so_many_failures_in_a_row(cluster, down, outcome):
    http = {"url": "http://web.default.svc/", "criteria": {"statusCode": "200"}}
    check = {"mode": "Continuous", "intervalSeconds": 5, "failureThreshold": 4, "duration": "30s", "http": http}
    failure = {**ONE, "mode": "all", "action": "pod-failure", "duration": down}
    result = cluster.run(f"{resource('StatusCheck', check)}---\n{resource('PodChaos', failure)}")
    assert result.outcome == outcome, result.reason
    assert ("failing >= 4" in result.reason) is (outcome == "violated")


def test_run_brings_the_application_and_its_clients_along(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "app.yaml").write_text(yaml.safe_dump_all([dict(NGINX), SERVICE]))
    (tmp_path / "chaos.yaml").write_text(
        resource("PodChaos", {**ONE, "mode": "all", "action": "pod-failure", "duration": "2s"})
    )
    run = ["run", "chaos.yaml", "--world", "sim", "--no-report"]
    for more, said in [
        ([], "bring the application along with -f"),
        (["-f", "none.yaml"], "no such file"),
        (
            ["-f", "app.yaml", "--url", "http://wbe/"],
            "no Service wbe in the namespace default; one of http://web.default",
        ),
        (["-f", "app.yaml", "--url", "http://127.0.0.1:8080/"], "does not name anything in the cluster"),
        (["-f", "app.yaml", "--at-least", "5%"], "is for the clients of --url"),
    ]:
        assert main([*run, *more]) == 2
        assert said in capsys.readouterr().err
    assert not (tmp_path / ".capstan").exists()
    assert main([*run, "-f", "app.yaml", "--url", "http://web/", "--out", "run", "-o", "json"]) == 1
    assert "at least 99" in json.loads(capsys.readouterr().out)["reason"]
    assert f"-f {tmp_path}/app.yaml --url http://web/" in (tmp_path / "run" / "run.json").read_text()
    (tmp_path / "app.yaml").unlink()
    assert main(["replay", "run"]) == 0


def run_with(tmp_path, chaos, *more, service=SERVICE):
    (tmp_path / "app.yaml").write_text(yaml.safe_dump_all([dict(NGINX), service]))
    (tmp_path / "chaos.yaml").write_text(chaos)
    files = [str(tmp_path / "chaos.yaml"), "-f", str(tmp_path / "app.yaml"), "--out", str(tmp_path / "run")]
    return main(["run", *files, "--world", "sim", "--no-report", *more])


@pytest.mark.parametrize(
    ("port", "said"),
    [({"port": 80, "targetPort": 81}, "never answered"), ({"port": 8080, "targetPort": 80}, "port 80; it has 8080")],
)
def test_a_url_that_never_answers_could_not_start(port, said, tmp_path, capsys):
    wrong = {**SERVICE, "spec": {**SERVICE["spec"], "ports": [port]}}
    chaos = resource("PodChaos", {**ONE, "action": "pod-kill"})
    assert run_with(tmp_path, chaos, "--url", "http://web/", service=wrong) == 2
    printed = capsys.readouterr().out
    assert "COULD NOT START" in printed
    assert said in printed


@pytest.mark.fast
@pytest.mark.parametrize("url", ["http://api.example.com/", "https://example.com/", "http://10.0.0.1/\x1b[2J"])
def test_the_url_of_the_command_replaces_one_outside_of_the_application(url, tmp_path, capsys):
    (tmp_path / "run").mkdir()
    (tmp_path / "run/run.json").touch()  # so that the file is read, and not run
    check = {"http": {"url": url, "criteria": {"statusCode": "200"}}}
    run_with(tmp_path, resource("StatusCheck", check), "--url", "http://web/")
    said = capsys.readouterr().err
    assert "the StatusCheck asks http://web/ instead of" in said
    assert "\x1b" not in said


def test_a_failed_pod_without_probes_stays_ready_and_gets_its_share_of_the_requests(tmp_path):
    chaos = resource("PodChaos", {**ONE, "action": "pod-failure", "duration": "8s"})
    assert run_with(tmp_path, chaos, "--url", "http://web/") == 1
    run, _ = run_directory.load(tmp_path / "run")
    (fault,) = run.strikes
    during = [o.outcome == "ok" for o in run.operations if fault.since + 0.5 < o.start < fault.until]
    assert (fault.proof, sum(during) / len(during)) == ("confirmed", pytest.approx(2 / 3, abs=0.12))
    assert all(o.outcome == "ok" for o in run.operations if o.start > fault.until + 0.5 and o.end < 1e9)


def test_an_idle_container_does_what_one_with_a_replaced_image_does(cluster):
    fields = {
        "plain": {},
        "once": {},
        "command": {"command": ["nginx", "-g", "daemon off;"]},
        "probe": {"readinessProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 1}},
        "exec": {"readinessProbe": {"exec": {"command": ["true"]}, "periodSeconds": 1}},
    }
    for name, more in fields.items():
        made = pod(name, tier="x")
        made["spec"] |= {"containers": [{"name": "main", "image": "nginx", **more}]}
        made["spec"] |= {"initContainers": [{"name": "first", "image": "busybox", "command": ["true"]}]}
        made["spec"] |= {"restartPolicy": "Never" if name == "once" else "Always"}
        cluster.apply(made)

    def states():
        found = {name: cluster.get("pod", name)["status"] for name in fields}
        assert {status["initContainerStatuses"][0]["restartCount"] for status in found.values()} == {0}
        mains = {name: status["containerStatuses"][0] for name, status in found.items()}
        return {name: (*each["state"], each["ready"], each["restartCount"]) for name, each in mains.items()}

    cluster.wait("pods tier=x ready = 5")
    with cluster.fault("idle", "pods:tier=x"):
        cluster.sleep(5)
        ready, unready = ("running", True, 1), ("running", False, 1)
        assert states() == {
            "plain": ready,
            "once": ready,
            "command": ("waiting", False, 0),
            "probe": unready,
            "exec": unready,
        }
    cluster.sleep(3)  # less than a back-off
    assert states() == {name: ("running", True, 1 if name == "command" else 2) for name in fields}
