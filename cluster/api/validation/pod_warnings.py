"""Warns of what in pods, their templates and claims is valid, but deprecated or probably a mistake."""

from collections.abc import Iterator

from cluster.api.meta import Object, annotations_of
from cluster.api.quantity import parse
from cluster.api.schemas.value_cache import cached_fill
from cluster.api.validation import formats

DEPRECATED_LABELS = {
    "beta.kubernetes.io/arch": 'deprecated since v1.14; use "kubernetes.io/arch" instead',
    "beta.kubernetes.io/os": 'deprecated since v1.14; use "kubernetes.io/os" instead',
    "failure-domain.beta.kubernetes.io/region": 'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
    "failure-domain.beta.kubernetes.io/zone": 'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
    "beta.kubernetes.io/instance-type": 'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
    "node-role.kubernetes.io/master": 'use "node-role.kubernetes.io/control-plane" instead',
}
DEPRECATED_VOLUMES = {
    "gitRepo": "deprecated in v1.11",
    "photonPersistentDisk": "deprecated in v1.11, non-functional in v1.16+",
    "scaleIO": "deprecated in v1.16, non-functional in v1.22+",
    **dict.fromkeys(("flocker", "storageos", "quobyte"), "deprecated in v1.22, non-functional in v1.25+"),
    "glusterfs": "deprecated in v1.25, non-functional in v1.26+",
    **dict.fromkeys(("cephfs", "rbd"), "deprecated in v1.28, non-functional in v1.31+"),
}
_ANNOTATIONS = {
    "scheduler.alpha.kubernetes.io/critical-pod": 'non-functional in v1.16+; use the "priorityClassName" field instead',
    "security.alpha.kubernetes.io/sysctls": 'non-functional in v1.11+; use the "sysctls" field instead',
    "security.alpha.kubernetes.io/unsafe-sysctls": 'non-functional in v1.11+; use the "sysctls" field instead',
}
_SECCOMP = 'non-functional in v1.27+; use the "seccompProfile" field instead'
_WITHOUT_EFFECT = ("resourceClaims", "schedulingGroup", "evictionResponders")
_REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
_PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
_NO_POD = "a null labelSelector results in matching no pod"


def of_pod(pod: Object, prefix: str = "") -> Iterator[str]:
    """Yields the warnings about a pod or a template. `prefix` is its path with a dot at the end."""
    spec, path = pod.get("spec") or {}, f"{prefix}spec"
    containers = [
        (f"{path}.{field}[{index}]", container)
        for field in ("initContainers", "containers", "ephemeralContainers")
        for index, container in enumerate(spec.get(field) or ())
    ]
    if "nodeSelector" in spec or "affinity" in spec or "topologySpreadConstraints" in spec:
        yield from _placement(spec, path)
    if annotations := annotations_of(pod):
        for key, text in _replaced_annotations(spec, [each for _, each in containers], bool(prefix)):
            if key in annotations:
                yield f"{prefix}metadata.annotations[{key}]: {text}"
    for index, volume in enumerate(spec.get("volumes") or ()):
        if len(volume) != 2 or "projected" not in volume or _has_warnings(volume["projected"]):
            yield from _volume(volume, f"{path}.volumes[{index}]")
    for field, key in (("hostAliases", "ip"), ("imagePullSecrets", "name")):
        if field not in spec:
            continue
        seen = set()
        for index, each in enumerate(spec.get(field) or ()):
            value, place = each.get(key, ""), f"{path}.{field}[{index}].{key}"
            if value in seen:
                yield f'{place}: duplicate {key} "{value}"'
            if not value:
                yield f'{place}: invalid empty {key} ""'
            seen.add(value)
    if "overhead" in spec:
        yield from fractional_bytes(spec["overhead"], f"{path}.overhead")
    ports: list[Object] = []
    for place, container in containers:
        yield from _container(container, place)
        ports += container.get("ports") or ()
    if len(ports) > 1 or (ports and "hostIP" in ports[0]):
        yield from _ports(containers)
    if spec.get("terminationGracePeriodSeconds", 0) < 0:
        yield f"{path}.terminationGracePeriodSeconds: must be >= 0; a negative value is treated as 1"
    for field in filter(spec.get, _WITHOUT_EFFECT):
        yield f"{path}.{field}: has no effect in this cluster"


