"""Scenarios speak of an operator: of its custom resources, of the pod that holds its Lease, and of its webhook."""

import json
from dataclasses import replace

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution import helm
from capstan.execution.runner import simulate
from capstan.report.explanation import explain, explanation_lines
from capstan.scenario import files, writer
from capstan.scenario.conditions import condition, object_condition
from capstan.scenario.parse_context import SHIPPED
from capstan.scenario.reader import read
from cluster.api.coordination.holding_pods import holding_pods
from cluster.base.errors import UsageError
from tests.capstan.checkers.runs import detail_keys

pytestmark = pytest.mark.slow


def thing(version, kind, name, **more):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **more}


def pod(name, image="nginx", **spec):
    return thing("v1", "Pod", name, spec={"containers": [{"name": "c", "image": image}], **spec})


def lease(holder):
    return thing("coordination.k8s.io/v1", "Lease", "lock", spec={"holderIdentity": holder, "leaseDurationSeconds": 9})


NOTE = [str(SHIPPED / "operator/manifests/crds/notes.yaml"), thing("example.com/v1", "Note", "n", spec={"text": "a"})]


def scenario_of(timeline=(), folder=None, **cluster):
    steady = ["pods are Ready"] if any("containers" in str(each) for each in cluster.get("objects", ())) else []
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "masters": 1, "workers": 1, **cluster},
        "timeline": timeline,
        "settle": 0,
    }
    document |= {"steadyState": {"conditions": ["all nodes are Ready", *steady], "within": 5}, "duration": 3}
    return read(json.dumps({**document, "checks": ["steady-state"]}), "s.yaml", folder, CHECKS)


def play(objects, *timeline):
    scenario = scenario_of(timeline, objects=objects)
    run = simulate(scenario, 1)
    return run, evaluate(run, scenario.checks)


def explained(run, verdict):
    return "\n".join(line for part in explain(run, verdict) for line in (part.title, *part.sentences))


CONDITIONS = [
    {"type": "Ready", "status": "True"},
    {"type": "Synced", "status": "False"},
    {"type": "Old", "status": "True", "observedGeneration": 1},
]


@pytest.mark.fast
@pytest.mark.parametrize(
    ("asked", "has"),
    [
        ("condition ready", True),
        ("condition Synced", False),
        ("condition Synced=false", True),
        ("condition Old", False),
        ("condition Absent=False", False),
        ("{.status.phase}='up in east'", True),
        (".status.phase != down", True),
        (".status.absent != down", False),
        (".status.count >= 9", True),
        (".status.paused = false", True),
        (".status.paused = False", True),
        (".status.paused != no", None),
        (".status.count = 10.0", True),
        (".status.count != ten", None),
        (".status.phase != 'Up in east'", None),
        (".status.paused", True),
        ('.status.conditions[?(@.type == "Synced")].status == False', True),
        (".status.conditions[*].status = True", None),
        (".status.phase < 3", None),
    ],
)
def test_a_condition_reads_an_object_as_kubectl_wait_does(asked, has):
    status = {"conditions": CONDITIONS, "phase": "up in east", "count": 10, "paused": False}
    obj = {"metadata": {"generation": 2}, "status": status}
    assert object_condition.read(condition.parse(f"object note/n has {asked}"), obj).has is has


@pytest.mark.fast
@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("note/n is Ready", "has condition Ready"),
        ("note/n has status.phase = A", "has .status.phase"),
        ("note/n has condition Ready=yes", "Ready=False"),
        ("note/n has .a[x] = 1", "malformed"),
        ("note/n has .a >=", "neither"),
        ("note/n has .a > many", "not a number"),
        ("n has .a", "KIND/NAME"),
    ],
)
def test_a_wrong_condition_is_refused_with_the_right_form(text, said):
    with pytest.raises(UsageError, match=said):
        condition.parse(f"object {text}")


def writes(*texts):
    return [{"patch": {"object": "note/n", "patch": {"spec": {"text": text}}}} for text in texts]


@pytest.mark.parametrize(
    ("asked", "expect", "outcome", "said"),
    [
        ("note/n has .spec.text = brief", "yes", "holds", ""),
        ("note/n has .spec.text = brief", "never", "violated", '.spec.text is "brief"'),
        ("note/n has .spec.text = other", "never", "holds", ""),
        ("note/n has .spec.txet = brief", "never", "unknown", "a Note has no field .spec.txet"),
        ("note/n has no .spec.txet = brief", "yes", "unknown", "a Note has no field .spec.txet"),
        ("note/n has no .status.words = 4", "yes", "unknown", "it has no .status.words"),
        ("note/n has no .status.words", "yes", "holds", ""),
        ("note/n has no .staus.words", "yes", "unknown", "a Note has no field .staus"),
        ("note/n has .metadata.lables.a", "never", "unknown", "a Note has no field .metadata.lables"),
        ("note/n has .metadata.labels.a", "never", "holds", ""),
        ("node/worker-0 has .spec.taint[0]", "never", "unknown", "a Node has no field .spec.taint"),
        ("node/worker-0 has .spec.taints[0].key", "never", "holds", ""),
        ("nothing/n is gone", "yes", "unknown", "nothing"),
        ("note/n has condition Ready", "yes", "violated", "it has no conditions"),
        ("note/m has no condition Ready", "yes", "unknown", "there is no Note m"),
        ("nothing/n has condition Ready", "never", "unknown", "nothing"),
    ],
)
def test_a_wait_sees_every_state_of_a_custom_resource_and_no_misspelling_is_green(asked, expect, outcome, said):
    waiting = {"await": f"object {asked}", "expect": expect, "within": 1}
    _, verdict = play(NOTE, {"parallel": [waiting, {"sequence": [{"wait": 0.02}, *writes("brief", "last")]}]})
    assert (verdict.outcome, said in verdict.reason) == (outcome, True), verdict.reason


