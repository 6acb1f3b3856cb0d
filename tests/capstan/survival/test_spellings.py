"""Manifests that mean the same get the same answer, however they spell it."""

import base64

import pytest

from capstan.survival.application.calls import named_services
from capstan.survival.application.options import Options
from capstan.survival.application.pod_timing import lost_node_toleration, start_delay, stop_delay
from capstan.survival.application.request_kinds import candidates, choose_services
from capstan.survival.application.setup import Setup
from capstan.survival.application.staging import Stage, stage_for
from capstan.survival.application.statefulness import nature_of
from capstan.survival.causes.kinds import CAUSES
from capstan.survival.causes.kinds.subject import Subject
from tests.capstan.survival.applications import HASTY, application, budget, deployment, inside, obj, service, survive


def web(*others, **fields):
    app = application(deployment("web", 1, **fields), service(), *others)
    return app, next(iter(app.workloads.values()))


def stored(value):
    return (
        obj("v1", "ConfigMap", "plain", data={"URL": value}),
        obj("v1", "Secret", "plain", stringData={"URL": value}),
        obj("v1", "Secret", "encoded", data={"URL": base64.b64encode(value.encode()).decode()}),
    )


def from_key(kind, name="plain"):
    return {"env": [{"name": "URL", "valueFrom": {kind: {"name": name, "key": "URL"}}}]}


def spellings_of_a_setting(value):
    yield {"container": {"env": [{"name": "URL", "value": value}]}}
    yield {"container": {"env": [{"name": "A", "value": value[:2]}, {"name": "URL", "value": f"$(A){value[2:]}"}]}}
    yield {"container": {"args": ["--url", value]}}
    yield {"container": {"command": ["sh", "-c", f"serve --url={value} --quiet"]}}
    yield {"container": from_key("configMapKeyRef")}
    yield {"container": from_key("secretKeyRef", "encoded")}
    yield {"container": {"envFrom": [{"configMapRef": {"name": "plain"}}]}}
    yield {"container": {"envFrom": [{"secretRef": {"name": "plain"}, "prefix": "MY_"}]}}
    yield {"pod": {"volumes": [{"name": "etc", "configMap": {"name": "plain"}}]}}
    yield {"pod": {"volumes": [{"name": "etc", "projected": {"sources": [{"secret": {"name": "encoded"}}]}}]}}


@pytest.mark.parametrize("fields", list(spellings_of_a_setting("sqlite:///shop.db")))
def test_an_embedded_database_is_seen_wherever_its_setting_stands(fields):
    assert nature_of(*web(*stored("sqlite:///shop.db"), **fields)).keeps_data


@pytest.mark.parametrize("fields", list(spellings_of_a_setting("api")))
def test_a_called_service_is_seen_wherever_its_setting_stands(fields):
    found = named_services(*web(*stored("api"), deployment("api"), service("api"), **fields))
    assert [ref.name for ref in found] == ["api"]


def test_a_value_that_the_program_does_not_get_is_not_read():
    overridden = {"envFrom": [{"configMapRef": {"name": "plain"}}], "env": [{"name": "URL", "value": "pg://db"}]}
    assert nature_of(*web(*stored("sqlite"), container=overridden)) is None
    assert nature_of(*web(*stored("sqlite"), container=from_key("configMapKeyRef", "other"))) is None
    mounted = {"volumes": [{"name": "etc", "configMap": {"name": "plain"}}]}
    assert nature_of(*web(*stored("# or sqlite\ndriver: pg"), pod=mounted)) is None


def sleeping(where, command, **spec):
    variable = from_key("configMapKeyRef")
    if where == "init":
        first = {"name": "wait", "image": "busybox", "command": command[:1], "args": command[1:], **variable}
        return web(*stored("60"), container=HASTY, pod={"initContainers": [first]}, **spec)
    hooked = HASTY | variable | {"lifecycle": {where: {"exec": {"command": command}}}}
    return web(*stored("60"), container=hooked, pod={"terminationGracePeriodSeconds": 90}, **spec)


def staged(app):
    return stage_for(app, Options(), "application.yaml").objects


A_MINUTE = (
    *("sleep 60s", "sleep 1m", "/bin/sleep 60.0", "exec sleep 0.5m 30", "sleep 20; sleep 40", "sleep $URL"),
    "echo waiting && sleep '60'",
    "for i in 1 2 3; do sleep 20; done",
    'migrate | tee log\nsleep "${URL}" # until then; sleep 5',
    "until nc -z db 5432; do\n  sleep 2\ndone; sleep 1m && migrate",
    "sleep 60; migrate || sleep 300; if broken; then echo no; sleep 300; fi; sleep 300 &",
)


