"""The rules of containers: resources, variables, probes, hooks, ports, mounts and devices."""

from collections.abc import Collection, Mapping
from functools import lru_cache
from typing import Any

from cluster.api import quantity, views
from cluster.api.core.volume_rules import ENV_FIELDS, field_reference, one_of
from cluster.api.schemas.scalars import Check
from cluster.api.validation import formats
from cluster.api.validation.field_errors import Errors, MapKey, Path, at

Map = Mapping[str, Any]
PROBES = ("livenessProbe", "readinessProbe", "startupProbe")
_STANDARD = frozenset(("cpu", "memory", "ephemeral-storage"))
_QUOTA_NAMES = frozenset(
    """ephemeral-storage storage pods services secrets configmaps replicationcontrollers resourcequotas
    persistentvolumeclaims services.nodeports services.loadbalancers requests.cpu requests.memory requests.storage
    requests.ephemeral-storage limits.cpu limits.memory limits.ephemeral-storage""".split()
)
"""The names of resources without a domain that Kubernetes knows, but that a pod as a whole cannot have."""
_ENV_SOURCES = ("fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef")
_SIGNALS = {
    "windows": ("SIGKILL", "SIGTERM"),
    "linux": (
        *(
            f"SIG{name}"
            for name in """ABRT ALRM BUS CHLD CLD CONT FPE HUP ILL INT IO IOT KILL PIPE POLL PROF PWR QUIT SEGV STKFLT
            STOP SYS TERM TRAP TSTP TTIN TTOU URG USR1 USR2 VTALRM WINCH XCPU XFSZ RTMIN RTMAX""".split()
        ),
        *(f"SIGRTMIN+{number}" for number in range(1, 16)),
        *(f"SIGRTMAX-{number}" for number in range(1, 15)),
    ),
}


# ── resources ────────────────────────────────────────────────────────────────


def is_native(resource: str) -> bool:
    """Returns whether Kubernetes itself defines a resource. Others are extended resources."""
    return "/" not in resource or "kubernetes.io/" in resource


@lru_cache(maxsize=4096, typed=True)
def _exceeds(request: quantity.Quantity, limit: quantity.Quantity) -> bool:
    return quantity.parse(request) > quantity.parse(limit)


def resources(found: Map, path: Path, errors: Errors) -> None:
    limits, requests = found.get("limits") or {}, found.get("requests") or {}
    for name, amount in requests.items():
        limit = limits.get(name)
        if name in _STANDARD or (is_native(name) and not name.startswith("hugepages-")):
            if limit is not None and _exceeds(amount, limit):
                errors.invalid((path, "requests"), amount, f"must be less than or equal to {name} limit of {limit}")
        elif limit is None:
            errors.required((path, "limits"), "Limit must be set for non overcommitable resources")
        elif quantity.parse(amount) != quantity.parse(limit):
            errors.invalid((path, "requests"), amount, f"must be equal to {name} limit of {limit}")
    if _STANDARD.issuperset(limits) and _STANDARD.issuperset(requests):
        return
    for which, amounts in (("limits", limits), ("requests", requests)):
        for name, amount in amounts.items():
            _special_resource(name, amount, ((path, which), MapKey(name)), errors)
    names = {*limits, *requests}
    if names.isdisjoint(("cpu", "memory")) and any(name.startswith("hugepages-") for name in names):
        errors.forbidden(path, "HugePages require cpu or memory")


def _special_resource(name: str, amount: quantity.Quantity, path: Path, errors: Errors) -> None:
    if name.startswith("hugepages-"):
        try:
            size = quantity.parse(name.removeprefix("hugepages-"))
        except ValueError:
            size = quantity.parse(0)
        if size <= 0 or size.denominator != 1 or quantity.bytes_of(amount) % size:
            errors.invalid(path, amount, f"{amount} is not positive integer multiple of {name}")
    elif "/" not in name and name not in _STANDARD:
        errors.invalid(path, name, "must be a standard resource type or fully qualified")
    elif is_native(name):
        return
    elif name.startswith("requests.") or formats.qualified_name(f"requests.{name}"):
        errors.invalid(path, name, "doesn't follow extended resource name standard")
    elif quantity.parse(amount).denominator != 1:
        errors.invalid(path, amount, "must be an integer")


def claims(found: Map, known: Collection[str], path: Path, errors: Errors) -> None:
    """Checks that each claim is one of the pod's, and is used either as a whole or by distinct requests."""
    used: dict[str, set[str]] = {}
    for index, claim in enumerate(found["claims"]):
        name, request, place = claim["name"], claim.get("request", ""), at(path, "claims", index)
        if name in used and (not request or not used[name].isdisjoint(("", request))):
            errors.duplicate(place, f"{name}/{request}".rstrip("/"))
        used.setdefault(name, set()).add(request)
        if name and name not in known:
            errors.not_found(place, name)


