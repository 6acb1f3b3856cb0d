"""How `kubectl get` prints Leases."""

from cluster.api.meta import Object, name_of
from cluster.api.printers import Printer, age


def _lease(lease: Object, now: float) -> list[str]:
    return [name_of(lease), (lease.get("spec") or {}).get("holderIdentity") or "", age(lease, now)]


LEASE = Printer(("NAME", "HOLDER", "AGE"), _lease)
