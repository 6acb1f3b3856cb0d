"""How `kubectl get` prints PriorityClasses."""

from cluster.api.meta import Object, name_of
from cluster.api.printers import Printer, age


def _priority_class(found: Object, now: float) -> list[str]:
    flag = "true" if found.get("globalDefault") else "false"
    policy = found.get("preemptionPolicy") or "PreemptLowerPriority"
    return [name_of(found), str(found.get("value", 0)), flag, age(found, now), policy]


PRIORITY_CLASS = Printer(("NAME", "VALUE", "GLOBAL-DEFAULT", "AGE", "PREEMPTIONPOLICY"), _priority_class)
