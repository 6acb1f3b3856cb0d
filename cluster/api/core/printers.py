"""How `kubectl get` prints the core group's kinds."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.api import meta, views
from cluster.api.meta import Object, name_of
from cluster.api.printers import (
    NONE,
    TEMPLATE_COLUMNS,
    UNKNOWN,
    UNSET,
    Printer,
    age,
    creation_timestamp,
    format_age,
    format_few,
    format_labels,
    human_duration,
    joined,
    template_cells,
)

Map = Mapping[str, Any]
_ROLE = "node-role.kubernetes.io/"


# ── pods ─────────────────────────────────────────────────────────────────────


@dataclass(slots=True)
class _Summary:
    """STATUS, READY and RESTARTS of a pod, collected from one container after the other."""

    reason: str
    ready: int = 0
    restarts: int = 0
    last_restart: float = 0.0

    def add_restarts(self, status: Map) -> None:
        self.restarts += int(status.get("restartCount", 0))
        finished = (_state(status, "terminated", "lastState") or {}).get("finishedAt")
        if finished:
            self.last_restart = max(self.last_restart, meta.parse_time(finished))


def _state(status: Map, which: str, field: str = "state") -> Map | None:
    found: Map | None = (status.get(field) or {}).get(which)
    return found


def _terminated_reason(terminated: Map) -> str:
    """The STATUS of a terminated container: its reason, or else its signal or exit code."""
    if terminated.get("reason"):
        return str(terminated["reason"])
    if terminated.get("signal"):
        return f"Signal:{terminated['signal']}"
    return f"ExitCode:{terminated.get('exitCode', 0)}"


def _summarize(pod: Object) -> _Summary:
    status = pod.get("status") or {}
    summary = _Summary(str(status.get("reason") or views.pod_phase(pod)))
    scheduled = meta.condition(pod, "PodScheduled")
    if scheduled and scheduled.get("reason") == "SchedulingGated":
        summary.reason = "SchedulingGated"
    sidecars = _Summary("")
    initializing = _init_containers(pod, status.get("initContainerStatuses") or (), summary, sidecars)
    initialized = meta.condition(pod, "Initialized")
    if not initializing or (initialized and initialized.get("status") == "True"):
        summary.restarts, summary.last_restart = sidecars.restarts, sidecars.last_restart
        _containers(pod, status.get("containerStatuses") or (), summary)
    if meta.deleting(pod):
        if status.get("reason") == "NodeLost":
            summary.reason = "Unknown"
        elif not views.pod_terminal(pod):
            summary.reason = "Terminating"
    return summary


def _init_containers(pod: Object, statuses: Sequence[Map], summary: _Summary, sidecars: _Summary) -> bool:
    """Whether the pod still waits for an init container; summary.reason has the details."""
    specs = {c["name"]: c for c in views.init_containers(pod)}
    for index, status in enumerate(statuses):
        sidecar = views.is_sidecar(specs.get(status.get("name", ""), {}))
        summary.add_restarts(status)
        if sidecar:
            sidecars.add_restarts(status)
        terminated, waiting = _state(status, "terminated"), _state(status, "waiting")
        if terminated is not None and not terminated.get("exitCode"):
            continue
        if sidecar and status.get("started"):
            summary.ready += bool(status.get("ready"))
            continue
        if terminated is not None:
            summary.reason = f"Init:{_terminated_reason(terminated)}"
        elif waiting and waiting.get("reason") not in (None, "", "PodInitializing"):
            summary.reason = f"Init:{waiting['reason']}"
        else:
            summary.reason = f"Init:{index}/{len(specs)}"
        return True
    return False


def _containers(pod: Object, statuses: Sequence[Map], summary: _Summary) -> None:
    """From the last to the first, so that STATUS shows the problem of the first container that has one."""
    running = False
    for status in reversed(statuses):
        summary.add_restarts(status)
        waiting, terminated = _state(status, "waiting"), _state(status, "terminated")
        if waiting and waiting.get("reason"):
            summary.reason = str(waiting["reason"])
        elif terminated is not None:
            summary.reason = _terminated_reason(terminated)
        elif status.get("ready") and _state(status, "running") is not None:
            running = True
            summary.ready += 1
    if summary.reason == "Completed" and running:
        summary.reason = "Running" if views.pod_ready(pod) else "NotReady"


def pod_status(pod: Object) -> str:
    """The STATUS column: Running, CrashLoopBackOff, Init:0/2, Terminating ... (Kubernetes: printPod)."""
    return _summarize(pod).reason


def _pod(pod: Object, now: float) -> list[str]:
    summary = _summarize(pod)
    restarts = str(summary.restarts)
    if summary.restarts and summary.last_restart:
        restarts += f" ({human_duration(now - summary.last_restart)} ago)"
    total = len(views.containers(pod)) + sum(views.is_sidecar(c) for c in views.init_containers(pod))
    gates = (pod.get("spec") or {}).get("readinessGates") or ()
    met = sum((meta.condition(pod, gate["conditionType"]) or {}).get("status") == "True" for gate in gates)
    return [
        meta.name_of(pod),
        f"{summary.ready}/{total}",
        summary.reason,
        restarts,
        age(pod, now),
        views.pod_ip(pod) or NONE,
        views.pod_node(pod) or NONE,
        str((pod.get("status") or {}).get("nominatedNodeName") or NONE),
        f"{met}/{len(gates)}" if gates else NONE,
    ]


POD = Printer(
    ("NAME", "READY", "STATUS", "RESTARTS", "AGE", "*IP", "*NODE", "*NOMINATED NODE", "*READINESS GATES"), _pod
)


# ── nodes, services and the rest ─────────────────────────────────────────────


def _node(node: Object, now: float) -> list[str]:
    ready = meta.condition(node, "Ready")
    status = "Unknown" if ready is None else "Ready" if ready.get("status") == "True" else "NotReady"
    if views.node_unschedulable(node):
        status += ",SchedulingDisabled"
    labels = meta.labels_of(node)
    roles = {key.removeprefix(_ROLE): None for key in labels if key.startswith(_ROLE) and key != _ROLE}
    if labels.get("kubernetes.io/role"):
        roles[labels["kubernetes.io/role"]] = None
    info = (node.get("status") or {}).get("nodeInfo") or {}
    return [
        name_of(node),
        status,
        joined(sorted(roles)),
        age(node, now),
        info.get("kubeletVersion") or "",
        views.node_address(node) or NONE,
        views.node_address(node, "ExternalIP") or NONE,
        info.get("osImage") or UNKNOWN,
        info.get("kernelVersion") or UNKNOWN,
        info.get("containerRuntimeVersion") or UNKNOWN,
    ]


def _namespace(namespace: Object, now: float) -> list[str]:
    return [name_of(namespace), (namespace.get("status") or {}).get("phase") or "", age(namespace, now)]


def load_balancer_addresses(status: Map) -> list[str]:
    """Addresses or host names in the status of a Service or an Ingress."""
    points = (status.get("loadBalancer") or {}).get("ingress") or ()
    return [point.get("ip") or point.get("hostname") or "" for point in points]


def _external_ip(service: Object) -> str:
    spec = service.get("spec") or {}
    addresses = list(spec.get("externalIPs") or ())
    match spec.get("type"):
        case "ExternalName":
            return spec.get("externalName") or NONE
        case "LoadBalancer":
            points = load_balancer_addresses(service.get("status") or {}) + addresses
            return ",".join(points) or "<pending>"
    return joined(addresses)


def _service(service: Object, now: float) -> list[str]:
    spec = service.get("spec") or {}
    ports = [
        f"{p.port}:{p.node_port}/{p.protocol}" if p.node_port else f"{p.port}/{p.protocol}"
        for p in views.service_ports(service)
    ]
    return [
        name_of(service),
        spec.get("type") or "ClusterIP",
        spec.get("clusterIP") or NONE,
        _external_ip(service),
        joined(ports),
        age(service, now),
        format_labels(spec.get("selector")),
    ]


def _host_port(ip: str, port: Any) -> str:
    return f"[{ip}]:{port}" if ":" in ip else f"{ip}:{port}"


def _endpoints(endpoints: Object, now: float) -> list[str]:
    found: list[str] = []
    for subset in endpoints.get("subsets") or ():
        addresses = [address["ip"] for address in subset.get("addresses") or ()]
        ports = subset.get("ports") or ()
        found += [_host_port(ip, port["port"]) for port in ports for ip in addresses] if ports else addresses
    return [name_of(endpoints), format_few(found), age(endpoints, now)]


def _config_map(found: Object, now: float) -> list[str]:
    return [name_of(found), str(len(found.get("data") or {}) + len(found.get("binaryData") or {})), age(found, now)]


def _secret(secret: Object, now: float) -> list[str]:
    return [name_of(secret), secret.get("type") or "Opaque", str(len(secret.get("data") or {})), age(secret, now)]


def _service_account(account: Object, now: float) -> list[str]:
    return [name_of(account), str(len(account.get("secrets") or ())), age(account, now)]


def _event(event: Object, now: float) -> list[str]:
    about, source, series = event.get("involvedObject") or {}, event.get("source") or {}, event.get("series") or {}
    count = int(series.get("count") or event.get("count") or 1)
    first = event.get("firstTimestamp") or event.get("eventTime") or event["metadata"].get("creationTimestamp")
    last = series.get("lastObservedTime") or event.get("lastTimestamp") or first
    first_seen, last_seen = format_age(first, now), format_age(last, now)
    component = source.get("component") or event.get("reportingComponent") or ""
    host = source.get("host") or event.get("reportingInstance") or ""
    return [
        last_seen,
        event.get("type") or "",
        event.get("reason") or "",
        f"{about.get('kind', '').lower()}/{about.get('name', '')}",
        about.get("fieldPath") or "",
        f"{component}, {host}" if host else component,
        (event.get("message") or "").strip(),
        first_seen,
        str(count),
        name_of(event),
    ]


def _quota(obj: Object, now: float) -> list[str]:
    status = obj.get("status") or {}
    hard, used = status.get("hard") or {}, status.get("used") or {}
    requests, limits = list[str](), list[str]()
    for name in sorted(hard):
        text = f"{name}: {used.get(name, '0')}/{hard[name]}"
        (limits if name.startswith("limits.") else requests).append(text)
    return [name_of(obj), ", ".join(requests), ", ".join(limits), age(obj, now)]


def _component(obj: Object, now: float) -> list[str]:
    status, message, error = "Unknown", "", ""
    for condition in obj.get("conditions") or ():
        if condition.get("type") == "Healthy":
            status = {"True": "Healthy", "False": "Unhealthy"}.get(condition.get("status"), "Unknown")
            message, error = condition.get("message") or "", condition.get("error") or ""
    return [name_of(obj), status, message, error]


def _replication_controller(found: Object, now: float) -> list[str]:
    status: dict[str, Any] = found.get("status") or {}
    wanted = str((found.get("spec") or {}).get("replicas", 1))
    counts = [str(status.get(name) or 0) for name in ("replicas", "readyReplicas")]
    return [name_of(found), wanted, *counts, age(found, now), *template_cells(found)]


def _pod_template(found: Object, now: float) -> list[str]:
    template = found.get("template") or {}
    cells = template_cells({"spec": {"template": template}})
    return [name_of(found), *cells[:2], format_labels(meta.labels_of(template))]


NODE = Printer(
    ("NAME", "STATUS", "ROLES", "AGE", "VERSION")
    + ("*INTERNAL-IP", "*EXTERNAL-IP", "*OS-IMAGE", "*KERNEL-VERSION", "*CONTAINER-RUNTIME"),
    _node,
)
NAMESPACE = Printer(("NAME", "STATUS", "AGE"), _namespace)
SERVICE = Printer(("NAME", "TYPE", "CLUSTER-IP", "EXTERNAL-IP", "PORT(S)", "AGE", "*SELECTOR"), _service)
ENDPOINTS = Printer(("NAME", "ENDPOINTS", "AGE"), _endpoints)
CONFIG_MAP = Printer(("NAME", "DATA", "AGE"), _config_map)
SECRET = Printer(("NAME", "TYPE", "DATA", "AGE"), _secret)
SERVICE_ACCOUNT = Printer(("NAME", "SECRETS", "AGE"), _service_account)
EVENT = Printer(
    ("LAST SEEN", "TYPE", "REASON", "OBJECT", "*SUBOBJECT", "*SOURCE", "MESSAGE", "*FIRST SEEN", "*COUNT", "*NAME"),
    _event,
)
LIMIT_RANGE = Printer(("NAME", "CREATED AT"), lambda obj, now: [name_of(obj), creation_timestamp(obj)])
QUOTA = Printer(("NAME", "REQUEST", "LIMIT", "AGE"), _quota)
COMPONENT = Printer(("NAME", "STATUS", "MESSAGE", "ERROR"), _component)
REPLICATION_CONTROLLER = Printer(
    ("NAME", "DESIRED", "CURRENT", "READY", "AGE", *TEMPLATE_COLUMNS), _replication_controller
)
POD_TEMPLATE = Printer(("NAME", "CONTAINERS", "IMAGES", "POD LABELS"), _pod_template)


# ── persistent volumes and claims ────────────────────────────────────────────

_MODES = {"ReadWriteOnce": "RWO", "ReadOnlyMany": "ROX", "ReadWriteMany": "RWX", "ReadWriteOncePod": "RWOP"}


def modes_text(modes: Any) -> str:
    """RWO,ROX,RWX,RWOP, each once and in this order."""
    return ",".join(short for mode, short in _MODES.items() if mode in (modes or ()))


def _phase(obj: Object) -> str:
    return "Terminating" if meta.deleting(obj) else (obj.get("status") or {}).get("phase") or ""


def _volume(volume: Object, now: float) -> list[str]:
    spec, status = volume.get("spec") or {}, volume.get("status") or {}
    claim = spec.get("claimRef")
    return [
        name_of(volume),
        str((spec.get("capacity") or {}).get("storage", "0")),
        modes_text(spec.get("accessModes")),
        spec.get("persistentVolumeReclaimPolicy") or "",
        _phase(volume),
        f"{claim.get('namespace', '')}/{claim.get('name', '')}" if claim else "",
        views.storage_class_name(volume),
        spec.get("volumeAttributesClassName") or UNSET,
        status.get("reason") or "",
        age(volume, now),
        spec.get("volumeMode") or UNSET,
    ]


def _claim(claim: Object, now: float) -> list[str]:
    spec, status = claim.get("spec") or {}, claim.get("status") or {}
    bound = bool(spec.get("volumeName"))
    return [
        name_of(claim),
        _phase(claim),
        spec.get("volumeName") or "",
        str((status.get("capacity") or {}).get("storage", "0")) if bound else "",
        modes_text(status.get("accessModes")) if bound else "",
        views.storage_class_name(claim),
        spec.get("volumeAttributesClassName") or UNSET,
        age(claim, now),
        spec.get("volumeMode") or UNSET,
    ]


VOLUME = Printer(
    ("NAME", "CAPACITY", "ACCESS MODES", "RECLAIM POLICY", "STATUS", "CLAIM", "STORAGECLASS")
    + ("VOLUMEATTRIBUTESCLASS", "REASON", "AGE", "*VOLUMEMODE"),
    _volume,
)
CLAIM = Printer(
    ("NAME", "STATUS", "VOLUME", "CAPACITY", "ACCESS MODES", "STORAGECLASS", "VOLUMEATTRIBUTESCLASS", "AGE")
    + ("*VOLUMEMODE",),
    _claim,
)
