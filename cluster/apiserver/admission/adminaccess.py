"""A claim gets administrative access to devices only in a namespace whose label allows it."""

from collections.abc import Iterator

from cluster.api.meta import Object, labels_of
from cluster.api.validation.field_errors import FieldError
from cluster.apiserver import errors
from cluster.apiserver.admission.review import CREATE, UPDATE, Plugin, Review, Sources

_LABEL = "resource.kubernetes.io/admin-access"


def _uses(obj: Object) -> Iterator[str]:
    """Yields the paths at which Kubernetes reports each use."""
    spec = obj.get("spec") or {}
    for index, request in enumerate(((spec.get("spec") or spec).get("devices") or {}).get("requests") or ()):
        if (request.get("exactly") or {}).get("adminAccess"):
            yield f"spec.devices.requests[{index}].adminAccess"
    allocation = (obj.get("status") or {}).get("allocation") or {}
    for index, result in enumerate((allocation.get("devices") or {}).get("results") or ()):
        if result.get("adminAccess"):
            yield f"status.allocation.devices.results[{index}].adminAccess"


def _check(review: Review, sources: Sources) -> None:
    added = sorted(set(_uses(review.current)) - set(_uses(review.old or {})))
    if added and labels_of(sources.find("Namespace", review.namespace) or {}).get(_LABEL) != "true":
        text = f"Forbidden: admin access to devices requires the `{_LABEL}: true` label on the containing namespace"
        raise errors.invalid(review.kind, review.name, [FieldError(added[0], "FieldValueForbidden", text)])


PLUGIN = Plugin(
    "DeviceAdminAccess",
    {CREATE: ("ResourceClaim", "ResourceClaimTemplate"), UPDATE: ("ResourceClaim",)},
    validate=_check,
    subresources=("", "status"),
)
