"""How `kubectl get` prints CertificateSigningRequests."""

from cluster.api.meta import Object, condition, name_of
from cluster.api.printers import NONE, Printer, age, human_duration


def _condition(obj: Object) -> str:
    status = obj.get("status") or {}
    types = [each.get("type") for each in status.get("conditions") or ()]
    text = "Denied" if "Denied" in types else "Approved" if "Approved" in types else "Pending"
    if "Failed" in types:
        text += ",Failed"
    return text + (",Issued" if status.get("certificate") else "")


def _request(obj: Object, now: float) -> list[str]:
    spec = obj.get("spec") or {}
    seconds = spec.get("expirationSeconds")
    return [
        name_of(obj),
        age(obj, now),
        spec.get("signerName") or NONE,
        spec.get("username") or "",
        NONE if seconds is None else human_duration(seconds),
        _condition(obj),
    ]


def _trust_bundle(obj: Object, now: float) -> list[str]:
    return [name_of(obj), (obj.get("spec") or {}).get("signerName") or NONE]


def _pod_request(obj: Object, now: float) -> list[str]:
    spec = obj.get("spec") or {}
    state = next((type for type in ("Issued", "Denied", "Failed") if condition(obj, type)), "Pending")
    return [name_of(obj), *(spec.get(f"{of}Name", "") for of in ("pod", "serviceAccount", "node", "signer")), state]


TRUST_BUNDLE = Printer(("NAME", "SIGNERNAME"), _trust_bundle)
POD_REQUEST = Printer(("NAME", "PODNAME", "SERVICEACCOUNTNAME", "NODENAME", "SIGNERNAME", "STATE"), _pod_request)
REQUEST = Printer(("NAME", "AGE", "SIGNERNAME", "REQUESTOR", "REQUESTEDDURATION", "CONDITION"), _request)
