"""What the fields of pods, nodes, volumes and services mean, for all components. Nothing here changes an object."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from cluster.api import meta, quantity
from cluster.api.selectors import Requirement

Object = Mapping[str, Any]
Taint = Mapping[str, Any]
Toleration = Mapping[str, Any]


# ── pods ─────────────────────────────────────────────────────────────────────


def pod_phase(pod: Object) -> str:
    """Pending, Running, Succeeded, Failed or Unknown; a pod without status is Pending."""
    return str((pod.get("status") or {}).get("phase") or "Pending")


MIRROR = "kubernetes.io/config.mirror"


def is_mirror_pod(pod: Mapping[str, Any]) -> bool:
    return MIRROR in ((pod.get("metadata") or {}).get("annotations") or ())


def pod_node(pod: Object) -> str:
    """The node it is bound to, "" while it is not."""
    return str((pod.get("spec") or {}).get("nodeName") or "")


def pod_ip(pod: Object) -> str:
    """status.podIP, "" while it has none."""
    return str((pod.get("status") or {}).get("podIP") or "")


def pod_terminal(pod: Object) -> bool:
    """Whether all its containers have ended for good: phase Succeeded or Failed."""
    return pod_phase(pod) in ("Succeeded", "Failed")


def is_pod_active(pod: Object) -> bool:
    """Whether workloads count it: neither ended nor being deleted (Kubernetes: IsPodActive)."""
    return not pod_terminal(pod) and not meta.deleting(pod)


def pod_ready(pod: Object) -> bool:
    """Whether its condition Ready is True."""
    found = meta.condition(pod, "Ready")
    return found is not None and found.get("status") == "True"


def pod_available(pod: Object, min_ready_seconds: float, now: float) -> bool:
    """Whether it has been ready for `min_ready_seconds` (Kubernetes: IsPodAvailable)."""
    found = meta.condition(pod, "Ready")
    if found is None or found.get("status") != "True":
        return False
    if not min_ready_seconds:
        return True
    since = found.get("lastTransitionTime")
    return bool(since) and meta.parse_time(str(since)) + min_ready_seconds <= now


def pod_restarts(pod: Object) -> int:
    """Restarts of all its containers, init containers included only if they keep running (sidecars)."""
    sidecars = {c["name"] for c in init_containers(pod) if is_sidecar(c)}
    status = pod.get("status") or {}
    total = sum(int(s.get("restartCount", 0)) for s in status.get("containerStatuses") or ())
    return total + sum(
        int(s.get("restartCount", 0)) for s in status.get("initContainerStatuses") or () if s.get("name") in sidecars
    )


def containers(pod: Object) -> Sequence[Object]:
    """spec.containers."""
    return (pod.get("spec") or {}).get("containers") or ()


def init_containers(pod: Object) -> Sequence[Object]:
    """spec.initContainers."""
    return (pod.get("spec") or {}).get("initContainers") or ()


def is_sidecar(container: Object) -> bool:
    """An init container that keeps running beside the others: its restartPolicy is Always."""
    return container.get("restartPolicy") == "Always"


def images(pod: Object) -> list[str]:
    """Images of all its containers, each once, in order of appearance."""
    return list(dict.fromkeys(str(c.get("image", "")) for c in (*init_containers(pod), *containers(pod))))


def pod_requests(pod: Object) -> dict[str, int]:
    """What the scheduler reserves, by resource: cpu in thousandths of a core, everything else in whole units.

    The sum of all containers, or the largest request of an init container if that is more. Sidecars count for both,
    from their start on. What spec.resources gives for the pod as a whole replaces that; spec.overhead is added
    (Kubernetes: PodRequests).
    """
    return _pod_resources(pod, "requests")


def pod_limits(pod: Object) -> dict[str, int]:
    """The same as `pod_requests` for limits."""
    return _pod_resources(pod, "limits")


def _pod_resources(pod: Object, which: str) -> dict[str, int]:
    total: dict[str, int] = {}
    for container in containers(pod):
        _add(total, _resources(container, which))
    if init := init_containers(pod):
        running: dict[str, int] = {}
        peak: dict[str, int] = {}
        for container in init:
            wanted = _resources(container, which)
            if is_sidecar(container):
                _add(total, wanted)
                _add(running, wanted)
                turn = running
            else:
                turn = dict(running)
                _add(turn, wanted)
            for name, amount in turn.items():
                peak[name] = max(peak.get(name, 0), amount)
        for name, amount in peak.items():
            total[name] = max(total.get(name, 0), amount)
    if whole := pod_level_resources(pod):
        total.update(quantity.resources(whole.get(which)))
    if overhead := (pod.get("spec") or {}).get("overhead"):
        _add(total, quantity.resources(overhead))
    return total


def pod_level_resources(pod: Object) -> Object:
    """spec.resources: requests and limits of the pod as a whole, {} if it has none."""
    return (pod.get("spec") or {}).get("resources") or {}


WHOLE_POD = ""
"""Stands for spec.resources among the names of containers."""


def desired_resources(pod: Object) -> dict[str, Object]:
    """Requests and limits in the spec, by container."""
    found = {each["name"]: each.get("resources") or {} for each in (*init_containers(pod), *containers(pod))}
    return {**found, WHOLE_POD: pod_level_resources(pod)}


def actual_resources(pod: Object) -> dict[str, Object]:
    """The same as the kubelet has reported them, where it has."""
    status = pod.get("status") or {}
    entries = (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ()), status)
    found = {each.get("name", WHOLE_POD): each["resources"] for each in entries if "resources" in each}
    return {name: found[name] for name in desired_resources(pod) if name in found} if found else {}


def with_resources(pod: Object, resources: Mapping[str, Object]) -> dict[str, Any]:
    """The pod with other `desired_resources`."""
    spec = {**pod["spec"], "resources": resources[WHOLE_POD]}
    for part in ("initContainers", "containers"):
        spec[part] = [{**each, "resources": resources[each["name"]]} for each in spec.get(part) or ()]
    return {**pod, "spec": spec}


def reserved_requests(pod: Object) -> dict[str, int]:
    """`pod_requests` during a resize too: the larger of old and new, or the old if the new can never fit."""
    wanted, actual = pod_requests(pod), actual_resources(pod)
    if not actual or actual.items() <= (desired := desired_resources(pod)).items():
        return wanted
    held = pod_requests(with_resources(pod, desired | actual))
    if (meta.condition(pod, "PodResizePending") or {}).get("reason") == "Infeasible":
        return held
    return {name: max(amount, held.get(name, 0)) for name, amount in wanted.items()}


def restart_rule_action(container: Object, exit_code: int) -> str:
    """Of the first of its restartPolicyRules that matches: Restart or RestartAllContainers; "" if none does."""
    for rule in container.get("restartPolicyRules") or ():
        codes = rule["exitCodes"]
        if (exit_code in (codes.get("values") or ())) == (codes["operator"] == "In"):
            return str(rule["action"])
    return ""


def restart_policy(pod: Object, name: str, exit_code: int | None) -> str:
    """The policy to which a container with that exit code can be held; Always if a rule or a resize may restart it."""
    own: Object = next((each for each in containers(pod) if each["name"] == name), {})
    rules = [
        rule for each in (*init_containers(pod), *containers(pod)) for rule in each.get("restartPolicyRules") or ()
    ]
    if (
        (exit_code is not None and restart_rule_action(own, exit_code))
        or any(rule["action"] == "RestartAllContainers" for rule in rules)
        or any(each["restartPolicy"] == "RestartContainer" for each in own.get("resizePolicy") or ())
    ):
        return "Always"
    return own.get("restartPolicy") or pod["spec"].get("restartPolicy") or "Always"


def _resources(container: Object, which: str) -> dict[str, int]:
    return quantity.resources((container.get("resources") or {}).get(which))


def _add(total: dict[str, int], amounts: Mapping[str, int]) -> None:
    for name, amount in amounts.items():
        total[name] = total.get(name, 0) + amount


def qos_class(pod: Object) -> Literal["Guaranteed", "Burstable", "BestEffort"]:
    """BestEffort without any request or limit for cpu and memory; Guaranteed if every container has limits for both and
    requests equal to them; else Burstable (Kubernetes: GetPodQOS). Resources of the pod as a whole count alone."""
    any_given = False
    guaranteed = True
    whole = pod_level_resources(pod)
    for container in ({"resources": whole},) if whole else (*containers(pod), *init_containers(pod)):
        requests, limits = _resources(container, "requests"), _resources(container, "limits")
        for name in ("cpu", "memory"):
            request, limit = requests.get(name, 0), limits.get(name, 0)
            any_given = any_given or bool(request or limit)
            guaranteed = guaranteed and limit > 0 and requests.get(name, limit) == limit
    if not any_given:
        return "BestEffort"
    return "Guaranteed" if guaranteed else "Burstable"


def host_ports(pod: Object) -> list[tuple[str, str, int]]:
    """(hostIP, protocol, hostPort) of each port that it uses on its node; hostIP "0.0.0.0" means every address."""
    found = []
    for container in (*containers(pod), *(c for c in init_containers(pod) if is_sidecar(c))):
        for port in container.get("ports") or ():
            if port.get("hostPort"):
                found.append((port.get("hostIP") or "0.0.0.0", port.get("protocol") or "TCP", int(port["hostPort"])))
    return found


def host_ports_clash(a: tuple[str, str, int], b: tuple[str, str, int]) -> bool:
    """Whether two entries of `host_ports` exclude each other on one node."""
    return a[1:] == b[1:] and (a[0] == b[0] or "0.0.0.0" in (a[0], b[0]))


# ── nodes ────────────────────────────────────────────────────────────────────


def node_ready(node: Object) -> bool:
    """Whether its condition Ready is True (neither False nor Unknown)."""
    found = meta.condition(node, "Ready")
    return found is not None and found.get("status") == "True"


def node_pressure(node: Object) -> list[str]:
    """Returns those of MemoryPressure and DiskPressure that are true."""
    conditions = (node.get("status") or {}).get("conditions") or ()
    true = [each.get("type") for each in conditions if each.get("status") == "True"]
    return [name for name in ("MemoryPressure", "DiskPressure") if name in true]


def node_unschedulable(node: Object) -> bool:
    """Whether it is cordoned: spec.unschedulable."""
    return bool((node.get("spec") or {}).get("unschedulable"))


def node_allocatable(node: Object) -> dict[str, int]:
    """status.allocatable, or else status.capacity, as numbers: cpu in thousandths of a core, the rest in whole
    units."""
    status = node.get("status") or {}
    return quantity.resources(status.get("allocatable") or status.get("capacity"))


def node_zone(node: Object) -> str:
    """Label topology.kubernetes.io/zone, "" if none."""
    return meta.labels_of(node).get("topology.kubernetes.io/zone", "")


def node_address(node: Object, type: str = "InternalIP") -> str:
    """The first address of that type, "" if none."""
    for address in (node.get("status") or {}).get("addresses") or ():
        if address.get("type") == type:
            return str(address.get("address", ""))
    return ""


# ── taints and tolerations ───────────────────────────────────────────────────


def taints(node: Object) -> Sequence[Taint]:
    """spec.taints."""
    return (node.get("spec") or {}).get("taints") or ()


def tolerations(pod: Object) -> Sequence[Toleration]:
    """spec.tolerations."""
    return (pod.get("spec") or {}).get("tolerations") or ()


def tolerates(toleration: Toleration, taint: Taint) -> bool:
    """Without an effect, a toleration matches every effect; with the operator Exists it matches every value, and
    without a key every taint (Kubernetes: ToleratesTaint)."""
    effect, key = toleration.get("effect"), toleration.get("key")
    if effect and effect != taint.get("effect"):
        return False
    if key and key != taint.get("key"):
        return False
    match toleration.get("operator") or "Equal":
        case "Exists":
            return True
        case "Equal":
            return bool(key) and (toleration.get("value") or "") == (taint.get("value") or "")
    return False


def untolerated_taint(
    node_taints: Iterable[Taint],
    pod_tolerations: Sequence[Toleration],
    effects: Sequence[str] = ("NoSchedule", "NoExecute"),
) -> Taint | None:
    """The first taint with one of these effects that no toleration matches."""
    for taint in node_taints:
        if taint.get("effect") in effects and not any(tolerates(t, taint) for t in pod_tolerations):
            return taint
    return None


def eviction_delay(node_taints: Iterable[Taint], pod_tolerations: Sequence[Toleration]) -> float | None:
    """Seconds until a pod must leave because of these NoExecute taints: 0.0 at once, None never.

    Each taint takes the first toleration that matches it, and the shortest of these applies (Kubernetes:
    GetMatchingTolerations).
    """
    delay: float | None = None
    for taint in node_taints:
        if taint.get("effect") != "NoExecute":
            continue
        used = next((t for t in pod_tolerations if tolerates(t, taint)), None)
        if used is None:
            return 0.0
        if used.get("tolerationSeconds") is not None:
            seconds = max(0.0, float(used["tolerationSeconds"]))
            delay = seconds if delay is None else min(delay, seconds)
    return delay


# ── node selectors and affinity ──────────────────────────────────────────────


def node_matches(pod: Object, node: Object) -> bool:
    """Whether the node matches both spec.nodeSelector and the required node affinity."""
    spec = pod.get("spec") or {}
    labels = meta.labels_of(node)
    for key, value in (spec.get("nodeSelector") or {}).items():
        if labels.get(key) != value:
            return False
    required = _node_affinity(spec).get("requiredDuringSchedulingIgnoredDuringExecution")
    return required is None or node_selector_matches(required.get("nodeSelectorTerms") or (), node)


def node_selector_matches(terms: Iterable[Object], node: Object) -> bool:
    """Whether any of the nodeSelectorTerms matches; an empty term matches nothing."""
    return any(node_term_matches(term, node) for term in terms)


def node_term_matches(term: Object, node: Object) -> bool:
    """Whether all matchExpressions (labels) and matchFields (metadata.name) of one term hold."""
    expressions, fields = term.get("matchExpressions") or (), term.get("matchFields") or ()
    if not expressions and not fields:
        return False
    labels = meta.labels_of(node)
    names = {"metadata.name": meta.name_of(node)}
    return all(_node_requirement(e).matches(labels) for e in expressions) and all(
        _node_requirement(e).matches(names) for e in fields
    )


def unmet_node_requirements(pod: Object, node: Object) -> list[str]:
    """What the node lacks of spec.nodeSelector, and of the term of the required node affinity that it is closest to."""
    spec = pod.get("spec") or {}
    labels = meta.labels_of(node)
    unmet = [f"{key}={value}" for key, value in (spec.get("nodeSelector") or {}).items() if labels.get(key) != value]
    required = _node_affinity(spec).get("requiredDuringSchedulingIgnoredDuringExecution") or {}
    terms = required.get("nodeSelectorTerms") or ()
    if terms and not node_selector_matches(terms, node):
        unmet += sorted((_unmet(term, node) for term in terms), key=len)[0]
    return unmet


def _unmet(term: Object, node: Object) -> list[str]:
    sources = (("matchExpressions", meta.labels_of(node)), ("matchFields", {"metadata.name": meta.name_of(node)}))
    wanted = [(_node_requirement(each), found) for key, found in sources for each in term.get(key) or ()]
    return [str(requirement) for requirement, found in wanted if not requirement.matches(found)]


def preferred_node_affinity(pod: Object, node: Object) -> int:
    """The total weight of the preferred node affinity's terms that match; an empty term matches every node."""
    total = 0
    for entry in _node_affinity(pod.get("spec") or {}).get("preferredDuringSchedulingIgnoredDuringExecution") or ():
        term = entry.get("preference") or {}
        if not term or node_term_matches(term, node):
            total += int(entry.get("weight", 0))
    return total


