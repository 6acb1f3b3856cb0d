"""Turns Gateways and their routes into rules, Services and the conditions that say what is served and why not."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

from cluster.addons.ingress import CONTROLLER, NAME
from cluster.addons.workload import NAMESPACE
from cluster.api import meta
from cluster.api.meta import Object
from cluster.api.networking.gateway import GROUP
from cluster.api.selectors import from_label_selector
from cluster.base.errors import StatusError
from nodes.addons.ingress import http_routes, references
from nodes.addons.ingress.entrances import Entrance, address_of, free_port, leads_to, service_for, service_name
from nodes.addons.ingress.references import backend_problem, certificate_problem, entry_with, key_of
from nodes.addons.ingress.routes import PORTS, Objects, Routes, Rule, covers, oldest_first, specificity

Problem = references.Problem
FILTERS = http_routes.FILTERS
_HTTP_ROUTE = {"group": GROUP, "kind": "HTTPRoute"}
_OTHER_ROUTES = ("GRPCRoute", "TLSRoute", "TCPRoute", "UDPRoute")
"""These kinds exist only once upstream's definitions are installed, and are then refused in their status."""
_NO_PARAMETERS = "InvalidParameters", "this controller takes no parametersRef"


@dataclass(slots=True)
class Listener:
    """A listener of a Gateway. It is served if it is neither `refused` nor has a certificate that is `unresolved`."""

    spec: Object
    namespace: str
    refused: Problem = None
    unresolved: Problem = None
    attached: set[str] = field(default_factory=set)
    conflict: Problem = None
    secret: str = ""

    @property
    def scheme(self) -> str:
        return str(self.spec["protocol"].lower()) if self.spec["protocol"] in ("HTTP", "HTTPS") else ""

    @property
    def hostname(self) -> str:
        return str(self.spec.get("hostname", ""))

    @property
    def problem(self) -> Problem:
        return self.refused or self.conflict or self.unresolved

    @property
    def kinds(self) -> list[Object]:
        """The kinds of route that the listener asks for."""
        kinds = self.spec.get("allowedRoutes", {}).get("kinds") or ([_HTTP_ROUTE] if self.scheme else [])
        return [{"group": GROUP, **each} for each in kinds]

    @property
    def takes_routes(self) -> bool:
        return bool(self.scheme) and _HTTP_ROUTE in self.kinds


@dataclass(slots=True)
class _Gateway:
    obj: Object
    listeners: list[Listener]
    refused: Problem
    unusable: Problem

    @property
    def served(self) -> list[Listener]:
        return [] if self.refused or self.unusable else [each for each in self.listeners if not each.problem]


def add_gateways(routes: Routes, objects: Objects, address: str, now: str) -> None:
    """Adds rules, entrances, Services and statuses. `now` is the time of conditions that change. `address` is not used,
    since each Gateway has its own."""
    _Builder(routes, objects, now).build()


