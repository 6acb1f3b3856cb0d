"""The gym's cluster and its workload, a shop of three Deployments with their Services and settings."""

from typing import Any

from cluster.config.spec import ClusterSpec, Timing

Object = dict[str, Any]

NAMESPACE, APPS, REPLICAS, PORT = "shop", ("web", "cart", "stock"), 2, 8080
CONTAINER_PORT = 80
TIMING = Timing(
    node_lease_renew=4.0,
    node_lease_duration=16.0,
    node_status_update=4.0,
    node_monitor_period=2.0,
    node_monitor_grace=16.0,
    default_toleration=60.0,
    crash_backoff_start=2.0,
    crash_backoff_max=10.0,
    crash_backoff_reset=20.0,
    queue_backoff_max=5.0,
)
"""Kubernetes' elections, so that a busy machine adds no incidents of its own; but symptoms and remedies show sooner."""
SPEC = ClusterSpec(profile="kubernetes", timing=TIMING, strict_images=True)


def objects() -> list[Object]:
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": NAMESPACE}}
    return [namespace, *(make(app) for make in (_settings, _service, _deployment) for app in APPS)]


def canary(name: str) -> Object:
    """A new pod for each node."""
    return _object("apps/v1", "DaemonSet", name, spec=_pods(name, {}))


def _object(version: str, kind: str, name: str, **fields: Any) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": NAMESPACE}, **fields}


def _settings(app: str) -> Object:
    return _object("v1", "ConfigMap", app, data={"currency": "EUR"})


def _service(app: str) -> Object:
    ports = [{"port": PORT, "targetPort": CONTAINER_PORT}]
    return _object("v1", "Service", app, spec={"selector": {"app": app}, "ports": ports})


def _deployment(app: str) -> Object:
    env = [{"name": "CURRENCY", "valueFrom": {"configMapKeyRef": {"name": app, "key": "currency"}}}]
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    pods = _pods(app, {"env": env, "ports": [{"containerPort": CONTAINER_PORT}]})
    # Without minReadySeconds a pod in a crash loop counts as available for a moment.
    spec = {"replicas": REPLICAS, "minReadySeconds": 2, "strategy": strategy, **pods}
    return _object("apps/v1", "Deployment", app, spec=spec)


def _pods(app: str, fields: Object) -> Object:
    container = {"name": "app", "image": "nginx:1.27", "resources": {"requests": {"cpu": "50m"}}, **fields}
    spec = {"containers": [container], "terminationGracePeriodSeconds": 2}
    return {"selector": {"matchLabels": {"app": app}}, "template": {"metadata": {"labels": {"app": app}}, "spec": spec}}