def _node_affinity(spec: Object) -> dict[str, Any]:
    return (spec.get("affinity") or {}).get("nodeAffinity") or {}


def _node_requirement(expression: Object) -> Requirement:
    return Requirement(expression["key"], expression["operator"], tuple(expression.get("values") or ()))


# ── volumes ──────────────────────────────────────────────────────────────────

BETA_CLASS = "volume.beta.kubernetes.io/storage-class"


def storage_class_name(obj: Object) -> str:
    """The class of a PersistentVolume or claim, from the beta annotation or else from spec; "" if none."""
    beta = meta.annotations_of(obj).get(BETA_CLASS)
    return beta if beta is not None else (obj.get("spec") or {}).get("storageClassName") or ""


# ── numbers ──────────────────────────────────────────────────────────────────


def int_or_percent(value: int | str, total: int, round_up: bool) -> int:
    """A number as it is, or a percentage ("25%") of `total`. ValueError for other text
    (Kubernetes: GetScaledValueFromIntOrPercent)."""
    if isinstance(value, int) and not isinstance(value, bool):
        return value
    if isinstance(value, str) and value.endswith("%") and value[:-1].isdecimal():
        scaled = int(value[:-1]) * total
        return -(-scaled // 100) if round_up else scaled // 100
    raise ValueError(f"{value!r} is neither a whole number nor a percentage")


@dataclass(frozen=True, slots=True)
class ServicePort:
    """One entry of a Service's spec.ports. `target`: the port of the pods, by number or by name."""

    name: str
    protocol: str
    port: int
    target: int | str
    node_port: int


def service_ports(service: Object) -> list[ServicePort]:
    """spec.ports with their defaults filled in; node_port 0 if none."""
    return [
        ServicePort(
            name=port.get("name") or "",
            protocol=port.get("protocol") or "TCP",
            port=int(port["port"]),
            target=port.get("targetPort") or int(port["port"]),
            node_port=int(port.get("nodePort") or 0),
        )
        for port in (service.get("spec") or {}).get("ports") or ()
    ]


def target_port(pod: Object, port: ServicePort) -> int | None:
    """The port number of a pod for a port of a Service; None if no container has a port with that name
    (Kubernetes: FindPort)."""
    if isinstance(port.target, int):
        return port.target
    for container in (*containers(pod), *(c for c in init_containers(pod) if is_sidecar(c))):
        for entry in container.get("ports") or ():
            if entry.get("name") == port.target and (entry.get("protocol") or "TCP") == port.protocol:
                return int(entry["containerPort"])
    return None


def slice_ports(slice: Object) -> list[dict[str, Any]]:
    """Returns the ports of an EndpointSlice that can be used. The API accepts any number there, as Kubernetes does."""
    return [port for port in slice.get("ports") or () if 0 <= (port.get("port") or 0) <= 65535]
