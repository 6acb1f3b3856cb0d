"""In this sweep of lab 8, one field changes alone, and changes back, while the same pod is offered again and again.

The pod fits exactly, on the only node. Each case is also played from its changed state, since a scheduler may remember
that a pod fits, or that it does not.
"""

from itertools import product

from capstan.course.labs.search.fields import FieldChange, store
from capstan.course.labs.search.fresh_rows import listed_rows
from capstan.course.labs.shells import Object
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.scheduler import WORKERS, Placement, plain_node, plain_spec
from cluster.api.meta import name_of

_NODE, _POD, _NEIGHBOUR = WORKERS[0], "pod-a", "pod-b"
_TWIN = "a pod like pod-a"
"""This stands for a new pod at each step, for the fields that Kubernetes never changes in a waiting pod."""
_ALLOCATABLE = 2000
_READY, _NO_PRESSURE = {"type": "Ready", "status": "True"}, {"type": "MemoryPressure", "status": "False"}
_TAINT = {"key": "dedicated", "value": "batch", "effect": "NoSchedule"}
_CHANGES = [
    FieldChange(_NODE, "status allocatable cpu", f"{_ALLOCATABLE - 1}m"),
    FieldChange(_NODE, "status allocatable cpu", "500m"),
    FieldChange(_NODE, "status allocatable cpu", "10000m"),
    FieldChange(_NODE, "status capacity cpu", "8000m"),
    FieldChange(_NODE, "status conditions 1 status", "False"),
    FieldChange(_NODE, "status conditions 1 status", "Unknown"),
    FieldChange(_NODE, "status conditions 0 status", "True"),
    FieldChange(_NODE, "status conditions", [_READY, _NO_PRESSURE]),
    FieldChange(_NODE, "status conditions", [_NO_PRESSURE | {"type": "Ready"}, _READY | {"type": "MemoryPressure"}]),
    FieldChange(_NODE, "spec taints", []),
    FieldChange(_NODE, "spec taints", [_TAINT, _TAINT | {"key": "other"}]),
    FieldChange(_NODE, "spec taints 0 key", "other"),
    FieldChange(_NODE, "spec taints 0 value", "other"),
    FieldChange(_NODE, "spec taints 0 effect", "NoExecute"),
    FieldChange(_NODE, "metadata labels disk", "hdd"),
    FieldChange(_NODE, "metadata labels disk", None),
    FieldChange(_NODE, "metadata labels edge", None),
    FieldChange(_NODE, "metadata labels zone", "a"),
    FieldChange(_POD, "spec tolerations", []),
    FieldChange(_POD, "spec tolerations 0 key", "other"),
    FieldChange(_NEIGHBOUR, "spec containers 0 resources requests cpu", "301m"),
    FieldChange(_NEIGHBOUR, "spec containers 1 resources requests cpu", "201m"),
    FieldChange(_TWIN, "spec containers 0 resources requests cpu", "2000m"),
    FieldChange(_TWIN, "spec containers 1 resources requests cpu", "101m"),
    FieldChange(_TWIN, "spec containers 0 ports 0 hostPort", 8080),
    FieldChange(_TWIN, "spec containers 1 ports 0 hostPort", 9090),
    FieldChange(_TWIN, "spec tolerations 0 key", "other"),
    FieldChange(_TWIN, "spec nodeSelector disk", "hdd"),
    FieldChange(_TWIN, "spec nodeSelector zone", ""),
    # Each list and dict may be empty, lack what a rule looks for, or have it twice.
    FieldChange(_NODE, "status conditions", []),
    FieldChange(_NODE, "status conditions 1", None),
    FieldChange(_NODE, "status conditions 1 type", "NetworkReady"),
    FieldChange(_NODE, "metadata labels", {}),
    FieldChange(_NODE, "spec taints", [_TAINT, _TAINT | {"effect": "NoExecute"}]),
    FieldChange(_NEIGHBOUR, "spec containers 0 resources requests cpu", "0m"),
    FieldChange(_TWIN, "spec containers", []),
    FieldChange(_TWIN, "spec nodeSelector", {}),
    FieldChange(_TWIN, "spec containers 0 ports 0", {"hostPort": 8080, "protocol": "UDP"}),
    FieldChange(_TWIN, "spec containers 0 ports 0", {"hostPort": 443, "protocol": "UDP"}),
]


def _node() -> Object:
    node = plain_node(_NODE, _ALLOCATABLE, {"disk": "ssd", "edge": ""})
    node["metadata"]["name"] = _NODE
    node["spec"]["taints"] = [_TAINT]
    node["status"] |= {"capacity": {"cpu": "4000m"}, "conditions": [_NO_PRESSURE, _READY]}
    return node


def _pod(name: str, cpu_by_port: dict[int, int], phase: str, **fields: object) -> Object:
    containers = [plain_spec(cpu, _NODE, port)["containers"][0] for port, cpu in cpu_by_port.items()]
    tolerations = [{"key": "dedicated", "operator": "Exists"}]
    spec = {"containers": containers, "tolerations": tolerations, "nodeSelector": {"disk": "ssd", "edge": ""}}
    return {"metadata": {"name": name}, "spec": spec | fields, "status": {"phase": phase}}


class _ChangedPlacement(Placement):
    def report(self, name: str, obj: Object) -> None:
        if name == _NODE:
            store(self.nodes, obj)
            self._shell.node(*self.nodes.changes[-1])
            return
        if name == _TWIN:
            obj = {**obj, "metadata": {"name": f"pod-{self.pods.revision}"}}
        store(self.pods, obj)
        self._deliver(self.pods.revision)


def _play(sim: Simulation, case: tuple[FieldChange, bool]) -> None:
    change, begins_changed = case
    placement = _ChangedPlacement(sim)
    room = _ALLOCATABLE - sim.parameters.get("reserved_millicores", 0) - 500
    offered = _TWIN if change.name == _TWIN else _POD
    objects = {
        _NODE: _node(),
        _NEIGHBOUR: _pod(_NEIGHBOUR, {8080: 300, 9090: 200}, "Running", nodeName=_NODE),
        offered: _pod(_POD, {80: room - 100, 443: 100}, "Pending"),
    }
    states = change.there_and_back(sim, objects[change.name], begins_changed)
    objects[change.name] = next(states)
    for name, obj in objects.items():
        placement.report(name, obj)
    _offer_newest(placement)
    for obj in states:
        placement.report(change.name, obj)
        _offer_newest(placement)


def _offer_newest(placement: Placement) -> None:
    *_, newest = placement.pods.now.values()
    placement.offer_in_vain(name_of(newest))


_TOPIC = "one field of a node or a pod changes alone"
ROWS = list(listed_rows("fields", _TOPIC, _play, list(product(_CHANGES, (False, True)))))
