"""Approves the certificate signing requests of kubelets, and signs approved requests (Kubernetes: csrapproving,
csrsigning).

In Kubernetes a SubjectAccessReview decides about approval; here its default outcome does: a bootstrap token may request
a kubelet's client certificate, and a node may renew its own.

The group of the sender decides, because the controller manager cannot ask for a SubjectAccessReview on the bus.
"""

from collections.abc import Collection, Iterator
from datetime import UTC, datetime
from functools import partial
from ipaddress import ip_address
from typing import TYPE_CHECKING

from cluster.api import meta
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Object, Plan, Update
from cluster.controllers.view import View

if TYPE_CHECKING:
    from cluster.pki.ca import CertificateKeyPair
    from cluster.pki.csr import ParsedRequest

KIND = "CertificateSigningRequest"
CLIENT, KUBELET = "kubernetes.io/kube-apiserver-client", "kubernetes.io/kube-apiserver-client-kubelet"
SERVING = "kubernetes.io/kubelet-serving"
SIGNERS = (CLIENT, KUBELET, SERVING)
NODE, NODES, BOOTSTRAPPERS = "system:node:", "system:nodes", "system:bootstrappers"
MAX_DURATION_SECONDS, MIN_DURATION_SECONDS = 365 * 24 * 3600, 600
_KEY_USAGES = ("key encipherment", "digital signature")


# ── approving ────────────────────────────────────────────────────────────────────────────────────────────────


def approve(view: View, key: str, ctx: Context) -> Plan:
    from cluster.pki.csr import (  # slow to import, and most clusters have no requests
        InvalidRequest,
        parse_request,
    )

    csr = view.get(KIND, "", key)
    if csr is None or is_decided(csr) or csr["spec"].get("signerName") != KUBELET:
        return DONE
    spec = csr["spec"]
    try:
        request = parse_request(str(spec.get("request") or ""))
    except InvalidRequest:
        return DONE
    if signer_error(KUBELET, request, spec.get("usages") or ()):
        return DONE
    groups, user = spec.get("groups") or (), str(spec.get("username") or "")
    if NODES in groups and user.startswith(NODE):
        if user != request.subject.name:
            return DONE
        text = "Auto approving self kubelet client certificate after SubjectAccessReview."
    elif BOOTSTRAPPERS in groups:
        text = "Auto approving kubelet client certificate after SubjectAccessReview."
    else:
        return DONE
    return Plan((Update(_with_condition(csr, "Approved", "AutoApproved", text, ctx), "approval"),))


def is_decided(csr: Object) -> bool:
    conditions = (csr.get("status") or {}).get("conditions") or ()
    return any(c.get("type") in ("Approved", "Denied") for c in conditions)


def _with_condition(csr: Object, type: str, reason: str, message: str, ctx: Context) -> Object:
    stamp = meta.timestamp(ctx.now)
    condition = {"type": type, "status": "True", "reason": reason, "message": message}
    condition |= {"lastUpdateTime": stamp, "lastTransitionTime": stamp}
    status = csr.get("status") or {}
    return {**csr, "status": {**status, "conditions": [*(status.get("conditions") or ()), condition]}}


# ── signing ──────────────────────────────────────────────────────────────────────────────────────────────────


def sign(ca: CertificateKeyPair, view: View, key: str, ctx: Context) -> Plan:
    from cluster.pki.csr import InvalidRequest, parse_request, sign_request

    csr = view.get(KIND, "", key)
    if csr is None or csr["spec"].get("signerName") not in SIGNERS:
        return DONE
    spec, status = csr["spec"], csr.get("status") or {}
    types = [c.get("type") for c in status.get("conditions") or ()]
    if status.get("certificate") or "Approved" not in types or "Denied" in types or "Failed" in types:
        return DONE
    usages, duration = spec.get("usages") or (), int(spec.get("expirationSeconds") or MAX_DURATION_SECONDS)
    try:
        error = signer_error(spec["signerName"], parse_request(str(spec.get("request") or "")), usages)
        if not error:
            now = datetime.fromtimestamp(ctx.now, UTC)
            seconds = max(MIN_DURATION_SECONDS, min(duration, MAX_DURATION_SECONDS))
            certificate = sign_request(ca, str(spec["request"]), usages, now, seconds)
            return Plan((Update({**csr, "status": {**status, "certificate": certificate}}, "status"),))
    except InvalidRequest as invalid:
        error = str(invalid)
    return Plan((Update(_with_condition(csr, "Failed", "SignerValidationFailure", error, ctx), "status"),))


def signer_error(signer: str, request: ParsedRequest, usages: Collection[str]) -> str:
    """Why the signer rejects a request; "" if it does not (Kubernetes, "Kubernetes signers")."""
    required = "server auth" if signer == SERVING else "client auth"
    subject = request.subject
    if signer == CLIENT:
        if "client auth" not in usages:
            return "invalid usages for client certificate"
        return _usages_error(usages, "client auth")
    if subject.groups != (NODES,):
        return f"organization in CSR does not match [{NODES}]"
    if not subject.name.startswith(NODE) or subject.name == NODE:
        return f"subject common name does not begin with {NODE}"
    if signer == KUBELET and (request.names or request.addresses or request.others):
        return "subjectAltNames are not allowed in a kubelet's client certificate"
    if signer == SERVING:
        if not (request.names or request.addresses):
            return "at least one DNS or IP subjectAltName is required"
        if request.others or not all(map(_is_address, request.addresses)):
            return "email and URI subjectAltNames are not allowed"
    if not {"digital signature", required} <= set(usages):
        return f"usages did not match [{', '.join((*_KEY_USAGES, required))}]"
    return _usages_error(usages, required)


def _usages_error(usages: Collection[str], required: str) -> str:
    allowed = (*_KEY_USAGES, required)
    return "" if set(usages) <= set(allowed) else f"usages did not match [{', '.join(allowed)}]"


def _is_address(text: str) -> bool:
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if new is not None:
        yield meta.name_of(new)


APPROVER = Controller(name="csrapproving", kinds=(KIND,), keys=_keys, reconcile=approve)


def signer(ca: CertificateKeyPair) -> Controller:
    return Controller(name="csrsigning", kinds=(KIND,), keys=_keys, reconcile=partial(sign, ca))
