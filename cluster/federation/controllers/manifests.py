"""Turns a template of the hub into the manifest for one member."""

from cluster.api import meta
from cluster.api.batch.validation import expected_labels
from cluster.api.kinds import kind_key
from cluster.controllers.plan import Object
from cluster.federation.controllers.division import by_weight

TEMPLATE_UID = "resourcetemplate.karmada.io/uid"
TEMPLATE_GENERATION = "resourcetemplate.karmada.io/generation"
REPLICAS = {"Deployment": "replicas", "StatefulSet": "replicas", "ReplicaSet": "replicas", "Job": "parallelism"}
"""The kinds whose replicas can be divided, each with the field of its spec that holds them."""
JOB_LABELS = tuple(expected_labels("", ""))
"""The labels that each cluster's apiserver gives to a Job's pods."""
TOKEN_SECRET = "kubernetes.io/service-account-token"
_LOCAL_ANNOTATIONS = (
    "deployment.kubernetes.io/revision",
    "deployment.kubernetes.io/revision-history",
    "deprecated.daemonset.template.generation",
    "kubernetes.io/service-account.uid",
    "volume.kubernetes.io/selected-node",
)


def portable(template: Object) -> Object:
    """Returns a copy of the template without the fields that belong to the cluster in which it is stored."""
    metadata = {
        **{field: template["metadata"][field] for field in ("name", "namespace") if field in template["metadata"]},
        "labels": meta.labels_of(template),
        "annotations": {k: v for k, v in meta.annotations_of(template).items() if k not in _LOCAL_ANNOTATIONS},
    }
    manifest: Object = meta.deep_copy({**template, "metadata": metadata, "status": None})
    del manifest["status"]
    kind, spec = kind_key(manifest), manifest.get("spec") or {}
    if kind == "Service" and spec.get("clusterIP") != "None":
        _drop(spec, "clusterIP", "clusterIPs")
    elif kind == "Job":
        _prune_job(manifest["metadata"]["labels"], spec)
    elif kind == "Secret" and manifest.get("type") == TOKEN_SECRET:
        _drop(manifest, "data")
    elif kind == "ServiceAccount" and "secrets" in manifest:
        generated = f"{meta.name_of(manifest)}-token-"
        manifest["secrets"] = [each for each in manifest["secrets"] if not each.get("name", "").startswith(generated)]
    return manifest


def _prune_job(labels: dict[str, str], spec: Object) -> None:
    # The hub deletes the finished template, and with it the copies. A copy that deleted itself could be gone before
    # its result was reported, and would then run again.
    _drop(spec, "ttlSecondsAfterFinished")
    if not spec.get("manualSelector"):
        _drop(spec, "selector")
        _drop(labels, *JOB_LABELS)
        _drop(meta.labels_of(spec["template"]), *JOB_LABELS)


def _drop(fields: Object, *names: str) -> None:
    for name in names:
        fields.pop(name, None)


def with_origin(manifest: Object, template: Object) -> Object:
    """Returns the manifest with the annotations that say from which template, and which generation, it was made."""
    origin = {TEMPLATE_UID: meta.uid_of(template)}
    if generation := meta.generation_of(template):
        origin[TEMPLATE_GENERATION] = str(generation)
    annotations = {**meta.annotations_of(manifest), **origin}
    return {**manifest, "metadata": {**manifest["metadata"], "annotations": annotations}}


def is_divided(binding: Object) -> bool:
    scheduling = (binding["spec"].get("placement") or {}).get("replicaScheduling")
    return scheduling is not None and scheduling.get("replicaSchedulingType", "Divided") == "Divided"


def why_indivisible(template: Object, binding: Object) -> str:
    """Returns why the template cannot be divided over its binding's clusters, or ""."""
    indexed = kind_key(template) == "Job" and template["spec"].get("completionMode") == "Indexed"
    if not indexed or not is_divided(binding) or len(binding["spec"].get("clusters") or ()) < 2:
        return ""
    return "an Indexed Job cannot be divided, since each share would begin with the index 0; place it in one cluster"


def shares(template: Object, binding: Object) -> dict[str, Object]:
    """Returns for each scheduled cluster the fields of the spec that hold its share of the work."""
    field = REPLICAS.get(kind_key(template))
    replicas = {each["name"]: each.get("replicas", 0) for each in binding["spec"].get("clusters") or ()}
    found: dict[str, Object] = {name: {field: count} if field else {} for name, count in replicas.items()}
    if field == "parallelism" and "completions" in template["spec"] and is_divided(binding) and any(replicas.values()):
        completions = by_weight(template["spec"]["completions"], replicas, meta.uid_of(template))
        found = {name: share | {"completions": completions.get(name, 0)} for name, share in found.items()}
    return found
