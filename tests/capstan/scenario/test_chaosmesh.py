"""Chaos Mesh's resources as timelines, and what is told of fields that have no counterpart."""

from typing import Any

import pytest

from capstan.scenario import files, writer
from capstan.scenario.model import Scenario
from capstan.scenario.yaml_source import FileError
from cluster.base.errors import UsageError

PODS = {"mode": "all", "selector": {"labelSelectors": {"app": "web"}}}
SYSTEM = {"namespaces": ["kube-system"]}
STORE = {"mode": "one", "selector": {**SYSTEM, "labelSelectors": {"component": "etcd", "tier": "control-plane"}}}
WEB, FIRST = "pods:default/app=web", {"containers": ["(first)"]}


def every(**selector):
    return {"mode": "all", "selector": selector}


def expression(key, operator, *values):
    return [{"key": key, "operator": operator, "values": list(values)}]


def resource(kind: str, spec: dict[str, Any], **metadata: Any) -> str:
    import yaml

    body = {"apiVersion": "chaos-mesh.org/v1alpha1", "kind": kind, "metadata": {"name": "x", **metadata}, "spec": spec}
    return yaml.safe_dump(body)


def read(text: str) -> Scenario:
    return files.parse(text, "mesh.yaml")


def timeline(kind: str, spec: dict[str, Any], **metadata: Any) -> list[Any]:
    """Its entries as we would write them."""
    scenario = read(resource(kind, spec, **metadata))
    files.parse(writer.dump(scenario), "again.yaml")  # what was read can be written and read again
    found: list[Any] = writer.scenario_to_dict(scenario)["timeline"]
    return found


SELECTED = [
    (STORE, "one of kind:store"),
    (every(**SYSTEM, labelSelectors={"k8s-app": "kube-proxy"}), "kind:proxy"),
    (
        every(
            **SYSTEM,
            labelSelectors={"tier": "control-plane"},
            expressionSelectors=expression("component", "NotIn", "etcd"),
        ),
        "kind:apiserver, kind:controller-manager, kind:scheduler",
    ),
    (every(**SYSTEM, labelSelectors={"k8s-app": "kube-dns"}), "pods:kube-system/k8s-app=kube-dns"),
    # Outside of kube-system, no way of selecting means a component.
    (every(labelSelectors={"component": "etcd"}), "pods:default/component=etcd"),
    (every(namespaces=["shop"], labelSelectors={"component": "etcd"}), "pods:shop/component=etcd"),
    (every(expressionSelectors=expression("k8s-app", "In", "kube-proxy")), "pods:default/k8s-app=kube-proxy"),
    (every(labelSelectors={"component": "etcd"}, nodes=["worker-0"]), "pods:default/component=etcd on worker-0"),
    (every(pods={"shop": ["etcd-master-1"]}), "pod:shop/etcd-master-1"),
    (every(pods={"shop": ["a"]}, labelSelectors={"ignored": "there"}), "pod:shop/a"),
    (every(expressionSelectors=expression("app", "NotIn", "a", "b")), "pods:default/app!=a+app!=b"),
    (every(expressionSelectors=expression("a", "Exists") + expression("b", "DoesNotExist")), "pods:default/a=*+b!=*"),
    (every(annotationSelectors={"a.b/c": "d"}), "pods:default/.metadata.annotations.a.b/c=d"),
    (every(fieldSelectors={"metadata.name": "a"}), "pods:default/.metadata.name=a"),
    (every(labelSelectors={"a": "b"}, podPhaseSelectors=["Running"]), "pods:default/a=b+.status.phase=Running"),
    (every(nodes=["worker-1"], nodeSelectors={"disk": "ssd"}), "pods:default/ on worker-1, label:disk=ssd"),
    (
        {
            "mode": "all",
            "selector": {
                **SYSTEM,
                "labelSelectors": {"component": "kube-apiserver"},
                "nodes": ["master-0", "master-2"],
            },
        },
        "apiserver-0, apiserver-2",
    ),
    ({"mode": "all", "selector": {"pods": {"kube-system": ["etcd-master-1"]}}}, "store-1"),
    (PODS, "pods:default/app=web"),
    (
        {"mode": "all", "selector": {"namespaces": ["a", "b"], "labelSelectors": {"app": "web", "tier": "x"}}},
        "pods:a/app=web+tier=x;b/app=web+tier=x",
    ),
    (
        {
            "mode": "all",
            "selector": {"expressionSelectors": [{"key": "app", "operator": "In", "values": ["web", "api"]}]},
        },
        "pods:default/app=web;default/app=api",
    ),
    ({"mode": "all", "selector": {"namespaces": ["shop"]}}, "pods:shop/"),
    ({"mode": "all", "selector": {"pods": {"shop": ["web-0"]}}}, "pod:shop/web-0"),
    (
        {"mode": "fixed", "value": "2", "selector": {"nodes": ["worker-1", "worker-7", "worker-2"]}},
        "at most 2 of pods:default/ on worker-1, worker-7, worker-2",
    ),
    (
        {"mode": "fixed-percent", "value": "50", "selector": {"nodeSelectors": {"disk": "ssd"}}},
        "50% rounded up of pods:default/ on label:disk=ssd",
    ),
    (
        {"mode": "random-max-percent", "value": "40", **{"selector": PODS["selector"]}},
        "0%..40% rounded up of pods:default/app=web",
    ),
]


