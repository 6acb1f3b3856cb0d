"""Writes and reads the faults in force as a `status` has them: the `rules`, and the faults that are `held`."""

from collections.abc import Iterable, Mapping
from typing import Any

from cluster.faults.held.record import HeldFault, Skew


def describe(fault: HeldFault, machines: Mapping[str, str]) -> dict[str, Any]:
    """Returns a fault with the fields that all rules have. `src` is what it still holds, and `machines` has the machine
    of each of its hosts."""
    hosts = sorted(fault.holds)
    held = sorted(set(machines.values())) if fault.type == "poweroff" else hosts
    src = list(fault.targets) if fault.needs_client else []
    skew = next(iter(fault.skews.values()), Skew(rate=next(iter(fault.drifts.values()), 1.0)))
    return {
        **{"type": fault.type, "id": fault.id, "since": fault.since, "expires": fault.expires},
        **{"src": src or [*held, *{**fault.skews, **fault.drifts}], "dst": [], "kinds": [], "both": False},
        **{"hosts": hosts, "parts": list(fault.parts), "attended": fault.client is not None},
        **({"offset": skew.offset, "rate": skew.rate} if fault.type in ("clockJump", "clockDrift") else {}),
        **({"due": fault.is_due} if fault.is_stored else {}),
        **({"holder": fault.holder} if fault.holder else {}),
    }


def faults_in(status: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Returns all faults of a `status`, without the rules that are a part of another fault."""
    held = status.get("held", ())
    parts = {part for fault in held for part in fault["parts"]}
    return [*(rule for rule in status["rules"] if rule["id"] not in parts), *held]


def by_fault(rows: Iterable[dict[str, Any]]) -> dict[str, list[dict[str, Any]]]:
    """Returns the rows of `faults_in` by the ID of their fault, which the rules of one action share."""
    found: dict[str, list[dict[str, Any]]] = {}
    for row in rows:
        found.setdefault(row.get("partOf", row["id"]), []).append(row)
    return found
