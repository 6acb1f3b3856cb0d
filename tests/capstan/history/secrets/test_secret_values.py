"""Where the values of Secrets stand in a scenario, and which texts are masked for them."""

import base64
import json

import pytest
import yaml

from capstan.history.record import Operation
from capstan.history.run import ContainerLog, InjectedFault, MemberRecord, Meta, ObjectEvent, Run
from capstan.history.secrets.values import Secrets, mode_for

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
    "script": {"command": ["sh", "-c", "kubectl apply -f - <<END\nkind: Secret\ndata: {pin: Qz7x}\nEND"]},
    "variable": {"env": [{"name": "DB_PASSWORD", "value": "Qz7x"}]},
    "applied variable": {LAST_APPLIED: json.dumps({"env": [{"name": "DB_PASSWORD", "value": "Qz7x"}]})},
    "address": {"env": [{"name": "DB", "value": "postgres://shop:Qz7x@db/shop"}]},
    "key in an address": {"dsn": "https://Qz7x@sentry.invalid/1"},
    "address of Go's driver": {"dsn": "app:Qz7x@tcp(db:3306)/shop"},
    "query": {"path": "/orders?page=2&apikey=Qz7x"},
    "header": {"headers": {"Authorization": "Bearer Qz7x"}},
    "headers": {"addHeaders": {"Cookie": ["sid=Qz7x"]}},
    "argument": {"args": ["--password", "Qz7x"]},
    "body": {"body": '{"login": {"password": "Qz7x"}}'},
    "ini": {"data": {"app.ini": "user = shop\npassword = Qz7x\n"}},
    "redis": {"data": {"redis.conf": "port 6379\nrequirepass Qz7x\n"}},
    "private key": {"data": {"a": "-----BEGIN EC PRIVATE KEY-----\nQz7x"}},
    "web token": {"data": {"a": "eyJhbGciOiJub25lIn0.eyJzdWIiOiJtZSJ9.Qz7x"}},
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


CERTIFICATE = base64.b64encode(b"-----BEGIN CERTIFICATE-----").decode()


@pytest.mark.parametrize(
    "text",
    [
        *("kind: ConfigMap\ndata: {a: '3'}  # kept\n", "volumes: [{secret: {}}]", "", "a: ["),
        "checks: [{fencing-tokens: {workload: writers, cluster: europe}}]",
        "env: [{name: ALLOW_EMPTY_PASSWORD, value: '1'}, {name: AUTH, value: disabled}]",
        "openAPIV3Schema: {properties: {password: {description: Unlocks it}, stringData: {type: object}}}",
        "secretHeaders: {Authorization: 'Bearer ${TOKEN}'}",
        f"caBundle: {CERTIFICATE}",
        "{$schema: 'https://json-schema.org/draft/2020-12/schema', properties: {password: {description: Unlocks it}}}",
        "containers: [{command: [sh, -c, 'sleep 3600; exit 1'], env: [{name: CAPSTAN_MEMORY, value: 1500000}]}]",
    ],
)
def test_a_run_without_secrets_stays_as_it_is(text):
    run = Run(META, text)
    assert (Secrets.of_text(text).in_run(run) is run, mode_for(text)) == (True, 0o644)


def _container(**fields):
    return {"containers": [{"name": "a", **fields}]}


LITERALS = {
    "variable": _container(env=[{"name": "A", "value": "Qz7x"}]),
    "argument": _container(args=["-pQz7x"]),
    "script": _container(command=["sh", "-c", "login --as=Qz7x 'Qz7x'; sleep 5"]),
    "hook": _container(lifecycle={"preStop": {"exec": {"command": ["Qz7x"]}}}),
    "header": _container(livenessProbe={"httpGet": {"httpHeaders": [{"name": "A", "value": "Qz7x"}]}}),
    "query": _container(livenessProbe={"httpGet": {"path": "/?a=Qz7x"}}),
    "setting": {"kind": "ConfigMap", "data": {"a": "Qz7x"}},
    "patched setting": {"patch": {"object": "configmap/a", "patch": {"data": {"a": "Qz7x"}}}},
    "applied variable": {LAST_APPLIED: json.dumps(_container(env=[{"name": "A", "value": "Qz7x"}]))},
}


@pytest.mark.parametrize("place", LITERALS)
def test_a_report_has_no_value_of_a_manifest_whatever_it_is_called(place):
    text = yaml.safe_dump(LITERALS[place])
    run = Secrets.of_text(text).in_run(Run(META, text))
    assert ("Qz7x" in run.masked_scenario, "***" in run.masked_scenario, run.scenario) == (False, True, text)