@pytest.mark.parametrize(("whom", "target"), SELECTED, ids=[target for _, target in SELECTED])
def test_which_targets_a_selector_means(whom: dict[str, Any], target: str) -> None:
    spec = {**whom, "action": "pod-failure", "duration": "30s"}
    assert timeline("PodChaos", spec) == [{"idle" if "pod" in target else "kill": target, "for": "30s"}]


def test_the_namespace_of_the_resource_is_the_selectors() -> None:
    spec = {**PODS, "timeOffset": "1s"}
    assert timeline("TimeChaos", spec, namespace="shop") == [
        {"clockJump": {"targets": "pods:shop/app=web", "by": "1s", **FIRST}}
    ]
    spec = {**every(labelSelectors={"component": "etcd"}), "action": "pod-kill"}
    assert timeline("PodChaos", spec, namespace="kube-system") == [{"restart": "kind:store"}]


NETWORK: list[tuple[dict[str, Any], list[Any]]] = [
    ({"action": "partition"}, [{"isolate": {"targets": "one of kind:store", "direction": "out"}}]),
    ({"action": "partition", "direction": "from"}, [{"isolate": {"targets": "one of kind:store", "direction": "in"}}]),
    ({"action": "partition", "direction": "both", "duration": "1m"}, [{"isolate": "one of kind:store", "for": "60s"}]),
    (
        {"action": "partition", "direction": "both", "target": PODS},
        [{"partition": ["one of kind:store", "pods:default/app=web"]}],
    ),
    (
        {"action": "partition", "target": PODS},
        [{"partition": {"between": ["one of kind:store", "pods:default/app=web"], "oneWay": True}}],
    ),
    (
        {"action": "partition", "direction": "from", "target": PODS},
        [{"partition": {"between": ["pods:default/app=web", "one of kind:store"], "oneWay": True}}],
    ),
    (
        {"action": "delay", "delay": {"latency": "10ms", "jitter": "2ms", "correlation": "25"}},
        [
            {
                "delay": {
                    "from": "one of kind:store",
                    "by": "10ms",
                    "jitter": "2ms",
                    "distribution": "uniform",
                    "correlation": "25%",
                }
            }
        ],
    ),
    (
        {"action": "loss", "direction": "from", "target": PODS, "loss": {"loss": "30", "correlation": "0"}},
        [{"loss": {"from": "pods:default/app=web", "to": "one of kind:store", "probability": "30%"}}],
    ),
    (
        {"action": "duplicate", "direction": "both", "duplicate": {"duplicate": "5"}},
        [{"duplicate": {"from": "one of kind:store", "both": True, "probability": "5%"}}],
    ),
    (
        {"action": "corrupt", "corrupt": {"corrupt": "5"}},
        [{"corrupt": {"from": "one of kind:store", "probability": "5%"}}],
    ),
    (
        {"action": "bandwidth", "bandwidth": {"rate": "1mbps", "limit": 2000000, "buffer": 10000, "peakrate": 9}},
        [{"bandwidth": {"from": "one of kind:store", "rate": "1MB", "queue": "2s"}}],
    ),
    ({"action": "netem", "rate": {"rate": "8mbit"}}, [{"bandwidth": {"from": "one of kind:store", "rate": "1MB"}}]),
    ({"action": "partition", "target": STORE}, [{"loss": {"from": "one of kind:store", "to": "one of kind:store"}}]),
    (
        {"action": "netem", "loss": {"loss": "1"}, "delay": {"latency": "1s"}},
        [
            {"delay": {"from": "one of kind:store", "by": "1s"}},
            {"loss": {"from": "one of kind:store", "probability": "1%"}, "sameTargets": True},
        ],
    ),
]


