"""Chooses the comparison for each kind, and turns its result into the state that an answer begins with."""

from collections.abc import Callable, Mapping
from dataclasses import replace

from capstan.why.chain import State
from capstan.why.differences import autoscalers, disruptions, generic, jobs, services, volumes
from capstan.why.differences.bindings import compare_binding
from capstan.why.differences.inquiry import Comparison, Inquiry
from capstan.why.differences.revisions import compare_job_of_revision, compare_pod_of_revision
from capstan.why.differences.workloads import compare_daemonset, compare_replicas
from capstan.why.indexes.changes import kind_of
from capstan.why.indexes.objects import Object
from capstan.why.states.objects import latest_change, object_state
from capstan.why.words import title
from cluster.api import meta

_COMPARISONS: Mapping[tuple[str, str], Callable[[Inquiry, Object], Comparison]] = {
    ("", "Pod"): compare_pod_of_revision,
    ("", "Node"): disruptions.compare_node,
    ("", "Service"): services.compare_service,
    ("", "PersistentVolumeClaim"): volumes.compare_claim,
    ("", "ReplicationController"): compare_replicas,
    **{("apps", kind): compare_replicas for kind in ("Deployment", "ReplicaSet", "StatefulSet")},
    ("apps", "DaemonSet"): compare_daemonset,
    ("batch", "Job"): compare_job_of_revision,
    ("batch", "CronJob"): jobs.compare_cronjob,
    ("networking.k8s.io", "Ingress"): services.compare_ingress,
    ("autoscaling", "HorizontalPodAutoscaler"): autoscalers.compare_autoscaler,
    **{("rbac.authorization.k8s.io", kind): compare_binding for kind in ("RoleBinding", "ClusterRoleBinding")},
    ("policy", "PodDisruptionBudget"): disruptions.compare_budget,
}
"""The keys have the group too, since an operator may give its own kind one of these names."""


def compare(inquiry: Inquiry, obj: Object) -> Comparison:
    if meta.deleting(obj):
        return generic.compare_terminating(inquiry, obj)
    if inquiry.causes.indexes.processes.of_component("federation-manager"):
        return generic.compare_template(inquiry, obj)
    group = obj.get("apiVersion", "").rpartition("/")[0]
    return _COMPARISONS.get((group, obj["kind"]), generic.compare_any)(inquiry, obj)


def state_of(inquiry: Inquiry, name: str) -> State:
    """A pod or a node keeps its own history, which tells how it has come to be as it is."""
    causes, obj = inquiry.causes, inquiry.objects.named(name)
    if obj is None:
        refusals = disruptions.refusals_of(inquiry, name) if kind_of(name) == "PodDisruptionBudget" else ()
        return (
            State(f"{title(name)} allows no eviction", parts=refusals)
            if refusals
            else object_state(causes, name, inquiry.at)
        )
    text, parts, effects = inquiry.compare(obj)
    if obj["kind"] == "Pod" and not parts and (parts := disruptions.refused_eviction(inquiry, obj)):
        return State(f"{meta.name_of(obj)} is not evicted", parts=parts)
    if obj["kind"] in ("Pod", "Node") or meta.deleting(obj):
        recorded = object_state(causes, name, inquiry.at)
        claims = recorded.claims if text == recorded.text else ()
        return replace(recorded, text=text, parts=parts, is_settled=False, claims=claims) if parts else recorded
    if not parts:
        return latest_change(causes, name, text, inquiry.at)
    return State(text, consequences=effects, parts=parts)
