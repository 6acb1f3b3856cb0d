"""Warns clients of what Kubernetes has deprecated, what it ignores, what is probably a mistake, and fields that
this cluster stores without acting on them."""

import base64
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Any

from cluster.api.core.service_validation import TOPOLOGY_HINTS, TOPOLOGY_MODE
from cluster.api.kinds import KINDS
from cluster.api.meta import Object, annotations_of, finalizers_of, generation_of, name_of
from cluster.api.pod_templates import TEMPLATES
from cluster.api.schemas.schema import RULE_FAILURES
from cluster.api.validation import addresses, formats, own_metadata, pod_warnings
from cluster.api.validation.pod_warnings import of_claim_spec, of_node_label, of_node_labels, of_node_term

DEPRECATED_KINDS = {
    "Endpoints": "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
    "ComponentStatus": "v1 ComponentStatus is deprecated in v1.19+",
}
ORPHANED_PODS = (
    "child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or "
    "set propagationPolicy=Orphan to suppress this warning"
)
_MOST = 100
"""The warnings about one object. More would not fit into the headers of a response."""
_NAMES_PODS = ("Pod", "Deployment", "ReplicaSet", "ReplicationController", "Job", "CronJob")
_ADDRESSES = {
    "Pod": ("spec.dnsConfig.nameservers[]", "spec.hostAliases[].ip"),
    "Service": ("spec.externalIPs[]", "spec.loadBalancerIP", "spec.loadBalancerSourceRanges[]"),
    "Endpoints": ("subsets[].addresses[].ip", "subsets[].notReadyAddresses[].ip"),
    "EndpointSlice": ("endpoints[].addresses[]",),
    "Node": ("spec.podCIDRs[]",),
    "NetworkPolicy": tuple(
        f"spec.{peers}[].ipBlock.{field}"
        for peers in ("ingress[].from", "egress[].to")
        for field in ("cidr", "except[]")
    ),
}
"""The fields with addresses that should be written in their shortest form. [] stands for each item of a list."""
_STATUS_ADDRESSES = {
    "Pod": ("status.podIPs[].ip", "status.hostIPs[].ip"),
    **dict.fromkeys(("Service", "Ingress"), ("status.loadBalancer.ingress[].ip",)),
}
_OLD_STORAGE_CLASS = "volume.beta.kubernetes.io/storage-class"


def warnings_about(key: str, obj: Object, subresource: str = "", old: Object | None = None) -> list[str]:
    """Returns the warnings about a valid object that was written. `key` is that of its kind, and `old` is the object
    that it replaced."""
    found: list[str] = []
    with suppress(*RULE_FAILURES):  # it may have kept a malformed value from before the rule against it
        for text in islice(_all(key, obj, subresource, old), _MOST):
            found.append(text)
    return found


def _all(key: str, obj: Object, subresource: str, old: Object | None) -> Iterator[str]:
    if subresource:
        yield from _spellings(obj, _STATUS_ADDRESSES.get(key, ()) if subresource == "status" else ())
        return
    yield from own_metadata.ignored_in(key, obj)
    if key not in KINDS:
        yield from _finalizers(obj, old)
        return
    if old is None and key in _NAMES_PODS and (wrong := formats.dns_label(name_of(obj))):
        where = "the Pod's hostname" if key == "Pod" else "Pod names and hostnames"
        text = "which can result in surprising behavior; a DNS label is recommended"
        why = wrong if len(name_of(obj)) > 63 else "must not contain dots"
        yield f"metadata.name: this is used in {where}, {text}: [{why}]"
    if old is not None and (key == "Pod" or (key in TEMPLATES and generation_of(obj) == generation_of(old))):
        return
    if key == "Pod":
        yield from pod_warnings.of_pod(obj)
    for path, template in _at(obj, ".".join(TEMPLATES[key])) if key in TEMPLATES else ():
        yield from pod_warnings.of_pod(template, f"{path}.")
        yield from _spellings(obj, (f"{path}.{field}" for field in _ADDRESSES["Pod"]))
    yield from _spellings(obj, _ADDRESSES.get(key, ()))
    if key in _OF_KIND:
        yield from _OF_KIND[key](obj, old)