@pytest.mark.parametrize(("spec", "entries"), NETWORK, ids=[str(spec) for spec, _ in NETWORK])
def test_network_chaos(spec: dict[str, Any], entries: list[Any]) -> None:
    assert timeline("NetworkChaos", {**STORE, **spec}) == entries


POD: list[tuple[dict[str, Any], list[Any]]] = [
    ({"action": "pod-kill", **STORE}, [{"restart": "one of kind:store"}]),
    ({"action": "container-kill", "containerNames": ["etcd"], **STORE}, [{"restart": "one of kind:store"}]),
    ({"action": "pod-failure", "duration": "30s", **STORE}, [{"kill": "one of kind:store", "for": "30s"}]),
    (
        {"action": "pod-kill", "gracePeriod": 0, **PODS},
        [{"delete": {"targets": WEB, "grace": "0"}}],
    ),
    (
        {"action": "pod-kill", **PODS, "mode": "fixed", "value": "2"},
        [{"delete": {"targets": f"at most 2 of {WEB}", "grace": "0"}}],
    ),
    (
        {"action": "pod-kill", "mode": "all", "selector": {"pods": {"shop": ["web-0", "web-1"]}}},
        [{"delete": {"targets": "pods:shop/.metadata.name=web-0;shop/.metadata.name=web-1", "grace": "0"}}],
    ),
]


@pytest.mark.parametrize(("spec", "entries"), POD, ids=[str(spec) for spec, _ in POD])
def test_pod_chaos(spec: dict[str, Any], entries: list[Any]) -> None:
    assert timeline("PodChaos", spec) == entries


ON_CONTAINERS: list[tuple[str, dict[str, Any], dict[str, Any]]] = [
    ("PodChaos", {"action": "pod-failure", "duration": "9s"}, {"idle": WEB, "for": "9s"}),
    (
        "PodChaos",
        {"action": "container-kill", "containerNames": ["a"]},
        {"restart": {"targets": WEB, "containers": ["a"]}},
    ),
    (
        "StressChaos",
        {"stressors": {"cpu": {"workers": 3, "load": 50}, "memory": {"workers": 4, "size": "256MB"}}},
        {"stress": {"targets": WEB, "cpu": 1.5, "memory": "256MB"}},
    ),
    (
        "IOChaos",
        {"action": "fault", "errno": 2, "volumePath": "/data", "path": "/data/wal/*", "methods": ["open", "fsync"]},
        {
            "disk": {
                "targets": WEB,
                "way": "error",
                "files": ["wal/*"],
                "volume": "/data",
                "calls": ["open", "sync"],
                "errno": 2,
                **FIRST,
            }
        },
    ),
    (
        "StressChaos",
        {"stressors": {"cpu": {"workers": 1, "load": 20, "options": ["--cpu 2", "--timeout 5"]}}, "duration": "9s"},
        {"stress": {"targets": WEB, "cpu": 0.4}, "for": "5s"},
    ),
    (
        "IOChaos",
        {"action": "attrOverride", "attr": {"perm": 256}, "volumePath": "/data"},
        {"disk": {"targets": WEB, "way": "permissions", "volume": "/data", "mode": "0400", **FIRST}},
    ),
    (
        "BlockChaos",
        {"action": "delay", "volumeName": "data", "delay": {"latency": "1s"}, "remoteCluster": "b"},
        {"disk": {"targets": WEB, "way": "slow", "by": "1s", "volume": "data", "calls": ["sync"]}},
    ),
    (
        "DNSChaos",
        {"action": "random", "patterns": ["db.*"]},
        {"dns": {"targets": WEB, "way": "random", "names": ["db.*"]}},
    ),
    (
        "HTTPChaos",
        {"target": "Response", "port": 80, "code": 200, "replace": {"code": 503, "body": "bm8="}, "delay": "1s"},
        {
            "http": {
                "targets": WEB,
                "side": "both",
                "port": 80,
                "ifStatus": 200,
                "by": "1s",
                "status": 503,
                "body": "no",
            }
        },
    ),
    (
        "HTTPChaos",
        {
            "target": "Request",
            "port": 80,
            "patch": {"queries": [["a", "1"], ["a", "2"]], "body": {"type": "JSON", "value": '{"b": null}'}},
        },
        {
            "http": {
                "targets": WEB,
                "phase": "request",
                "side": "both",
                "port": 80,
                "mergeJson": {"b": None},
                "addQuery": {"a": ["1", "2"]},
            }
        },
    ),
]