@pytest.mark.parametrize(
    ("facts", "shown"),
    [
        ({"token": "Qz7x", "apiSecret": "Qz7x"}, {"token": "***", "apiSecret": "***"}),
        ({"login": {"password": "Qz7x"}, "tokens": ["Qz7x"]}, {"login": {"password": "***"}, "tokens": ["***"]}),
        ({"url": "amqp://me:Qz7x@broker"}, {"url": "amqp://me:***@broker"}),
        ({"token": 33, "last_token": "34", "key": "Qz7x"}, None),
        ({"token": "node-1"}, None),
    ],
)
def test_a_token_among_the_facts_of_a_host_is_secret_unless_it_is_a_number_or_a_host(facts, shown):
    secrets = Secrets()
    secrets.add_names(["node-1"])
    decided = secrets.in_record((0.0, 0, "node-0", 1, "decision", {"rule": "own:login", "facts": {"facts": facts}}))
    state = secrets.in_record((0.0, 0, "node-0", 1, "state", {"set": facts}))
    assert decided[5]["facts"]["facts"] == state[5]["set"] == (shown or facts)


def test_free_text_is_searched_for_each_form_of_a_value():
    secrets = Secrets(secret(data={"a": "Y2FuYXJ5LWE="}, stringData={"b": 'say "canary"', "c": "line-one\nline-two\n"}))
    text = 'canary-a Y2FuYXJ5LWE= say "canary" say \\"canary\\" c2F5ICJjYW5hcnki line-two'
    assert secrets.in_text(text) == "*** *** *** *** *** ***"


@pytest.mark.parametrize("user", ["a", "ab", "abc"])
def test_a_password_is_masked_within_the_base64_of_basic_authentication_and_is_learnt_from_it(user):
    header = base64.b64encode(f"{user}:canary-of-{user}".encode()).decode()
    before, _, after = Secrets({"password": f"canary-of-{user}"}).in_text(header).partition("***")
    assert len(before) <= (len(user) + 1) * 4 // 3 + 1
    assert len(after.rstrip("=")) <= 1
    assert Secrets({"Authorization": f"Basic {header}"}).in_text(f"bad canary-of-{user}") == "bad ***"


def test_the_parts_that_a_program_may_print_alone_and_values_that_overlap_are_masked():
    secrets = Secrets({"Authorization": "Bearer canary-a", "db": "postgres://u:canary%40b@db", "token": "ary-a-more"})
    assert secrets.in_text("canary-a canary@b canary-a-more") == "*** *** ***"


@pytest.mark.parametrize("length", [127, 128, 129, 254, 255, 256, 1000])
def test_a_long_value_gets_one_mask(length):
    value = "".join(map(str, range(1000)))[:length]
    assert Secrets({"token": value}).in_text(f"<{value}>") == "<***>"


def test_the_arguments_of_a_fault_are_masked_except_for_those_that_checks_compare():
    args = {"way": "corrupt", "body": "corrupt", "setHeaders": {"X-Api-Key": "Qz7x"}}
    run = Run(META, "", strikes=(InjectedFault("s1", "http", "http", "", 0.0, None, args=args),))
    (fault,) = Secrets({"password": "corrupt"}).in_run(run).strikes
    assert fault.args == {"way": "corrupt", "body": "***", "setHeaders": {"X-Api-Key": "***"}}


def test_a_short_or_ordinary_password_garbles_nothing():
    env = [{"name": "A_PASSWORD", "value": value} for value in ("password", "secret", "a", "12", "shop-db")]
    secrets = Secrets({"metadata": {"name": "shop-db"}, "env": env})
    said = "shop-db-0: password authentication failed after 12 s, and secret/login is absent"
    assert secrets.in_text(said) == said
    assert secrets.in_data("a redis://:a@cache/a") == "a redis://:***@cache/a"


def test_masking_data_finds_a_repeated_value_and_teaches_the_filter_nothing():
    secrets = Secrets(secret(stringData={"a": "canary"}))
    assert secrets.in_data({"message": "token: expired", "args": ["expired"]})["args"] == ["***"]
    secrets.add_objects("Pod", [{"status": {"message": "token: expired"}}])
    assert secrets.in_text("the Lease has expired") == "the Lease has expired"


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