def pod_level_resources(spec: Map, known_claims: Collection[str], path: Path, errors: Errors) -> None:
    """Checks that the pod's own cpu, memory and huge pages cover those of its containers."""
    whole = spec["resources"]
    limits, requests = whole.get("limits") or {}, whole.get("requests") or {}
    if whole.get("claims"):
        errors.forbidden((path, "claims"), "claims may not be set for Resources at pod-level")
        claims(whole, known_claims, path, errors)
    for which, amounts in (("limits", limits), ("requests", requests)):
        for name in amounts:
            is_known = name.startswith("requests.hugepages-") or name in _QUOTA_NAMES or "/" in name
            if is_known and not formats.qualified_name(name):
                errors.discard(((path, which), MapKey(name)))
                errors.unsupported(((path, which), MapKey(name)), name, ["cpu", "hugepages-", "memory"])
    parts = {"spec": {**spec, "resources": None, "overhead": None}}
    huge = {name: amount for name, amount in limits.items() if name.startswith("hugepages-")}
    for which, amounts, sums in (("requests", requests, views.pod_requests), ("limits", huge, views.pod_limits)):
        together = sums(parts)
        for name, amount in quantity.resources(amounts).items():
            if name in together and together[name] > amount:
                least = quantity.format_resource(name, together[name])
                why = f"must be greater than or equal to aggregate container {which} of {least}"
                errors.invalid(((path, which), MapKey(name)), amounts[name], why)
    for index, container in enumerate(spec["containers"]):
        for name, amount in ((container.get("resources") or {}).get("limits") or {}).items():
            if name in limits and _exceeds(amount, limits[name]):
                why = f"must be less than or equal to pod limits of {limits[name]}"
                errors.invalid(at(path, "containers", index, MapKey(name), "limits"), amount, why)


# ── variables, probes and hooks ──────────────────────────────────────────────


def _value_source(source: Map, path: Path, errors: Errors) -> None:
    if "fieldRef" in source:
        field_reference(source["fieldRef"], ENV_FIELDS, (path, "fieldRef"), errors)
    _one_source(source, _ENV_SOURCES, path, errors)


def _one_source(source: Map, names: tuple[str, ...], path: Path, errors: Errors) -> None:
    count = sum(name in source for name in names)
    if count > 1:
        errors.invalid(path, "", "may not have more than one field specified at a time")
    elif not count:
        words = [f"`{name}`" for name in names]
        errors.invalid(path, "", f"must specify one of: {', '.join(words[:-1])} or {words[-1]}")


def variables(container: Map, volumes: Map, path: Path, errors: Errors) -> None:
    for index, entry in enumerate(container["env"]):
        if "valueFrom" not in entry:
            continue
        place = at(path, "env", index, "valueFrom")
        if entry.get("value"):
            errors.invalid(place, "", "may not be specified when `value` is not empty")
        if (name := entry["valueFrom"].get("fileKeyRef", {}).get("volumeName")) is not None:
            if (volume := volumes.get(name)) is None:
                errors.not_found(at(place, "fileKeyRef", "volumeName"), name)
            elif "emptyDir" not in volume:
                errors.invalid(
                    at(place, "fileKeyRef", "volumeName"), name, "referenced volume must be of type emptyDir"
                )


def _env_from(source: Map, path: Path, errors: Errors) -> None:
    _one_source(source, ("configMapRef", "secretRef"), path[0] if path else path, errors)


def _probe(probe: Map, path: Path, errors: Errors) -> None:
    one_of(probe, ("exec", "httpGet", "tcpSocket", "grpc"), path, "handler type", errors)
    if path[1:] != ("readinessProbe",):
        if probe.get("successThreshold", 1) != 1:
            errors.invalid((path, "successThreshold"), probe["successThreshold"], "must be 1")
    elif (seconds := probe.get("terminationGracePeriodSeconds")) is not None:
        errors.invalid((path, "terminationGracePeriodSeconds"), seconds, "must not be set for readinessProbes")


def lifecycle(hooks: Map, spec: Map, path: Path, errors: Errors) -> None:
    grace = spec.get("terminationGracePeriodSeconds", 30)
    for which in ("postStart", "preStop"):
        if (handler := hooks.get(which)) is None:
            continue
        if not 0 <= (seconds := handler.get("sleep", {}).get("seconds", 0)) <= grace and "sleep" in handler:
            why = f"must be non-negative and less than terminationGracePeriodSeconds ({grace})"
            errors.invalid(at(path, which, "sleep"), seconds, why)
        one_of(handler, ("exec", "httpGet", "tcpSocket", "sleep"), (path, which), "handler type", errors)
    if (signal := hooks.get("stopSignal")) is None:
        return
    if "os" not in spec:
        errors.forbidden((path, "stopSignal"), "may not be set for containers with empty `spec.os.name`")
    elif signal not in (known := _SIGNALS.get(spec["os"]["name"], (signal,))):
        errors.unsupported((path, "stopSignal"), signal, known)


