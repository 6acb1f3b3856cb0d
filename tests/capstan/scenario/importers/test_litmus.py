"""Engines of Litmus as timelines, and what is refused."""

import pytest
import yaml

from capstan.scenario import files, writer
from capstan.scenario.yaml_source import FileError

ONE = "one of pods:shop/app=web"
NODE = "one of nodes-of:shop/app=web"


def engine(name, more=None, kind="ChaosEngine", app=None, **variables):
    env = [{"name": key, "value": str(value)} for key, value in variables.items()]
    spec = {
        **({"appinfo": {"appns": "shop", "applabel": "app=web"}} if app is None else app),
        "chaosServiceAccount": "litmus",
        "experiments": [{"name": name, "spec": {"components": {"env": env}, **(more or {})}}],
    }
    return yaml.safe_dump({"apiVersion": "litmuschaos.io/v1alpha1", "kind": kind, "spec": spec})


def installed(name, **variables):
    spec = {"definition": {"image": "litmus", "env": [{"name": k, "value": str(v)} for k, v in variables.items()]}}
    head = {"apiVersion": "litmuschaos.io/v1alpha1", "kind": "ChaosExperiment", "metadata": {"name": name}}
    return yaml.safe_dump({**head, "spec": spec}) + "---\n"


def rounds(entry, times, interval, pods="shop/app=web", **more):
    seconds = times * int(interval.removesuffix("s"))
    again = {"every": interval, "repeat": times, "repeatFor": f"{seconds}s", "eachTime": True, "blocking": True, **more}
    return [
        {**entry, "when": f"pods {pods} are Ready", "within": "3m", **(again if times > 1 else {})},
        {"wait": interval},
    ]


def for_a_minute(entry):
    return [{**entry, "for": "60s"}, {"wait": "60s"}]


