"""The group certificates.k8s.io."""

from cluster.api.certificates import printers, schema, validation
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation import formats
from cluster.api.validation.field_validation import immutable

REGISTRY.declare(schema.FIELDS, formats={"signer-name": validation.signer})
KINDS = (
    Kind("CertificateSigningRequest", "certificates.k8s.io", "v1", "certificatesigningrequests",
         "certificatesigningrequest", ("csr",), namespaced=False, status=True, generation=False,
         fields=("spec.signerName",), validate_name=formats.path_segment, validate=validation.request,
         validate_update=validation.request_update, validate_status_update=validation.request_status_update,
         printer=printers.REQUEST),
    Kind("ClusterTrustBundle", "certificates.k8s.io", "v1", "clustertrustbundles", "clustertrustbundle",
         namespaced=False, generation=False, fields=("spec.signerName",), validate_name=formats.path_segment,
         validate=validation.trust_bundle, validate_update=immutable("spec.signerName"), printer=printers.TRUST_BUNDLE),
    Kind("PodCertificateRequest", "certificates.k8s.io", "v1", "podcertificaterequests", "podcertificaterequest",
         status=True, generation=False, fields=("spec.signerName", "spec.podName", "spec.nodeName"),
         validate_update=immutable("spec"), printer=printers.POD_REQUEST),
)  # fmt: skip
