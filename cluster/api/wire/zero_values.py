"""Fields that Go's JSON always has: structs that are no pointers, and everything without omitempty.

Objects are stored without them. They are added to answers over HTTPS, and taken out of what a client sends back.
"""

from functools import cache
from typing import Any

from cluster.api.meta import Object
from cluster.api.schemas import walkers
from cluster.api.wire import messages
from cluster.api.wire.messages import SCALAR_TYPES, MessageField

_PLAIN = {"string": "", "int": 0, "double": 0, "bool": False, "bytes": ""}
_STRUCTS = {"Quantity": "0", "IntOrString": 0, "Time": None, "MicroTime": None, "Raw": None}
"""Scalars in JSON but structs in Go, on which omitempty has no effect."""
_OPAQUE = SCALAR_TYPES | {"apiextensions.JSONSchemaProps", "meta.ObjectMeta"}
"""A valid value of these lacks nothing."""
_NULL_LISTS = {
    "autoscaling-v2.HorizontalPodAutoscalerStatus": "currentMetrics",
    "core.ContainerImage": "names",
    "core.ProjectedVolumeSource": "sources",
    "discovery.EndpointSlice": "ports",
    "flowcontrol.ResourcePolicyRule": "namespaces",
    "rbac.ClusterRole": "rules",
    "rbac.Role": "rules",
    "resource.AllocatedDeviceStatus": "conditions",
    "resource.DeviceClaim": "requests",
    "storage.CSINodeDriver": "topologyKeys",
}
"""These lists are null when they are missing, as in Go. The others are [], because a client fails on their null: the
Python client on those that its schema requires, and `kubectl wait` on the conditions of a new definition."""


def with_zero_values(obj: Object) -> Object:
    """An object of a built-in kind as Go writes it. Values are shared: the result must not be changed."""
    name = _message_of(obj)
    found: Object = walkers.add_zeros(_nested_plan(name), obj) if name else obj
    return found


def without_zero_values(obj: Object, old: Object) -> Object:
    """`obj` without what `with_zero_values` adds to `old`, so that writing back what was read changes nothing."""
    name = _message_of(old)
    found: Object = _remove(name, obj, old) if name else obj
    return found


def as_answer_to_write(obj: Object) -> Object:
    """Returns a definition that has no conditions yet with Go's null for them, and any other object as it is.

    Reads and watches keep [], because `kubectl wait` uses those and fails on the null.
    """
    if (obj.get("apiVersion"), obj.get("kind")) != ("apiextensions.k8s.io/v1", "CustomResourceDefinition"):
        return obj
    status = obj.get("status") or {}
    return obj if status.get("conditions") else {**obj, "status": {**status, "conditions": None}}


def _message_of(obj: Object) -> str:
    return messages.known_message(str(obj.get("apiVersion", "")), str(obj.get("kind", "")))


@cache
def _plan(message: str) -> tuple[Object, dict[str, str]]:
    """By field: its zero if it is always written; its message if there is something to add below it."""
    zeros, below = {}, {}
    if message not in _OPAQUE:
        for name, field in messages.json_fields(message).items():
            if not field.omit_empty or not (field.pointer or field.repeated or field.map or field.type in _PLAIN):
                zeros[name] = None if _NULL_LISTS.get(message) == name else _zero(field)
            if not field.map and any(_plan(field.type)):
                below[name] = field.type
    return zeros, below


def _zero(field: MessageField) -> Any:
    if field.pointer:
        return None
    if field.repeated or field.map:
        return [] if field.repeated else {}
    return (_PLAIN | _STRUCTS)[field.type] if field.type in SCALAR_TYPES else _plan(field.type)[0]


@cache
def _nested_plan(message: str) -> tuple[Object, Object]:
    zeros, below = _plan(message)
    return zeros, {name: _nested_plan(inner) for name, inner in below.items()}


def _remove(message: str, value: Any, old: Any) -> Any:
    if value == old:
        return value
    if type(value) is list and type(old) is list:
        return [*(_remove(message, *pair) for pair in zip(value, old, strict=False)), *value[len(old) :]]
    if type(value) is not dict or type(old) is not dict:
        return value
    zeros, below = _plan(message)
    return {
        name: _remove(below[name], item, old.get(name)) if name in below else item
        for name, item in value.items()
        if name in old or name not in zeros or item != zeros[name]
    }
