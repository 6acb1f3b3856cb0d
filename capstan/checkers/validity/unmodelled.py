"""The table of consequences that a fault has on a real cluster, and lacks in one of our worlds.

Such a fault has hit, so `faults-hit` is content. An ok that the missing consequence could have spoilt is unknown all
the same. A fault that a world cannot apply at all is not listed here: it is refused, or it is out of reach.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Literal

from capstan.checkers.application import machines_of, pods_under
from capstan.checkers.fault_windows import fault_end, machine_of
from capstan.checkers.inventory import Inventory, SeenPod
from capstan.history.effects import NOT_RUNNING, ON_DISKS
from capstan.history.run import EVENT_SPOOLING, InjectedFault, Run
from cluster.api import meta, quantity, views
from cluster.api.pod_limits import limits_of
from cluster.base.errors import UsageError
from cluster.config.cluster_names import HUB, split
from cluster.faults.container_rules import THROTTLED, container_label
from nodes.container_model.footprint import MEMORY
from nodes.container_model.request_cost import REQUEST_CPU, request_cost

Bearing = Literal["all", "data", "requests"]
"""Which checks of an application a consequence bears on."""
_WRITABLE = ("persistentVolumeClaim", "ephemeral", "hostPath", "emptyDir")


@dataclass(frozen=True, slots=True)
class _Hog:
    """A stress in one container, which has these `limits`."""

    pod: SeenPod
    limits: Mapping[str, int]
    is_throttled: bool


@dataclass
class _Strike:
    """A fault, and the `pods` that are judged."""

    run: Run
    fault: InjectedFault
    pods: Sequence[SeenPod]

    @cached_property
    def under(self) -> list[SeenPod]:
        return pods_under(self.run, self.pods, self.fault)

    @property
    def spares_containers(self) -> bool:
        return bool(self.under) and not self.fault.on_containers

    @property
    def spares_volumes(self) -> bool:
        """Simulated containers end with their machine, but their volumes have no data that could be lost."""
        has_ended_simulated = not self.run.meta.runtime and self.fault.losses == ()
        return (has_ended_simulated or self.spares_containers) and any(map(has_volume, self.under))

    @property
    def takes_whole_machine(self) -> bool:
        """A machine stands for its kubelet and its proxy. A fault on only one of them is not meant for containers."""
        return len(self.fault.targets) > len(machines_of(self.run, self.fault))

    def amount(self, resource: str) -> float:
        return float(self.fault.args.get(resource) or 0) if self.fault.did("strained") else 0.0

    def beside(self, hog: _Hog) -> list[SeenPod]:
        """Returns the judged pods on a hog's node."""
        until = fault_end(self.fault, self.run)
        return [pod for pod in self.pods if pod.was_on([hog.pod.node], self.fault.since, until)]

    def hogs_of(self, resource: str) -> list[_Hog]:
        """Returns the hogs near the judged pods, without those that their memory limit has ended at once."""
        hogs = self._hogs if self.amount(resource) else ()
        at_once = 0.0 if self.amount("growth") else self.amount("memory")
        return [hog for hog in hogs if at_once < hog.limits.get("memory", math.inf) and self.beside(hog)]

    def capacity(self, hog: _Hog, resource: str) -> float:
        """Returns what a hog's node has, in bytes or in thousandths of a core."""
        events = self.run.events if hog.pod.cluster == HUB else self.run.members[hog.pod.cluster].events
        nodes = (event.object for event in EVENT_SPOOLING.select(events, ("Node",)))
        sizes = (
            node.get("status", {}).get("capacity") for node in nodes if meta.name_of(node) == split(hog.pod.node)[1]
        )
        return quantity.resources(next(filter(None, sizes), None)).get(resource, math.inf)

    @cached_property
    def _hogs(self) -> list[_Hog]:
        hit = {link.src for link in self.fault.links if link.hit}
        throttled = {link.src for link in self.fault.links if link.dst == THROTTLED}
        return [
            _Hog(pod, limits_of(pod.object["spec"], container.get("resources")), label in throttled)
            for pod in Inventory(self.run).pods
            for container in _containers(pod)
            if (label := container_label(pod.name, container["name"])) in hit
        ]


