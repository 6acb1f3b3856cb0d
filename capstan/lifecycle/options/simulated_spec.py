"""The spec of a simulated cluster, from the keywords of the Python API."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from cluster.config.spec import ClusterSpec


def spec_for(keywords: Mapping[str, Any]) -> ClusterSpec:
    """Raises UsageError. Without keywords there is nothing to read or check, so click and the options stay unloaded."""
    if not keywords:
        default = ClusterSpec(runtime="simulated")
        return replace(default, timing=default.timing.for_workers(default.workers))
    from capstan.lifecycle.options.added import with_functions_named
    from capstan.lifecycle.options.options import simulated_spec

    if isinstance(added := keywords.get("add"), Mapping):
        keywords = {**keywords, "add": with_functions_named(added)}
    return simulated_spec(keywords)
