"""A container's environment variables and command line, from its manifest and the objects that it refers to.

Kubernetes: "Define Environment Variables", "Dependent Environment Variables", "Downward API".
"""

import base64
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from math import ceil
from typing import Any

from cluster.api import meta, quantity
from cluster.api.variables import expand
from nodes.kubelet.env_file import read_variable
from nodes.kubelet.observed_state import Object

Source = tuple[str, str]
"""("ConfigMap" or "Secret", name), in the pod's own namespace."""


class MissingReference(Exception):
    """A container refers to something that does not exist. It waits, with reason CreateContainerConfigError, until it
    does."""


TokenRequest = tuple[str, int]
"""A token of the pod's service account: its audience ("" for the cluster itself) and lifetime in seconds."""
TOKEN_SECONDS = 3600


@dataclass(frozen=True, slots=True)
class EnvironmentSources:
    """What a pod can refer to. `sources`: the ConfigMaps and Secrets that exist; `services`: of its namespace, for
    service links; `allocatable`: the node's, for resourceFieldRef of a container without a limit."""

    sources: Mapping[Source, Object] = field(default_factory=dict)
    services: Sequence[Object] = ()
    node: str = ""
    host_ip: str = ""
    ip: str = ""
    allocatable: Mapping[str, int] = field(default_factory=dict)
    tokens: Mapping[TokenRequest, str] = field(default_factory=dict)
    """Of the pod's service account."""
    files: Mapping[tuple[str, str], bytes | None] = field(default_factory=dict)
    """The contents of `env_files`; None for one that does not exist."""


def env_files(container: Object) -> list[tuple[str, str]]:
    """(volume, path) of the files that its variables come from, each once."""
    refs = [(entry.get("valueFrom") or {}).get("fileKeyRef") for entry in container.get("env") or ()]
    return list(dict.fromkeys((ref["volumeName"], ref["path"]) for ref in refs if ref))


def token_requests(pod: Object) -> list[TokenRequest]:
    """The tokens that its projected volumes need, each once."""
    found: dict[TokenRequest, None] = {}
    for volume in (pod.get("spec") or {}).get("volumes") or ():
        for source in (volume.get("projected") or {}).get("sources") or ():
            if source.get("serviceAccountToken") is not None:
                found[token_request(source["serviceAccountToken"])] = None
    return list(found)


def token_request(source: Mapping[str, Any]) -> TokenRequest:
    return str(source.get("audience") or ""), int(source.get("expirationSeconds") or TOKEN_SECONDS)


def references(pod: Object, container: Object | None = None) -> list[Source]:
    """The ConfigMaps and Secrets that the container's environment refers to, or without `container` the pod's volumes.
    Each once."""
    found: list[tuple[str, Object | None]] = []
    if container is None:
        for volume in (pod.get("spec") or {}).get("volumes") or ():
            for source in [volume, *((volume.get("projected") or {}).get("sources") or ())]:
                found += [("ConfigMap", source.get("configMap")), ("Secret", source.get("secret"))]
    else:
        for entry in container.get("envFrom") or ():
            found += [("ConfigMap", entry.get("configMapRef")), ("Secret", entry.get("secretRef"))]
        for entry in container.get("env") or ():
            source = entry.get("valueFrom") or {}
            found += [("ConfigMap", source.get("configMapKeyRef")), ("Secret", source.get("secretKeyRef"))]
    return list(dict.fromkeys((kind, name) for kind, ref in found if ref and (name := referred_name(ref))))


def referred_name(ref: Mapping[str, Any]) -> str:
    """Returns the name in a reference to a ConfigMap or Secret. Earlier releases stored references without one; for
    these it returns "", which no object is called."""
    return str(ref.get("secretName") or ref.get("name") or "")


def environment(pod: Object, container: Object, around: EnvironmentSources) -> dict[str, str]:
    """Service links, then envFrom, then env; later ones win. MissingReference unless the reference is optional."""
    linked = (pod.get("spec") or {}).get("enableServiceLinks", True)
    result = service_links(s for s in around.services if linked or meta.key_of(s) == "default/kubernetes")
    for entry in container.get("envFrom") or ():
        for kind, word in (("ConfigMap", "configMapRef"), ("Secret", "secretRef")):
            if entry.get(word):
                data = read_source(around, (kind, referred_name(entry[word])), bool(entry[word].get("optional")))
                prefix = entry.get("prefix") or ""
                result.update({prefix + key: value.decode(errors="replace") for key, value in data.items()})
    for entry in container.get("env") or ():
        name = entry["name"]
        if entry.get("valueFrom"):
            value = _value_from(pod, container, entry["valueFrom"], around)
            if value is not None:
                result[name] = value
        else:
            result[name] = expand(entry.get("value") or "", result)
    return result


def read_source(around: EnvironmentSources, source: Source, optional: bool) -> dict[str, bytes]:
    """Key to value, sorted. MissingReference if there is no such object, unless it is optional."""
    kind, name = source
    obj = around.sources.get(source)
    if obj is None:
        if optional:
            return {}
        raise MissingReference(f'{kind.lower()} "{name}" not found')
    result = {key: base64.b64decode(value) for key, value in (obj.get("binaryData") or {}).items()}
    for key, value in (obj.get("data") or {}).items():
        result[key] = base64.b64decode(value) if kind == "Secret" else value.encode()
    return dict(sorted(result.items()))


