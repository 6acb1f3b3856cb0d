"""The table of the built-in kinds, and how words and objects find their kind in it.

Kinds that are defined at run time stand in tables of their own; the functions here take the table to look in.
"""

import difflib
from collections.abc import Iterable, Mapping
from typing import Any

from cluster.api.admissionregistration import kinds as admissionregistration
from cluster.api.apiextensions import kinds as apiextensions
from cluster.api.apiregistration import kinds as apiregistration
from cluster.api.apps import kinds as apps
from cluster.api.autoscaling import kinds as autoscaling
from cluster.api.batch import kinds as batch
from cluster.api.certificates import kinds as certificates
from cluster.api.coordination import kinds as coordination
from cluster.api.core import kinds as core
from cluster.api.discovery import kinds as discovery
from cluster.api.flowcontrol import kinds as flowcontrol
from cluster.api.kind import Kind
from cluster.api.networking import kinds as networking
from cluster.api.node import kinds as node
from cluster.api.policy import kinds as policy
from cluster.api.rbac import kinds as rbac
from cluster.api.resource import kinds as resource
from cluster.api.scheduling import kinds as scheduling
from cluster.api.storage import kinds as storage
from cluster.api.storagemigration import kinds as storagemigration
from cluster.base.errors import UsageError

__all__ = ["KINDS", "Kind", "kind_for_object", "key_for", "kind_key", "lookup", "table_of", "index_by_name"]

GROUPS = (
    *(core, apps, batch, autoscaling, coordination, discovery, scheduling, networking, policy, node, storage, rbac),
    *(admissionregistration, certificates, flowcontrol, apiregistration, apiextensions, resource, storagemigration),
)
ORDER = """
Namespace Node Pod Service Endpoints ConfigMap Secret ServiceAccount Event LimitRange ResourceQuota ComponentStatus
Lease EndpointSlice Ingress IngressClass NetworkPolicy Deployment ReplicaSet DaemonSet ControllerRevision PriorityClass
StatefulSet ReplicationController PodTemplate Job CronJob HorizontalPodAutoscaler PodDisruptionBudget RuntimeClass
PersistentVolume PersistentVolumeClaim StorageClass VolumeAttachment CSIDriver CSINode
Role RoleBinding ClusterRole ClusterRoleBinding
MutatingWebhookConfiguration ValidatingWebhookConfiguration ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding
CertificateSigningRequest FlowSchema PriorityLevelConfiguration APIService CustomResourceDefinition
MutatingAdmissionPolicy MutatingAdmissionPolicyBinding CSIStorageCapacity VolumeAttributesClass ServiceCIDR IPAddress
ClusterTrustBundle PodCertificateRequest StorageVersionMigration
DeviceClass ResourceClaim ResourceClaimTemplate ResourceSlice DeviceTaintRule
""".split()
"""Of the kinds in the table, and so of `kubectl get all` and of seeded runs: append new kinds."""


def table_of(entries: Iterable[Kind]) -> dict[str, Kind]:
    """By `Kind.key`. ValueError if two kinds have the same key, or the same plural and group."""
    table: dict[str, Kind] = {}
    plurals: dict[str, Kind] = {}
    for entry in entries:
        if entry.key in table or entry.group_resource in plurals:
            raise ValueError(f"two kinds are called {entry.key} or {entry.group_resource}")
        table[entry.key] = plurals[entry.group_resource] = entry
    return table


def index_by_name(kinds: Iterable[Kind]) -> dict[str, Kind]:
    """Kinds by each of their names, in lower case. A name that several kinds have belongs to the first of them
    (Kubernetes: the order of discovery); a name with a group always belongs to its own kind."""
    entries = tuple(kinds)
    words: dict[str, Kind] = {}
    for entry in entries:
        for word in (entry.plural, entry.singular, entry.kind.lower(), entry.group_resource, *entry.short_names):
            words.setdefault(word, entry)
    return words | {entry.group_resource: entry for entry in entries if entry.group}


def key_for(kind: str, api_version: str) -> str:
    """The `Kind.key` for the fields `kind` and `apiVersion` of an object, whether there is such a kind or not:
    "Deployment", "Widget.example.com". Without an API version a built-in kind is meant."""
    group = api_version.rpartition("/")[0]
    found = KINDS.get(kind)
    if not api_version or (found is not None and found.group == group):
        return kind
    return f"{kind}.{group}"


def kind_key(obj: Mapping[str, Any]) -> str:
    """`key_for` an object, or for a reference to one."""
    return key_for(obj["kind"], obj.get("apiVersion") or "")


_ENTRIES = {entry.kind: entry for group in GROUPS for entry in group.KINDS}
KINDS: dict[str, Kind] = table_of(_ENTRIES.pop(name) for name in ORDER)
assert not _ENTRIES, f"ORDER lacks {', '.join(_ENTRIES)}"
_WORDS = index_by_name(KINDS.values())


def lookup(word: str, words: Mapping[str, Kind] = _WORDS) -> Kind:
    """The kind with this name: plural, singular, short name, kind or plural.group, in any case. UsageError if there is
    none. `words`: see `index_by_name`."""
    found = words.get(word.lower())
    if found is not None:
        return found
    near = difflib.get_close_matches(word.lower(), words, n=1, cutoff=0.75)
    known = dict.fromkeys(entry.plural for entry in words.values())
    as_name = f"if it is a name, put its kind before it, as in deployment/{word}; known: {', '.join(known)}"
    remedy = f"did you mean {near[0]!r}?" if near else as_name
    raise UsageError(f"the server doesn't have a resource type {word!r}", place=word, remedy=remedy)


def may_be_custom(obj: Mapping[str, Any]) -> bool:
    """Whether the kind may be a custom resource, which only the cluster knows: their groups have a dot."""
    name, version = obj.get("kind"), obj.get("apiVersion")
    if not isinstance(name, str) or not name or not isinstance(version, str):
        return False
    group = version.rpartition("/")[0]
    return "." in group and (name not in KINDS or KINDS[name].group != group)


def kind_for_object(obj: Mapping[str, Any], kinds: Mapping[str, Kind] = KINDS) -> Kind:
    """The kind that the fields `kind` and `apiVersion` of an object name. UsageError if there is none."""
    name, version = obj.get("kind"), obj.get("apiVersion")
    if not isinstance(name, str) or not name:
        raise UsageError("no kind is given", place="kind", remedy="for example: kind: Pod")
    named = [entry for entry in kinds.values() if entry.kind == name]
    if not named:
        near = difflib.get_close_matches(name, [entry.kind for entry in kinds.values()], n=1)
        remedy = f"did you mean {near[0]!r}?" if near else "known: " + ", ".join(e.kind for e in kinds.values())
        raise UsageError(f"no kind {name!r} is known", place="kind", remedy=remedy)
    if not isinstance(version, str) or not version:
        raise UsageError("no apiVersion is given", place="apiVersion", remedy=f"for {name}: {named[0].api_version}")
    for entry in named:
        if entry.api_version == version:
            return entry
    raise UsageError(
        f'no matches for kind "{name}" in version "{version}"',
        place="apiVersion",
        remedy=f"use {named[0].api_version}",
    )
