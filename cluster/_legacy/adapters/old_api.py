"""Functions and methods of cluster.api, the controllers and their helpers as 7bdfb46 had them."""

from collections.abc import Callable, Sequence
from typing import Any

from cluster._kubernetes.api.core.pod_validation import pod_template_spec
from cluster._kubernetes.api.meta import Object, labels_of, name_of
from cluster._kubernetes.controllers import controller_revisions
from cluster._kubernetes.controllers.resourcequota import quota_status
from cluster._legacy.adapters.stand_in import StandIn
from cluster.controllers.plan import Action

ATOMIC = frozenset((
    *("LabelSelector", "ObjectReference", "LocalObjectReference", "NodeSelector", "NodeSelectorTerm"),
    *("ConfigMapKeySelector", "SecretKeySelector", "ObjectFieldSelector", "ResourceFieldSelector"),
))  # fmt: skip
ATOMIC_MAPS = frozenset((("ServiceSpec", "selector"), ("PodSpec", "nodeSelector")))
"""The schema's tables mark atomic structs and maps now."""


class Registry:
    def on_default(self: Any, name: str, hook: Callable[[dict[str, Any]], None]) -> None:
        self._defaulters[name] = hook


def pod_template(template: Object, path: Any, errors: Any) -> None:
    pod_template_spec(template, "a template", path, errors)


def status(quota: Object, objects: Sequence[tuple[str, Object]]) -> Object:
    """Counts every pod, also one whose deletion is overdue."""
    return quota_status(quota, objects, now=0.0)


class Revisions(controller_revisions.Revisions, metaclass=StandIn):
    def __init__(self, hash: str, actions: list[Action], known: list[Object], collision: bool = False) -> None:
        name = next((name_of(one) for one in known if labels_of(one).get(controller_revisions.HASH) == hash), "")
        controller_revisions.Revisions.__init__(self, hash, name, actions, known, collision)