@pytest.mark.parametrize("command", [["/bin/sleep", "1m"], *(["sh", "-ec", script] for script in A_MINUTE)])
def test_a_minute_of_sleep_is_one_in_every_spelling_and_place(command):
    assert stop_delay(sleeping("preStop", command)[1]) == 60
    for where in ("init", "postStart"):
        app, workload = sleeping(where, command)
        assert start_delay(workload) == 60
        assert staged(app) == staged(sleeping(where, ["sleep", "60"])[0])


@pytest.mark.parametrize(("key", "seconds"), [("node.kubernetes.io/unreachable", 30), ("", 30), ("spot", None)])
def test_only_a_toleration_that_covers_a_lost_node_counts(key, seconds):
    toleration = {"key": key, "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 30}
    assert lost_node_toleration(web(pod={"tolerations": [toleration]})[1]) == seconds


def test_the_grace_period_ends_a_hook():
    assert stop_delay(sleeping("preStop", ["sleep", "infinity"])[1]) == 90


@pytest.mark.slow
@pytest.mark.parametrize("where", ["init", "postStart"])
def test_a_single_pod_is_down_while_its_successor_sleeps(tmp_path, where):
    app, _ = sleeping(where, ["sh", "-c", "sleep 1m"], strategy={"type": "Recreate"})  # so there is no patch to prove
    harm = survive(app, tmp_path, "delete").table["delete"]["web"].harm
    assert (harm.outcome, harm.recovered) == ("down", True)
    assert 58 < harm.silence < 70


@pytest.mark.parametrize("world", ["sim", "proc"])
@pytest.mark.parametrize(
    ("number", "probes"),
    [
        (6379, {}),
        (8080, {}),
        (7000, {"startupProbe": {"grpc": {"port": 7000}}}),
        (7000, {"readinessProbe": {"httpGet": {"port": "main", "path": "/up"}}}),
    ],
)
def test_a_port_is_asked_alike_by_its_name_and_by_its_number(world, number, probes):
    def ways(target):
        container = {"ports": [{"name": "main", "containerPort": number}], **probes}
        app = application(deployment(container=container), service("web", {"port": 1234, "targetPort": target}))
        return candidates(app, *app.services.values(), world)

    assert ways("main") == ways(number)


@pytest.mark.parametrize(("surge", "unavailable"), [(0, 1), ("0%", "100%"), ("00%", "25%")])
def test_a_strategy_counts_pods_whether_it_has_numbers_or_percentages(surge, unavailable):
    app, workload = web(strategy={"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}})
    assert (workload.surges, workload.down_in_rollout) == (False, 1)
    assert not nature_of(app, workload).keeps_data


def test_a_sidecar_counts_alike_among_the_containers_and_the_init_containers():
    probe = {"tcpSocket": {"port": 6379}, "periodSeconds": 1, "failureThreshold": 2}
    sidecar = {"name": "side", "image": "side", "ports": [{"containerPort": 6379}], "livenessProbe": probe}
    sidecar["lifecycle"] = {"preStop": {"sleep": {"seconds": 7}}}
    beside = {"containers": [{"name": "web", "image": "web"}, sidecar]}
    for pod in (beside, {"initContainers": [sidecar | {"restartPolicy": "Always"}]}):
        app, workload = web(pod=pod)
        assert (Options().start_of(workload), stop_delay(workload)) == (0.5, 7)
        assert nature_of(app, workload).keeps_data


@pytest.mark.parametrize(
    "selector",
    [{}, {"matchLabels": {"app": "web"}}, {"matchExpressions": [{"key": "app", "operator": "In", "values": ["web"]}]}],
)
def test_a_selector_selects_in_its_own_namespace_in_every_form(selector):
    own = budget(selector=selector, maxUnavailable=1)
    app, workload = web(own, *inside("other", own))
    assert [each["metadata"]["namespace"] for each in app.budgets(workload)] == ["default"]


def test_a_workload_without_replicas_explains_no_service_of_another_namespace():
    elsewhere = application(service(), *inside("other", deployment(replicas=0)))
    assert choose_services(elsewhere, ()) == choose_services(application(service()), ())


@pytest.mark.parametrize(
    ("own", "holder"), [({}, "spec.template.spec"), ({"terminationGracePeriodSeconds": 3600}, "livenessProbe")]
)
def test_a_long_grace_period_is_placed_at_the_field_that_decides_it(own, holder):
    app = application(deployment(container={"livenessProbe": {"httpGet": {"port": 80}, **own}}))
    it = Subject(Setup(app, Stage(6, ()), Options()), *app.workloads)
    assert CAUSES["long-grace-period"].account(it).path.endswith(f"{holder}.terminationGracePeriodSeconds")