@pytest.mark.parametrize(("kind", "spec", "entry"), ON_CONTAINERS)
def test_chaos_in_containers(kind: str, spec: dict[str, Any], entry: dict[str, Any]) -> None:
    assert timeline(kind, {**PODS, **spec}) == [entry]


def test_network_chaos_on_nodes_is_on_their_pods_and_not_on_the_machines() -> None:
    spec = {"action": "partition", "direction": "both", **every(nodes=["worker-1"])}
    assert timeline("NetworkChaos", spec) == [{"isolate": "pods:default/ on worker-1"}]


DISK: list[tuple[dict[str, Any], dict[str, Any]]] = [
    ({"action": "latency", "delay": "50ms", "percent": 30}, {"way": "slow", "probability": "30%"}),
    ({"action": "latency", "delay": "1s"}, {"way": "slow", "by": "1s"}),
    ({"action": "fault", "errno": 28}, {"way": "full"}),
    ({"action": "fault", "errno": 5}, {"way": "write-error"}),
    ({"action": "fault", "errno": 5, "methods": ["fsync"]}, {"way": "sync-error"}),
    ({"action": "fault", "errno": 5, "methods": ["write", "fsync"]}, {"way": "write-error"}),
    ({"action": "mistake", "mistake": {"filling": "random", "maxOccurrences": 1}}, {"way": "flip"}),
    (
        {"action": "fault", "errno": 5, "volumePath": "/var/lib/etcd", "path": "/var/lib/etcd/member/wal/**/*"},
        {"way": "write-error", "files": ["member/wal/*"]},
    ),
    (
        {"action": "fault", "errno": 5, "volumePath": "/var/lib/etcd", "path": "/var/lib/etcd/**/*"},
        {"way": "write-error"},
    ),
]


@pytest.mark.parametrize(("spec", "fault"), DISK, ids=[str(spec) for spec, _ in DISK])
def test_io_chaos(spec: dict[str, Any], fault: dict[str, Any]) -> None:
    assert timeline("IOChaos", {**STORE, **spec}) == [{"disk": {"targets": "one of kind:store", **fault}}]


@pytest.mark.parametrize(
    ("when", "every"),
    [
        ("@every 30s", "30s"),
        ("@every 1m30s", "90s"),
        ("@hourly", "60m"),
        ("* * * * *", "60s"),
        ("*/5 * * * *", "5m"),
        ("0 * * * *", "60m"),
        ("0 */6 * * *", "6h"),
    ],
)
def test_schedules(when: str, every: str) -> None:
    spec = {"schedule": when, "type": "PodChaos", "historyLimit": 2, "podChaos": {"action": "pod-kill", **STORE}}
    assert timeline("Schedule", spec) == [{"restart": "one of kind:store", "after": every, "every": every, "repeat": 3}]


@pytest.mark.parametrize(
    ("duration", "more", "every"),
    [
        ("4s", {}, "5s"),
        ("5s", {}, "5.1s"),
        ("12s", {}, "12100ms"),
        ("12s", {"startingDeadlineSeconds": 3}, "12100ms"),
        ("12s", {"startingDeadlineSeconds": 1}, "15s"),
        ("12s", {"concurrencyPolicy": "Allow"}, "5s"),
    ],
)
def test_a_schedule_makes_up_for_a_missed_turn_unless_that_is_too_late(duration, more, every) -> None:
    failure = {"action": "pod-failure", "duration": duration, **PODS}
    [entry] = timeline("Schedule", {"schedule": "@every 5s", "type": "PodChaos", "podChaos": failure, **more})
    assert (entry["after"], entry["every"]) == ("5s", every)


