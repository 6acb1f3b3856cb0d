"""Finds the application that a run's clients have asked, and the faults that touched it.

An application is the pods that its clients reached and all that these connected to, each with its replicas and the pods
that replaced it. The Ingress controller and kube-dns belong to it if its traffic passed them. All names are the world's
(cluster/config/cluster_names.py).

If the run has not seen all connections, as in the folders of earlier releases, any pod may belong to the application.
It then consists of all pods, and `unseen` says why.
"""

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal

from capstan.checkers.clients.requests import workload_of
from capstan.checkers.disruptions import disrupted_by
from capstan.checkers.fault_windows import fault_end, machine_of
from capstan.checkers.inventory import Inventory, ObjectName, SeenPod
from capstan.checkers.neighbours import harmed_by_stress
from capstan.history.effects import Effect
from capstan.history.members import cluster_of_client
from capstan.history.record import Operation
from capstan.history.run import Contact, InjectedFault, Run, TimelineEvent
from cluster.api import meta
from cluster.api.pod_selectors import parse_pods
from cluster.base.wording import first_few
from cluster.config.cluster_names import HUB, in_world, split
from cluster.faults.container_rules import container_label
from cluster.faults.rules import POD
from cluster.faults.ruleset import is_traffic

Touch = Literal["pods", "nodes", ""]
"""What a fault has met of an application. "pods": its containers, connections, volumes or objects, or it made a pod
unready or had it evicted. "nodes": only the machines under it or its clients, with their kubelets and proxies, while
the pods stayed ready."""
NOT_RECORDED = "an earlier release has recorded the run"
_INGRESS, _DNS = "kube-system/kube-ingress", "kube-system/kube-dns"
_WORKLOADS = frozenset("Deployment ReplicaSet ReplicationController StatefulSet DaemonSet Job CronJob".split())
_OWNED = _WORKLOADS.union("Pod Service ConfigMap Secret PersistentVolumeClaim Node Namespace".split())
"""The pods tell which objects of these kinds are the application's. An object of another kind, such as a NetworkPolicy
or a custom resource, may act on it if it is in one of its namespaces or in none."""
_MOST_NAMED = 3


@dataclass(frozen=True, slots=True)
class Application:
    """The pods, Services, nodes and claims (`volumes`) of an application, by name. `name` is short, such as "web".

    `reached` is False if it is certain that no client has reached a pod. `sites` are the machines of its clients."""

    name: str
    workloads: tuple[str, ...] = ()
    pods: frozenset[str] = frozenset()
    services: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()
    volumes: frozenset[str] = frozenset()
    sites: frozenset[str] = frozenset()
    reached: bool = True
    unseen: str = ""
    members: tuple[SeenPod, ...] = field(default=(), repr=False, compare=False)

    @property
    def title(self) -> str:
        """What a line of a verdict calls it."""
        if self.name:
            return f"application {self.name}"
        return f"the application of {', '.join(self.workloads)}" if self.workloads else "the application"


def workloads_of_pods(run: Run) -> tuple[str, ...]:
    """Returns the names of the workloads whose operations are meant for pods."""
    asking = (workload_of(o) for o in run.operations if o.asks_service)
    programs = (name for name in run.meta.own_clients if name not in run.meta.called_hosts)
    return tuple(dict.fromkeys((*programs, *asking, *(c.workload for c in run.contacts if c.workload))))


def application_of(run: Run, workloads: Sequence[str] = (), inventory: Inventory | None = None) -> Application:
    """Returns the application of these workloads, or of all that ask pods. `inventory` is the run's, if at hand."""
    inventory, names = inventory or Inventory(run), tuple(workloads or workloads_of_pods(run))
    operations = [o for o in run.operations if workload_of(o) in names]
    asked, sites = _places(run, operations)
    first = [each for each in run.contacts if each.workload in names]
    # The Ingress controller connects to the pods of every Ingress, and the requests say which of those they were for.
    is_routed = all(o.service not in ("", _INGRESS) for o in operations)
    ways = [*((service, "") for service in sorted(asked)), *((each.service, each.pod) for each in first)]
    members, services = connected(run, inventory, ways, (_INGRESS,) if is_routed else ())
    direct = [each for each in first if split(each.service)[1] != _DNS]
    answered = any(o.asks_service and o.outcome == "ok" for o in operations)
    reached = answered or any(each.pod for each in direct)
    if unseen := why_unseen(run, members if reached else inventory.pods):
        members = inventory.pods
    found = Application(_name(inventory, asked, direct), names, services=frozenset(services), sites=sites)
    return replace(with_pods(found, members), reached=reached or bool(unseen), unseen=unseen)


