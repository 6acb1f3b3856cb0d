"""Adapts the specs of pods to the cluster of the runs, and says what it has stood in for."""

import re
from collections.abc import Sequence

from capstan.survival.application import placement
from capstan.survival.application.environment import Finder, command_of, references, resolved, variables_of
from capstan.survival.application.model import PROBES
from capstan.survival.application.placement import HOSTNAME, ZONE, ZONE_KEYS
from capstan.survival.application.pod_timing import hook_sleep, init_sleep
from capstan.survival.application.stand_ins import keys_of
from capstan.survival.application.topology import Topology
from cluster.api import views
from cluster.api.meta import Object
from nodes.container_model.manifest import claims_other_ports, manifest_of
from nodes.container_model.model import model_of
from nodes.container_model.request_cost import REQUEST_CPU
from nodes.images.entry_point import is_absent, may_be_own

_OWN_VOLUMES = frozenset("emptyDir configMap secret projected downwardAPI persistentVolumeClaim ephemeral".split())
_REAL_VOLUMES = _OWN_VOLUMES | {"hostPath", "image"}
_FOR_OTHER_CONTROLLERS = {
    "readinessGates": "Readiness gates counted as passed at once.",
    "schedulingGates": "Scheduling gates counted as lifted at once.",
    "resourceClaims": "Pods ran without the devices that they claim.",
    "runtimeClassName": "Pods ran without their runtime class.",
}
"""The fields that wait for a program of the user's cluster, each with what it means to leave the field out."""
_OF_EVERY_NODE = ("kubernetes.io/os", "kubernetes.io/arch")


def _let_commands_succeed(pod: Object, find: Finder) -> None:
    """The simulator knows only a small shell, in which a command that is meant for a real image could fail."""
    for container in (*pod["containers"], *(pod.get("initContainers") or ())):
        hooks, seconds = container.get("lifecycle") or {}, hook_sleep(resolved(container, find), "postStart")
        hook = hooks.pop("postStart", None) or {}
        if seconds:
            hooks["postStart"] = hook if hook.get("sleep") else {"exec": {"command": ["sleep", f"{seconds:g}"]}}
        if (seconds := hook_sleep(resolved(container, find), "preStop")) and hooks["preStop"].get("exec"):
            hooks["preStop"] = {"exec": {"command": ["sleep", f"{seconds:g}"]}}
        for kind in PROBES:
            if (container.get(kind) or {}).get("exec"):
                container[kind]["exec"] = {"command": ["true"]}
    for container in pod.get("initContainers") or ():
        if not views.is_sidecar(container):
            container["command"] = ["sleep", f"{init_sleep(resolved(container, find)):g}"]
            container.pop("args", None)


def _hide_uncertain_images(pod: Object, find: Finder) -> None:
    """The simulator knows the ports of a built-in image, and the variables without which it ends. That is no knowledge
    if the image may be the user's own, declares other ports, or gets variables that no manifest has. Under another
    name it just serves."""
    for container in (*pod["containers"], *(pod.get("initContainers") or ())):
        image = container["image"]
        if is_absent(image):
            continue
        sources = (found for source in container.get("envFrom") or () for found in references(source))
        has_unknown_variables = any(not keys_of(find(kind, name) or {}) for kind, name, _ in sources)
        if may_be_own(image) or claims_other_ports(container) or has_unknown_variables:
            container["image"] = f"stand-in/{image.rpartition('/')[2]}"


def _drop_uncertain_scripts(pod: Object, find: Finder) -> None:
    """A script may end in the simulator only for lack of a variable that its image or a real Secret sets."""
    for container in pod["containers"]:
        whole = resolved(container, find)
        variables = variables_of(whole)
        names = re.findall(r"\$\{?([A-Z]\w*)", " ".join(command_of(whole)))
        is_uncertain = is_absent(container["image"]) and not all(map(variables.get, names))
        if is_uncertain and model_of(manifest_of(pod, container, False, variables)).seconds is not None:
            container.pop("command", None)
            container.pop("args", None)


