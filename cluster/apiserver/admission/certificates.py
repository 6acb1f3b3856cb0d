"""CertificateSigningRequests: records the requester, and checks which users may approve and sign them.

Source: Kubernetes, "Certificate Signing Requests" (plugin/pkg/admission/certificates).
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from cluster.apiserver.admission.review import CREATE, UPDATE, Plugin, Review, Sources
from cluster.apiserver.auth.attributes import MANAGER, MASTERS, Attributes, UserInfo

Object = dict[str, Any]
GROUP, KIND = "certificates.k8s.io", "CertificateSigningRequest"
CLIENT = "kubernetes.io/kube-apiserver-client"
_REQUESTER_FIELDS = ("username", "uid", "groups", "extra")
IsAllowed = Callable[[UserInfo, Attributes], bool]
GroupsOf = Callable[[str], tuple[str, ...]]
"""(spec.request) -> the organizations of its subject; () if it cannot be read."""


def set_requester(review: Review, sources: Sources) -> None:
    """The server writes the requester's name, and a new request has no conditions."""
    assert review.obj is not None
    spec = {name: value for name, value in review.spec().items() if name not in _REQUESTER_FIELDS}
    user = review.user
    spec |= {"username": user.name, "groups": list(user.groups)}
    if user.uid:
        spec["uid"] = user.uid
    if user.extra:
        spec["extra"] = {name: list(values) for name, values in user.extra}
    review.obj = {**{name: value for name, value in review.obj.items() if name != "status"}, "spec": spec}


APPROVAL_CONDITIONS = ("Approved", "Denied")


def preserve_approval(review: Review, sources: Sources) -> None:
    """Approval and denial go through /approval: /status leaves them as they are."""
    status = review.current.get("status")
    if type(status) is not dict or type(status.get("conditions") or []) is not list:
        return
    given = status.get("conditions") or []
    before = ((review.old or {}).get("status") or {}).get("conditions") or ()
    own = [c for c in before if c.get("type") in APPROVAL_CONDITIONS]
    others = [c for c in given if not (type(c) is dict and c.get("type") in APPROVAL_CONDITIONS)]
    if given != [*own, *others]:
        review.obj = {**review.current, "status": {**status, "conditions": [*own, *others]}}


@dataclass(frozen=True, slots=True)
class CsrAdmission:
    is_allowed: IsAllowed
    groups_of: GroupsOf

    def plugins(self) -> tuple[Plugin, ...]:
        update: dict[str, tuple[str, ...]] = {UPDATE: (KIND,)}
        create: dict[str, tuple[str, ...]] = {CREATE: (KIND,)}
        return (
            Plugin("CertificateRequester", create, mutate=set_requester),
            Plugin("CertificateApproval", update, validate=self.approve, subresources=("approval",)),
            Plugin("CertificateStatus", update, mutate=preserve_approval, subresources=("status",)),
            Plugin("CertificateSigning", update, validate=self.sign, subresources=("status",)),
            Plugin("CertificateSubjectRestriction", create, validate=self.restrict),
        )

    def approve(self, review: Review, sources: Sources) -> None:
        if not self._allowed(review, "approve"):
            signer = _signer(review)
            text = f'user not permitted to approve requests with signerName "{signer}"'
            raise review.forbidden(text)

    def sign(self, review: Review, sources: Sources) -> None:
        old, new = (obj.get("status") or {} for obj in (review.old or {}, review.current))
        if old.get("certificate") == new.get("certificate") and _failures(old) == _failures(new):
            return
        if not self._allowed(review, "sign"):
            raise review.forbidden(f'user not permitted to sign requests with signerName "{_signer(review)}"')

    def restrict(self, review: Review, sources: Sources) -> None:
        spec = review.spec()
        if spec.get("signerName") == CLIENT and MASTERS in self.groups_of(str(spec.get("request") or "")):
            text = f"use of {CLIENT} signer with {MASTERS} group is not allowed"
            raise review.forbidden(text)

    def _allowed(self, review: Review, verb: str) -> bool:
        signer = _signer(review)
        if review.user.name == MANAGER:
            return True
        names = (signer, f"{signer.rpartition('/')[0]}/*")
        return any(self.is_allowed(review.user, Attributes(verb, GROUP, "signers", name=name)) for name in names)


def _signer(review: Review) -> str:
    return str(((review.old or review.current).get("spec") or {}).get("signerName") or "")


def _failures(status: Object) -> list[Any]:
    return [c for c in status.get("conditions") or () if isinstance(c, dict) and c.get("type") == "Failed"]
