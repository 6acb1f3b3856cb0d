"""How `kubectl get` prints ResourceClaims and ResourceSlices."""

from cluster.api.meta import Object, deleting, name_of
from cluster.api.printers import Printer, age


def _claim(obj: Object, now: float) -> list[str]:
    status = obj.get("status") or {}
    states = {"deleted": deleting(obj), "allocated": "allocation" in status, "reserved": status.get("reservedFor")}
    return [name_of(obj), ",".join(word for word, holds in states.items() if holds) or "pending", age(obj, now)]


def _slice(obj: Object, now: float) -> list[str]:
    spec = obj.get("spec") or {}
    pool = (spec.get("pool") or {}).get("name", "")
    return [name_of(obj), spec.get("nodeName", ""), spec.get("driver", ""), pool, age(obj, now)]


CLAIM = Printer(("NAME", "STATE", "AGE"), _claim)
SLICE = Printer(("NAME", "NODE", "DRIVER", "POOL", "AGE"), _slice)