def resize_policies(container: Map, spec: Map, path: Path, errors: Errors) -> None:
    seen = set()
    for index, policy in enumerate(container["resizePolicy"]):
        if policy["resourceName"] in seen:
            errors.duplicate((path, index), policy["resourceName"])
        seen.add(policy["resourceName"])
        if spec.get("restartPolicy") == "Never" and policy["restartPolicy"] != "NotRequired":
            errors.invalid(path, policy["restartPolicy"], "must be 'NotRequired' when `restartPolicy` is 'Never'")


# ── ports, mounts and devices ────────────────────────────────────────────────


def ports(container: Map, taken: set[str], path: Path, errors: Errors) -> None:
    """Checks a container's ports. `taken` holds the host ports of the containers that run at the same time."""
    names = set()
    for index, port in enumerate(container["ports"]):
        if name := port.get("name"):
            if name in names:
                errors.duplicate(at(path, "ports", index, "name"), name)
            names.add(name)
        if number := port.get("hostPort"):
            key = f"{port.get('protocol', 'TCP')}/{port.get('hostIP', '')}/{number}"
            if key in taken:
                errors.duplicate(at(path, "ports", index, "hostPort"), key)
            taken.add(key)


def mounts(container: Map, volumes: Collection[str], path: Path, errors: Errors) -> None:
    path, taken = (path, "volumeMounts"), set()
    for index, mount in enumerate(container["volumeMounts"]):
        if mount["mountPath"] in taken:
            errors.invalid(at(path, index, "mountPath"), mount["mountPath"], "must be unique")
        taken.add(mount["mountPath"])
        if mount["name"] not in volumes:
            errors.not_found(at(path, index, "name"), mount["name"])
        if "subPathExpr" in mount and mount.get("subPath"):
            why = "subPathExpr and subPath are mutually exclusive"
            errors.invalid(at(path, index, "subPathExpr"), mount["subPathExpr"], why)
        propagation = mount.get("mountPropagation", "None")
        if propagation == "Bidirectional" and not (container.get("securityContext") or {}).get("privileged"):
            why = "Bidirectional mount propagation is available only to privileged containers"
            errors.forbidden((path, "mountPropagation"), why)
        if mount.get("recursiveReadOnly") in ("Enabled", "IfPossible") and (
            not mount.get("readOnly") or propagation != "None"
        ):
            why = "may only be specified when readOnly is true and mountPropagation is None or not specified"
            errors.forbidden((path, "recursiveReadOnly"), why)


def devices(container: Map, volumes: Map, path: Path, errors: Errors) -> None:
    found, mounted = container["volumeDevices"], container.get("volumeMounts") or ()
    seen = set()
    for index, device in enumerate(found):
        name, place = device["name"], at(path, "volumeDevices", index, "name")
        for field in ("name", "devicePath"):
            if (field, device[field]) in seen:
                errors.invalid(at(path, "volumeDevices", index, field), device[field], "must be unique")
            seen.add((field, device[field]))
        if name not in volumes:
            errors.not_found(place, name)
        elif "persistentVolumeClaim" not in volumes[name] and "ephemeral" not in volumes[name]:
            why = "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode"
            errors.invalid(place, name, why)
    sides = (("volumeDevices", found, "devicePath"), ("volumeMounts", mounted, "mountPath"))
    for (which, items, own_path), (other, others, other_path) in (sides, sides[::-1]):
        for own, theirs, word in (("name", "name", ""), (own_path, other_path, "as a path ")):
            used = {each[theirs] for each in others}
            for index, item in enumerate(items):
                if item[own] in used:
                    errors.invalid(at(path, which, index, own), item[own], f"must not already exist {word}in {other}")


def _pod_claim(claim: Map, path: Path, errors: Errors) -> None:
    if ("resourceClaimName" in claim) == ("resourceClaimTemplateName" in claim):
        errors.invalid(path, claim, "must specify exactly one of: `resourceClaimName`, `resourceClaimTemplateName`")


RULES: Mapping[str, Check] = {
    "ResourceRequirements": resources,
    "EnvVarSource": _value_source,
    "EnvFromSource": _env_from,
    "Probe": _probe,
    "PodResourceClaim": _pod_claim,
}
