"""How `kubectl get` prints Deployments, ReplicaSets, StatefulSets, DaemonSets and ControllerRevisions."""

from typing import Any

from cluster.api.meta import Object, controller_of, name_of
from cluster.api.printers import NONE, TEMPLATE_COLUMNS, Printer, age, format_labels, template_cells


def _counts(obj: Object, *names: str) -> list[str]:
    status: dict[str, Any] = obj.get("status") or {}
    return [str(status.get(name) or 0) for name in names]


def _wanted(obj: Object) -> str:
    return str((obj.get("spec") or {}).get("replicas", 1))


def _deployment(deployment: Object, now: float) -> list[str]:
    ready, updated, available = _counts(deployment, "readyReplicas", "updatedReplicas", "availableReplicas")
    return [
        name_of(deployment),
        f"{ready}/{_wanted(deployment)}",
        updated,
        available,
        age(deployment, now),
        *template_cells(deployment),
    ]


def _replica_set(found: Object, now: float) -> list[str]:
    counts = _counts(found, "replicas", "readyReplicas")
    return [name_of(found), _wanted(found), *counts, age(found, now), *template_cells(found)]


def _daemon_set(found: Object, now: float) -> list[str]:
    template = ((found.get("spec") or {}).get("template") or {}).get("spec") or {}
    counts = _counts(
        found,
        "desiredNumberScheduled",
        "currentNumberScheduled",
        "numberReady",
        "updatedNumberScheduled",
        "numberAvailable",
    )
    selector = format_labels(template.get("nodeSelector"))
    return [name_of(found), *counts, selector, age(found, now), *template_cells(found)]


def _controller_revision(found: Object, now: float) -> list[str]:
    owner = controller_of(found)
    controller = NONE
    if owner:
        group = owner["apiVersion"].rpartition("/")[0]
        controller = f"{owner['kind'].lower()}{'.' if group else ''}{group}/{owner['name']}"
    return [name_of(found), controller, str(found.get("revision", 0)), age(found, now)]


def _stateful_set(found: Object, now: float) -> list[str]:
    ready = (found.get("status") or {}).get("readyReplicas") or 0
    wanted = (found.get("spec") or {}).get("replicas", 1)
    return [name_of(found), f"{ready}/{wanted}", age(found, now), *template_cells(found)[:2]]


DEPLOYMENT = Printer(("NAME", "READY", "UP-TO-DATE", "AVAILABLE", "AGE", *TEMPLATE_COLUMNS), _deployment)
REPLICA_SET = Printer(("NAME", "DESIRED", "CURRENT", "READY", "AGE", *TEMPLATE_COLUMNS), _replica_set)
DAEMON_SET = Printer(
    ("NAME", "DESIRED", "CURRENT", "READY", "UP-TO-DATE", "AVAILABLE", "NODE SELECTOR", "AGE", *TEMPLATE_COLUMNS),
    _daemon_set,
)
CONTROLLER_REVISION = Printer(("NAME", "CONTROLLER", "REVISION", "AGE"), _controller_revision)
STATEFUL_SET = Printer(("NAME", "READY", "AGE", "*CONTAINERS", "*IMAGES"), _stateful_set)