def _value_from(pod: Object, container: Object, source: Object, around: EnvironmentSources) -> str | None:
    for kind, word in (("ConfigMap", "configMapKeyRef"), ("Secret", "secretKeyRef")):
        ref = source.get(word)
        if ref:
            name, optional = referred_name(ref), bool(ref.get("optional"))
            data = read_source(around, (kind, name), optional)
            if ref["key"] in data:
                return data[ref["key"]].decode(errors="replace")
            if optional:
                return None
            raise MissingReference(f"couldn't find key {ref['key']} in {kind} {meta.namespace_of(pod)}/{name}")
    if source.get("fieldRef"):
        return field_value(pod, source["fieldRef"].get("fieldPath") or "", around)
    if source.get("resourceFieldRef"):
        return resource_value(container, source["resourceFieldRef"], around)
    return _file_value(source["fileKeyRef"], around) if source.get("fileKeyRef") else None


def _file_value(ref: Object, around: EnvironmentSources) -> str | None:
    content = around.files.get((ref["volumeName"], ref["path"]))
    place = f'file "{ref["path"]}" of volume "{ref["volumeName"]}"'
    try:
        value = None if content is None else read_variable(content, ref["key"])
    except ValueError as error:
        raise MissingReference(f"{place}: {error}") from None
    if value is None and not ref.get("optional"):
        raise MissingReference(
            f"{place} not found" if content is None else f"couldn't find key {ref['key']} in {place}"
        )
    return value


_INDEXED = re.compile(r"metadata\.(labels|annotations)\['(.*)'\]")


def field_value(pod: Object, path: str, around: EnvironmentSources) -> str:
    """Kubernetes: the downward API's fieldRef. MissingReference for an unknown path."""
    match = _INDEXED.fullmatch(path)
    if match is not None:
        values = meta.labels_of(pod) if match[1] == "labels" else meta.annotations_of(pod)
        return values.get(match[2], "")
    spec = pod.get("spec") or {}
    known = {
        "metadata.name": meta.name_of(pod),
        "metadata.namespace": meta.namespace_of(pod),
        "metadata.uid": meta.uid_of(pod),
        "spec.nodeName": around.node,
        "spec.serviceAccountName": spec.get("serviceAccountName") or "default",
        "status.hostIP": around.host_ip,
        "status.hostIPs": around.host_ip,
        "status.podIP": around.ip,
        "status.podIPs": around.ip,
    }
    if path in known:
        return known[path]
    if path in ("metadata.labels", "metadata.annotations"):
        values = meta.labels_of(pod) if path.endswith("labels") else meta.annotations_of(pod)
        return "\n".join(f"{key}={json.dumps(value, ensure_ascii=False)}" for key, value in sorted(values.items()))
    raise MissingReference(f"fieldRef {path!r} is not supported")


def resource_value(container: Object, ref: Object, around: EnvironmentSources) -> str:
    """Kubernetes: resourceFieldRef, in units of the divisor, rounded up. Without a limit it is the node's."""
    part, _, name = (ref.get("resource") or "").partition(".")
    resources = container.get("resources") or {}
    text = (resources.get(part) or {}).get(name)
    if text is None and part == "requests":
        text = (resources.get("limits") or {}).get(name)
    if text is not None:
        amount = Fraction(quantity.parse(text))
    elif part == "limits" and name in around.allocatable:
        amount = Fraction(around.allocatable[name], 1000 if name == "cpu" else 1)
    else:
        amount = Fraction(0)
    divisor = Fraction(quantity.parse(ref.get("divisor") or "1")) or Fraction(1)
    return str(ceil(amount / divisor))


def service_links(services: Iterable[Object]) -> dict[str, str]:
    """Kubernetes: {SVC}_SERVICE_HOST, {SVC}_SERVICE_PORT and Docker's links, for Services with an address."""
    result: dict[str, str] = {}
    for service in services:
        spec = service.get("spec") or {}
        ip, ports = spec.get("clusterIP"), spec.get("ports") or ()
        if not ip or ip == "None" or not ports:
            continue
        name = meta.name_of(service).upper().replace("-", "_")
        result[f"{name}_SERVICE_HOST"] = ip
        result[f"{name}_SERVICE_PORT"] = str(ports[0]["port"])
        for index, port in enumerate(ports):
            if port.get("name"):
                result[f"{name}_SERVICE_PORT_{port['name'].upper().replace('-', '_')}"] = str(port["port"])
            protocol = (port.get("protocol") or "TCP").lower()
            url = f"{protocol}://{ip}:{port['port']}"
            if index == 0:
                result[f"{name}_PORT"] = url
            stem = f"{name}_PORT_{port['port']}_{protocol.upper()}"
            result.update({stem: url, f"{stem}_PROTO": protocol, f"{stem}_PORT": str(port["port"]), f"{stem}_ADDR": ip})
    return result
