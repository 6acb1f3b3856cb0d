"""Defaults of Jobs that depend on other fields (Kubernetes: pkg/apis/batch/v1/defaults.go)."""

from cluster.api.core.pod_defaults import labels_from_template
from cluster.api.meta import Object

BACKOFF_LIMIT, UNLIMITED = 6, 2**31 - 1


def _job(job: Object) -> None:
    spec = job.get("spec")
    if type(spec) is dict:
        if "completions" not in spec and "parallelism" not in spec:
            spec["completions"] = 1
        spec.setdefault("parallelism", 1)
        spec.setdefault("backoffLimit", UNLIMITED if "backoffLimitPerIndex" in spec else BACKOFF_LIMIT)
        spec.setdefault("completionMode", "NonIndexed")
        spec.setdefault("suspend", False)
        spec.setdefault("manualSelector", False)
        spec.setdefault("podReplacementPolicy", "Failed" if "podFailurePolicy" in spec else "TerminatingOrFailed")
    labels_from_template(job)


DEFAULTS = {"Job": _job}
