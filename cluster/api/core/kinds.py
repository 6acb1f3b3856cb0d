"""The core group: the kinds with the API version v1."""

from cluster.api.core import defaults, pod_tables, pod_validation, printers, schema, strategy, validation
from cluster.api.core import volume_validation as volumes
from cluster.api.core.service_validation import service_status_update
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY
from cluster.api.schemas.strategy import init_status
from cluster.api.validation import formats

_EVENT_FIELDS = (
    *(
        "involvedObject." + n
        for n in ("kind", "namespace", "name", "uid", "apiVersion", "resourceVersion", "fieldPath")
    ),
    *("reason", "reportingComponent", "source", "type"),
)
_POD_FIELDS = (
    *("spec." + n for n in ("nodeName", "restartPolicy", "schedulerName", "serviceAccountName", "hostNetwork")),
    *("status." + n for n in ("phase", "podIP", "nominatedNodeName")),
)

REGISTRY.declare(schema.FIELDS, defaults.DEFAULTS, formats=validation.FORMATS, rules=validation.RULES)
pod_tables.declare(REGISTRY)
KINDS = (
    Kind("Namespace", "", "v1", "namespaces", "namespace", ("ns",), namespaced=False, status=True, generation=False,
         fields=("status.phase",), validate_name=formats.dns_label, validate=validation.namespace,
         validate_update=validation.namespace_update,
         validate_status_update=validation.namespace_status_update, printer=printers.NAMESPACE),
    Kind("Node", "", "v1", "nodes", "node", ("no",), namespaced=False, status=True, generation=False,
         fields=("spec.unschedulable",), validate=validation.node, validate_update=validation.node_update,
         validate_status_update=validation.node_status_update, printer=printers.NODE),
    Kind("Pod", "", "v1", "pods", "pod", ("po",), status=True, fields=_POD_FIELDS, validate=pod_validation.pod,
         validate_create=pod_validation.pod_create, validate_update=pod_validation.pod_update,
         validate_status_update=pod_validation.pod_status_update, prepare=strategy.prepare_pod,
         categories=("all",), printer=printers.POD),
    Kind("PodTemplate", "", "v1", "podtemplates", "podtemplate", validate=validation.pod_template,
         printer=printers.POD_TEMPLATE),
    Kind("ReplicationController", "", "v1", "replicationcontrollers", "replicationcontroller", ("rc",), status=True,
         scale=True, fields=("status.replicas",), validate=validation.replication_controller, prepare=init_status,
         categories=("all",), printer=printers.REPLICATION_CONTROLLER),
    Kind("Service", "", "v1", "services", "service", ("svc",), status=True, generation=False,
         fields=("spec.clusterIP", "spec.type"), validate_name=formats.dns_label, validate=validation.service,
         validate_update=validation.service_update, validate_status_update=service_status_update,
         categories=("all",), printer=printers.SERVICE),
    Kind("Endpoints", "", "v1", "endpoints", "endpoints", ("ep",), generation=False, validate=validation.endpoints,
         printer=printers.ENDPOINTS),
    Kind("ConfigMap", "", "v1", "configmaps", "configmap", ("cm",), generation=False, validate=validation.config_map,
         validate_update=validation.config_map_update, printer=printers.CONFIG_MAP),
    Kind("Secret", "", "v1", "secrets", "secret", generation=False, fields=("type",), validate=validation.secret,
         validate_update=validation.secret_update, printer=printers.SECRET),
    Kind("ServiceAccount", "", "v1", "serviceaccounts", "serviceaccount", ("sa",), generation=False,
         printer=printers.SERVICE_ACCOUNT),
    Kind("PersistentVolume", "", "v1", "persistentvolumes", "persistentvolume", ("pv",), namespaced=False, status=True,
         generation=False, validate=volumes.volume, validate_update=volumes.volume_update,
         prepare=strategy.prepare_volume, complete_update=strategy.complete_volume, printer=printers.VOLUME),
    Kind("PersistentVolumeClaim", "", "v1", "persistentvolumeclaims", "persistentvolumeclaim", ("pvc",), status=True,
         generation=False, validate_update=volumes.claim_update,
         prepare=strategy.prepare_claim, printer=printers.CLAIM),
    Kind("Event", "", "v1", "events", "event", ("ev",), generation=False, fields=_EVENT_FIELDS,
         validate_name=formats.path_segment, validate=validation.event, printer=printers.EVENT),
    Kind("LimitRange", "", "v1", "limitranges", "limitrange", ("limits",), generation=False,
         validate=validation.limit_range, printer=printers.LIMIT_RANGE),
    Kind("ResourceQuota", "", "v1", "resourcequotas", "resourcequota", ("quota",), status=True, generation=False,
         validate=validation.quota, validate_update=validation.quota_update, printer=printers.QUOTA),
    Kind("ComponentStatus", "", "v1", "componentstatuses", "componentstatus", ("cs",), namespaced=False,
         generation=False, read_only=True, printer=printers.COMPONENT),
)  # fmt: skip
