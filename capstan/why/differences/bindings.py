"""Compares a RoleBinding or a ClusterRoleBinding with the role and the accounts that it names."""

from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.manifest import Place, in_namespace, missing
from capstan.why.indexes.objects import Object
from cluster.api import meta


def compare_binding(inquiry: Inquiry, binding: Object) -> Comparison:
    place, role = Place(binding), binding["roleRef"]
    is_local = role["kind"] == "Role"
    named = {"roleRef": in_namespace("Role", binding, role["name"]) if is_local else f"ClusterRole/{role['name']}"}
    for number, each in enumerate(binding.get("subjects") or ()):
        if each.get("kind") == "ServiceAccount":
            namespace = each.get("namespace") or meta.namespace_of(binding)
            named[f"subjects[{number}]"] = f"ServiceAccount/{namespace}/{each.get('name')}"
    absent = {field: name for field, name in named.items() if inquiry.objects.lacks(name)}
    parts = [missing(inquiry, place, field, name, "no effect") for field, name in absent.items()]
    return Comparison(f"{place} grants less than it says" if parts else f"{place} has its role and accounts", parts)
