"""Lets the application start before the timeline, if the scenario does not say what to wait for.

Its first start would otherwise count as an outage, and a fault would strike a node that has no pod yet."""

import asyncio
from collections.abc import Mapping
from typing import Any

from capstan.execution.recording.observer import Observer
from capstan.scenario.model import Scenario

_OF_RUNNING_PODS = ("availability", "latency", "failover", "daemonset-coverage")
_KINDS = ("Deployment", "StatefulSet", "DaemonSet")
_PATIENCE = 30.0
"""An application that is not ready by then may be meant to be broken, so the timeline begins all the same."""
_GLANCE = 0.1


async def wait_for_application(scenario: Scenario, observer: Observer) -> None:
    says_itself = scenario.steady.conditions or scenario.warm_up or not scenario.shape.objects
    if says_itself or not any(each.check in _OF_RUNNING_PODS for each in scenario.checks):
        return
    loop = asyncio.get_running_loop()
    end, kinds = loop.time() + _PATIENCE, [kind for kind in _KINDS if kind in observer.cache.kinds()]
    while loop.time() < end:
        if all(_is_up(each) for kind in kinds for each in observer.objects(kind)):
            return
        await asyncio.sleep(_GLANCE)


def _is_up(controller: Mapping[str, Any]) -> bool:
    status = controller.get("status") or {}
    if not status.get("observedGeneration"):
        return False
    wanted = status.get("desiredNumberScheduled", controller["spec"].get("replicas", 1))
    return bool(status.get("numberReady", status.get("readyReplicas", 0)) >= wanted)