class _Builder:
    def __init__(self, routes: Routes, objects: Objects, now: str) -> None:
        self._routes = routes
        self._objects = objects
        self._now = now
        self._gateways: dict[str, _Gateway] = {}
        self._users: dict[str, set[str]] = {}
        """The keys of the Gateways whose routes lead to each Service."""

    def build(self) -> None:
        classes = {n: c for n, c in self._objects["GatewayClass"].items() if c["spec"]["controllerName"] == CONTROLLER}
        for each in classes.values():
            refused = _NO_PARAMETERS if "parametersRef" in each["spec"] else None
            status = self._conditions(each, each.get("status"), Accepted=refused)
            self._routes.statuses.append(("GatewayClass", each, status))
        for obj in oldest_first(self._objects["Gateway"].values()):
            if gateway_class := classes.get(obj["spec"]["gatewayClassName"]):
                self._gateways[meta.key_of(obj)] = self._gateway(obj, gateway_class)
        for kind in ("HTTPRoute", *_OTHER_ROUTES):
            for route in oldest_first(self._objects.get(kind, {}).values()):
                self._add_route(kind, route)
        self._refuse_other_kinds()
        for gateway in self._gateways.values():
            self._routes.statuses.append(("Gateway", gateway.obj, self._status(gateway, self._expose(gateway))))

    # ── Gateways ─────────────────────────────────────────────────────────────────────────────────────────────

    def _gateway(self, obj: Object, gateway_class: Object) -> _Gateway:
        spec = obj["spec"]
        listeners = [self._listener(obj, each) for each in spec["listeners"]]
        for one in (each for each in listeners if each.scheme):
            others = _on_port(one, listeners)
            if any(each.scheme != one.scheme for each in others):
                one.conflict = "ProtocolConflict", f"the port {one.spec['port']} has listeners of two protocols"
            elif any(each.hostname == one.hostname for each in others):
                one.conflict = "HostnameConflict", "another listener has the same port and hostname"
        unusable = None
        if any(each.get("value") for each in spec.get("addresses", ())):
            unusable = "AddressNotUsable", "this controller chooses the address itself; leave the value out"
        return _Gateway(obj, listeners, _refusal(spec, gateway_class["spec"]), unusable)

    def _listener(self, gateway: Object, spec: Object) -> Listener:
        listener, tls = Listener(spec, meta.namespace_of(gateway)), spec.get("tls", {})
        if not listener.scheme:
            listener.refused = "UnsupportedProtocol", "this controller serves the protocols HTTP and HTTPS"
        elif listener.scheme == "https":
            frontend = gateway["spec"].get("tls", {}).get("frontend", {})
            for_port = entry_with(frontend.get("perPort"), port=spec["port"]).get("tls", frontend.get("default", {}))
            if "validation" in for_port:
                listener.refused = "UnsupportedValue", "this controller does not validate clients' certificates"
            elif tls.get("options"):
                listener.refused = "UnsupportedValue", "this controller has no tls options"
            references = tls.get("certificateRefs") or ()
            problems = (certificate_problem(self._objects, gateway, each) for each in references)
            missing = None if references else ("InvalidCertificateRef", "HTTPS needs tls.certificateRefs")
            listener.unresolved = next(filter(None, problems), missing)
            listener.secret = key_of(references[0], gateway) if references else ""
        return listener

    def _expose(self, gateway: _Gateway) -> tuple[str, Problem]:
        """Adds the entrances and the Service of a Gateway. Returns its address, and why that is of no use yet."""
        routes, own = self._routes, {}
        for port, scheme in dict.fromkeys((each.spec["port"], each.scheme) for each in gateway.served):
            secrets = {e.hostname: e.secret for e in gateway.served if e.spec["port"] == port and e.secret}
            entrance = Entrance(meta.key_of(gateway.obj), port, scheme, secrets)
            if not (target := free_port(entrance, routes.entrances, routes.unavailable_ports)):
                return "", ("NoResources", "the controller's pods have no free port")
            own[target] = routes.entrances[target] = entrance
            if port == PORTS["https"]:
                routes.secrets = secrets | routes.secrets
        services, key = self._objects["Service"], f"{NAMESPACE}/{service_name(gateway.obj)}"
        service = services.get(key, {})
        if not own:
            # The address stays through an outage of all listeners, as when a certificate's Secret is made anew.
            routes.services += [service] if service and not gateway.refused and not gateway.unusable else []
            return "", ("Invalid", "no listener is served")
        type = services.get(f"{NAMESPACE}/{NAME}", {}).get("spec", {}).get("type", "ClusterIP")
        routes.services.append(wanted := service_for(gateway.obj, own, type))
        if not (address := address_of(service)):
            return "", ("AddressNotAssigned", f"the Service {key} has no address yet")
        return address, None if leads_to(service, wanted) else ("Pending", f"the Service {key} is not up to date yet")

    def _status(self, gateway: _Gateway, exposed: tuple[str, Problem]) -> Object:
        (address, pending), old = exposed, gateway.obj.get("status") or {}
        refused = gateway.refused
        not_programmed = ("Invalid", refused[1]) if refused else gateway.unusable or pending
        invalid = [each.spec["name"] for each in gateway.listeners if each.problem]
        not_valid = "ListenersNotValid", f"see the conditions of these listeners: {', '.join(invalid)}"
        if not refused and len(invalid) == len(gateway.listeners):
            refused = not_valid
        conditions = self._conditions(gateway.obj, old, Accepted=refused, Programmed=not_programmed)["conditions"]
        if invalid and not refused:
            conditions[0] = self._condition(gateway.obj, old, "Accepted", True, not_valid)
        # A Gateway from before the definitions refused it may have two listeners of one name.
        listeners = {e.spec["name"]: self._listener_status(gateway, e, not_programmed) for e in gateway.listeners}
        addresses = [{"type": "IPAddress", "value": address}] if address else []
        return {"addresses": addresses, "listeners": list(listeners.values()), "conditions": conditions}

    def _listener_status(self, gateway: _Gateway, listener: Listener, pending: Problem) -> Object:
        obj, name, problem = gateway.obj, listener.spec["name"], listener.problem
        old = entry_with((obj.get("status") or {}).get("listeners"), name=name)
        supported = [_HTTP_ROUTE] if listener.takes_routes else []
        other_kinds = ", ".join(each["kind"] for each in listener.kinds if each not in supported)
        conditions = self._conditions(
            obj,
            old,
            Accepted=listener.refused or listener.conflict,
            Programmed=("Invalid", problem[1]) if problem else pending and ("Pending", pending[1]),
            ResolvedRefs=listener.unresolved
            or (("InvalidRouteKinds", f"these kinds are not served here: {other_kinds}") if other_kinds else None),
        )["conditions"]
        if listener.conflict:
            conditions.append(self._condition(obj, old, "Conflicted", True, listener.conflict))
        hosts = [(each.hostname, listener.hostname) for each in _on_port(listener, gateway.listeners)]
        if listener.scheme == "https" and not listener.conflict and any(covers(*h) or covers(*h[::-1]) for h in hosts):
            overlap = "OverlappingHostnames", "another listener on this port has a hostname that overlaps"
            conditions.append(self._condition(obj, old, "OverlappingTLSConfig", True, overlap))
        counts = {"attachedRoutes": len(listener.attached), "supportedKinds": supported}
        return {"name": name, **counts, "conditions": conditions}

    # ── routes ───────────────────────────────────────────────────────────────────────────────────────────────

    def _add_route(self, kind: str, route: Object) -> None:
        rules: list[Rule] = []
        invalid: Problem = "NotAllowedByListeners", f"this controller serves no {kind}, only HTTPRoutes"
        if kind == "HTTPRoute":
            try:
                rules, invalid = list(http_routes.rules_of(route, self._objects)), None
            except ValueError as error:
                invalid = "UnsupportedValue", str(error)
        backends = [each for rule in route["spec"].get("rules") or () for each in rule.get("backendRefs", ())]
        unresolved = next(filter(None, (backend_problem(self._objects, kind, route, each) for each in backends)), None)
        entries = []
        for parent in route["spec"].get("parentRefs", ()):
            if gateway := self._parent(parent, route):
                refused = invalid or self._attach(route, parent, gateway, rules)
                entries.append((parent, {"Accepted": refused, "ResolvedRefs": unresolved}))
                for each in () if refused else backends:
                    self._users.setdefault(key_of(each, route), set()).add(meta.key_of(gateway.obj))
        self._report(kind, route, "parents", "parentRef", entries)

    def _parent(self, reference: Object, owner: Object) -> _Gateway | None:
        is_gateway = (reference.get("group", GROUP), reference.get("kind", "Gateway")) == (GROUP, "Gateway")
        return self._gateways.get(key_of(reference, owner)) if is_gateway else None

    def _attach(self, route: Object, parent: Object, gateway: _Gateway, rules: list[Rule]) -> Problem:
        wanted = {own: parent[name] for name, own in (("sectionName", "name"), ("port", "port")) if name in parent}
        if not (listeners := [each for each in gateway.listeners if wanted.items() <= each.spec.items()]):
            return "NoMatchingParent", "the Gateway has no such listener"
        if not (listeners := [each for each in listeners if self._allows(each, meta.namespace_of(route))]):
            return "NotAllowedByListeners", "see the protocol and allowedRoutes of the Gateway's listeners"
        problem: Problem = "NoMatchingListenerHostname", "no listener has one of its hostnames"
        for listener in listeners:
            for name in route["spec"].get("hostnames") or ("",):
                wide, host = sorted((name, listener.hostname), key=specificity)
                if covers(wide, host):
                    problem = None
                    listener.attached.add(meta.key_of(route))
                    self._routes.rules += _on_listener(rules, host, listener, gateway)
        return problem

    def _allows(self, listener: Listener, namespace: str) -> bool:
        if not listener.takes_routes:
            return False
        namespaces = listener.spec.get("allowedRoutes", {}).get("namespaces", {})
        if namespaces.get("from") == "Selector":
            labels = meta.labels_of(self._objects["Namespace"].get(namespace, {"metadata": {}}))
            try:
                return from_label_selector(namespaces.get("selector")).matches(labels)
            except ValueError, StatusError:  # the definitions do not check a selector's operator
                return False
        return namespaces.get("from") == "All" or namespace == listener.namespace

    def _refuse_other_kinds(self) -> None:
        for each in self._objects.get("ListenerSet", {}).values():
            if self._parent(each["spec"]["parentRef"], each):
                refused = "NotAllowed", "this controller serves no ListenerSets"
                status = self._conditions(each, each.get("status"), Accepted=refused, Programmed=refused)
                self._routes.statuses.append(("ListenerSet", each, status))
        for each in self._objects.get("BackendTLSPolicy", {}).values():
            users = {key for to in each["spec"]["targetRefs"] for key in self._users.get(key_of(to, each), ())}
            gateways = [
                {"group": GROUP, "kind": "Gateway", "namespace": namespace, "name": name}
                for namespace, name in map(meta.split_key, sorted(users)[:16])
            ]
            problems: dict[str, Problem] = {"Accepted": ("Invalid", "this controller speaks plain HTTP to backends")}
            self._report("BackendTLSPolicy", each, "ancestors", "ancestorRef", [(g, problems) for g in gateways])

    # ── conditions ───────────────────────────────────────────────────────────────────────────────────────────

    def _report(
        self, kind: str, obj: Object, name: str, reference: str, own: Sequence[tuple[Object, dict[str, Problem]]]
    ) -> None:
        """Replaces this controller's entries in the list `name` of a status, which other controllers write too."""
        old = meta.list_or_empty((obj.get("status") or {}).get(name))
        entries = [each for each in old if meta.dict_or_empty(each).get("controllerName") != CONTROLLER]
        for parent, problems in own:
            entry = {reference: parent, "controllerName": CONTROLLER}
            entries.append(entry | self._conditions(obj, entry_with(old, **entry), **problems))
        if len(entries) != len(old) or any(each not in old for each in entries):  # their order is not ours alone
            self._routes.statuses.append((kind, obj, {name: entries}))

    def _conditions(self, obj: Object, old: Object | None, **problems: Problem) -> Object:
        return {"conditions": [self._condition(obj, old, t, p is None, p or (t, "")) for t, p in problems.items()]}

    def _condition(self, obj: Object, old: Object | None, type: str, holds: bool, why: tuple[str, str]) -> Object:
        state = {"type": type, "status": str(holds)}
        since = entry_with((old or {}).get("conditions"), **state).get("lastTransitionTime", self._now)
        seen = {"lastTransitionTime": since, "observedGeneration": meta.generation_of(obj)}
        return {**state, "reason": why[0], "message": why[1], **seen}


