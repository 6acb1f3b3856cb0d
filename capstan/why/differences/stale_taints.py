"""Explains a taint that has outlived its reason, because no controller manager works that could take it off."""

from capstan.why.chain import Link
from capstan.why.differences.inquiry import Inquiry
from capstan.why.indexes.objects import Object
from cluster.api import meta, views

_PREFIX = "node.kubernetes.io/"
_CONDITIONS = {
    "memory-pressure": "MemoryPressure",
    "disk-pressure": "DiskPressure",
    "pid-pressure": "PIDPressure",
    "network-unavailable": "NetworkUnavailable",
}


def awaiting_removal(inquiry: Inquiry, node: Object, key: str) -> list[Link]:
    """Returns why no manager takes the taint off, or nothing if one can or would keep it.

    Whatever has set such a taint is over, or is as ordinary as the join of the node, and so is no cause."""
    if not _is_stale(node, key):
        return []
    return inquiry.without_manager(f"take the taint {key.removeprefix(_PREFIX)} off {meta.name_of(node)}", node)


def _is_stale(node: Object, key: str) -> bool:
    if not key.startswith(_PREFIX):
        return False
    name = key.removeprefix(_PREFIX)
    if name in ("not-ready", "unreachable"):
        return views.node_ready(node)
    if any(taint["key"] == key and taint["effect"] != "NoSchedule" for taint in views.taints(node)):
        return False  # the controller leaves these keys alone where they have another effect
    if name == "unschedulable":
        return not views.node_unschedulable(node)
    return name in _CONDITIONS and (meta.condition(node, _CONDITIONS[name]) or {}).get("status") != "True"
