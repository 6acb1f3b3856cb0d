"""How `kubectl get` prints PodDisruptionBudgets."""

from typing import Any

from cluster.api.meta import Object, name_of
from cluster.api.printers import Printer, age


def _or_not(value: Any) -> str:
    return "N/A" if value is None else str(value)


def _budget(found: Object, now: float) -> list[str]:
    spec, status = found.get("spec") or {}, found.get("status") or {}
    limits = [_or_not(spec.get(name)) for name in ("minAvailable", "maxUnavailable")]
    return [name_of(found), *limits, str(status.get("disruptionsAllowed") or 0), age(found, now)]


BUDGET = Printer(("NAME", "MIN AVAILABLE", "MAX UNAVAILABLE", "ALLOWED DISRUPTIONS", "AGE"), _budget)