def _refusal(spec: Object, class_spec: Object) -> Problem:
    """Returns why a Gateway as a whole is not accepted."""
    if "parametersRef" in class_spec or "parametersRef" in spec.get("infrastructure", {}):
        return _NO_PARAMETERS
    if any(each.get("type", "IPAddress") != "IPAddress" for each in spec.get("addresses", ())):
        return "UnsupportedAddress", "this controller has only addresses of the type IPAddress"
    if spec.get("tls", {}).get("backend"):
        return "Invalid", "tls.backend is not supported: this controller speaks plain HTTP to backends"
    if spec.get("defaultScope", "None") != "None":
        return "Invalid", "defaultScope is not supported: name the Gateway in the parentRefs of its routes"
    return None


def _on_port(listener: Listener, listeners: Sequence[Listener]) -> list[Listener]:
    """Returns the other HTTP and HTTPS listeners that have this one's port."""
    return [e for e in listeners if e is not listener and e.scheme and e.spec["port"] == listener.spec["port"]]


def _on_listener(rules: Sequence[Rule], host: str, listener: Listener, gateway: _Gateway) -> Iterator[Rule]:
    """Yields a route's rules as they apply on one listener. A request belongs to the most specific listener alone."""
    if not any(each is listener for each in gateway.served):
        return
    hostnames = (each.hostname for each in _on_port(listener, gateway.listeners))
    others = tuple(name for name in hostnames if specificity(name) > specificity(listener.hostname))
    key, port = meta.key_of(gateway.obj), listener.spec["port"]
    for rule in rules:
        yield replace(rule, host=host, scheme=listener.scheme, gateway=key, port=port, except_hosts=others)