def test_the_timeout_of_stress_ng_ends_only_the_stress_of_the_cpu():
    stressors = {"cpu": {"workers": 1, "options": ["--timeout 5"]}, "memory": {"workers": 1, "size": "1MB"}}
    assert timeline("StressChaos", {**PODS, "stressors": stressors}) == [
        {"stress": {"targets": WEB, "cpu": 1}, "for": "5s"},
        {"stress": {"targets": WEB, "memory": "1MB"}, "sameTargets": True},
    ]


@pytest.mark.slow
def test_templates_that_multiply_are_refused_before_they_are_unrolled():
    levels = [{"name": f"t{n}", "templateType": "Serial", "children": [f"t{n + 1}"] * 10} for n in range(12)]
    with pytest.raises(FileError, match="used more than 1,000 times"):
        read(resource("Workflow", workflow(*levels, {"name": "t12", **CLOCK})))


CLOCK = {"templateType": "TimeChaos", "deadline": "20s", "timeChaos": {**PODS, "timeOffset": "5s"}}
JUMP = {"clockJump": {"targets": "pods:default/app=web", "by": "5s", **FIRST}, "for": "20s"}


def workflow(*templates: dict[str, Any]) -> dict[str, Any]:
    return {"entry": templates[0]["name"], "templates": list(templates)}


def test_a_serial_workflow_goes_from_deadline_to_deadline() -> None:
    spec = workflow(
        {"name": "all", "templateType": "Serial", "deadline": "2m", "children": ["a", "rest", "a"]},
        {"name": "a", **CLOCK},
        {"name": "rest", "templateType": "Suspend", "deadline": "5s"},
    )
    wait = {"wait": "20s"}
    assert timeline("Workflow", spec) == [{"sequence": [JUMP, wait, {"wait": "5s"}, JUMP, wait]}]


def test_a_pod_failure_in_a_workflow_lasts_as_long_as_its_deadline() -> None:
    failure = {"templateType": "PodChaos", "podChaos": {"action": "pod-failure", **STORE}}
    spec = workflow({"name": "a", "deadline": "40s", **failure})
    assert timeline("Workflow", spec) == [{"kill": "one of kind:store", "for": "40s"}, {"wait": "40s"}]


def test_a_parallel_workflow_with_a_schedule_inside() -> None:
    schedule = {"schedule": "@every 10s", "type": "PodChaos", "podChaos": {"action": "pod-kill", **STORE}}
    spec = workflow(
        {"name": "all", "templateType": "Parallel", "children": ["a", "s"]},
        {"name": "a", **CLOCK},
        {"name": "s", "templateType": "Schedule", "deadline": "35s", "schedule": schedule},
    )
    again = {"restart": "one of kind:store", "after": "10s", "every": "10s", "repeat": 3}
    assert timeline("Workflow", spec) == [
        {"parallel": [{"sequence": [JUMP, {"wait": "20s"}]}, {"parallel": [again, {"wait": "35s"}]}]}
    ]


def test_several_resources_begin_at_the_same_time() -> None:
    clock = resource("TimeChaos", {**PODS, "timeOffset": "5s"})
    scenario = read(f"{clock}---\n{clock}")
    (whole,) = scenario.timeline
    assert (whole.action, [s.action for s in whole.steps]) == ("parallel", ["clockJump", "clockJump"])


def test_what_comes_with_it_is_checked_and_as_large_as_it_must_be() -> None:
    spec = {"mode": "all", "selector": {"nodes": ["worker-7", "master-4"]}, "timeOffset": "5s"}
    scenario = read(resource("TimeChaos", spec))
    assert (scenario.shape.masters, scenario.shape.workers) == (5, 8)
    assert [check.check for check in scenario.checks] == ["faults-hit", "steady-state"]
    steady = ["all nodes are Ready", "store is writable", "pods default/ are Ready"]
    assert [c.text for c in scenario.steady.conditions] == steady


def test_what_is_carried_over_only_partly_is_noted() -> None:
    spec = {**PODS, "stressors": {"cpu": {"workers": 1, "options": ["--hdd 1"]}}, "remoteCluster": "b"}
    remote, disk, _ = files.conversion_notes(read(resource("StressChaos", spec)))
    assert "remote cluster b" in remote
    assert "`--hdd 1` is left out" in disk
    assert "several clusters" in problems(f"{resource('StressChaos', spec)}---\n{resource('PodChaos', PODS)}")[0]