@cached_fill
def _has_warnings(projected: Object) -> bool:
    """The cache spares each pod the look at its token volume."""
    return any(_volume({"projected": projected}, ""))


def fractional_bytes(amounts: Object | None, path: str) -> Iterator[str]:
    """Yields a warning for amounts such as `memory: 100m`, where 100M was meant."""
    for name in ("memory", "ephemeral-storage", "storage") if amounts else ():
        if amounts and name in amounts and parse(amounts[name]).denominator != 1:
            yield f'{path}[{name}]: fractional byte value "{amounts[name]}" is invalid, must be an integer'


def of_claim_spec(spec: Object, path: str) -> Iterator[str]:
    for field in ("requests", "limits"):
        yield from fractional_bytes((spec.get("resources") or {}).get(field), f"{path}.resources.{field}")


def of_node_labels(labels: Object | None, path: str) -> Iterator[str]:
    return (f"{path}[{key}]: {DEPRECATED_LABELS[key]}" for key in labels or () if key in DEPRECATED_LABELS)


def of_node_label(key: str | None, path: str) -> Iterator[str]:
    if key in DEPRECATED_LABELS:
        yield f"{path}: {key} is {DEPRECATED_LABELS[key]}"


def of_node_term(term: Object, path: str) -> Iterator[str]:
    for index, expression in enumerate(term.get("matchExpressions") or ()):
        yield from of_node_label(expression.get("key"), f"{path}.matchExpressions[{index}].key")


def _placement(spec: Object, path: str) -> Iterator[str]:
    yield from of_node_labels(spec.get("nodeSelector"), f"{path}.nodeSelector")
    affinity = spec.get("affinity") or {}
    nodes, place = affinity.get("nodeAffinity") or {}, f"{path}.affinity.nodeAffinity"
    for index, term in enumerate((nodes.get(_REQUIRED) or {}).get("nodeSelectorTerms") or ()):
        yield from of_node_term(term, f"{place}.{_REQUIRED}.nodeSelectorTerms[{index}]")
    for index, term in enumerate(nodes.get(_PREFERRED) or ()):
        preference, where = term.get("preference") or {}, f"{place}.{_PREFERRED}[{index}].preference"
        yield from of_node_term(preference, where)
        for number, expression in enumerate(preference.get("matchExpressions") or ()):
            for at, value in enumerate(expression.get("values") or ()):
                if wrong := formats.label_value(value):
                    yield f"{where}.matchExpressions[{number}].values[{at}]: {value} is invalid, {wrong}"
    for index, constraint in enumerate(spec.get("topologySpreadConstraints") or ()):
        place = f"{path}.topologySpreadConstraints[{index}]"
        yield from of_node_label(constraint.get("topologyKey"), f"{place}.topologyKey")
        if "labelSelector" not in constraint:
            yield f"{place}.labelSelector: {_NO_POD}"
    for field in ("podAffinity", "podAntiAffinity") if affinity else ():
        for when, inner in ((_REQUIRED, ""), (_PREFERRED, "podAffinityTerm.")):
            for index, term in enumerate((affinity.get(field) or {}).get(when) or ()):
                if "labelSelector" not in term.get("podAffinityTerm", term):
                    yield f"{path}.affinity.{field}.{when}[{index}].{inner}labelSelector: {_NO_POD}"


