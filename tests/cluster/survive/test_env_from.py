"""A variable that a container takes from a whole ConfigMap counts like one in its manifest."""

from cluster._survive.application.statefulness import nature_of
from tests.cluster.survive.applications import application, deployment, obj, service

NAME, VALUE = "DATABASE_URL", "sqlite:///shop.db"


def nature(**container):
    settings = obj("v1", "ConfigMap", "settings", data={NAME: VALUE})
    app = application(deployment("web", 1, container=container), service(app="web"), settings)
    [workload] = app.workloads.values()
    return nature_of(app, workload)


def test_an_embedded_database_is_seen_through_env_from():
    stated = nature(env=[{"name": NAME, "value": VALUE}])
    assert stated.keeps_data
    assert nature(envFrom=[{"configMapRef": {"name": "settings"}}]) == stated


def test_a_config_map_that_the_container_does_not_name_is_not_read():
    assert nature(envFrom=[{"configMapRef": {"name": "other", "optional": True}}]) is None
