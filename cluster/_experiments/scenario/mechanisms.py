"""The mechanisms that a control run can switch off. A component asks for one with `Host.is_disabled`."""

from __future__ import annotations

MECHANISMS: dict[str, str] = {
    # the store and its disks
    "syncs": "Disks ignore syncs.",
    # controllers and Leases
    # the scheduler, kubelets, proxies, apiservers and federations
    # applications
}
"""Maps each name to what happens without that mechanism."""
