"""Declares the structs of metadata, pods, templates and volumes, with their formats, defaults and rules."""

from __future__ import annotations

from cluster._kubernetes.api.core import container_rules as _container_rules
from cluster._kubernetes.api.core import meta_schema as _meta_schema
from cluster._kubernetes.api.core import pod_defaults as _pod_defaults
from cluster._kubernetes.api.core import pod_formats as _pod_formats
from cluster._kubernetes.api.core import pod_schema, volume_schema, volume_validation
from cluster._kubernetes.api.core import pod_status_rules as _pod_status_rules
from cluster._kubernetes.api.core import pod_status_schema as _pod_status_schema
from cluster._kubernetes.api.core import scheduling_rules as _scheduling_rules
from cluster._kubernetes.api.core import security_rules as _security_rules
from cluster._kubernetes.api.core import template_schema as _template_schema
from cluster._kubernetes.api.core import vendor_volume_schema as _vendor_volume_schema
from cluster._kubernetes.api.core import volume_rules as _volume_rules
from cluster._kubernetes.api.field_validation import _replica_counts
from cluster._kubernetes.api.schema import Registry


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
