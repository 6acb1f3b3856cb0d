"""Says which APIServices are forwarded, where to, and what their condition Available is."""

from typing import NamedTuple

from cluster.api.apiregistration import strategy
from cluster.api.meta import Object, condition, name_of, set_condition
from cluster.api.schemas.conversion import served_versions
from cluster.apiserver.admission.review import Sources
from cluster.apiserver.outbound.backends import Backend, CallFailed, Tls, ca_bundle, ready_endpoints
from cluster.apiserver.rest.review_kinds import REVIEW_KINDS
from cluster.pki.names import FRONT_PROXY_CLIENT

API_SERVICE = "APIService"
_OWN = {kind.api_version for kind in served_versions()} | {kind.api_version for kind in REVIEW_KINDS}
"""No APIService takes these over. metrics.k8s.io is not among them, since Kubernetes does not serve it itself."""
FAILED_CHECK = "FailedDiscoveryCheck"
_REASONS = {"no-service": "ServiceNotFound", "no-port": "ServicePortError", "no-endpoints": "MissingEndpoints"}


class Availability(NamedTuple):
    status: str
    reason: str
    message: str


PASSED = Availability("True", "Passed", "all checks passed")
LOCAL = Availability(*strategy.LOCAL)
BUILT_IN = Availability("False", "BuiltIn", "the apiserver serves this group version itself; delete this APIService")


def failed(error: CallFailed) -> Availability:
    return Availability("False", _REASONS.get(error.reason, FAILED_CHECK), str(error))


def group_version_of(api_service: Object) -> str:
    return f"{api_service['spec'].get('group', '')}/{api_service['spec']['version']}".removeprefix("/")


def is_forwarded(api_service: Object) -> bool:
    return bool(api_service["spec"].get("service")) and group_version_of(api_service) not in _OWN


def backends_of(api_service: Object, sources: Sources) -> list[Backend]:
    """Returns the ready servers of a forwarded APIService. Raises CallFailed if there is none."""
    spec = api_service["spec"]
    namespace, name, port = spec["service"]["namespace"], spec["service"]["name"], spec["service"].get("port", 443)
    verified = "" if spec.get("insecureSkipTLSVerify") else f"{name}.{namespace}.svc"
    tls = Tls(verified, ca_bundle(spec), client=FRONT_PROXY_CLIENT)
    return [Backend(each.ip, each.port, tls) for each in ready_endpoints(sources, namespace, name, port)]


def why_unavailable(api_service: Object) -> str:
    """Returns "" if it is Available."""
    found = condition(api_service, "Available") or {}
    why = found.get("reason") or "it has not been checked yet"
    return "" if found.get("status") == "True" else f"the APIService {name_of(api_service)} is not Available ({why})"


def with_availability(api_service: Object, found: Availability, now: str) -> Object:
    conditions = (api_service.get("status") or {}).get("conditions") or ()
    return {**api_service, "status": {"conditions": set_condition(conditions, "Available", *found, now)}}
