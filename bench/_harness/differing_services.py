"""Draws an application whose Services are all set up differently, and call no other."""

from collections.abc import Iterator
from random import Random

from cluster.api.meta import Object

_PORT = 8080


def application(services: int, seed: int = 0) -> list[Object]:
    """Returns the objects. Those of a smaller application are the beginning of those of a larger one."""
    random = Random(seed)
    return [obj for number in range(services) for obj in _objects(number, random)]


def _objects(number: int, random: Random) -> Iterator[Object]:
    name, has_disk = f"app-{number:03}", number % 6 == 2
    labels = {"app": name}
    selector = {"matchLabels": labels}
    replicas = random.choice([1, 3] if has_disk else [1, 2, 2, 3, 3, 4])
    container = _container(name, random)
    pod: Object = {"containers": [container], "terminationGracePeriodSeconds": 20 + number}
    spec = {"replicas": replicas, "selector": selector, "template": {"metadata": {"labels": labels}, "spec": pod}}
    if replicas > 1 and random.random() < 0.25:
        spread = {"maxSkew": 1, "labelSelector": selector, "whenUnsatisfiable": "DoNotSchedule"}
        pod["topologySpreadConstraints"] = [spread | {"topologyKey": "topology.kubernetes.io/zone"}]
    if has_disk:
        disk = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        spec.update(serviceName=name, volumeClaimTemplates=[_object("v1", "PersistentVolumeClaim", "disk", disk)])
        container["volumeMounts"] = [{"name": "disk", "mountPath": "/data"}]
    yield _object("apps/v1", "StatefulSet" if has_disk else "Deployment", name, spec)
    yield _object("v1", "Service", name, {"selector": labels, "ports": [{"port": 80, "targetPort": _PORT}]})
    if replicas > 1 and random.random() < 0.4:
        yield _object("policy/v1", "PodDisruptionBudget", name, {"selector": selector, "maxUnavailable": 1})


def _container(name: str, random: Random) -> Object:
    health = {"path": "/health", "port": _PORT}
    optional = (
        (0.85, "readinessProbe", {"httpGet": health, "periodSeconds": random.choice([2, 5, 10, 10])}),
        (0.6, "livenessProbe", {"httpGet": health, "initialDelaySeconds": random.choice([0, 10, 30])}),
        (0.35, "lifecycle", {"preStop": {"sleep": {"seconds": random.choice([3, 5, 10])}}}),
    )
    drawn = {field: value for share, field, value in optional if random.random() < share}
    return {"name": "server", "image": f"example/{name}:1", "ports": [{"containerPort": _PORT}], **drawn}


def _object(version: str, kind: str, name: str, spec: Object) -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}
