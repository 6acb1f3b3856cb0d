"""Finds the Services that the simulator cannot tell apart. Only chance could give them different results."""

from __future__ import annotations

import json
from collections.abc import Collection
from typing import Any

from cluster._containers.simulated.manifest import manifest_of
from cluster._containers.simulated.model import model_of
from cluster._kubernetes.api import views
from cluster._kubernetes.api.meta import Object
from cluster._survive.application.disks import disks_of
from cluster._survive.application.model import Ref, Service, Workload, selects
from cluster._survive.application.setup import Setup
from cluster._survive.application.statefulness import nature_of

_OF_WORKLOADS = ("strategy", "updateStrategy", "minReadySeconds", "podManagementPolicy", "paused")
_OF_PODS = (
    *("terminationGracePeriodSeconds", "tolerations", "priorityClassName"),
    *("nodeName", "nodeSelector", "affinity", "topologySpreadConstraints"),
)
_OF_SERVICES = ("publishNotReadyAddresses", "internalTrafficPolicy", "sessionAffinity", "trafficDistribution")
_ACTIONS = ("httpGet", "exec", "grpc", "tcpSocket")


def twins_in(setup: Setup) -> list[list[Ref]]:
    """Returns each group of two or more Services that are equal in all that a simulated fault depends on."""
    if setup.is_real:
        return []
    groups: dict[str, list[Ref]] = {}
    for ref in setup.questions:
        service = setup.application.services[ref]
        if len(service.workloads) == 1:
            groups.setdefault(json.dumps(_traits(setup, service), sort_keys=True, default=repr), []).append(ref)
    return [group for group in groups.values() if len(group) > 1]


def represented(setup: Setup, aimed: Collection[Ref], alone: Collection[Ref]) -> dict[Ref, Ref]:
    """Returns those of the `aimed` workloads that need no run of their own, each with the twin that is struck for it.

    Only the workloads that are `alone` in their part of the application can do without."""
    found: dict[Ref, Ref] = {}
    for group in twins_in(setup):
        workloads = (setup.application.services[ref].workloads[0] for ref in group)
        plain = [ref for ref in workloads if ref in aimed and ref in alone and len(setup.asked_services(ref)) == 1]
        found |= dict.fromkeys(sorted(plain)[1:], min(plain)) if plain else {}
    return found


def _traits(setup: Setup, service: Service) -> list[Any]:
    application = setup.application
    workload = application.workloads[service.workloads[0]]
    server = setup.server_of(workload).container
    nature = nature_of(application, workload)
    traits: list[Any] = [
        [workload.ref.kind, workload.replicas, setup.options.start_of(workload), nature is None],
        [setup.options.within_of(service.ref), setup.options.stated(service.ref).keeps_alive, service.is_headless],
        [setup.questions[service.ref].sees_hangs, *map(service.spec.get, _OF_SERVICES)],
        [workload.spec.get(name) for name in _OF_WORKLOADS],
        [_anonymous(workload.pod.get(name), workload) for name in _OF_PODS],
        [(container is server, _of_container(workload, container)) for container in workload.lasting_containers],
        [(container.get("command"), container.get("args")) for container in workload.pod.get("initContainers") or ()],
        [disk for _, disk in disks_of(application, workload)],
        [_of_budget(setup, workload, budget) for budget in application.budgets(workload)],
        views.host_ports({"spec": workload.pod}),
    ]
    if application.objects("ResourceQuota") or application.objects("Node"):  # then there may be no room for a pod
        traits += [workload.ref.namespace, views.pod_requests({"spec": workload.pod})]
        traits.append(views.pod_limits({"spec": workload.pod}))
    return traits


def _of_container(workload: Workload, container: Object) -> list[Any]:
    model = model_of(manifest_of(workload.pod, container, of_job=False))
    traits: list[Any] = [container.get("lifecycle"), model.seconds, model.exit_code]
    for kind in ("startupProbe", "readinessProbe", "livenessProbe"):
        probe = container.get(kind) or {}
        timing = {name: value for name, value in probe.items() if name not in _ACTIONS}
        traits.append([timing, "tcpSocket" in probe, "exec" in probe])
    return traits


def _of_budget(setup: Setup, workload: Workload, budget: Object) -> list[Any]:
    covered = setup.application.selected_by(budget["spec"].get("selector"), workload.ref.namespace)
    limits = {name: value for name, value in budget["spec"].items() if name != "selector"}
    return [limits, [ref for ref in covered if ref != workload.ref]]


def _anonymous(value: Any, workload: Workload) -> Any:
    """Returns a part of a pod's spec, in which each selector for the pod's own labels is the same word."""
    if isinstance(value, list):
        return [_anonymous(item, workload) for item in value]
    if not isinstance(value, dict):
        return value
    if "labelSelector" in value and selects(value["labelSelector"], workload):
        return {**value, "labelSelector": "own"}
    return {name: _anonymous(item, workload) for name, item in value.items()}