def _at(value: Any, pattern: str, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yields the path and the value of each field that a pattern such as "spec.ports[].name" matches."""
    if not pattern:
        yield path[1:], value
        return
    step, _, rest = pattern.partition(".")
    name = step.removesuffix("[]")
    if step != name:
        for index, item in enumerate(value.get(name) or ()):
            yield from _at(item, rest, f"{path}.{name}[{index}]")
    elif name in value:
        yield from _at(value[name], rest, f"{path}.{name}")


def _spellings(obj: Object, patterns: Iterable[str]) -> Iterator[str]:
    for pattern in patterns:
        if not _may_match(obj, pattern):
            continue
        for path, text in _at(obj, pattern):
            if ":" in text and not formats.ip(text.partition("/")[0]) and addresses.canonical(text) != text:
                short = addresses.canonical(text)
                yield f'{path}: IPv6 address "{text}" should be in RFC 5952 canonical format ("{short}")'


def _may_match(value: Any, pattern: str) -> bool:
    """Returns False if a field before the first list of the pattern is absent, which is the usual case."""
    for name in pattern.partition("[")[0].split("."):
        if type(value) is not dict:
            break
        if name not in value:
            return False
        value = value[name]
    return True


def _finalizers(obj: Object, old: Object | None) -> Iterator[str]:
    known = ("kubernetes", "orphan", "foregroundDeletion", *finalizers_of(old or {}))
    for name in sorted(name for name in finalizers_of(obj) if "/" not in name and name not in known):
        text = "prefer a domain-qualified finalizer name to avoid accidental conflicts with other finalizer writers"
        yield f'metadata.finalizers: "{name}": {text}'


# ── kinds ────────────────────────────────────────────────────────────────────────────────────────────────────


def _stateful_set(obj: Object, old: Object | None) -> Iterator[str]:
    for path, spec in _at(obj, "spec.volumeClaimTemplates[].spec"):
        yield from of_claim_spec(spec, path.removesuffix(".spec"))
    if obj["spec"].get("revisionHistoryLimit", 0) < 0:
        yield "spec.revisionHistoryLimit: a negative value retains all historical revisions; use a value >= 0"


def _job(pattern: str, obj: Object, old: Object | None) -> Iterator[str]:
    for path, spec in _at(obj, pattern):
        if spec.get("completionMode") == "Indexed" and spec.get("completions", 0) > 10**5 < 10 * spec["parallelism"]:
            yield f"{path}: with over 10^5 completions and a parallelism over 10^4, the status may outgrow its limit"


def _service(obj: Object, old: Object | None) -> Iterator[str]:
    spec = obj["spec"]
    if TOPOLOGY_HINTS in annotations_of(obj):
        yield f"annotation {TOPOLOGY_HINTS} is deprecated, please use {TOPOLOGY_MODE} instead"
    if spec.get("clusterIP") == "None":
        for field in ("loadBalancerIP", "externalIPs"):
            if spec.get(field):
                yield f"spec.{field} is ignored for headless services"
        if spec.get("sessionAffinity") == "ClientIP":
            yield "spec.SessionAffinity is ignored for headless services"
    if spec.get("externalIPs"):
        yield "spec.externalIPs is deprecated and may no longer be implemented in some clusters"
        if spec["type"] == "ExternalName":
            yield 'spec.externalIPs is ignored when spec.type is "ExternalName"'
    if spec.get("externalName") and spec["type"] != "ExternalName":
        yield 'spec.externalName is ignored when spec.type is not "ExternalName"'
    if spec.get("trafficDistribution") == "PreferClose":
        yield 'spec.trafficDistribution: "PreferClose" is deprecated; use "PreferSameZone"'


def _endpoint_slice(obj: Object, old: Object | None) -> Iterator[str]:
    if old is None and obj["addressType"] == "FQDN":
        yield "spec.addressType: FQDN endpoints are deprecated"


def _ingress(obj: Object, old: Object | None) -> Iterator[str]:
    if old is None and "kubernetes.io/ingress.class" in annotations_of(obj) and "ingressClassName" not in obj["spec"]:
        yield "annotation \"kubernetes.io/ingress.class\" is deprecated, please use 'spec.ingressClassName' instead"


def _node(obj: Object, old: Object | None) -> Iterator[str]:
    if "externalID" in (obj.get("spec") or {}):
        yield "spec.externalID: this field is deprecated, and is unused by Kubernetes"


def _secret(obj: Object, old: Object | None) -> Iterator[str]:
    if obj.get("type") != "kubernetes.io/tls":
        return
    from cryptography import x509  # slow to import, and rarely needed
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import load_pem_private_key

    certificate, key = (base64.b64decode(obj["data"][name]) for name in ("tls.crt", "tls.key"))
    wrong = "failed to find any PEM data in certificate input"
    with suppress(ValueError, TypeError, UnsupportedAlgorithm, x509.InvalidVersion):
        public = x509.load_pem_x509_certificates(certificate)[0].public_key()
        wrong = "failed to find any PEM data in key input"
        # The key is only compared. Checking an RSA key would block the server for a tenth of a second.
        if load_pem_private_key(key, None, unsafe_skip_rsa_key_validation=True).public_key() == public:
            return
        wrong = "private key does not match public key"
    yield f"tls: {wrong}"


def _service_account(obj: Object, old: Object | None) -> Iterator[str]:
    key = "kubernetes.io/enforce-mountable-secrets"
    if key in annotations_of(obj) and key not in annotations_of(old or {}):
        text = "deprecated in v1.32+; prefer separate namespaces to isolate access to mounted secrets"
        yield f"metadata.annotations[{key}]: {text}"


def _claim(obj: Object, old: Object | None) -> Iterator[str]:
    if _OLD_STORAGE_CLASS in annotations_of(obj):
        yield f'metadata.annotations[{_OLD_STORAGE_CLASS}]: deprecated since v1.8; use "storageClassName" instead'
    yield from of_claim_spec(obj.get("spec") or {}, "spec")


def _volume(obj: Object, old: Object | None) -> Iterator[str]:
    spec = obj["spec"]
    for key, field in (
        (_OLD_STORAGE_CLASS, "storageClassName"),
        ("volume.beta.kubernetes.io/mount-options", "mountOptions"),
    ):
        if key in annotations_of(obj):
            yield f'metadata.annotations[{key}]: deprecated; use "{field}" attribute instead'
    if spec.get("persistentVolumeReclaimPolicy") == "Recycle":
        yield "spec.persistentVolumeReclaimPolicy: The Recycle reclaim policy is deprecated; use dynamic provisioning"
    for path, term in _at(obj, "spec.nodeAffinity.required.nodeSelectorTerms[]"):
        yield from of_node_term(term, path)
    for source in sorted(spec.keys() & pod_warnings.DEPRECATED_VOLUMES.keys() - {"flocker", "quobyte"}):
        yield f"spec.{source.replace('storageos', 'storageOS')}: {pod_warnings.DEPRECATED_VOLUMES[source]}"


def _node_labels(labels: str, keys: str, obj: Object, old: Object | None) -> Iterator[str]:
    for path, found in _at(obj, labels) if labels else ():
        yield from of_node_labels(found, path)
    for path, key in _at(obj, keys) if keys else ():
        yield from of_node_label(key, path)


def _definition(obj: Object, old: Object | None) -> Iterator[str]:
    return (f'unrecognized format "{name}"' for name in sorted(_unknown_formats(obj) - _unknown_formats(old or {})))


def _unknown_formats(definition: Object) -> set[str]:
    from cluster.api.apiextensions.schema_validation import children  # slow to import, and rarely needed
    from cluster.api.apiextensions.value_validation import FORMATS

    found, rest = set(), [schema for _, schema in _at(definition, "spec.versions[].schema.openAPIV3Schema")]
    while rest:
        schema = rest.pop()
        rest += [inner for _, inner in children(schema)]
        if schema.get("type") == "string" and schema.get("format", "date") not in FORMATS:
            found.add(schema["format"])
    return found


_OF_KIND: Mapping[str, Callable[[Object, Object | None], Iterator[str]]] = {
    "StatefulSet": _stateful_set,
    "Job": partial(_job, "spec"),
    "CronJob": partial(_job, "spec.jobTemplate.spec"),
    "Service": _service,
    "EndpointSlice": _endpoint_slice,
    "Ingress": _ingress,
    "Node": _node,
    "Secret": _secret,
    "ServiceAccount": _service_account,
    "PersistentVolumeClaim": _claim,
    "PersistentVolume": _volume,
    "RuntimeClass": partial(_node_labels, "scheduling.nodeSelector", ""),
    "StorageClass": partial(_node_labels, "", "allowedTopologies[].matchLabelExpressions[].key"),
    "CSIStorageCapacity": partial(_node_labels, "nodeTopology.matchLabels", "nodeTopology.matchExpressions[].key"),
    "CustomResourceDefinition": _definition,
}