@pytest.mark.parametrize(
    ("text", "timeline"),
    [
        (engine("pod-delete"), rounds({"delete": {"targets": ONE, "grace": "0"}}, 3, "5s")),
        (engine("pod-delete", FORCE="", CHAOS_INTERVAL="", TOTAL_CHAOS_DURATION=""), rounds({"delete": ONE}, 3, "10s")),
        (
            installed("pod-delete", CHAOS_INTERVAL=4, TOTAL_CHAOS_DURATION=99)
            + engine("pod-delete", TOTAL_CHAOS_DURATION=8),
            rounds({"delete": ONE}, 2, "4s"),
        ),
        (
            engine("pod-delete", FORCE="false", PODS_AFFECTED_PERC=50, TOTAL_CHAOS_DURATION=5, TARGET_PODS=""),
            rounds({"delete": "50% rounded down of pods:shop/app=web"}, 1, "5s"),
        ),
        (
            engine("container-kill", TARGET_PODS="a,b", TARGET_CONTAINER="c", CONTAINER_RUNTIME="crio"),
            rounds(
                {"restart": {"targets": "pod:shop/a, pod:shop/b", "containers": ["c"]}},
                2,
                "10s",
                "shop/.metadata.name=a;shop/.metadata.name=b",
                sameTargets=True,
            ),
        ),
        (
            engine("pod-cpu-hog", TARGET_CONTAINER="a,b"),
            for_a_minute({"stress": {"targets": ONE, "cpu": 1, "containers": ["a", "b"]}}),
        ),
        (
            engine("pod-memory-hog", TARGET_CONTAINER="all"),
            for_a_minute({"stress": {"targets": ONE, "cpu": 1, "memory": "524288KB"}}),
        ),
        (engine("pod-http-latency"), for_a_minute({"http": {"targets": ONE, "port": 80, "by": "2s"}})),
        (
            engine("pod-network-rate-limit"),
            for_a_minute({"bandwidth": {"from": ONE, "rate": "125KB", "queue": "16777ms"}}),
        ),
        (
            engine("pod-cpu-hog", CPU_CORES=2, CPU_LOAD=25),
            for_a_minute({"stress": {"targets": ONE, "cpu": 0.5, "containers": ["(first)"]}}),
        ),
        (
            engine("pod-network-latency", RAMP_TIME=2, NODE_LABEL="disk=ssd"),
            [
                {"wait": "2s"},
                *for_a_minute({"delay": {"from": f"{ONE} on label:disk=ssd", "by": "2s"}}),
                {"wait": "2s"},
            ],
        ),
        (
            engine("pod-network-loss", NETWORK_PACKET_LOSS_PERCENTAGE=30, NETWORK_INTERFACE="eth0"),
            for_a_minute({"loss": {"from": ONE, "probability": "30%"}}),
        ),
        (
            engine("pod-network-partition"),
            for_a_minute({"isolate": {"targets": "pods:shop/app=web", "kinds": ["tcp.syn", "udp.*"]}}),
        ),
        (
            engine("pod-dns-error", TARGET_HOSTNAMES='["db"]', MATCH_SCHEME="substring"),
            for_a_minute({"dns": {"targets": ONE, "names": ["*db*"]}}),
        ),
        (
            engine("pod-http-status-code", STATUS_CODE=503, MODIFY_RESPONSE_BODY="false"),
            for_a_minute({"http": {"targets": ONE, "port": 80, "status": 503}}),
        ),
        (
            engine(
                "node-cpu-hog", TARGET_NODES="ip-1,ip-2", SEQUENCE="serial", TOTAL_CHAOS_DURATION=60, NODE_CPU_CORE=""
            ),
            [
                {
                    "sequence": for_a_minute(
                        {"stress": {"targets": "at most 2 of nodes-of:shop/app=web", "cpuPercent": 100}}
                    ),
                    "oneByOne": True,
                }
            ],
        ),
        (engine("node-drain", TARGET_NODE="worker-1"), for_a_minute({"drain": "worker-1", "within": "60s"})),
        (engine("kubelet-service-kill"), for_a_minute({"kill": "one of kind:kubelet on nodes-of:shop/app=web"})),
        (engine("kubelet-service-kill", TARGET_NODE="worker-1"), for_a_minute({"kill": "kind:kubelet on worker-1"})),
        (
            engine("docker-service-kill", NODE_LABEL="disk=ssd, pool==a"),
            [{"runtime": "one of label:disk=ssd+pool=a", "for": "90s"}, {"wait": "90s"}],
        ),
        (
            engine("node-taint", TAINTS="chaos"),
            for_a_minute({"taint": {"targets": NODE, "key": "chaos=node-taint", "effect": "NoExecute"}}),
        ),
        (
            engine("node-taint", TAINTS="a.io/b=c:NoSchedule"),
            for_a_minute({"taint": {"targets": NODE, "key": "a.io/b=c"}}),
        ),
        (engine("node-poweroff"), for_a_minute({"poweroff": {"targets": NODE, "unsynced": "kept"}})),
        (
            engine("node-restart", TARGET_NODE_IP="192.0.2.1", TOTAL_CHAOS_DURATION=""),
            [{"restart": {"targets": "at most 1 of nodes-of:shop/app=web", "way": "graceful"}}, {"wait": "30s"}],
        ),
        (
            engine("node-io-stress", TOTAL_CHAOS_DURATION=60, NODES_AFFECTED_PERC=100, CPU=2),
            for_a_minute({"stress": {"targets": "workers", "cpu": 3, "memory": "268435456", "diskPercent": 10}}),
        ),
        (
            engine("pod-network-loss", NETWORK_PACKET_LOSS_PERCENTAGE="10-100", PODS_AFFECTED_PERC="25-50"),
            for_a_minute({"loss": {"from": "25%..50% rounded down of pods:shop/app=web", "probability": "10%..100%"}}),
        ),
        (
            engine("pod-cpu-hog", CPU_CORES="1-4", CPU_LOAD="50-75", TARGET_CONTAINER="all"),
            for_a_minute({"stress": {"targets": ONE, "cpu": "0.5..3"}}),
        ),
        (
            engine("node-cpu-hog", CPU_LOAD="20-80", NODES_AFFECTED_PERC="50-50"),
            for_a_minute({"stress": {"targets": "50% rounded down of workers", "cpuPercent": "20..80"}}),
        ),
        (
            engine("pod-http-status-code", STATUS_CODE="500,418,503", MODIFY_RESPONSE_BODY="false"),
            [
                {
                    "parallel": [{"http": {"targets": ONE, "port": 80, "status": s}, "for": "60s"} for s in (500, 503)],
                    "pickOne": True,
                },
                {"wait": "60s"},
            ],
        ),
    ],
    ids=range(29),
)
def test_an_experiment_becomes_entries(text, timeline):
    scenario = files.parse(text, "engine.yaml")
    assert writer.scenario_to_dict(files.parse(writer.dump(scenario), "again.yaml"))["timeline"] == timeline
    assert scenario.steady.conditions[-1].predicate == "are Ready"
    assert "chaosServiceAccount" in scenario.teaches


