"""How `kubectl get` prints HorizontalPodAutoscalers."""

from cluster.api.autoscaling.validation import SOURCES
from cluster.api.meta import Object, name_of
from cluster.api.printers import NONE, UNKNOWN, UNSET, Printer, age

SHOWN = 2
"""Metrics that are printed; of the others only the number."""


def _target(metric: Object, measured: Object) -> str:
    """ "cpu: 20%/80%", "3/10 (avg)"; "<unknown>" before the first measurement."""
    name = SOURCES.get(str(metric.get("type")), "")
    source, current = metric.get(name) or {}, (measured.get(name) or {}).get("current") or {}
    wanted = source.get("target") or {}
    if name in ("resource", "containerResource"):
        if wanted.get("averageValue") is not None:
            text = f"{current.get('averageValue') or UNKNOWN}/{wanted['averageValue']}"
        else:
            text = f"{_percent(current, UNKNOWN)}/{_percent(wanted, '<auto>')}"
        return f"{source.get('name', '')}: {text}"
    if name == "pods":
        return f"{current.get('averageValue') or UNKNOWN}/{wanted.get('averageValue')}"
    if wanted.get("averageValue") is not None:
        return f"{current.get('averageValue') or UNKNOWN}/{wanted['averageValue']} (avg)"
    return f"{current.get('value') or UNKNOWN}/{wanted.get('value')}"


def _percent(found: Object, otherwise: str) -> str:
    value = found.get("averageUtilization")
    return otherwise if value is None else f"{value}%"


def _targets(spec: Object, status: Object) -> str:
    metrics, measured = spec.get("metrics") or [], status.get("currentMetrics") or []
    if not metrics:
        return NONE
    texts = [_target(m, measured[i] if i < len(measured) else {}) for i, m in enumerate(metrics)]
    more = f" + {len(texts) - SHOWN} more..." if len(texts) > SHOWN else ""
    return ", ".join(texts[:SHOWN]) + more


def _autoscaler(found: Object, now: float) -> list[str]:
    spec, status = found.get("spec") or {}, found.get("status") or {}
    reference = spec.get("scaleTargetRef") or {}
    least = spec.get("minReplicas")
    return [
        name_of(found),
        f"{reference.get('kind', '')}/{reference.get('name', '')}",
        _targets(spec, status),
        UNSET if least is None else str(least),
        str(spec.get("maxReplicas", 0)),
        str(status.get("currentReplicas") or 0),
        age(found, now),
    ]


AUTOSCALER = Printer(("NAME", "REFERENCE", "TARGETS", "MINPODS", "MAXPODS", "REPLICAS", "AGE"), _autoscaler)
