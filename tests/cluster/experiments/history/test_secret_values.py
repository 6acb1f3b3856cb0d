"""Where the values of Secrets stand in a scenario, and which texts are masked for them."""

import json

import pytest
import yaml

from cluster._experiments.history.record import Operation
from cluster._experiments.history.run import ContainerLog, MemberRecord, Meta, ObjectEvent, Run
from cluster._experiments.history.secret_values import Secrets, mode_for

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
META = Meta("s", "s", "sim", 0, "raft", 1.0, "", "")


def secret(**fields):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}, **fields}


PLACES = {
    "stringData": secret(stringData={"pin": "Qz7x"}),
    "data": secret(data={"pin": "Qz7x"}),
    "annotation": secret(metadata={"annotations": {LAST_APPLIED: json.dumps(secret(data={"pin": "Qz7x"}))}}),
    "list": {"kind": "List", "items": [secret(data={"pin": "Qz7x"})]},
    "patch": {"patch": {"object": "Secrets/login", "patch": {"stringData": {"pin": "Qz7x"}}}},
    "chart": {"charts": [{"chart": "./c", "release": "r", "values": {"any": [{"thing": "Qz7x"}]}}]},
    "condition": {"await": "object secret/login has .data.pin = Qz7x"},
    "activity": {"arguments": ["strike", json.dumps({"apply": {"object": secret(data={"pin": "Qz7x"})}})]},
    "embedded": {"kind": "ConfigMap", "data": {"all.yaml": yaml.safe_dump_all([{}, secret(data={"pin": "Qz7x"})])}},
}


@pytest.mark.parametrize("dump", [json.dumps, yaml.safe_dump], ids=["json", "yaml"])
@pytest.mark.parametrize("place", PLACES)
def test_even_a_short_value_is_masked_by_its_place(place, dump):
    text = dump(PLACES[place])
    run = Secrets.of_text(text).in_run(Run(META, text))
    assert ("Qz7x" in run.masked_scenario, "***" in run.masked_scenario) == (False, True)
    assert (run.scenario, run.meta.has_secrets, mode_for(text)) == (text, True, 0o600)


def test_an_alias_a_comment_and_a_folded_line_do_not_keep_a_value():
    text = "env: &p canary-one\nkind: Secret\nstringData:\n  a: *p  # was canary-old\n  b: >\n    canary\n    two\n"
    assert "canary" not in Secrets.of_text(text).in_run(Run(META, text)).masked_scenario


@pytest.mark.parametrize("text", ["kind: ConfigMap\ndata: {a: b}  # kept\n", "volumes: [{secret: {}}]", "", "a: ["])
def test_a_run_without_secrets_stays_as_it_is(text):
    run = Run(META, text)
    assert (Secrets.of_text(text).in_run(run) is run, mode_for(text)) == (True, 0o644)


def test_free_text_is_searched_for_each_form_of_a_value():
    secrets = Secrets(secret(data={"a": "Y2FuYXJ5LWE="}, stringData={"b": 'say "canary"', "c": "line-one\nline-two\n"}))
    text = 'canary-a Y2FuYXJ5LWE= say "canary" say \\"canary\\" c2F5ICJjYW5hcnki line-two'
    assert secrets.in_text(text) == "*** *** *** *** *** ***"


def test_names_and_ordinary_values_of_charts_stay_in_free_text():
    secrets = Secrets(
        secret(stringData={"user": "postgres", "debug": "true", "namespace": "default"}),
        {"kind": "StatefulSet", "metadata": {"name": "postgres"}},
        {"chart": "./c", "release": "r", "values": {"type": "ClusterIP", "auth": {"password": "canary"}}},
    )
    assert secrets.in_text("default/postgres-0 true ClusterIP canary") == "default/postgres-0 true ClusterIP ***"


def test_what_programs_have_said_is_masked_in_the_hub_and_in_its_members():
    ended = {"containerStatuses": [{"state": {"terminated": {"message": "bad canary"}}}]}
    seen = {
        "events": (
            ObjectEvent(0.0, "Pod", "ADDED", {"status": ended}),
            ObjectEvent(0.0, "Event", "ADDED", {"message": "the probe says canary"}),
        ),
        "logs": (ContainerLog("default/a", "c", False, ((0.0, "using canary"),)),),
        "finals": {"clients": {"set": {"problem": "canary is refused"}}},
    }
    failed = Operation(0, 0, "read", "k", None, 0.0, 1.0, "fail", error="canary is refused")
    run = Run(META, "", (failed,), members={"east": MemberRecord(**seen)}, **seen)
    masked = Secrets(secret(stringData={"a": "canary"})).in_run(run)
    said = repr((masked.operations, masked.events, masked.logs, masked.finals, masked.members))
    assert (said.count("canary"), said.count("***")) == (0, 9)