def _containers(pod: SeenPod) -> list[Mapping[str, Any]]:
    return [*views.containers(pod.object), *views.init_containers(pod.object)]


def has_volume(pod: SeenPod) -> bool:
    return any(kind in volume for volume in pod.object["spec"].get("volumes") or () for kind in _WRITABLE)


def _values_of(pod: SeenPod, variable: str) -> list[str]:
    entries = (entry for each in _containers(pod) for entry in each.get("env") or ())
    return [each.get("value", "") for each in entries if each["name"] == variable]


def _states_a_cost(pod: SeenPod) -> bool:
    return not all(map(_is_zero, _values_of(pod, REQUEST_CPU)))


def _is_zero(cost: str) -> bool:
    try:
        return not request_cost({REQUEST_CPU: cost}).seconds
    except UsageError:  # it refers to a value that only the kubelet knows
        return False


def _requests_are_free(s: _Strike) -> bool:
    near = [pod for hog in s.hogs_of("cpu") for pod in s.beside(hog)]
    return not s.run.meta.runtime and bool(near) and not any(map(_states_a_cost, near))


def _limit_is_not_enforced(s: _Strike) -> bool:
    return bool(s.run.meta.runtime) and any("cpu" in hog.limits and not hog.is_throttled for hog in s.hogs_of("cpu"))


def _takes_all_cores(s: _Strike) -> bool:
    hogs = s.hogs_of("cpu") if s.run.meta.runtime else []
    taken = dict.fromkeys((hog.pod.node for hog in hogs), 0.0)
    for hog in hogs:
        taken[hog.pod.node] += min(1000 * s.amount("cpu"), hog.limits.get("cpu", math.inf))
    return any(taken[hog.pod.node] >= s.capacity(hog, "cpu") for hog in hogs)


def _shares_pod_limit(s: _Strike) -> bool:
    return any(_can_exceed_together(hog.pod, name) for name in ("cpu", "memory") for hog in s.hogs_of(name))


def _can_exceed_together(pod: SeenPod, resource: str) -> bool:
    spec = pod.object["spec"]
    whole = limits_of(spec, None).get(resource, 0)
    lasting = (*views.containers(pod.object), *filter(views.is_sidecar, views.init_containers(pod.object)))
    return 0 < whole < sum(limits_of(spec, each.get("resources"))[resource] for each in lasting)


def _stops_oom_killer(s: _Strike) -> bool:
    """The simulated kernel is a part of the kubelet's process."""
    if s.run.meta.runtime or not s.fault.did(*NOT_RUNNING) or s.fault.did("containers ended"):
        return False
    kubelets = (name for name in s.fault.targets if split(name)[1].startswith("kubelet-"))
    nodes = {machine_of(s.run, name) for name in kubelets} & {pod.node for pod in s.under}
    return bool(nodes) and any(pod.node in nodes for pod in _growing(s))


def _growing(s: _Strike) -> Iterator[SeenPod]:
    """Yields the pods whose memory may have grown during the fault."""
    pods = pods_under(s.run, Inventory(s.run).pods, s.fault)
    yield from (pod for pod in pods if set(_values_of(pod, f"{MEMORY}_GROWTH")) - {"0"})
    for fault in s.run.strikes:
        stress = _Strike(s.run, fault, s.pods)
        if stress.amount("growth"):
            grown = min(fault.since + stress.amount("memory") / stress.amount("growth"), fault_end(fault, s.run))
            if fault.since < fault_end(s.fault, s.run) and s.fault.since < grown:
                yield from (hog.pod for hog in stress.hogs_of("memory"))


