"""No field of an imported file is accepted and ignored: another value there changes the scenario, or is refused."""

import copy
import json

import pytest
import yaml

from capstan.scenario import files, writer
from capstan.scenario.importers.chaosmesh.reader import KINDS
from capstan.scenario.importers.litmus.faults import EXPERIMENTS, ON_NODES
from capstan.scenario.yaml_source import FileError
from tests.capstan.scenario.importers.test_litmus import engine

SELECTOR = """{namespaces: [a], labelSelectors: {k: v}, annotationSelectors: {k: v}, nodes: [worker-1],
  expressionSelectors: [{key: e, operator: In, values: [v]}], fieldSelectors: {spec.nodeName: worker-1},
  nodeSelectors: {k: v}, podPhaseSelectors: [Running]}"""
ON = "mode: one, selector: {labelSelectors: {k: v}}"
PODS = f"{ON}, duration: 9s"
KILL = f"type: PodChaos, podChaos: {{{ON}, action: pod-kill}}"
MESH = [
    ("PodChaos", f"action: pod-kill, gracePeriod: 5, mode: fixed, value: '2', selector: {SELECTOR}"),
    ("PodChaos", "action: container-kill, containerNames: [c], mode: all, selector: {pods: {a: [p]}}"),
    ("PodChaos", f"action: pod-failure, {PODS}, remoteCluster: far"),
    ("NetworkChaos", f"action: partition, {PODS}, direction: both, target: {{{ON}}}, partitionBehavior: drop"),
    (
        "NetworkChaos",
        f"""action: netem, {PODS}, device: eth0, delay: {{latency: 5ms, jitter: 2ms, correlation: '5'}},
        loss: {{loss: '5', correlation: '5'}}, duplicate: {{duplicate: '5'}}, corrupt: {{corrupt: '5'}},
        rate: {{rate: 5mbps}}""",
    ),
    ("NetworkChaos", f"action: bandwidth, {PODS}, bandwidth: {{rate: 5mbps, limit: 5000}}"),
    (
        "StressChaos",
        f"""{ON}, containerNames: [c],
        stressors: {{cpu: {{workers: 2, load: 50, options: ['--timeout 5']}}, memory: {{workers: 1, size: 5MB}}}}""",
    ),
    ("TimeChaos", f"{PODS}, timeOffset: 5s, clockIds: [CLOCK_REALTIME], containerNames: [c]"),
    (
        "IOChaos",
        f"""{PODS}, action: fault, errno: 5, volumePath: /d, path: /d/**/x, methods: [read], percent: 50,
        containerNames: [c]""",
    ),
    ("BlockChaos", f"{PODS}, action: delay, volumeName: v, delay: {{latency: 5ms}}, containerNames: [c]"),
    ("DNSChaos", f"{PODS}, action: error, patterns: [a]"),
    ("HTTPChaos", f"{PODS}, target: Request, port: 80, path: /a, method: GET, request_headers: {{k: v}}, abort: true"),
    (
        "HTTPChaos",
        f"""{PODS}, target: Response, port: 80, code: 200, response_headers: {{k: v}}, delay: 5s,
        replace: {{code: 500, headers: {{k: v}}, body: e30=}}, patch: {{headers: [[k, v]]}}""",
    ),
    ("Schedule", f"schedule: '@every 5s', concurrencyPolicy: Forbid, {KILL}"),
    (
        "Workflow",
        f"""entry: a, templates: [{{name: a, templateType: Serial, children: [b, c]}},
        {{name: b, templateType: Suspend, deadline: 5s}},
        {{name: c, templateType: Schedule, deadline: 9s, schedule: {{schedule: '@every 5s', {KILL}}}}}]""",
    ),
    (
        "StatusCheck",
        """type: HTTP, mode: Synchronous, timeoutSeconds: 2, intervalSeconds: 5, failureThreshold: 2,
        successThreshold: 2, http: {url: 'http://web/', method: POST, body: b, headers: {k: [v]},
        criteria: {statusCode: '200'}}""",
    ),
]
SAME_EFFECT = {("spec", "stressors", "memory", "workers")}
"""The workers share the size, so their number changes nothing."""
APPLICATIONS = [
    {"appinfo": {"appns": "a", "appkind": "deployment", "applabel": "k=v,l=w", "labelMatchMode": "intersection"}},
    {"selectors": {"workloads": [{"kind": "deployment", "namespace": "a", "labels": "k=v"}]}},
    {"selectors": {"pods": [{"namespace": "a", "names": "p"}]}},
]


def converted(document):
    try:
        return writer.dump(files.parse(json.dumps(document), "tool.yaml"))
    except FileError:
        return None


def places(data, path):
    yield path, data
    if isinstance(data, dict | list):
        for key, inner in data.items() if isinstance(data, dict) else enumerate(data):
            yield from places(inner, (*path, key))


def with_value(document, path, value):
    inner = changed = copy.deepcopy(document)
    for key in path[:-1]:
        inner = inner[key]
    inner[path[-1]] = value
    return changed


def ignored_places(document):
    """Yields each place that takes a value of the wrong shape, an unknown key, or another value without any effect."""
    original = converted(document)
    assert original
    for path, value in places(document["spec"], ("spec",)):
        if isinstance(value, dict):
            wrong, other = "word", {**value, "unknown": ["x"]}
        elif isinstance(value, list):
            wrong, other = "word", {"k": "v"}
        else:
            wrong, other = {"k": "v"}, value + 1 if type(value) is int else f"1{value}"
        if converted(with_value(document, path, wrong)):
            yield path, wrong
        if path not in SAME_EFFECT and converted(with_value(document, path, other)) == original:
            yield path, other


def test_every_kind_of_chaos_has_an_example():
    assert {kind for kind, _ in MESH} >= set(KINDS)


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "spec"), MESH, ids=[kind for kind, _ in MESH])
def test_chaos_mesh(kind, spec):
    document = {"apiVersion": "chaos-mesh.org/v1alpha1", "kind": kind, "spec": yaml.safe_load(f"{{{spec}}}")}
    assert list(ignored_places(document)) == []


@pytest.mark.slow
@pytest.mark.parametrize("app", APPLICATIONS)
def test_an_engine_of_litmus(app):
    document = yaml.safe_load(engine("pod-delete", app=app, CHAOS_INTERVAL=3))
    del document["spec"]["chaosServiceAccount"]
    assert list(ignored_places(document)) == []


@pytest.mark.slow
@pytest.mark.parametrize("name", EXPERIMENTS)
def test_each_experiment_of_litmus_takes_its_pods_from_targets(name):
    needed = {"node-taint": {"TAINTS": "a"}, "pod-http-modify-header": {"HEADERS_MAP": '{"a": "b"}'}}.get(name, {})
    scenario = files.parse(engine(name, TARGETS="deployment:other:[k=v]", **needed), "engine.yaml")
    text = str({key: value for key, value in writer.scenario_to_dict(scenario).items() if key != "teaches"})
    assert ("shop" in text, "other/k=v" in text, ".deployment=*" in text) == (
        False,
        True,
        name not in (*ON_NODES, "pod-network-partition"),
    )
