"""Words a running cluster or federation, as one line for `repr` and as HTML."""

from collections.abc import Sequence

from capstan.connection.context import LiveContext
from capstan.connection.running_cluster import RunningCluster
from capstan.lifecycle.certificates import KUBECONFIG
from capstan.notebook import machines
from capstan.notebook.glance import Glance
from cluster.base.wording import counted
from cluster.config.cluster_names import HUB, split

_ENDED = {
    "closed": "This object was closed. Start another, or connect anew.",
    "stopped": "It was stopped from outside. Once it is up, connect anew.",
}


def line(kind: str, cluster: RunningCluster, members: Sequence[str] | None = None) -> str:
    """Returns the `repr` of a cluster, or with `members` that of its federation. It asks the cluster nothing."""
    return f"<{_title(kind, cluster, members)}, {_state(cluster)}>"


def html(cluster: RunningCluster, seen: Glance, members: Sequence[str] | None = None) -> str:
    state, title = _state(cluster), _title("Cluster" if members is None else "Federation", cluster, members)
    if state in _ENDED:
        return machines.card("c8", state, title, [_ENDED[state]])
    if seen.problem:
        return machines.card("fail", "no answer", title, [f"It cannot be shown: {seen.problem}"])
    # A cluster of a federation also sees the hosts of the others, with their cluster's name in front.
    hosts = {name: host for name, host in seen.hosts.items() if members is not None or not split(name)[0]}
    where = f"KUBECONFIG={cluster.folder / KUBECONFIG}" if seen.time is None else f"Its time is {seen.time:.1f} s."
    notes = [where, *["Faults are hidden during a round of the gym."] * seen.hides_faults]
    faults = [(each.id, each.type, each.targets) for each in seen.faults]
    return machines.card(machines.colour_of(hosts, faults), state, title, notes, hosts, faults)


def _state(cluster: RunningCluster) -> str:
    return "up" if cluster.is_usable() else "stopped" if cluster.was_stopped() else "closed"


def _title(kind: str, cluster: RunningCluster, members: Sequence[str] | None) -> str:
    context, spec = cluster.context, cluster.spec
    is_real = isinstance(context, LiveContext)
    name = cluster.folder.name if is_real else context.cluster * (context.cluster != HUB)
    if members is None:
        size = f"{counted(spec.masters, 'master')}, {counted(len(context.workers), 'worker')}"
    else:
        size = f"a hub with {', '.join(members) or 'no members'}"
    if is_real:
        return f"{kind} {name}: {size}, {'simulated' if cluster.is_simulated else 'processes'}"
    return f"{f'{kind} {name}'.strip()}: {size}, simulated with seed {context.seed}"
