"""The group rbac.authorization.k8s.io."""

from cluster.api.kind import Kind
from cluster.api.rbac import defaults, printers, schema, validation
from cluster.api.rbac.defaults import GROUP
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation import formats

REGISTRY.declare(schema.FIELDS, defaults.DEFAULTS)
KINDS = (
    Kind("Role", GROUP, "v1", "roles", "role", generation=False, validate_name=formats.path_segment,
         validate=validation.role, printer=printers.ROLE),
    Kind("RoleBinding", GROUP, "v1", "rolebindings", "rolebinding", generation=False,
         validate_name=formats.path_segment, validate=validation.role_binding,
         validate_update=validation.binding_update, printer=printers.BINDING),
    Kind("ClusterRole", GROUP, "v1", "clusterroles", "clusterrole", namespaced=False, generation=False,
         validate_name=formats.path_segment, validate=validation.cluster_role, printer=printers.ROLE),
    Kind("ClusterRoleBinding", GROUP, "v1", "clusterrolebindings", "clusterrolebinding", namespaced=False,
         generation=False, validate_name=formats.path_segment, validate=validation.cluster_role_binding,
         validate_update=validation.binding_update, printer=printers.BINDING),
)  # fmt: skip
