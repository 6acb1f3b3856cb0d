"""The audit policy, and the event that the log has of a request at the level of the policy's rule.

Source: audit.k8s.io/v1, Event and Policy; Kubernetes, "Auditing".
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from cluster.api.meta import Object, micro_timestamp
from cluster.apiserver.auth.attributes import UserInfo
from cluster.base.errors import UsageError

LEVELS = ("None", "Metadata", "Request", "RequestResponse")
RECEIVED, STARTED, COMPLETE, PANIC = "RequestReceived", "ResponseStarted", "ResponseComplete", "Panic"
STAGES = (RECEIVED, STARTED, COMPLETE, PANIC)
API_VERSION = "audit.k8s.io/v1"
_READS = ("get", "list", "watch")

_COMPONENTS = ("kube-controller-manager", "kube-scheduler", "kube-proxy", "apiserver")
DEFAULT_POLICY: Object = {
    "apiVersion": API_VERSION,
    "kind": "Policy",
    "omitStages": [RECEIVED],
    "rules": [
        # Leases, Events, the components' reads and health checks would be nearly all of the log.
        {"level": "None", "resources": [{"group": "coordination.k8s.io", "resources": ["leases"]}]},
        {"level": "None", "resources": [{"resources": ["events"]}]},
        {"level": "None", "resources": [{"group": "events.k8s.io", "resources": ["events"]}]},
        {
            "level": "None",
            "verbs": [*_READS],
            "users": [f"system:{name}" for name in _COMPONENTS],
        },
        {"level": "None", "verbs": [*_READS], "userGroups": ["system:nodes"]},
        {"level": "None", "nonResourceURLs": ["/healthz*", "/livez*", "/readyz*", "/version", "/metrics"]},
        {"level": "Metadata"},
    ],
}


@dataclass(slots=True)
class AuditRecord:
    """One request, up to now. `received`: seconds since 1970. `code` 0: it has not been answered yet."""

    uri: str
    verb: str
    user: UserInfo
    group: str = ""
    version: str = ""
    resource: str = ""
    subresource: str = ""
    namespace: str = ""
    name: str = ""
    impersonated: UserInfo | None = None
    source: str = ""
    agent: str = ""
    id: str = ""
    received: float = 0.0
    annotations: dict[str, str] = field(default_factory=dict)
    code: int = 0
    status: Object = field(default_factory=dict)
    """Of an error: reason and message."""
    request_object: Any = None
    """The request's object, for levels that log it."""
    response_object: Any = None


@dataclass(frozen=True, slots=True)
class AuditRule:
    level: str
    users: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    verbs: tuple[str, ...] = ()
    resources: tuple[tuple[str, tuple[str, ...], tuple[str, ...]], ...] = ()
    """(group, resources, names)."""
    namespaces: tuple[str, ...] = ()
    urls: tuple[str, ...] = ()
    omit: tuple[str, ...] = ()
    omit_managed_fields: bool = False

    def matches(self, record: AuditRecord) -> bool:
        if self.users and record.user.name not in self.users:
            return False
        if self.groups and not any(group in self.groups for group in record.user.groups):
            return False
        if self.verbs and record.verb not in self.verbs:
            return False
        if not (self.resources or self.namespaces or self.urls):
            return True
        return self._resource(record) if record.resource else self._url(record)

    def _resource(self, record: AuditRecord) -> bool:
        if self.urls and not (self.resources or self.namespaces):
            return False
        if self.namespaces and record.namespace not in self.namespaces:
            return False
        return not self.resources or any(_names(each, record) for each in self.resources)

    def _url(self, record: AuditRecord) -> bool:
        path = record.uri.partition("?")[0]
        return any(path.startswith(url[:-1]) if url.endswith("*") else path == url for url in self.urls)


def _names(rule: tuple[str, tuple[str, ...], tuple[str, ...]], record: AuditRecord) -> bool:
    group, resources, names = rule
    if group != record.group or (names and record.name not in names):
        return False
    if not resources:
        return True
    what = f"{record.resource}/{record.subresource}" if record.subresource else record.resource
    wildcards = ("*", f"{record.resource}/*", f"*/{record.subresource}")
    return any(each == what or each in wildcards for each in resources)


@dataclass(frozen=True, slots=True)
class AuditPolicy:
    rules: tuple[AuditRule, ...]
    omit: tuple[str, ...] = ()

    def rule_for(self, record: AuditRecord) -> AuditRule | None:
        """The first that matches; None: the request is not logged."""
        found = next((rule for rule in self.rules if rule.matches(record)), None)
        return None if found is None or found.level == "None" else found

    def logs_stage(self, rule: AuditRule, stage: str) -> bool:
        return stage not in self.omit and stage not in rule.omit


