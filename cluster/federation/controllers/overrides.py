"""Applies the OverridePolicies and ClusterOverridePolicies that select a manifest and its cluster."""

import json
from collections.abc import Iterator

from cluster.api import meta
from cluster.controllers.plan import Object
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import overriders
from cluster.federation.controllers.selection import cluster_matches, selector_priority

_RECORDS = {
    names.CLUSTER_OVERRIDE_POLICY: "policy.karmada.io/applied-cluster-overrides",
    names.OVERRIDE_POLICY: "policy.karmada.io/applied-overrides",
}
"""The kinds of policies in the order in which they apply, each with the annotation of a Work that lists them."""


class OverrideFailed(Exception):
    """An override does not fit the manifest. The message names the policy, the cluster and the path."""


def apply(view: View, manifest: Object, cluster: Object) -> tuple[Object, dict[str, str]]:
    """Returns the manifest for this cluster, and the annotations that record its overrides. Raises OverrideFailed."""
    records = {}
    for kind, record in _RECORDS.items():
        namespace = meta.namespace_of(manifest)
        policies = view.list(kind) if kind != names.OVERRIDE_POLICY else view.list(kind, namespace) if namespace else []
        applied = []
        for policy, rule in list(_rules(policies, manifest, cluster)):
            try:
                manifest = overriders.apply(manifest, rule)
            except overriders.Unfit as error:
                where = f"{policy['kind']} {meta.key_of(policy)} does not fit in cluster {meta.name_of(cluster)}"
                raise OverrideFailed(f"{where}: {error}; no Work changes until the policy is corrected") from None
            applied.append({"policyName": meta.name_of(policy), "overriders": rule})
        if applied:
            records[record] = json.dumps({"appliedItems": applied}, sort_keys=True, separators=(",", ":"))
    return manifest, records


def _rules(policies: list[Object], manifest: Object, cluster: Object) -> Iterator[tuple[Object, Object]]:
    """Yields policies with their overriders. The policy that selects most exactly comes last, and so wins."""
    selecting = [policy for policy in policies if priority(policy, manifest)]
    for policy in sorted(selecting, key=lambda each: (priority(each, manifest), meta.name_of(each))):
        for rule in rules_of(policy):
            if "overriders" in rule and cluster_matches(rule.get("targetCluster"), cluster):
                yield policy, rule["overriders"]


def rules_of(policy: Object) -> list[Object]:
    """Returns the policy's rules. In the older form, its spec is its only rule."""
    return policy["spec"].get("overrideRules") or [policy["spec"]]


def priority(policy: Object, manifest: Object) -> int:
    """Returns 0 if the policy does not select the manifest. One without selectors ranks with a selector of a kind."""
    selectors = policy["spec"].get("resourceSelectors")
    return selector_priority(selectors, manifest) if selectors else 1