def _places(run: Run, operations: Iterable[Operation]) -> tuple[set[str], frozenset[str]]:
    """Returns the Services that these operations were for, and the machines of their clients."""
    places = {(cluster_of_client(run, o.client), o.service, o.site) for o in operations}
    asked = {in_world(cluster, service) for cluster, service, _ in places if service}
    return asked, frozenset(in_world(cluster, site) for cluster, _, site in places if site)


def with_pods(application: Application, members: Sequence[SeenPod]) -> Application:
    return replace(
        application,
        pods=frozenset(pod.name for pod in members),
        nodes=frozenset(pod.node for pod in members if pod.node),
        volumes=frozenset(in_world(pod.cluster, key) for pod in members for key in _claims(pod)),
        members=tuple(members),
    )


def without_addons(application: Application) -> Application:
    """Returns it without kube-dns and the Ingress controller, unless it consists of nothing else."""
    own = [pod for pod in application.members if not pod.is_addon]
    return with_pods(application, own) if own else application


def why_unseen(run: Run, pods: Iterable[SeenPod]) -> str:
    """Returns why the run's contacts may lack connections of these pods, or "" if they have all."""
    if not (run.meta.traced or run.contacts):
        return NOT_RECORDED if run.meta.complete else "the run has not reached its end"
    shared = next((pod.name for pod in pods if pod.object["spec"].get("hostNetwork") and run.meta.runtime), "")
    return run.meta.untraced or (shared and f"pod {shared} has the address of its node")


def connected(
    run: Run, inventory: Inventory, ways: Iterable[tuple[str, str]], last: Collection[str] = ()
) -> tuple[list[SeenPod], set[str]]:
    """Returns the pods and Services that these ways lead to, each of which names a Service, a pod or both. It goes no
    further than the pods of the Services in `last`."""
    onward: dict[str, list[Contact]] = {}
    for contact in run.contacts:
        onward.setdefault(contact.source, []).append(contact)
    for contact in _from_followers(run, inventory):
        onward.setdefault(contact.pod, []).append(replace(contact, service="", pod=contact.source))
    groups: dict[object, list[SeenPod]] = {}
    by_name: dict[str, list[SeenPod]] = {}
    for pod in inventory.pods:
        groups.setdefault(pod.group, []).append(pod)
        by_name.setdefault(pod.name, []).append(pod)
    waiting = list(ways)
    found: list[SeenPod] = []
    known = {""}
    while waiting:
        service, name = waiting.pop()
        met = [*by_name.get(name, ()), *(() if service in known else inventory.behind(service))]
        known.add(service)
        new = [replica for pod in met for replica in groups.pop(pod.group, ())]
        found += new
        if split(service)[1] not in last:
            waiting += [(each.service, each.pod) for pod in new for each in onward.get(pod.name, ())]
    return found, known - {""}


def _from_followers(run: Run, inventory: Inventory) -> list[Contact]:
    """Returns the connections by which the pods that the scenario names under `application` join what they dial."""
    if not run.meta.application:
        return []
    selector = parse_pods(run.meta.application)
    named = {pod.name for pod in inventory.pods if selector.matches(pod.object)}
    shared = {pod.name for pod in inventory.pods if pod.is_addon}  # all pods dial kube-dns
    return [each for each in run.contacts if each.source in named and each.pod not in shared]


