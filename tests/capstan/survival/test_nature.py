"""Each sign of state or of a singleton is seen by itself, and a plain server shows none."""

import pytest

from capstan.survival.application.statefulness import nature_of
from tests.capstan.survival.applications import application, autoscaler, deployment, service


def sign(workload, *others):
    app = application(workload, service(app=workload["metadata"]["name"]), *others)
    nature = nature_of(app, next(iter(app.workloads.values())))
    return nature and (nature.sign, nature.keeps_data)


def alone(name="web", **fields):
    return deployment(name, 1, **fields)


def mounting(path, read_only=False, **source):
    mounts = {"volumeMounts": [{"name": "v", "mountPath": path, "readOnly": read_only}]}
    return alone(container=mounts, pod={"volumes": [{"name": "v", **source}]})


@pytest.mark.parametrize(
    ("workload", "expected"),
    [
        (alone(container={"image": "registry.test:5000/bitnami/postgresql:16"}), ("it runs postgresql", True)),
        (alone(container={"image": "shop/catalog-mongodb@sha256:" + "0" * 64}), ("it runs mongodb", True)),
        (alone(container={"ports": [{"containerPort": 5672}]}), ("port 5672 is usually that of a store", True)),
        (alone("tracing-jaeger"), ("it is named jaeger", True)),
        (alone("orders-db"), ('its name or role has the word "db"', True)),
        (alone(labels={"app": "web", "role": "primary"}), ('its name or role has the word "primary"', True)),
        (mounting("/a", persistentVolumeClaim={"claimName": "c"}), ("it can write to the claim c", True)),
        (mounting("/a", hostPath={"path": "/srv"}), ("it can write to the volume v", True)),
        (alone(kind="StatefulSet"), ("it is a StatefulSet", True)),
        (alone(container={"args": ["--store=in-memory"]}), ('its settings have the word "in-memory"', True)),
        (alone(strategy={"type": "Recreate"}), ("its strategy is Recreate", False)),
        (alone(strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}), ("its maxSurge is 0", False)),
    ],
)
def test_a_sign_is_seen(workload, expected):
    assert sign(workload) == expected


@pytest.mark.parametrize(
    "workload",
    [
        alone(),
        alone("celery-beat"),
        alone(container={"image": "prometheus/redis-exporter"}),
        alone(container={"image": "grafana/k6"}),
        alone(container={"image": "kubernetes/prometheus-adapter"}),
        mounting("/tmp", emptyDir={}),
        mounting("/a", read_only=True, hostPath={"path": "/srv"}),
        deployment(replicas=2, strategy={"type": "Recreate"}),
    ],
)
def test_a_plain_server_shows_none(workload):
    assert sign(workload) is None


def test_an_autoscaler_for_one_replica_is_a_sign_and_one_for_more_refutes_the_strategy():
    assert sign(alone(), autoscaler(maxReplicas=1)) == ("its autoscaler allows one replica at most", False)
    assert sign(alone(strategy={"type": "Recreate"}), autoscaler()) is None
