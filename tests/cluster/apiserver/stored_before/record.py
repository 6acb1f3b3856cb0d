"""Prints what a release stores for workloads that later rules refuse, and for the objects that it makes from them.

To record a release, run this file with the root of that release's source as the working directory and as PYTHONPATH.
0ca710d and 169d2f06 store the same.
"""

import asyncio
import json

from cluster.api.kinds import KINDS
from tests.cluster.apiserver.real import on_real_store
from tests.cluster.controllers.test_manager import Scene

STORED = "ConfigMap Deployment ReplicaSet StatefulSet DaemonSet ControllerRevision Job CronJob".split()


def template(name, **more):
    """Returns a template with five faults, three values that get another default today, and an empty value."""
    container = {
        "name": "main",
        "image": "nginx:1.25",
        "env": [{"name": "IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIp"}}}],
        "resources": {"requests": {"cpu": "0.0001"}},
        "startupProbe": {"exec": {"command": ["true"]}, "failureThreshold": 2**32},
        "volumeMounts": [{"name": "token", "mountPath": "/token"}],
    }
    sources = [{"serviceAccountToken": {"path": "/token"}}]
    spec = {
        "containers": [container],
        "serviceAccountName": "default",
        "hostNetwork": False,
        "tolerations": [{"key": "a", "value": "not valid"}],
        "volumes": [{"name": "token", "projected": {"sources": sources}}],
    }
    annotations = {"controller.kubernetes.io/pod-deletion-cost": "high"}
    return {"metadata": {"labels": {"app": name}, "annotations": annotations}, "spec": {**spec, **more}}


def workloads():
    def made(kind, name, **fields):
        metadata = {"name": name, "namespace": "default", **fields.pop("metadata", {})}
        return {"apiVersion": KINDS[kind].api_version, "kind": kind, "metadata": metadata, **fields}

    def spec(name, **more):
        return {"selector": {"matchLabels": {"app": name}}, "template": template(name), **more}

    size = {"requests": {"storage": "1Gi"}}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": size, "volumeAttributesClassName": "Not Valid"}
    claims = [{"metadata": {"name": "data", "finalizers": ["hold"]}, "spec": claim}]
    yield made("ConfigMap", "held", metadata={"finalizers": ["hold"]})
    yield made("Deployment", "web", spec=spec("web"))
    yield made("StatefulSet", "db", spec=spec("db", serviceName="db", volumeClaimTemplates=claims))
    yield made("DaemonSet", "agent", spec=spec("agent"))
    yield made("Job", "work", spec={"template": template("work", restartPolicy="Never")})
    job = {"spec": {"template": template("tick", restartPolicy="Never")}}
    yield made("CronJob", "tick", spec={"schedule": "* * * * *", "suspend": True, "jobTemplate": job})


async def record(real):
    scene = await Scene.open(real)
    await scene.join("n0")
    town = asyncio.create_task(scene.live("n0"))
    for obj in workloads():
        await scene.client.create(obj)
    await asyncio.sleep(20)
    for kind in (*STORED, "PersistentVolumeClaim", "Pod"):
        for obj in await scene.items(kind):
            del obj["metadata"]["resourceVersion"]
            print(json.dumps({"apiVersion": KINDS[kind].api_version, "kind": kind, **obj}, separators=(",", ":")))
    town.cancel()


if __name__ == "__main__":
    on_real_store(record)
