"""CertificateSigningRequests: validation and columns."""

import base64
from functools import cache
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from cluster.api.certificates.validation import request_status_update
from cluster.api.validation.field_errors import Errors
from tests.cluster.api.samples import create_spec, errors_of, row


@cache
def pem() -> str:
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "jane")])
    request = x509.CertificateSigningRequestBuilder().subject_name(name).sign(key, hashes.SHA256())
    return base64.b64encode(request.public_bytes(serialization.Encoding.PEM)).decode()


def csr(**spec: Any) -> dict[str, Any]:
    base = {"request": pem(), "signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"]}
    return create_spec("CertificateSigningRequest", **base | spec)


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ({"usages": []}, "spec.usages: Required value"),
        ({"usages": ["client auth"] * 2}, 'spec.usages[1]: Duplicate value: "client auth"'),
        ({"signerName": ""}, "spec.signerName: Required value"),
        ({"signerName": "me"}, 'spec.signerName: Invalid value: "me": must be a fully qualified domain and path of the '
         "form 'example.com/signer-name'"),
        ({"signerName": "me/x"},
         'spec.signerName: Invalid value: "me/x": should be a domain with at least two segments separated by dots'),
        ({"signerName": "kubernetes.io/legacy-unknown"}, 'spec.signerName: Invalid value: "kubernetes.io/legacy-unknown'
         '": the legacy signerName is not allowed via this API version'),
        ({"expirationSeconds": 60}, "spec.expirationSeconds: Invalid value: 60: may not specify a duration less than "
         "600 seconds (10 minutes)"),
        ({"request": "eA=="}, 'spec.request: Invalid value: "eA==": PEM block type must be CERTIFICATE REQUEST'),
    ],
)  # fmt: skip
def test_invalid_requests_are_refused(spec: dict[str, Any], message: str) -> None:
    assert errors_of(csr()) == []
    assert errors_of(csr(**spec)) == [message]


def test_a_malformed_certificate_request() -> None:
    text = "-----BEGIN CERTIFICATE REQUEST-----\nAAAA\n-----END CERTIFICATE REQUEST-----\n"
    found = errors_of(csr(request=base64.b64encode(text.encode()).decode()))
    assert len(found) == 1
    assert "unable to parse csr" in found[0]


def test_conditions_and_certificates_stay() -> None:
    def with_status(*types: str, certificate: str = "") -> dict[str, Any]:
        conditions = [{"type": type, "status": "True"} for type in types]
        return {**csr(), "status": {"conditions": conditions, "certificate": certificate}}

    assert errors_of(with_status("Approved", "Denied")) == [
        'status.conditions[1].type: Invalid value: "Denied": Approved and Denied conditions are mutually exclusive'
    ]
    errors = Errors()
    request_status_update(with_status(certificate="Yg=="), with_status("Approved", certificate="YQ=="), errors)
    assert [str(error) for error in errors.found] == [
        'status.conditions: Forbidden: updates may not remove a condition of type "Approved"',
        "status.certificate: Forbidden: updates may not change a certificate that was issued",
    ]
    assert row(with_status())[-1] == "Pending"
    assert row(with_status("Approved", certificate="YQ=="))[-1] == "Approved,Issued"
    assert row(with_status("Denied", "Failed"))[-1] == "Denied,Failed"
    assert row(csr(expirationSeconds=3600, username="jane"))[2:] == [
        "kubernetes.io/kube-apiserver-client", "jane", "60m", "Pending"]  # fmt: skip
