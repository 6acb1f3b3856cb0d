"""What the limits in a pod's own `spec.resources` mean for its containers."""

from collections.abc import Mapping
from typing import Any

from cluster.api import quantity


def limits_of(spec: Mapping[str, Any], resources: Mapping[str, Any] | None) -> dict[str, int]:
    """Returns the limits of a container with these `resources`. Where it has none, its pod's apply."""
    own = quantity.resources((resources or {}).get("limits"))
    whole = quantity.resources((spec.get("resources") or {}).get("limits"))
    return own | {name: limit for name, limit in whole.items() if not own.get(name)}
