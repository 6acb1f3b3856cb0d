"""From Gateways and HTTPRoutes to rules, and to the conditions that say what is served and why not."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from cluster.addons.ingress import CONTROLLER
from cluster.api import meta
from cluster.api.networking.gateway import GROUP
from cluster.api.selectors import from_label_selector
from cluster.errors import UsageError
from cluster.units import parse_duration
from nodes.ingress.routes import (
    EXACT,
    PORTS,
    PREFIX,
    Backend,
    Match,
    Object,
    Objects,
    Policy,
    Routes,
    Rule,
    covers,
    oldest_first,
    specificity,
)

Problem = tuple[str, str] | None
"""Reason and message of a condition that is False."""
FILTERS = {
    "RequestHeaderModifier": "requestHeaderModifier",
    "ResponseHeaderModifier": "responseHeaderModifier",
    "RequestRedirect": "requestRedirect",
    "URLRewrite": "urlRewrite",
}


@dataclass(slots=True)
class Listener:
    spec: Object
    namespace: str
    refused: Problem = None
    unresolved: Problem = None
    attached: set[str] = field(default_factory=set)


def add_gateways(routes: Routes, objects: Objects, address: str, now: str) -> None:
    """`now`: for conditions that change."""
    _Builder(routes, objects, now).build(address)


class _Builder:
    def __init__(self, routes: Routes, objects: Objects, now: str) -> None:
        self._routes = routes
        self._objects = objects
        self._now = now
        self._listeners: dict[str, list[Listener]] = {}

    def build(self, address: str) -> None:
        classes = {n: c for n, c in self._objects["GatewayClass"].items() if c["spec"]["controllerName"] == CONTROLLER}
        for each in classes.values():
            status = self._conditions(each, each.get("status"), Accepted=None)
            self._routes.statuses.append(("GatewayClass", each, status))
        gateways = oldest_first(
            g for g in self._objects["Gateway"].values() if g["spec"]["gatewayClassName"] in classes
        )
        for gateway in gateways:
            self._listeners[meta.key_of(gateway)] = [self._listener(gateway, s) for s in gateway["spec"]["listeners"]]
        for route in oldest_first(self._objects["HTTPRoute"].values()):
            self._add_route(route)
        self._routes.statuses += [("Gateway", each, self._gateway_status(each, address)) for each in gateways]

    def _listener(self, gateway: Object, spec: Object) -> Listener:
        listener = Listener(spec, meta.namespace_of(gateway))
        if PORTS.get(scheme := spec["protocol"].lower()) != spec["port"]:
            reason = "PortUnavailable" if scheme in PORTS else "UnsupportedProtocol"
            listener.refused = reason, "this controller serves HTTP on port 80 and HTTPS on port 443"
        elif scheme == "https":
            reference = (spec.get("tls", {}).get("certificateRefs") or [{"name": ""}])[0]
            key, listener.unresolved = self._resolve("Gateway", gateway, reference, "Secret", "InvalidCertificateRef")
            if not listener.unresolved:
                self._routes.secrets.setdefault(spec.get("hostname", ""), key)
        return listener

    def _gateway_status(self, gateway: Object, address: str) -> Object:
        old, listeners, statuses = gateway.get("status") or {}, self._listeners[meta.key_of(gateway)], []
        for each in listeners:
            problem, name = each.refused or each.unresolved, each.spec["name"]
            before = _entry(old.get("listeners"), name=name)
            invalid = ("Invalid", problem[1]) if problem else None
            status = self._conditions(
                gateway, before, Accepted=each.refused, Programmed=invalid, ResolvedRefs=each.unresolved
            )
            kinds = [{"group": GROUP, "kind": "HTTPRoute"}]
            statuses.append({"name": name, "attachedRoutes": len(each.attached), "supportedKinds": kinds, **status})
        serves = any(not each.refused and not each.unresolved for each in listeners)
        useless = None if serves else ("ListenersNotValid", "see the conditions of its listeners")
        pending = None if address else ("AddressNotAssigned", "the Service kube-system/kube-ingress has no address")
        return {
            "addresses": [{"type": "IPAddress", "value": address}] if address else [],
            "listeners": statuses,
            **self._conditions(gateway, old, Accepted=useless, Programmed=useless or pending),
        }

    def _add_route(self, route: Object) -> None:
        unresolved: list[Problem] = []
        try:
            rules, invalid = list(self._rules(route, unresolved)), None
        except (ValueError, UsageError) as error:
            rules, invalid = [], ("UnsupportedValue", str(error))
        old = meta.list_or_empty((route.get("status") or {}).get("parents"))
        parents = [each for each in old if meta.dict_or_empty(each).get("controllerName") != CONTROLLER]
        for parent in route["spec"].get("parentRefs", ()):
            key = _key(parent, route)
            if parent.get("kind", "Gateway") == "Gateway" and key in self._listeners:
                refused = invalid or self._attach(route, parent, self._listeners[key], rules)
                own = {"parentRef": parent, "controllerName": CONTROLLER}
                first = next(filter(None, unresolved), None)
                parents.append(own | self._conditions(route, _entry(old, **own), Accepted=refused, ResolvedRefs=first))
        if len(parents) != len(old) or any(each not in old for each in parents):  # their order is not ours alone
            self._routes.statuses.append(("HTTPRoute", route, {"parents": parents}))

    def _attach(self, route: Object, parent: Object, listeners: list[Listener], rules: list[Rule]) -> Problem:
        wanted = {own: parent[name] for name, own in (("sectionName", "name"), ("port", "port")) if name in parent}
        if not (listeners := [each for each in listeners if wanted.items() <= each.spec.items() and not each.refused]):
            return "NoMatchingParent", "the Gateway serves no such listener"
        if not (listeners := [each for each in listeners if self._allows(each, meta.namespace_of(route))]):
            return "NotAllowedByListeners", "see allowedRoutes of the Gateway's listeners"
        problem: Problem = "NoMatchingListenerHostname", "no listener has one of its hostnames"
        for listener in listeners:
            for name in route["spec"].get("hostnames") or ("",):
                wide, host = sorted((name, listener.spec.get("hostname", "")), key=specificity)
                if covers(wide, host):
                    problem, scheme = None, listener.spec["protocol"].lower()
                    listener.attached.add(meta.key_of(route))
                    if not listener.unresolved:
                        self._routes.rules += [replace(rule, host=host, scheme=scheme) for rule in rules]
        return problem

    def _allows(self, listener: Listener, namespace: str) -> bool:
        allowed = listener.spec.get("allowedRoutes", {})
        if allowed.get("kinds") and not _entry(allowed["kinds"], kind="HTTPRoute"):
            return False
        namespaces = allowed.get("namespaces", {})
        if namespaces.get("from") == "Selector":
            labels = meta.labels_of(self._objects["Namespace"].get(namespace, {"metadata": {}}))
            return from_label_selector(namespaces.get("selector")).matches(labels)
        return namespaces.get("from") == "All" or namespace == listener.namespace

    def _rules(self, route: Object, unresolved: list[Problem]) -> Iterator[Rule]:
        for rule in meta.list_or_empty(route["spec"].get("rules")) or [{}]:
            backends = []
            for each in rule.get("backendRefs", ()):
                key, problem = self._resolve("HTTPRoute", route, each, "Service", "BackendNotFound")
                if not problem and "port" not in each:
                    raise ValueError(f"the backend {key} needs a port")
                unresolved.append(problem)
                backends.append(Backend(key, each.get("port", 0), each.get("weight", 1), problem[1] if problem else ""))
            for match in meta.list_or_empty(rule.get("matches")) or [{}]:
                path = match.get("path", {})
                yield Rule(
                    f"httproute/{meta.key_of(route)}",
                    "",
                    Match(path.get("type", PREFIX), path.get("value", "/")),
                    tuple(backends),
                    method=match.get("method", ""),
                    headers={each["name"].lower(): _match(each) for each in match.get("headers", ())},
                    query={each["name"]: _match(each) for each in match.get("queryParams", ())},
                    filters=dict(map(_filter, rule.get("filters", ()))),
                    policy=_policy(rule),
                )

    def _resolve(self, own_kind: str, owner: Object, reference: Object, kind: str, missing: str) -> tuple[str, Problem]:
        key = _key(reference, owner)
        if reference.get("kind", kind) != kind or reference.get("group"):
            return key, ("InvalidKind", f"{key} is not a {kind}")
        (namespace, name), own = meta.split_key(key), meta.namespace_of(owner)
        grants = (
            each["spec"] for each in self._objects["ReferenceGrant"].values() if meta.namespace_of(each) == namespace
        )
        granted = (to for grant in grants if _entry(grant["from"], kind=own_kind, namespace=own) for to in grant["to"])
        if namespace != own and not any(to["kind"] == kind and to.get("name", name) == name for to in granted):
            return key, ("RefNotPermitted", f"no ReferenceGrant in {namespace} allows the {kind} {name}")
        return key, None if key in self._objects[kind] else (missing, f"there is no {kind} {key}")

    def _conditions(self, obj: Object, old: Object | None, **problems: Problem) -> Object:
        conditions = []
        for type, problem in problems.items():
            state, (reason, message) = {"type": type, "status": str(problem is None)}, problem or (type, "")
            since = _entry((old or {}).get("conditions"), **state).get("lastTransitionTime", self._now)
            seen = {"lastTransitionTime": since, "observedGeneration": meta.generation_of(obj)}
            conditions.append({**state, "reason": reason, "message": message, **seen})
        return {"conditions": conditions}


def _entry(entries: object, **wanted: object) -> Object:
    """The first with these fields, or {}."""
    return next((e for e in map(meta.dict_or_empty, meta.list_or_empty(entries)) if wanted.items() <= e.items()), {})


def _key(reference: Object, owner: Object) -> str:
    return f"{reference.get('namespace') or meta.namespace_of(owner)}/{reference['name']}"


def _match(entry: Object) -> Match:
    return Match(entry.get("type", EXACT), entry["value"])


def _filter(entry: Object) -> tuple[str, Object]:
    if (name := FILTERS.get(entry["type"], "")) not in entry:
        raise ValueError(f"the filter {entry['type']} " + (f"needs the field {name}" if name else "is not supported"))
    return name, entry[name]


def _policy(rule: Object) -> Policy:
    timeouts, retry = rule.get("timeouts", {}), rule.get("retry", {"attempts": 0})
    return Policy(
        timeout=parse_duration(timeouts.get("request", 0)),
        try_timeout=parse_duration(timeouts.get("backendRequest", 0 if timeouts else Policy().try_timeout)),
        retries=retry.get("attempts", 1),
        backoff=parse_duration(retry.get("backoff", 0)),
        codes=tuple(retry.get("codes", ())),
        any_method=True,
    )