def _name(inventory: Inventory, asked: Collection[str], direct: Sequence[Contact]) -> str:
    """Returns the names of the Services that the clients asked, or else of the workloads whose pods they dialled."""
    names = {inventory.short_name(service) for service in asked or {each.service for each in direct} if service}
    dialled = {each.pod for each in direct}
    names = names or {pod.group[1][1].removeprefix("default/") for pod in inventory.pods if pod.name in dialled}
    return first_few(sorted(names), _MOST_NAMED)


def _claims(pod: SeenPod) -> Iterator[str]:
    for volume in pod.object["spec"].get("volumes") or ():
        if claim := volume.get("persistentVolumeClaim"):
            yield f"{meta.namespace_of(pod.object)}/{claim['claimName']}"
        elif "ephemeral" in volume:
            yield f"{meta.key_of(pod.object)}-{volume['name']}"


# ── what touched it ──────────────────────────────────────────────────────────────────────────────────────────


def changes_touching(run: Run, application: Application) -> tuple[TimelineEvent, ...]:
    """Returns the writes of the timeline, such as a `setImage`, that changed objects of the application."""
    changes = (each for each in run.moments if each.role == "change")
    return tuple(each for each in changes if application.unseen or _owns_any(application, each.objects))


def changes_reaching_pods(run: Run, application: Application) -> list[TimelineEvent]:
    """Returns `changes_touching` without the writes to workloads after which no pod of the application changed."""
    # The revisions of a member cannot be compared with those of its hub.
    revisions = (meta.revision_of(pod.object) if pod.cluster == HUB else math.inf for pod in application.members)
    newest = max(revisions, default=0)
    changes = changes_touching(run, application)
    return [each for each in changes if newest > each.revision or any(k not in _WORKLOADS for k, _ in each.objects)]


def touch_of(run: Run, application: Application, fault: InjectedFault) -> Touch:
    if fault.error or fault.proof == "nothing to hit":
        return ""
    under = pods_under(run, application.members, fault)
    if _meets_pods(application, fault) or _ends_any(fault, under) or _hits_containers(fault, under):
        return "pods"
    if any(harmed_by_stress(run, application.members, fault)) or any(disrupted_by(run, application.members, fault)):
        return "pods"
    if under or _strains_neighbours(run, application, fault):
        return "nodes"
    return "" if application.sites.isdisjoint(machines_of(run, fault)) else "nodes"


def _strains_neighbours(run: Run, application: Application, fault: InjectedFault) -> bool:
    """A stress in any pod takes from what its node has for all."""
    if not fault.did("strained"):
        return False
    nodes = {pod.node for pod in Inventory(run).pods if POD + pod.name in fault.targets}
    return any(pod.was_on(nodes, fault.since, fault_end(fault, run)) for pod in application.members)


def pods_struck(run: Run, application: Application, fault: InjectedFault) -> frozenset[str]:
    """Returns the names of the application's pods that a fault has touched."""
    if touch_of(run, application, fault) != "pods":
        return frozenset()
    if fault.objects:
        owning = (pod for pod in application.members if _owns_any(with_pods(application, [pod]), fault.objects))
        struck = {pod.name for pod in owning}
    else:
        struck = _pods_named(fault) | {pod.name for pod in harmed_by_stress(run, application.members, fault)}
        struck |= {pod.name for pod in disrupted_by(run, application.members, fault)}
    for pod in pods_under(run, application.members, fault):
        if _ends_any(fault, [pod]) or _hits_containers(fault, [pod]):
            struck.add(pod.name)
    return application.pods.intersection(struck) or application.pods  # any may be meant if they are `unseen`


def _ends_any(fault: InjectedFault, under: Sequence[SeenPod]) -> bool:
    """Returns whether it ended one of the pods on its machines. A drain spares DaemonSets and what budgets keep."""
    if fault.evictions:
        evicted = {each.pod for each in fault.evictions if each.evicted}
        return any(meta.key_of(pod.object) in evicted for pod in under)
    return bool(under) and fault.did("containers ended", "evicted")