def _replaced_annotations(spec: Object, containers: list[Object], template: bool) -> Iterator[tuple[str, str]]:
    """Yields the keys of annotations whose work a field has taken over that the pod does not set, with a warning."""
    yield from _ANNOTATIONS.items()
    shared = spec.get("securityContext") or {}
    if "seccompProfile" not in shared:
        yield "seccomp.security.alpha.kubernetes.io/pod", _SECCOMP
    for container in containers:
        own, name = container.get("securityContext") or {}, container.get("name")
        if "seccompProfile" not in own:
            yield f"container.seccomp.security.alpha.kubernetes.io/{name}", _SECCOMP
        if not (template and ("appArmorProfile" in own or "appArmorProfile" in shared)):
            text = 'deprecated since v1.30; use the "appArmorProfile" field instead'
            yield f"container.apparmor.security.beta.kubernetes.io/{name}", text


def _volume(volume: Object, path: str) -> Iterator[str]:
    for source in volume.keys() & DEPRECATED_VOLUMES.keys():
        yield f"{path}.{source.replace('storageos', 'storageOS')}: {DEPRECATED_VOLUMES[source]}"
    template = (volume.get("ephemeral") or {}).get("volumeClaimTemplate") or {}
    yield from of_claim_spec(template.get("spec") or {}, f"{path}.ephemeral.volumeClaimTemplate.spec")
    for source, shown in (("configMap", "ConfigMap"), ("secret", "Secret"), ("downwardAPI", "DownwardAPI")):
        if source in volume:
            yield from _overlaps(volume, shown, [volume[source]])
    parts = (volume.get("projected") or {}).get("sources") or ()
    if not all(parts):
        yield f'volume "{volume.get("name")}" (Projected) has no sources provided'
    yield from _overlaps(volume, "Projected", [source for part in parts for source in part.values()])


def _overlaps(volume: Object, shown: str, sources: list[Object]) -> Iterator[str]:
    """Yields a warning for each file of a volume that is the same as an earlier one, or above or below it."""
    files: dict[str, str] = {}
    folders: dict[str, str] = {}
    for source in sources:
        for item in source.get("items") or [source]:
            name = (item.get("path") or "").rstrip("/")
            above = [name[:at] for at, letter in enumerate(name[:4096]) if letter == "/"]
            if other := next(filter(None, (folders.get(name), *map(files.get, (name, *above)))), None):
                yield f'volume "{volume.get("name")}" ({shown}): overlapping paths: "{name}" with "{other}"'
            files[name] = name
            folders |= dict.fromkeys(above, name)


def _container(container: Object, path: str) -> Iterator[str]:
    for field in ("limits", "requests") if container.get("resources") else ():
        yield from fractional_bytes(container["resources"].get(field), f"{path}.resources.{field}")
    seen = set()
    for index, variable in enumerate(container.get("env") or ()):
        name, value = variable.get("name"), variable.get("value", "")
        if name in seen and (f"$({name})" not in value or value == f"$({name})"):
            yield f'{path}.env[{index}]: hides previous definition of "{name}", which may be dropped when using apply'
        seen.add(name)


def _ports(containers: list[tuple[str, Object]]) -> Iterator[str]:
    numbers: dict[tuple[int, str], tuple[str, Object]] = {}
    names: dict[str, str] = {}
    for path, container in containers:
        for index, port in enumerate(container.get("ports") or ()):
            place = f"{path}.ports[{index}]"
            first, other = numbers.setdefault((port.get("containerPort"), port.get("protocol")), (place, port))
            host, others = ((each.get("hostIP", ""), each.get("hostPort", 0)) for each in (port, other))
            if host[0] and not host[1]:
                yield f"{place}: hostIP set without hostPort"
            if first != place and host == others:
                yield f"{place}: duplicate port definition with {first}"
            elif first != place and (not host[1] or not others[1]):
                yield f"{place}: overlapping port definition with {first}"
            elif first != place and host[1] == others[1] and not (host[0] and others[0]):
                yield f"{place}: dangerously ambiguous port definition with {first}"
            if port.get("name") and (first := names.setdefault(port["name"], place)) != place:
                text = f"services and probes that select ports by name will use {first}"
                yield f'{place}: duplicate port name "{port["name"]}" with {first}, {text}'
