"""Finds the controllers that a repository has copied from their makers. Their next release would undo any patch."""

import re
from collections.abc import Iterable
from pathlib import PurePath

from capstan.survival.application.model import Application, Manifest, Ref, Workload
from capstan.survival.application.routes import webhooks_of
from cluster.api.meta import dict_or_empty, labels_of, list_or_empty

_MAKERS = frozenset(
    "fluxcd argoproj jetstack cert-manager istio istio-release linkerd cilium calico tigera metallb kedacore kyverno "
    "external-secrets prometheus-operator cloudnative-pg longhornio rook velero crossplane openpolicyagent stakater "
    "knative-releases tekton-releases sealed-secrets-controller registry.k8s.io k8s.gcr.io".split()
)
"""Parts of the names of images under which widely used controllers are published."""
_COPIES = frozenset("vendor vendored upstream third_party third-party .capstan".split())
"""Folders with the files of others. The last has the charts that were fetched for a declared release."""
_PART_OF = "app.kubernetes.io/part-of"


def vendored_in(application: Application, entrances: Iterable[Ref]) -> frozenset[Ref]:
    """Returns such controllers, with the other parts of their products. There are none if nothing else has a
    Service, since they are then what the user asks about."""
    # What stands behind an entrance carries the users' requests, so its replicas and hooks are the owner's concern.
    exposed = {ref for entrance in entrances for ref in application.services[entrance].workloads}
    workloads = [each for each in application.workloads.values() if each.ref not in exposed]
    controllers = [each for each in workloads if _is_controller(application, each)]
    found = {each.ref for each in controllers if _is_copied(application.manifests[each.ref], each)}
    products = {_product(application, ref) for ref in found} - {None}
    parts = (each for each in workloads if _product(application, each.ref) in products)
    found.update([each.ref for each in parts if _is_copied(application.manifests[each.ref], each)])
    has_others = any(application.services_of(ref) for ref in application.workloads.keys() - found)
    return frozenset(found if has_others else ())


def _is_controller(application: Application, workload: Workload) -> bool:
    """Returns whether it has rights in the whole cluster, or answers a webhook."""
    account = {"name": workload.pod.get("serviceAccountName"), "namespace": workload.ref.namespace}
    for binding in application.objects("ClusterRoleBinding"):
        if any(account.items() <= dict_or_empty(each).items() for each in list_or_empty(binding.get("subjects"))):
            return True
    called = {webhook.service for webhook in webhooks_of(application)}
    return any(service.ref in called for service in application.services_of(workload.ref))


def _is_copied(manifest: Manifest, workload: Workload) -> bool:
    file = PurePath(manifest.place_of(""))
    if manifest.source.endswith(".tgz") or _COPIES.intersection(file.parts):
        return True
    top = file.relative_to(manifest.source).parts[:1] if file.is_relative_to(manifest.source) else ()
    if top == ("templates",):
        return False  # the chart is the repository's own
    return not _MAKERS.isdisjoint(re.split("[/:@]", workload.containers[0]["image"]))


def _product(application: Application, ref: Ref) -> tuple[str, str] | None:
    name = labels_of(application.manifests[ref].object).get(_PART_OF)
    return (ref.namespace, name) if name else None
