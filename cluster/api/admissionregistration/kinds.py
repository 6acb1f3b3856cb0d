"""The group admissionregistration.k8s.io."""

from cluster.api.admissionregistration import printers, schema, validation
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY

GROUP = "admissionregistration.k8s.io"
API_EXTENSIONS = ("api-extensions",)

REGISTRY.declare(schema.FIELDS, rules=validation.RULES)
KINDS = (
    Kind("MutatingWebhookConfiguration", GROUP, "v1", "mutatingwebhookconfigurations", "mutatingwebhookconfiguration",
         namespaced=False, validate=validation.webhooks, categories=API_EXTENSIONS, printer=printers.WEBHOOKS),
    Kind("ValidatingWebhookConfiguration", GROUP, "v1", "validatingwebhookconfigurations",
         "validatingwebhookconfiguration", namespaced=False, validate=validation.webhooks,
         categories=API_EXTENSIONS, printer=printers.WEBHOOKS),
    Kind("ValidatingAdmissionPolicy", GROUP, "v1", "validatingadmissionpolicies", "validatingadmissionpolicy",
         namespaced=False, status=True, validate=validation.policy, categories=API_EXTENSIONS,
         printer=printers.POLICY),
    Kind("ValidatingAdmissionPolicyBinding", GROUP, "v1", "validatingadmissionpolicybindings",
         "validatingadmissionpolicybinding", namespaced=False, validate=validation.binding,
         categories=API_EXTENSIONS, printer=printers.BINDING),
    Kind("MutatingAdmissionPolicy", GROUP, "v1", "mutatingadmissionpolicies", "mutatingadmissionpolicy",
         namespaced=False, validate=validation.mutating_policy, categories=API_EXTENSIONS,
         printer=printers.MUTATING_POLICY),
    Kind("MutatingAdmissionPolicyBinding", GROUP, "v1", "mutatingadmissionpolicybindings",
         "mutatingadmissionpolicybinding", namespaced=False, validate=validation.any_binding,
         categories=API_EXTENSIONS, printer=printers.BINDING),
)  # fmt: skip