def _hits_containers(fault: InjectedFault, under: Sequence[SeenPod]) -> bool:
    """Returns whether a fault of machines has hit a container of one of these pods."""
    hit = {link.src for link in fault.links if link.hit} if fault.on_containers else set()
    return bool(hit) and any(
        container_label(in_world(pod.cluster, meta.key_of(pod.object)), container["name"]) in hit
        for pod in under
        for container in pod.object["spec"]["containers"]
    )


def machines_of(run: Run, fault: InjectedFault) -> set[str]:
    """Returns the machines that a fault names, and those of the hosts that it names."""
    return {machine_of(run, name) for name in fault.targets if not name.startswith(POD)}


def struck_targets(fault: InjectedFault) -> set[str]:
    """Returns its targets. A partition names every side, and counts as striking all but a largest one."""
    if not fault.groups or not set(fault.targets).issuperset(fault.groups[-1]):
        return set(fault.targets)
    sizes = sorted(map(len, fault.groups))
    spared = sizes[-1] if sizes.count(sizes[-1]) == 1 else 0
    return {name for group in fault.groups if len(group) != spared for name in group}


def pods_under(run: Run, pods: Iterable[SeenPod], fault: InjectedFault) -> list[SeenPod]:
    """Returns those of the pods that were on a machine of the fault while it lasted."""
    machines = machines_of(run, fault)
    return [pod for pod in pods if pod.was_on(machines, fault.since, fault_end(fault, run))]


def effects_on_pods(pods: Sequence[SeenPod], fault: InjectedFault) -> list[Effect]:
    """Returns the effects of a fault that name one of these pods, or the machine on which it was then."""

    def meets(effect: Effect, pod: SeenPod) -> bool:
        return POD + pod.name in effect.targets or pod.was_on(effect.targets, effect.since, effect.until)

    return [effect for effect in fault.effects if any(meets(effect, pod) for pod in pods)]


def _meets_pods(application: Application, fault: InjectedFault) -> bool:
    if fault.objects:
        return _owns_any(application, fault.objects)
    named = _pods_named(fault)
    if application.unseen and (fault.did("deleted") or named):
        return True
    return not application.pods.isdisjoint(named)


def _pods_named(fault: InjectedFault) -> set[str]:
    # A rule on the network may name many pods, and its counts say whose connections it has really hit.
    ends = [end for link in fault.links if link.hit for end in (link.src, link.dst.partition(":")[2])]
    named = () if any(is_traffic(link.dst) for link in fault.links) else fault.targets
    return {name.removeprefix(POD) for name in (*ends, *named) if name.startswith(POD)}


def _owns_any(application: Application, objects: Iterable[ObjectName]) -> bool:
    own = {name for pod in application.members for name in _objects_of(pod)}
    own |= {("Service", split(service)[1]) for service in application.services}
    spaces = {name for kind, name in own if kind == "Namespace"}
    return any(
        (kind, name) in own if kind in _OWNED else name.rpartition("/")[0] in ("", *spaces) for kind, name in objects
    )


def _objects_of(pod: SeenPod) -> Iterator[ObjectName]:
    namespace = meta.namespace_of(pod.object)
    yield from (("Pod", meta.key_of(pod.object)), ("Namespace", namespace), ("Node", split(pod.node)[1]), *pod.owners)
    yield from (("PersistentVolumeClaim", claim) for claim in _claims(pod))
    yield from ((kind, f"{namespace}/{name}") for kind, name in _references(pod.object["spec"]))


def _references(part: object) -> Iterator[tuple[str, str]]:
    """Yields the ConfigMaps and Secrets that a part of a pod's spec names, in volumes or in variables."""
    if isinstance(part, dict):
        for key, value in part.items():
            if isinstance(value, dict) and key.startswith(("configMap", "secret")):
                name = value.get("name") or value.get("secretName", "")
                yield "Secret" if key.startswith("secret") else "ConfigMap", name
            yield from _references(value)
    elif isinstance(part, list | tuple):
        for item in part:
            yield from _references(item)