@pytest.mark.parametrize(
    ("command", "action", "way"),
    [
        ("sudo systemctl reboot; true", "restart", "graceful"),
        ("/sbin/shutdown -r now", "restart", "graceful"),
        ("sudo reboot -f", "restart", "abrupt"),
        ("sudo poweroff", "poweroff", "graceful"),
        ("-o ServerAliveInterval=1 -o BatchMode=yes 'sudo systemctl poweroff -ff' ; true", "poweroff", "abrupt"),
    ],
)
def test_the_command_decides_how_a_node_goes_down(command, action, way):
    step = files.parse(engine("node-restart", REBOOT_COMMAND=command), "engine.yaml").timeline[0]
    assert (step.action, step.args["way"]) == (action, way)


@pytest.mark.parametrize("name", ["kubelet-service-kill", "node-drain"])
def test_a_failing_node_meets_the_timers_of_kubernetes(name):
    converted = writer.dump(files.parse(engine(name), "engine.yaml"))
    assert files.parse(converted, "again.yaml").shape.profile == "kubernetes"


@pytest.mark.parametrize(
    ("name", "winner", "loser"),
    [
        ("node-drain", "TARGET_NODE", "NODE_LABEL"),
        ("node-cpu-hog", "TARGET_NODES", "NODES_AFFECTED_PERC"),
        ("node-memory-hog", "MEMORY_CONSUMPTION_PERCENTAGE", "MEMORY_CONSUMPTION_MEBIBYTES"),
        ("node-io-stress", "FILESYSTEM_UTILIZATION_PERCENTAGE", "FILESYSTEM_UTILIZATION_BYTES"),
    ],
)
def test_a_variable_that_another_overrides_is_a_note(name, winner, loser):
    scenario = files.parse(engine(name, **{winner: 20, loser: 30}), "engine.yaml")
    assert f"as in Litmus, {loser} has no effect beside {winner}" in files.conversion_notes(scenario)


def appinfo(applabel, **more):
    return {"appinfo": {"appns": "shop", "appkind": "statefulset", "applabel": applabel, **more}}


SET = "+.controller.kind=StatefulSet"
WORKLOADS = [{"kind": "deployment", "namespace": "a", "names": "x,y"}]


@pytest.mark.parametrize(
    ("name", "app", "variables", "target"),
    [
        ("pod-delete", appinfo("a=b, c"), {}, f"one of pods:shop/a=b{SET};shop/c=*{SET}"),
        ("pod-delete", appinfo("a=b,c=d", labelMatchMode="intersection"), {}, f"one of pods:shop/a=b+c=d{SET}"),
        ("pod-delete", appinfo("db"), {}, f"one of pods:shop/{SET[1:]}+.controller.name=db"),
        ("pod-delete", {"appinfo": {"appns": "shop"}}, {}, "one of pods:shop/"),
        ("pod-delete", {}, {"TARGET_PODS": "a"}, "pod:default/a"),
        ("pod-delete", None, {"TARGET_PODS": "a", "NODE_LABEL": "disk=ssd"}, "pod:shop/a"),
        ("pod-dns-error", None, {"NODE_LABEL": "disk=ssd"}, ONE),
        ("pod-delete", None, {"TARGETS": "pod:a:[x,y]", "PODS_AFFECTED_PERC": 50}, "pod:a/x, pod:a/y"),
        ("pod-delete", None, {"TARGETS": "KIND:a:[]:union", "TARGET_PODS": "x"}, "pod:a/x"),
        (
            "pod-delete",
            None,
            {"TARGETS": "deployment:a:[k=v]; statefulset:b:[k=v]:union"},
            f"one of pods:a/k=v+.deployment=*;b/k=v{SET}",
        ),
        (
            "pod-delete",
            {"selectors": {"workloads": WORKLOADS}, **appinfo("a=b")},
            {},
            "one of pods:a/.deployment=x, pods:a/.deployment=y",
        ),
        ("pod-delete", {"selectors": {"pods": [{"namespace": "a", "names": "x"}]}}, {}, "pod:a/x"),
        ("pod-network-partition", appinfo("a=b,c=d"), {}, "pods:shop/a=b"),
        ("node-drain", appinfo("a=b,c=d"), {}, "one of nodes-of:shop/a=b"),
        ("node-drain", None, {"TARGETS": "deployment:a:[k=v]"}, "one of nodes-of:a/k=v"),
    ],
    ids=range(15),
)
def test_what_an_engine_selects(name, app, variables, target):
    scenario = files.parse(writer.dump(files.parse(engine(name, app=app, **variables), "engine.yaml")), "again.yaml")
    assert [each.text for each in scenario.timeline[0].args["targets"]] == [target]