def problems(text: str) -> list[str]:
    with pytest.raises(FileError) as error:
        read(text)
    return [str(problem) for problem in error.value.problems]


REFUSED: list[tuple[str, dict[str, Any], str]] = [
    (
        "NetworkChaos",
        {**STORE, "action": "partition", "device": "eth1"},
        "'device' is another network card",
    ),
    (
        "NetworkChaos",
        {**STORE, "action": "partition", "externalTargets": ["example.org"]},
        "'externalTargets' are outside of the cluster, where no fault reaches",
    ),
    ("NetworkChaos", {**STORE, "action": "partition", "typo": 1}, "'typo' has no counterpart here; remove it"),
    (
        "NetworkChaos",
        {**STORE, "action": "delay", "delay": {"latency": "1s", "reorder": {"gap": 3}}},
        "'reorder' of a delay cannot be said here; an experiment of its own in our format: reorder",
    ),
    (
        "NetworkChaos",
        {**STORE, "action": "loss", "loss": {"loss": "130"}},
        "'130' is not a percentage; a number from 0 to 100",
    ),
    (
        "NetworkChaos",
        {**STORE, "action": "bandwidth", "bandwidth": {"rate": "1Mb", "limit": 1}},
        "'1Mb' is not a rate",
    ),
    (
        "NetworkChaos",
        {"action": "partition", "selector": {}},
        "'mode' is missing; one of one, all, fixed, fixed-percent",
    ),
    ("NetworkChaos", {**STORE, "action": "partition", "duration": "soon"}, "'soon' is not a duration; such as 300ms"),
    (
        "PodChaos",
        {**PODS, "action": "container-kill"},
        "container-kill needs containerNames",
    ),
    ("PodChaos", {**every(**SYSTEM), "action": "pod-kill"}, "components and pods in one selector"),
    (
        "PodChaos",
        {**every(namespaces=["shop", "kube-system"], labelSelectors={"component": "etcd"}), "action": "pod-kill"},
        "components and pods in one selector",
    ),
    ("HTTPChaos", {**PODS, "target": "Request", "port": 80}, "http: it does nothing"),
    ("HTTPChaos", {**PODS, "target": "Request", "port": 80, "replace": {"code": 500}}, "`status` is for the response"),
    ("HTTPChaos", {**PODS, "target": "Request", "port": 80, "replace": {"body": "{}"}}, "not a text in Base64"),
    (
        "StatusCheck",
        {"http": {"url": "http://127.0.0.1/", "criteria": {"statusCode": "200"}}},
        "does not name anything in the cluster",
    ),
    (
        "TimeChaos",
        {**PODS, "timeOffset": "1s", "clockIds": ["CLOCK_MONOTONIC"]},
        "CLOCK_MONOTONIC cannot be moved here",
    ),
    ("IOChaos", {**PODS, "action": "mistake", "mistake": {}}, "the data in a pod's volume cannot be changed"),
    ("StressChaos", {**STORE, "stressors": {"cpu": {"workers": 1}}}, "components are no containers"),
    ("StressChaos", {**PODS, "stressors": {"memory": {"workers": 1, "size": "125%"}}}, "'125%' is not a size"),
    (
        "IOChaos",
        {**STORE, "action": "attrOverride", "attr": {"perm": 72}},
        "attrOverride cannot be done: files of components have no attributes",
    ),
    ("IOChaos", {**STORE, "action": "fault", "errno": 2}, "errno '2' is not possible here; 5 (EIO) or 28 (ENOSPC)"),
    ("IOChaos", {**STORE, "action": "fault", "errno": 5, "methods": ["read"]}, "method 'read' cannot fail here"),
    (
        "Schedule",
        {"schedule": "15 9 * * 1", "type": "PodChaos", "podChaos": {**STORE, "action": "pod-kill"}},
        "'15 9 * * 1' is not a plain period: a scenario has no wall clock; such as @every 30s",
    ),
    ("Schedule", {"schedule": "@hourly", "type": "KernelChaos"}, "type 'KernelChaos' cannot be done here: it makes"),
    (
        "Workflow",
        workflow({"name": "a", "templateType": "Task", "task": {}}),
        "templateType 'Task' cannot be done here",
    ),
    (
        "Workflow",
        workflow({"name": "a", "templateType": "Serial", "children": ["a"]}),
        "'a' is inside of itself; templates form a tree",
    ),
    ("Workflow", workflow({"name": "a", "templateType": "Serial", "children": ["b"]}), "there is no template 'b'"),
    (
        "Workflow",
        workflow({"name": "a", **CLOCK, "deadline": None}),
        "a chaos in a Workflow needs a deadline; deadline: 30s",
    ),
    ("Schedule", {"schedule": "*/0 * * * *", "type": "TimeChaos", "timeChaos": CLOCK["timeChaos"]}, "'*/0 * * * *' is"),
    (
        "Workflow",
        workflow(
            {
                "name": "a",
                "templateType": "Schedule",
                "deadline": "30s",
                "schedule": {"schedule": "@hourly", "type": "TimeChaos", "timeChaos": CLOCK["timeChaos"]},
            }
        ),
        "needs a deadline after its first turn",
    ),
    ("TimeChaos", {**every(annotationSelectors={"a": "*"}), "timeOffset": "1s"}, "a=*' cannot be said here"),
    ("JVMChaos", PODS, "kind 'JVMChaos' cannot be done here: it rewrites Java methods"),
    ("PodChoas", PODS, "kind 'PodChoas' is not known; did you mean 'PodChaos'?"),
    ("TimeChaos", {**every(annotationSelectors={"a": "b c"}), "timeOffset": "1s"}, "a=b c' cannot be said here"),
    (
        "TimeChaos",
        {"mode": "all", "timeOffset": "1s", "selector": {"nodes": ["gke-1"]}},
        "there is no node 'gke-1'; machines are called master-0, worker-0, ...",
    ),
]


