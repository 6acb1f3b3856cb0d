"""Declares the structs of metadata, pods, templates and volumes, with their formats, defaults and rules."""

from __future__ import annotations

from cluster.api.core import (
    _container_rules,
    _meta_schema,
    _pod_defaults,
    _pod_formats,
    _pod_status_rules,
    _pod_status_schema,
    _scheduling_rules,
    _security_rules,
    _template_schema,
    _vendor_volume_schema,
    _volume_rules,
    pod_schema,
    volume_schema,
    volume_validation,
)
from cluster.api.field_validation import _replica_counts
from cluster.api.schema import Registry


def declare(registry: Registry) -> None:
    rules = {**_container_rules.RULES, **_scheduling_rules.RULES, **_security_rules.RULES, **_volume_rules.RULES}
    registry.declare(pod_schema.FIELDS, _pod_defaults.DEFAULTS, formats=_pod_formats.FORMATS, rules=rules)
    registry.declare(_pod_status_schema.FIELDS, rules=_pod_status_rules.RULES)
    registry.declare(volume_schema.FIELDS, rules=volume_validation._RULES)
    registry.declare(_vendor_volume_schema.FIELDS)
    registry.declare(_meta_schema.FIELDS)
    registry.declare(
        _template_schema.FIELDS, rules={"ReplicationControllerStatus": _replica_counts("fullyLabeledReplicas")}
    )
