"""Recognises the files of Krkn, which Capstan does not run, and names the actions that do the same."""

from capstan.scenario.yaml_source import YamlPart
from cluster.base.errors import UsageError

_NETWORK = ("delay", "loss", "bandwidth")
_CUT = ("isolate", "partition")
ACTIONS_BY_KIND: dict[str, tuple[str, ...]] = {
    "node_scenarios": ("poweroff", "restart", "kill", "runtime"),
    "cluster_shut_down_scenario": ("poweroff",),
    "zone_outage": ("poweroff", "isolate"),
    "time_scenarios": ("clockJump",),
    "network_chaos": _NETWORK,
    "node_network_chaos": _NETWORK,
    "pod_network_chaos": _NETWORK,
    "pod_egress_shaping": _NETWORK,
    "pod_ingress_shaping": _NETWORK,
    "application_outage": _CUT,
    "pod_network_outage": _CUT,
    "node_network_filter": _CUT,
    "pod_network_filter": _CUT,
    "node_interface_down": ("isolate",),
    "kill-pods": ("delete",),
    "container_name": ("kill",),
    "hog-type": ("stress",),
    "pvc_scenario": ("disk",),
    "storage_throttle_scenario": ("disk",),
    "kraken": (),
}
"""Krkn's files have no common header. A kind is known by a field, or by the `id` of an item of the file's list.
`kraken` marks the configuration that lists the other files."""
_NODE_ACTIONS = (
    ". A node that stops is `poweroff` and one that reboots is `restart`, both with `way: graceful` unless it crashes; "
    "a stopped kubelet is `kill`, and a terminated node is `leave`"
)


def refuse(document: YamlPart) -> None:
    """Raises UsageError if the document is one of Krkn's."""
    kind = next((word for word in _marks(document) if word in ACTIONS_BY_KIND), None)
    if kind is None:
        return
    remedy = "write a scenario, as in docs/guides/scenarios.md"
    if actions := ACTIONS_BY_KIND[kind]:
        remedy += f", with one of these actions: {', '.join(actions)}"
    if kind == "node_scenarios":
        remedy += _NODE_ACTIONS
    raise UsageError("this is a file of Krkn, which Capstan does not run", place=document.place, remedy=remedy)


def _marks(document: YamlPart) -> list[str]:
    fields = document.fields()
    if "capstan" in fields:
        return []
    marks = list(fields)
    for item in document.items():
        if "id" in item.fields():
            marks.append(item.fields()["id"].text or "")
    for item in fields["scenarios"].items() if "scenarios" in fields else ():
        marks += item.fields()
    return marks
