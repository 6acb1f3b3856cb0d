"""How `kubectl get` prints RuntimeClasses."""

from cluster.api.meta import Object, name_of
from cluster.api.printers import Printer, age


def _runtime_class(found: Object, now: float) -> list[str]:
    return [name_of(found), found.get("handler") or "", age(found, now)]


RUNTIME_CLASS = Printer(("NAME", "HANDLER", "AGE"), _runtime_class)