def parse_policy(document: Any, place: str = "audit policy") -> AuditPolicy:
    """From an audit.k8s.io/v1 Policy. UsageError that names the wrong field."""
    if type(document) is not dict or (document.get("apiVersion"), document.get("kind")) != (API_VERSION, "Policy"):
        raise UsageError("this is not an audit policy", place=place, remedy=f"apiVersion: {API_VERSION}, kind: Policy")
    rules = document.get("rules")
    if type(rules) is not list or not rules:
        raise UsageError("it has no rules", place=place, remedy="rules: [{level: Metadata}]")
    made = tuple(_rule(each, f"{place}: rules[{at}]") for at, each in enumerate(rules))
    return AuditPolicy(made, _stages(document, place))


_FIELDS = (
    *("level", "users", "userGroups", "verbs", "resources", "namespaces", "nonResourceURLs", "omitStages"),
    "omitManagedFields",
)


def _rule(given: Any, place: str) -> AuditRule:
    if type(given) is not dict or given.get("level") not in LEVELS:
        raise UsageError("a rule has a level", place=place, remedy=f"one of {', '.join(LEVELS)}")
    unknown = [name for name in given if name not in _FIELDS]
    if unknown:
        raise UsageError(f"unknown field {unknown[0]!r}", place=place, remedy=f"one of {', '.join(_FIELDS)}")
    resources = []
    for each in given.get("resources") or ():
        if type(each) is not dict:
            raise UsageError("resources is a list of {group, resources}", place=place)
        names = _words(each, "resourceNames", place)
        resources.append((str(each.get("group") or ""), _words(each, "resources", place), names))
    return AuditRule(
        given["level"],
        _words(given, "users", place),
        _words(given, "userGroups", place),
        _words(given, "verbs", place),
        tuple(resources),
        _words(given, "namespaces", place),
        _words(given, "nonResourceURLs", place),
        _stages(given, place),
        given.get("omitManagedFields") is True,
    )


def _words(given: Mapping[str, Any], field: str, place: str) -> tuple[str, ...]:
    found = given.get(field) or []
    if type(found) is not list or any(type(word) is not str for word in found):
        raise UsageError(f"{field} is a list of strings", place=place)
    return tuple(found)


def _stages(given: Mapping[str, Any], place: str) -> tuple[str, ...]:
    found = _words(given, "omitStages", place)
    wrong = [stage for stage in found if stage not in STAGES]
    if wrong:
        raise UsageError(f"there is no stage {wrong[0]!r}", place=place, remedy=f"one of {', '.join(STAGES)}")
    return found


# ── events ───────────────────────────────────────────────────────────────────────────────────────────────────


def event(record: AuditRecord, rule: AuditRule, stage: str, now: float) -> Object:
    """One line of the log."""
    made: Object = {
        "kind": "Event",
        "apiVersion": API_VERSION,
        "level": rule.level,
        "auditID": record.id,
        "stage": stage,
        "requestURI": record.uri,
        "verb": record.verb,
        "user": {"username": record.user.name, "groups": list(record.user.groups)},
    }
    if record.impersonated is not None:
        made["impersonatedUser"] = {"username": record.impersonated.name, "groups": list(record.impersonated.groups)}
    if record.source:
        made["sourceIPs"] = [record.source]
    if record.agent:
        made["userAgent"] = record.agent
    if record.resource:
        made["objectRef"] = _reference(record)
    if record.code:
        made["responseStatus"] = {"metadata": {}, **record.status, "code": record.code}
    if rule.level in ("Request", "RequestResponse") and record.request_object is not None:
        made["requestObject"] = _shown(record.request_object, rule)
    if rule.level == "RequestResponse" and record.response_object is not None and stage == COMPLETE:
        made["responseObject"] = _shown(record.response_object, rule)
    made["requestReceivedTimestamp"] = micro_timestamp(record.received)
    made["stageTimestamp"] = micro_timestamp(now)
    if record.annotations and stage != RECEIVED:
        annotations = record.annotations
        made["annotations"] = dict(sorted(annotations.items())) if len(annotations) > 1 else annotations
    return made


def _reference(record: AuditRecord) -> Object:
    made = {"resource": record.resource}
    if record.namespace:
        made["namespace"] = record.namespace
    if record.name:
        made["name"] = record.name
    if record.group:
        made["apiGroup"] = record.group
    if record.version:
        made["apiVersion"] = record.version
    if record.subresource:
        made["subresource"] = record.subresource
    return made


def _shown(obj: Any, rule: AuditRule) -> Any:
    if not rule.omit_managed_fields or type(obj) is not dict:
        return obj
    meta = obj.get("metadata")
    if type(meta) is not dict or "managedFields" not in meta:
        return obj
    return {**obj, "metadata": {name: value for name, value in meta.items() if name != "managedFields"}}


LEVELS_WITH_REQUEST: Sequence[str] = ("Request", "RequestResponse")
"""Levels that log the request's object."""
