"""The action `stress` on workers. As in Litmus, it runs in a pod of its own on each, which requests nothing."""

import asyncio
import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from capstan.nemesis.actions.action import ActionContext, ActionResult, join_names
from capstan.nemesis.actions.containers import stress_in
from capstan.scenario.actions import LONGEST
from cluster.api import meta, views
from cluster.base.errors import StatusError
from cluster.faults.rules import POD

_NAME, _NAMESPACE = "stress", "default"
_STARTS_WITHIN = 60.0
_POLL = 0.2


async def stress(act: ActionContext) -> ActionResult:
    nodes, client = await act.targets("machines"), await act.context.client()
    names: list[str] = []

    async def remove_pods() -> None:
        for name in names:
            try:
                await client.delete("Pod", name, _NAMESPACE)
            except StatusError as error:
                if error.reason != "NotFound":
                    raise

    act.if_it_fails(remove_pods)
    for node in nodes:
        await client.get("Node", node)
        created = await client.create(_pod(node, act.step.lasting or LONGEST))
        names.append(meta.name_of(created))
    for name in names:
        act.context.wrote("Pod", await _running(act, name))
    await act.observer.load("Pod")
    chosen = act.mark_resolved({f"{POD}{_NAMESPACE}/{name}": (_NAME,) for name in names})
    result = await stress_in(act, chosen, join_names(nodes))

    async def undo() -> None:
        await act.undo_rules(result.rules)()
        await remove_pods()

    return replace(result, targets=(*nodes, *chosen), undo=undo)


def _pod(node: str, seconds: float) -> dict[str, Any]:
    """Returns the pod that stresses a node.

    Its program ends by itself, in case the owner of the fault is killed."""
    container = {"name": _NAME, "image": "busybox", "command": ["sleep", str(math.ceil(seconds + _STARTS_WITHIN))]}
    spec = {"nodeName": node, "restartPolicy": "Never", "terminationGracePeriodSeconds": 0, "containers": [container]}
    metadata = {"generateName": f"{_NAME}-{node}-", "namespace": _NAMESPACE}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


async def _running(act: ActionContext, name: str) -> Mapping[str, Any]:
    client, loop = await act.context.client(), asyncio.get_running_loop()
    end = loop.time() + _STARTS_WITHIN
    while (pod := await client.get("Pod", name, _NAMESPACE))["status"].get("phase") != "Running":
        if views.pod_terminal(pod) or loop.time() > end:
            why = pod["status"].get("message") or f"it did not start within {_STARTS_WITHIN:g} s"
            text = f"the pod for the stress does not run on {views.pod_node(pod)}: {why}"
            raise act.usage_error(text, "name a node that is Ready and under no pressure")
        await asyncio.sleep(_POLL)
    return pod
