"""Draws a wrong value for one field of a manifest, and the correction that takes it back."""

from typing import Any, NamedTuple

from tests.capstan.why.drawn.application import (
    COMPANIONS,
    DISK,
    REPLICATED,
    ROLLING,
    Application,
    Path,
    container_path,
    pod_path,
    value_at,
)
from tests.capstan.why.drawn.edits import an_object
from tests.capstan.why.drawn.inputs import Input, apply_field
from tests.capstan.why.planted.application import Ref, shell


class Mistake(NamedTuple):
    path: Path
    value: Any


def _in_pods(ref: Ref) -> list[Mistake]:
    pod, container = pod_path(ref), container_path(ref)
    missing_key = {"secretKeyRef": {"name": ref.name, "key": "password"}}
    found = [
        Mistake((*container, "image"), "ngnix"),
        Mistake((*container, "command"), ["sh", "-c", "echo bad input; exit 2"]),
        Mistake((*container, "resources", "requests", "cpu"), "100"),
        Mistake((*container, "envFrom"), [{"configMapRef": {"name": "setings"}}]),
        Mistake((*container, "env"), [{"name": "TOKEN", "valueFrom": missing_key}]),
        Mistake((*pod, "nodeSelector"), {DISK: "nvme"}),
        Mistake((*pod, "initContainers"), [shell("schema", "echo no such table; exit 1")]),
        Mistake((*pod, "serviceAccountName"), "deployer"),
        Mistake((*pod, "priorityClassName"), "urgent"),
        Mistake((*pod, "schedulerName"), "my-scheduler"),
    ]
    if ref.kind in REPLICATED:
        probe = {"tcpSocket": {"port": 8081}, "periodSeconds": 5, "failureThreshold": 2}
        found += [Mistake((*container, name), probe) for name in ("readinessProbe", "livenessProbe")]
    return found


def mistakes_in(ref: Ref) -> list[Mistake]:
    match ref.kind:
        case "CronJob":
            return [*_in_pods(ref), Mistake(("spec", "suspend"), True)]
        case "Deployment":
            return [*_in_pods(ref), Mistake(("spec", "paused"), True)]
        case "StatefulSet" | "DaemonSet" | "ReplicaSet" | "ReplicationController":
            return _in_pods(ref)
        case "Pod":
            return [Mistake((*container_path(ref), "image"), "busybx")]  # its other fields cannot be changed
        case "Service":
            port = Mistake(("spec", "ports", 0, "targetPort"), "www")
            return [Mistake(("spec", "selector", "app"), f"{ref.name}-app"), port]
        case "Ingress":
            return [Mistake(("spec", "rules", 0, "http", "paths", 0, "backend", "service", "name"), "www")]
        case "NetworkPolicy":
            return [Mistake(("spec", "ingress"), [])]
        case "HorizontalPodAutoscaler":
            return [Mistake(("spec", "scaleTargetRef", "name"), f"{ref.name}-app")]
        case "PodDisruptionBudget":
            return [Mistake(("spec",), {"selector": {"matchLabels": {"app": ref.name}}, "minAvailable": "100%"})]
        case "ResourceQuota":
            return [Mistake(("spec", "hard", "pods"), "2")]
        case "LimitRange":
            return [Mistake(("spec", "limits", 0, "max", "memory"), "48Mi")]
    return []


def draw(app: Application) -> Input | None:
    # A mistake in a workload that rolls out shows at once, and most others wait for a further input.
    kinds = ROLLING if app.random.random() < 0.5 else (*REPLICATED, "CronJob", "Pod", *COMPANIONS)
    ref = an_object(app, *kinds)
    if ref is None or not mistakes_in(ref):
        return None
    path, value = app.random.choice(mistakes_in(ref))
    wrong = apply_field(app, ref, path, value)
    right = apply_field(app, ref, path, value_at(app.manifests[ref], path[:-1]).get(path[-1]))

    def correct() -> None:
        right.carry_out()
        app.mistaken.remove(ref)

    def carry_out() -> Input:
        wrong.carry_out()
        app.mistaken.add(ref)
        return Input(f"correction: {right.text}", correct)

    return Input(f"mistake: {wrong.text}", carry_out)
