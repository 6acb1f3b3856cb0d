"""How `kubectl get` prints APIServices."""

from cluster.api.meta import Object, condition, name_of
from cluster.api.printers import Printer, age


def _api_service(obj: Object, now: float) -> list[str]:
    service = (obj.get("spec") or {}).get("service")
    found = condition(obj, "Available")
    available = "Unknown"
    if found is not None:
        available = str(found.get("status"))
        if available != "True":
            available += f" ({found.get('reason', '')})"
    where = f"{service.get('namespace')}/{service.get('name')}" if service else "Local"
    return [name_of(obj), where, available, age(obj, now)]


API_SERVICE = Printer(("NAME", "SERVICE", "AVAILABLE", "AGE"), _api_service)