@pytest.mark.parametrize(("kind", "spec", "said"), REFUSED, ids=[said for _, _, said in REFUSED])
def test_what_has_no_counterpart_is_reported_with_its_place(kind: str, spec: dict[str, Any], said: str) -> None:
    found = problems(resource(kind, spec))
    assert any(said in problem for problem in found), found
    assert all(problem.startswith("mesh.yaml:") for problem in found)


def test_what_a_cluster_has_written_is_refused() -> None:
    found = problems(resource("TimeChaos", {**PODS, "timeOffset": "1s"}, uid="1") + "status: {}\n")
    assert [f.partition("metadata")[0] for f in found if "uid" in f]
    assert any("'status' is written by a cluster; remove it" in f for f in found)


def test_a_paused_experiment_is_refused() -> None:
    annotations = {"experiment.chaos-mesh.org/pause": "true"}
    found = problems(resource("TimeChaos", {**PODS, "timeOffset": "1s"}, annotations=annotations))
    assert "the experiment is paused; remove the annotation" in found[0]


def test_a_selector_that_is_no_mapping() -> None:
    with pytest.raises(UsageError):
        read(resource("TimeChaos", {"mode": "all", "selector": [], "timeOffset": "1s"}))


SLOW = {"action": "delay", "delay": {"latency": "1s"}}
IO = {"action": "latency", "delay": "1s", "volumePath": "/data"}
NARROW = {"bandwidth": {"rate": "1mbps", "limit": 1}}


@pytest.mark.parametrize(
    ("kind", "spec", "note", "without"),
    [
        ("NetworkChaos", {**SLOW, "target": PODS}, "spares what is sent to the address of a Service", ""),
        ("NetworkChaos", {**SLOW, "direction": "from"}, "refuses the direction `from`", ""),
        ("NetworkChaos", {**SLOW, **NARROW, "action": "netem"}, "so it is left out", "bandwidth"),
        ("HTTPChaos", {"target": "Request", "port": 80, "abort": True, "delay": "7s"}, "comes at once", "7s"),
        ("StressChaos", {"stressors": {"cpu": {"workers": 1}}}, "only in a delegated cgroup", ""),
        ("IOChaos", {**IO, "path": "/data/*"}, "in Chaos Mesh that needs **", ""),
        ("IOChaos", {**IO, "path": "wal/*"}, "would match no file", ""),
    ],
    ids=range(7),
)
def test_what_chaos_mesh_does_otherwise_than_its_words_suggest_is_noted(kind, spec, note, without):
    [said] = files.conversion_notes(read(resource(kind, {**PODS, **spec})))
    assert note in said
    assert not without or without not in str(timeline(kind, {**PODS, **spec}))
