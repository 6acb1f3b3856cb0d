"""Decides whether two pod templates give the same pods, which decides whether a workload's pods are replaced."""

import json
from functools import lru_cache

from cluster.api.meta import Object
from cluster.api.schemas.defaults import default
from cluster.api.wire.empty_values import same


def same_template(one: Object, other: Object) -> bool:
    """Returns whether the templates are equal in Go once both have today's defaults.

    An earlier release stored a ReplicaSet with `hostNetwork: false` and without a later default. The next write to its
    Deployment drops the one and adds the other. Compared as stored, that write would replace every pod.
    """
    return one == other or _same_with_defaults(json.dumps(one), json.dumps(other))


@lru_cache(maxsize=256)
def _same_with_defaults(*texts: str) -> bool:
    """The cache spares each reconciliation of a rollout the defaulting of all old revisions."""
    one, other = (default({"apiVersion": "v1", "kind": "PodTemplate", "template": json.loads(text)}) for text in texts)
    return same(one, other)
