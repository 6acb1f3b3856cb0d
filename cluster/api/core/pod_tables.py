"""Declares the structs of metadata, pods, templates and volumes, with their formats, defaults and rules."""

from cluster.api.core import (
    container_rules,
    meta_schema,
    pod_defaults,
    pod_formats,
    pod_schema,
    pod_status_rules,
    pod_status_schema,
    scheduling_rules,
    security_rules,
    template_schema,
    vendor_volume_schema,
    volume_rules,
    volume_schema,
    volume_validation,
)
from cluster.api.schemas.schema import Registry
from cluster.api.validation.field_validation import replica_counts


def declare(registry: Registry) -> None:
    rules = {**container_rules.RULES, **scheduling_rules.RULES, **security_rules.RULES, **volume_rules.RULES}
    registry.declare(pod_schema.FIELDS, pod_defaults.DEFAULTS, formats=pod_formats.FORMATS, rules=rules)
    registry.declare(pod_status_schema.FIELDS, rules=pod_status_rules.RULES)
    registry.declare(volume_schema.FIELDS, rules=volume_validation.RULES)
    registry.declare(vendor_volume_schema.FIELDS)
    registry.declare(meta_schema.FIELDS)
    registry.declare(
        template_schema.FIELDS, rules={"ReplicationControllerStatus": replica_counts("fullyLabeledReplicas")}
    )
