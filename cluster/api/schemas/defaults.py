"""Defaulting: an object with all defaults filled in, as the server stores it (Kubernetes: SetDefaults).

Constant defaults are in the schema's tables, those that depend on other fields in the `defaults.py` of each group.
"""

from cluster.api import kinds  # noqa: F401  (declares the structs of all kinds)
from cluster.api.meta import Object, deep_copy
from cluster.api.schemas.schema import REGISTRY
from cluster.api.wire.empty_values import without_empty


def default(obj: Object) -> Object:
    """Returns a new object with defaults, without nulls and the empty values that Go leaves out, and with quantities in
    canonical form. It accepts any shape: what is wrong is for `validate` to report. Defaulting twice changes nothing.
    An object of an unknown kind is only copied."""
    kind = obj.get("kind")
    if not isinstance(kind, str) or kind not in REGISTRY:
        return dict(deep_copy(obj))
    fill = REGISTRY.struct(kind).fill
    assert fill is not None  # structs always have one
    result: Object = fill(without_empty(obj))
    return result