def _takes_whole_disk(s: _Strike) -> bool:
    return any(s.amount("disk") >= s.capacity(hog, "ephemeral-storage") for hog in s.hogs_of("disk"))


def _fills_node(s: _Strike) -> bool:
    is_full = s.fault.args.get("way") == "full" and not s.fault.args.get("files")
    return is_full and s.fault.on_containers and bool(s.under)


def _spares_unsynced_data(s: _Strike) -> bool:
    cuts_power = s.fault.did("powered off") or (s.fault.did("unsynced lost") and s.fault.on_containers)
    return cuts_power and s.spares_volumes


def _spares_files(s: _Strike) -> bool:
    harms_disks = s.fault.did(*ON_DISKS) and not s.fault.did("powered off")
    return harms_disks and s.spares_containers and s.takes_whole_machine


@dataclass(frozen=True, slots=True)
class Unmodelled:
    """A consequence that a fault lacks. `lacking` goes on from the fault's name. With `only_load`, all that is left of
    the fault is the load that an autoscaler sees."""

    applies: Callable[[_Strike], bool]
    lacking: str
    remedy: str = ""
    bears_on: Bearing = "all"
    only_load: bool = False


_STATE_A_COST = f"give the container that serves them a variable such as {REQUEST_CPU}=20ms"
UNMODELLED = (
    Unmodelled(
        _requests_are_free, "slowed nothing, because requests have no stated cost", _STATE_A_COST, only_load=True
    ),
    Unmodelled(
        _limit_is_not_enforced,
        "throttled nothing, because the container's CPU limit is not enforced without a delegated cgroup",
        "start Capstan with `systemd-run --user --scope -p Delegate=yes` under an account that has the controller `cpu`"
        " (the default from systemd 252 on), or use the simulator",
        only_load=True,
    ),
    Unmodelled(
        _takes_all_cores,
        "did not use up its node's CPU, because real containers share all cores of this machine",
        f"simulate the requests, and {_STATE_A_COST}",
        only_load=True,
    ),
    Unmodelled(
        _shares_pod_limit,
        "met a pod's limit that applies only to each container here, and not to their sum",
        "divide the limit among the containers",
    ),
    Unmodelled(
        _stops_oom_killer,
        "also stopped the simulated kernel from killing containers whose memory grew",
        "cut the kubelet off with `isolate` instead",
    ),
    Unmodelled(
        _takes_whole_disk,
        "made no write fail, because its bytes are only counted",
        "use `disk` with `way: full`",
        "data",
    ),
    Unmodelled(_fills_node, "did not put the node under disk pressure", "use `stress` with `disk`", "requests"),
    Unmodelled(
        _spares_unsynced_data,
        "lost nothing in volumes, where a power cut loses what was not synced",
        bears_on="data",
    ),
    Unmodelled(
        lambda s: s.fault.did("wiped") and s.fault.on_containers and s.spares_volumes,
        "emptied no volume, because simulated containers store no data",
        "use real processes",
    ),
    Unmodelled(
        lambda s: s.fault.did("clock moved") and s.spares_containers,
        "did not change the clocks of containers",
        "name them with pod: or pods:",
    ),
    Unmodelled(
        _spares_files,
        "did not touch the containers there or their files",
        "use `disk` on pods, or delete a pod with its claim",
    ),
    Unmodelled(  # only in the simulated runs of earlier releases
        lambda s: s.fault.did("stopped") and s.spares_containers and s.takes_whole_machine,
        "did not stop the containers there",
        "pause them with pods-on:, or name only the kubelet",
    ),
)


def unmodelled(run: Run, fault: InjectedFault, pods: Sequence[SeenPod]) -> Iterator[Unmodelled]:
    """Yields what a fault would have done to these pods on a real cluster, and has not done in this run."""
    strike = _Strike(run, fault, pods)
    return (each for each in UNMODELLED if each.applies(strike))