class PodStaging:
    def __init__(self, topology: Topology, *, is_simulated: bool) -> None:
        self.notes: dict[str, None] = {}
        self._topology = topology
        self._is_simulated = is_simulated
        self._hosts = {node.name: f"worker-{number}" for number, node in enumerate(topology.nodes) if node.name}
        self._named_hosts = 0
        self._topology_keys: set[str] = set()
        """The labels that pods are spread over, and that no node is known to have."""

    def adapt(self, pod: Object, find: Finder) -> None:
        """Changes a pod's spec in place."""
        self._drop_foreign_fields(pod)
        self._adapt_volumes(pod)
        if self._is_simulated:
            _let_commands_succeed(pod, find)
            _hide_uncertain_images(pod, find)
            _drop_uncertain_scripts(pod, find)
            self._drop_request_costs(pod, find)
        if pod.get("nodeName"):
            pod["nodeName"] = self._worker(pod["nodeName"])
        if selector := pod.get("nodeSelector"):
            demands = filter(None, (self._demand(key, [value]) for key, value in selector.items()))
            pod["nodeSelector"] = {key: values[0] for key, values in demands}
        for expression in placement.node_expressions(pod):
            self._adapt_expression(expression)
        for of_name in placement.node_expressions(pod, "matchFields"):
            of_name["values"] = list(map(self._worker, of_name["values"]))
        for rule in placement.topology_rules(pod):
            self._adapt_rule(rule)

    def node_patches(self) -> list[Object]:
        """Returns what the workers need of labels and taints to play the user's nodes. Call it after `adapt`."""
        patches = []
        for number, node in enumerate(self._topology.nodes):
            name = f"worker-{number}"
            labels = {**dict.fromkeys(sorted(self._topology_keys), name), **node.labels}
            patch: Object = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels}}
            if node.taints:
                patch["spec"] = {"taints": list(node.taints)}
            if labels or node.taints:
                patches.append(patch)
        return patches

    def _drop_request_costs(self, pod: Object, find: Finder) -> None:
        """The manifests do not say how many requests come, and without that a cost decides nothing."""
        for container in (*pod["containers"], *(pod.get("initContainers") or ())):
            if REQUEST_CPU in variables_of(resolved(container, find)):
                others = [each for each in container.get("env") or () if each.get("name") != REQUEST_CPU]
                container["env"] = [*others, {"name": REQUEST_CPU, "value": "0"}]
                self.notes[f"{REQUEST_CPU} was left out, so overload was not tried. A scenario can try it."] = None

    def _drop_foreign_fields(self, pod: Object) -> None:
        for name, meaning in _FOR_OTHER_CONTROLLERS.items():
            if pod.pop(name, None):
                self.notes[meaning] = None
        if pod.pop("schedulerName", None) not in (None, "", "default-scheduler"):
            self.notes["The default scheduler placed the pods that name another one."] = None
        for name in ("priority", "preemptionPolicy", "overhead"):
            pod.pop(name, None)  # admission has set them in the user's cluster, and sets them again here
        for container in (*pod["containers"], *(pod.get("initContainers") or ())):
            (container.get("resources") or {}).pop("claims", None)
            container.pop("volumeDevices", None)
        if self._is_simulated:
            (pod.get("securityContext") or {}).pop("sysctls", None)

    def _adapt_volumes(self, pod: Object) -> None:
        known = _OWN_VOLUMES if self._is_simulated else _REAL_VOLUMES
        for volume in pod.get("volumes") or ():
            for source in volume.keys() - {"name"} - known:
                if volume.pop(source) is not None:
                    volume["emptyDir"] = {}
                    self.notes[f"Empty folders stood in for volumes of the type {source}."] = None

    def _adapt_expression(self, expression: Object) -> None:
        if expression["operator"] in ("NotIn", "DoesNotExist") and not self._is_known(expression["key"]):
            return  # no node has that label, so all meet this
        demand = self._demand(expression["key"], expression.get("values") or [])
        expression.pop("values", None)
        if demand is None:
            expression.update(key=HOSTNAME, operator="Exists")
            return
        expression["key"], values = demand
        if values:
            expression["values"] = values

    def _adapt_rule(self, rule: Object) -> None:
        key = rule["topologyKey"]
        if key in ZONE_KEYS:
            rule["topologyKey"] = ZONE
        elif key.endswith("/region"):
            rule["topologyKey"] = "topology.kubernetes.io/region"
        elif not self._is_known(key) and not key.endswith(_OF_EVERY_NODE):
            self._topology_keys.add(key)
            self.notes[f"Each node got a value of its own for the label {key}, over which pods are spread."] = None

    def _is_known(self, key: str) -> bool:
        return key == HOSTNAME or key in ZONE_KEYS or self._topology.has_label(key)

    def _demand(self, key: str, values: Sequence[str]) -> tuple[str, list[str]] | None:
        """Returns a pod's demand on nodes as this cluster can meet it, or None if every node counts as meeting it."""
        if key == HOSTNAME:
            return key, list(dict.fromkeys(map(self._worker, values)))
        if key in ZONE_KEYS:
            return ZONE, list(values)
        if self._topology.has_label(key):
            return key, list(values)
        if not key.endswith(_OF_EVERY_NODE):
            self.notes[f"Every node counted as having the label {key} that pods ask for."] = None
        return None

    def _worker(self, host: str) -> str:
        if host not in self._hosts:
            self._hosts[host] = f"worker-{self._named_hosts % len(self._topology.nodes)}"
            self._named_hosts += 1
        if self._hosts[host] != host:
            self.notes[f"The node {host} was played by {self._hosts[host]}."] = None
        return self._hosts[host]
