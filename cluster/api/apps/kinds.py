"""The group apps."""

from cluster.api.apps import defaults, printers, schema, strategy, validation
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY
from cluster.api.schemas.strategy import init_status
from cluster.api.validation import formats

REGISTRY.declare(schema.FIELDS, defaults.DEFAULTS, rules=validation.RULES)
KINDS = (
    Kind("Deployment", "apps", "v1", "deployments", "deployment", ("deploy",), status=True, scale=True,
         validate=validation.deployment, validate_update=validation.selector_update,
         validate_status_update=validation.status_update, categories=("all",), printer=printers.DEPLOYMENT),
    Kind("ReplicaSet", "apps", "v1", "replicasets", "replicaset", ("rs",), status=True, scale=True,
         validate=validation.replica_set, validate_update=validation.selector_update,
         categories=("all",), printer=printers.REPLICA_SET),
    Kind("StatefulSet", "apps", "v1", "statefulsets", "statefulset", ("sts",), status=True, scale=True,
         validate_name=formats.dns_label, validate=validation.stateful_set,
         validate_update=validation.stateful_set_update, prepare=init_status, categories=("all",),
         validate_status_update=validation.status_update, printer=printers.STATEFUL_SET),
    Kind("DaemonSet", "apps", "v1", "daemonsets", "daemonset", ("ds",), status=True,
         validate=validation.daemon_set, validate_update=validation.selector_update,
         validate_status_update=validation.status_update, prepare=strategy.prepare_daemon_set,
         complete_update=strategy.complete_daemon_set, categories=("all",), printer=printers.DAEMON_SET),
    Kind("ControllerRevision", "apps", "v1", "controllerrevisions", "controllerrevision", generation=False,
         validate_create=validation.controller_revision,
         validate_update=validation.controller_revision_update, printer=printers.CONTROLLER_REVISION),
)  # fmt: skip
