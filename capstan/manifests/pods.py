"""Finds the kubelet and the container that a request about a pod is for."""

from capstan.output.notices import notice
from cluster.api.meta import Object, name_of
from cluster.base.errors import UsageError
from cluster.config.node_hosts import host_on


def kubelet_of(pod: Object) -> str:
    node = pod.get("spec", {}).get("nodeName", "")
    if not node:
        raise UsageError(f"pod {name_of(pod)} is not on a node yet", remedy="see `describe pod`", status=1)
    return host_on(node, "kubelet")


def container_of(pod: Object, name: str) -> str:
    """The name of the container: `name`, or the first; prints which one if there are several."""
    own = [c["name"] for c in pod["spec"]["containers"]]
    names = [c["name"] for c in pod["spec"].get("initContainers", [])] + own
    if name and name not in names:
        raise UsageError(
            f"pod {name_of(pod)} has no container {name!r}", place="-c", remedy=f"one of {', '.join(names)}"
        )
    if not name and len(own) > 1:
        notice(f'Defaulted container "{own[0]}" out of: {", ".join(names)}')
    chosen: str = name or own[0]
    return chosen