def test_a_condition_that_holds_by_an_absence_says_what_there_is():
    run, _ = play([], {"await": "object node/worker-0 has no condition Redy"})
    assert [each.outcome for each in run.moments if "; it has only the conditions " in each.text] == ["ok"]


@pytest.mark.parametrize(("name", "outcome"), [("lock", "holds"), ("lok", "unknown")])
def test_a_misspelt_lease_is_not_one_without_a_holder(name, outcome):
    assert play([lease("")], {"await": f"not holder:default/{name} exists", "within": 1})[1].outcome == outcome


@pytest.mark.fast
def test_a_webhook_that_fails_open_is_named_although_the_run_holds():
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets"]}
    hook = {"name": "a.example.com", "failurePolicy": "Ignore", "sideEffects": "None", "rules": [rule]}
    hook |= {"admissionReviewVersions": ["v1"], "clientConfig": {"service": {"namespace": "default", "name": "a"}}}
    hooks = thing("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "a", webhooks=[hook])
    run, verdict = play([hooks], {"wait": 1}, {"apply": {"object": thing("v1", "Secret", "s")}})
    assert verdict.outcome == "holds"
    assert "let 1 request pass unchecked" in " ".join(explanation_lines(run, verdict))


@pytest.mark.fast
def test_an_operator_that_did_not_really_run_is_not_blamed():
    waiting = {"await": "object note/n has condition Ready", "within": 1}
    scenario = scenario_of([{"apply": {"object": pod("op", "my/operator:1")}}, {"wait": 1}, waiting], objects=NOTE)
    verdict = evaluate(simulate(scenario, 1), scenario.checks)
    assert (verdict.outcome, "my/operator:1" in verdict.reason) == ("unknown", True)


def test_a_kind_that_never_comes_is_named_with_those_of_its_group():
    run, _ = play([NOTE[0], thing("example.com/v2", "Note", "n")])
    assert "no kind Note of example.com/v2; there are Note of example.com/v1" in run.meta.problem


@pytest.mark.fast
@pytest.mark.parametrize(
    ("identity", "holders"),
    [("db", ["db"]), ("db_1f", ["db"]), ("db-0_1f", []), ("op-x7-external", ["op-x7"]), ("worker-0_1f", ["agent"])],
)
def test_an_identity_stands_for_the_pod_with_that_host_name(identity, holders):
    pods = [pod("db", nodeName="worker-0"), pod("agent", nodeName="worker-0", hostNetwork=True), pod("op-x7")]
    pods[2]["metadata"]["generateName"] = "op-"
    assert [each["metadata"]["name"] for each in holding_pods(lease(identity), pods)] == holders


def test_a_fault_strikes_the_pod_that_holds_the_lease_then_and_the_takeover_is_explained():
    pause, taken = {"pause": "holder:lock", "for": 1}, {"apply": {"object": lease("b_2")}, "after": 0.5}
    changed = [{"await": "holder:lock changed"}, {"await": "lease lock changed hands"}]
    run, verdict = play([pod("a"), pod("b"), lease("a_1")], pause, taken, *changed, {"delete": "holder:default/lock"})
    assert [(each.targets, each.proof) for each in run.strikes] == [((f"pod/default/{n}",), "confirmed") for n in "ab"]
    assert {each.outcome for each in run.moments if each.role == "await"} == {"ok"}
    assert "Pod default/b took it" in explained(run, verdict)
    assert "No other pod took the Lease." in explained(run, verdict)


@pytest.mark.parametrize(
    ("holder", "action", "error"),
    [("kubelet-0", "pause", ""), ("laptop", "pause", "no host or pod"), ("a", "cordon", "machine of pod:default/a")],
)
def test_the_holder_must_fit_the_action(holder, action, error):
    [fault] = play([pod("a"), lease(holder)], {action: "holder:lock"})[0].strikes
    assert error in fault.error if error else fault.proof == "confirmed"


@pytest.mark.parametrize("name", ["leader-paused", "webhook-cut-off"])
def test_a_scenario_with_a_chart_is_written_back_whole_and_needs_real_processes(name):
    file = files.find(f"operator/{name}")
    scenario = read(file.read_text(), name, file.parent, CHECKS)
    assert read(writer.dump(scenario), name, None, CHECKS).shape.charts == scenario.shape.charts != ()
    with pytest.raises(UsageError, match="helm cannot reach the simulator"):
        simulate(replace(scenario, worlds=("sim",)), 1)


def test_a_missing_chart_or_helm_is_named_before_the_run(tmp_path, monkeypatch):
    scenario = scenario_of(folder=tmp_path, charts={"chart": "--debug", "release": "r"})
    assert helm.command(scenario.shape.charts[0])[-3:] == ["--", "r", "--debug"]
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(UsageError, match="s.yaml:1: a chart needs helm"):
        helm.refuse_impossible(scenario)
    (tmp_path / "helm").touch(0o700)
    with pytest.raises(UsageError, match="no file or folder '--debug'"):
        helm.refuse_impossible(scenario)


@pytest.mark.parametrize(("awaits", "details"), [((), ("pods-unasked",)), (("object note/n has .spec.text",), ())])
def test_an_operator_counts_as_asked_only_if_something_is_awaited(awaits, details):
    timeline = [{"pause": "pod:a", "for": 1}, *writes("b"), *({"await": each} for each in awaits)]
    assert detail_keys(play([pod("a"), *NOTE], *timeline)[1]) == details
