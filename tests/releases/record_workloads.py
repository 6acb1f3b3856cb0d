"""Prints the objects that a release stores for three workloads, for tests/scenarios/test_upgrade.py.

Run it in a checkout of that release: PYTHONPATH=. python THIS_FILE > workloads-COMMIT.json
"""

import asyncio
import json

from tests.scenarios.clusters import run_scenario

WORKLOADS = ("Deployment", "StatefulSet", "DaemonSet")
KINDS = (*WORKLOADS, "ReplicaSet", "ControllerRevision", "Pod")
EMPTY_VALUES = {"hostNetwork": False, "nodeSelector": {}, "tolerations": []}


def workload(kind, **more):
    """Returns a manifest whose template has fields that got a default or a canonical form in a later release."""
    name = kind.lower()
    container = {"name": "web", "image": "nginx:1", "resources": {"requests": {"cpu": "1500u"}}}
    token = {"name": "token", "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}}
    pod = {"serviceAccountName": "default", "containers": [container], "volumes": [token], **more}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"selector": {"matchLabels": {"app": name}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "namespace": "default"}, "spec": spec}


async def record(c):
    """Each workload gains empty values, for which those releases made a second revision and new pods."""
    for write, more in ((c.client.create, {}), (c.client.update, EMPTY_VALUES)):
        for kind in WORKLOADS:
            await write(workload(kind, **more))
        await asyncio.sleep(5)
    stored = [obj for kind in KINDS for obj in (await c.client.list(kind, "default"))["items"]]
    print("[\n" + ",\n".join(json.dumps(obj, separators=(",", ":")) for obj in stored) + "\n]")


if __name__ == "__main__":
    run_scenario(record, masters=1, workers=1)
