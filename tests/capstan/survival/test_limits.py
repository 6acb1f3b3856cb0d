"""`survive` counts rows and pods before it builds them, and refuses too many at the user's own line."""

from pathlib import Path

import pytest

import capstan
from capstan.survival.application.intake import take_in
from capstan.survival.sources import pod_counts
from capstan.survival.sources.gitops import application_sets
from capstan.survival.sources.reading import Sources
from cluster.base.errors import UsageError
from tests.capstan.survival.applications import deployment, service
from tests.capstan.survival.test_gitops import application, application_set
from tests.capstan.survival.test_sources import refusal, thing, write

HUGE = 2_000_000_000
TARGET = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}
JOB = {
    "parallelism": HUGE,
    "template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "a", "image": "a"}]}},
}
SPREAD = {
    "minDomains": HUGE,
    "maxSkew": 1,
    "topologyKey": "kubernetes.io/hostname",
    "whenUnsatisfiable": "DoNotSchedule",
}


def spread():
    web = deployment()
    web["spec"]["template"]["spec"]["topologySpreadConstraints"] = [SPREAD]
    return web


def beside_web(version, kind, spec):
    return deployment(), thing(version, kind, spec=spec)


COUNTS = {
    "replicas": ("replicas", [deployment(replicas=HUGE)]),
    "autoscaler": (
        "minReplicas",
        beside_web("autoscaling/v2", "HorizontalPodAutoscaler", TARGET | {"minReplicas": HUGE, "maxReplicas": HUGE}),
    ),
    "keda": (
        "minReplicaCount",
        beside_web("keda.sh/v1alpha1", "ScaledObject", TARGET | {"minReplicaCount": HUGE, "maxReplicaCount": HUGE}),
    ),
    "job": ("parallelism", beside_web("batch/v1", "Job", JOB)),
    "cron": ("parallelism", beside_web("batch/v1", "CronJob", {"schedule": "* * * * *", "jobTemplate": {"spec": JOB}})),
    "spread": ("minDomains", [spread()]),
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def line_at(place):
    file, number = place.split(":")[:2]
    return Path(file).read_text().splitlines()[int(number) - 1]


@pytest.mark.parametrize("name", COUNTS)
def test_too_many_pods_are_refused_at_their_number(name):
    field, objects = COUNTS[name]
    write("app.yaml", *objects, service())
    with pytest.raises(UsageError, match="the limit is 5000") as refused:
        capstan.survive("app.yaml", world="sim", faults=["drain"], jobs=1)
    assert line_at(refused.value.place).endswith(f"{field}: {HUGE}")


def test_the_limit_is_for_all_pods_together():
    def check(replicas):
        write("app.yaml", deployment(replicas=3000), deployment("api", replicas=replicas))
        pod_counts.check(take_in(Sources(["app.yaml"]).read())[0])

    check(2000)
    with pytest.raises(UsageError, match="has 5001 pods"):
        check(2001)


def rows(name, count):
    return {"list": {"elements": [{name: f"v{number}"} for number in range(count)]}}


@pytest.mark.slow
@pytest.mark.parametrize("selector", [{}, {"selector": {"matchLabels": {"b": "none"}}}])
def test_a_large_matrix_is_refused_before_its_rows_are_built(monkeypatch, selector):
    merged, merge = [], application_sets.merge
    monkeypatch.setattr(application_sets, "merge", lambda *both: merged.append(both) or merge(*both))
    matrix = {"matrix": {"generators": [rows("a", 500), rows("b", 500) | selector]}}
    write("web.yaml", deployment())
    write("set.yaml", application_set(matrix, application("{{a}}-{{b}}", "app")))
    text = refusal(".")
    assert "more rows than the limit of 2000" in text
    assert line_at(text).strip() == "generators:"
    assert len(merged) <= 2 * application_sets.MOST_DECLARATIONS
    assert Sources(["."], excluded=["set.yaml"]).read()


@pytest.mark.soak
def test_a_thousand_pods_get_the_time_that_their_controller_needs_to_create_them():
    write("app.yaml", deployment(replicas=1000), service())
    assert "No Service went down" in str(capstan.survive("app.yaml", world="sim", faults=["kill"], jobs=1))
