"""Reads from a template what its placement depends on: its replicas, their requests, and the objects that they use."""

from cluster.api import quantity, views
from cluster.api.kinds import kind_key, lookup
from cluster.api.meta import Object, namespace_of
from cluster.api.pod_references import objects_used_by
from cluster.api.pod_templates import TEMPLATES


def replica_fields(template: Object) -> Object:
    """Returns `replicas` and `replicaRequirements` for the template's binding, as far as it has them."""
    kind, spec = kind_key(template), template.get("spec") or {}
    if kind in ("Deployment", "StatefulSet", "ReplicaSet"):
        replicas = spec.get("replicas", 0)
    elif kind == "Job":
        replicas = min(spec.get("parallelism", 0), spec.get("completions", spec.get("parallelism", 0)))
    elif kind == "Pod":
        replicas = 1
    else:
        return {}
    pod = _pod(template)
    # A container's limit becomes its request only when the pod is created, which is in the member.
    amounts = views.pod_limits(pod) | views.pod_requests(pod)
    requests = {name: quantity.format_resource(name, amount) for name, amount in amounts.items() if amount}
    fields = {"replicas": replicas, "replicaRequirements": {"resourceRequest": requests} if requests else None}
    return {field: value for field, value in fields.items() if value}


def dependencies(template: Object) -> list[Object]:
    """Returns references to the ConfigMaps, Secrets, ServiceAccount and claims that go with the template."""
    spec = template.get("spec") or {}
    if kind_key(template) == "Ingress":
        used = {("secrets", each.get("secretName", "")) for each in spec.get("tls") or ()}
    else:
        used = set(objects_used_by(_pod(template))) - {("serviceaccounts", "default")}
    if kind_key(template) == "StatefulSet":
        own = spec.get("volumeClaimTemplates") or ()
        used -= {("persistentvolumeclaims", claim.get("metadata", {}).get("name")) for claim in own}
    return [
        {"apiVersion": "v1", "kind": lookup(resource).key, "namespace": namespace_of(template), "name": name}
        for resource, name in sorted(used)
        if name
    ]


def _pod(template: Object) -> Object:
    kind = kind_key(template)
    found = template if kind == "Pod" or kind in TEMPLATES else {}
    for field in TEMPLATES.get(kind, ()):
        found = found.get(field) or {}
    return found