@pytest.mark.parametrize("name", ["pod-delete", "container-kill"])
@pytest.mark.parametrize("sequence", ["parallel", "serial", "random"])
def test_a_day_of_rounds_is_as_short_a_file_as_a_minute(name, sequence):
    def lines(seconds):
        text = engine(name, TOTAL_CHAOS_DURATION=seconds, CHAOS_INTERVAL=5, SEQUENCE=sequence, PODS_AFFECTED_PERC=50)
        return writer.dump(files.parse(writer.dump(files.parse(text, "engine.yaml")), "again.yaml")).count("\n")

    assert lines(86400) == lines(60)


def test_a_spare_variable_is_a_note():
    scenario = files.parse(engine("pod-network-latency", CHAOS_INTERVAL=10), "engine.yaml")
    assert "CHAOS_INTERVAL means nothing to pod-network-latency" in scenario.teaches


@pytest.mark.parametrize(
    ("text", "said"),
    [
        (engine("pod-autoscaler"), "does not read the experiment 'pod-autoscaler' of Litmus"),
        (engine("ec2-stop-by-id"), "cannot be done here: it stops a machine through .*use node-poweroff"),
        (engine("node-taint"), "TAINTS is missing"),
        (engine("node-taint", TAINTS="a=b:NoExecute,c=d:NoSchedule"), "TAINTS cannot be"),
        (engine("node-taint", TAINTS="two words:NoExecute"), "TAINTS cannot be"),
        (engine("node-restart", REBOOT_COMMAND="sleep 5; sudo reboot"), "a node has no shell here"),
        (engine("kubelet-service-kill", TARGET_NODE="worker-0,worker-1"), "TARGET_NODE names 2 nodes"),
        (engine("node-cpu-hog", CPU_LOAD=0), "the stress only sleeps"),
        (engine("pod-delete", kind="ChaosExperiment"), "only a ChaosEngine is read"),
        (engine("pod-delete", {"probe": [{"name": "p"}]}), "'probe' is not read"),
        (engine("pod-dns-error", SEQUENCE="random"), "SEQUENCE cannot be 'random'"),
        (engine("pod-cpu-hog-exec", PODS_AFFECTED_PERC="25-50"), "'25-50' is not possible"),
        (engine("pod-delete", PODS_AFFECTED_PERC="50-25"), "'25' is not possible"),
        (engine("pod-http-status-code", STATUS_CODE=418), "does not take the STATUS_CODE 418"),
        (engine("pod-delete", app={}), "it names no pods"),
        (engine("pod-delete", app={"appinfo": {"appkind": "deployment"}}), "are no labels"),
        (engine("pod-delete", TARGETS="app=web"), "TARGETS cannot be"),
        (engine("pod-delete", TARGETS="Deployment:shop:[app=web]"), "finds no pod of the kind"),
        (engine("pod-delete", TARGETS="pod:shop:[app=web]"), "are no names of pods"),
        (engine("pod-delete", TARGETS="deployment:shop:[app=web]:both"), "cannot be 'both'"),
        (engine("pod-delete", CHAOS_INTERVAL="5-10"), "'5-10' is not possible"),
        (engine("pod-network-loss", DESTINATION_PORTS=80), "DESTINATION_PORTS has no counterpart"),
        ("{apiVersion: argoproj.io/v1alpha1, kind: Workflow, spec: {image: litmuschaos/k8s}}", "workflow of Litmus"),
        (engine("pod-network-rate-limit", LIMIT="much"), "LIMIT cannot be 'much'"),
        (engine("pod-cpu-hog", CPU_CORES=""), "takes all cores"),
        (engine("pod-delete", FORCE="yes"), "FORCE cannot be 'yes'"),
        (engine("pod-dns-error", MATCH_SCHEME="exakt"), "MATCH_SCHEME cannot be 'exakt'"),
        (engine("pod-http-modify-header", HEADER_MODE="req", HEADERS_MAP='{"a": "b"}'), "HEADER_MODE cannot be"),
        (engine("pod-delete", {"components": {"env": {"FORCE": "true"}}}), "a mapping where a list is meant"),
        (engine("pod-delete", {"components": {"envs": [{"name": "FORCE", "value": "true"}]}}), "'envs'"),
        (engine("pod-delete", {"components": [{"env": []}]}), "a list where a mapping is meant"),
        (engine("pod-delete", {"components": {"env": ["FORCE=true"]}}), "a variable needs a name"),
    ],
    ids=range(32),
)
def test_what_has_no_counterpart_is_refused(text, said):
    with pytest.raises(FileError, match=said):
        files.parse(text, "engine.yaml")
