"""Turns Ingresses into rules, as ingress-nginx reads them. An annotation that has no effect becomes a problem."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace

from cluster.addons.ingress import CONTROLLER, DEFAULT_CLASS
from cluster.api import meta
from cluster.api.addon_hints import ingress_class
from cluster.api.meta import Object
from nodes.addons.ingress.locations import SPECIFIC, Location, rules_of
from nodes.addons.ingress.paths import as_bytes
from nodes.addons.ingress.routes import (
    EXACT,
    FALLBACK,
    SEARCH,
    Backend,
    Match,
    Objects,
    Policy,
    Routes,
    Rule,
    covers,
    oldest_first,
)

ANNOTATION = "nginx.ingress.kubernetes.io/"
OPTIONS = (
    *("canary", "canary-weight", "canary-by-header", "canary-by-header-value", "rewrite-target", "use-regex"),
    *("ssl-redirect", "proxy-read-timeout", "proxy-next-upstream-tries"),
)
TO_HTTPS = {"requestRedirect": {"scheme": "https", "statusCode": 308}}
_USUAL_TRIES = 3
"""As in ingress-nginx, where a request that fails at one pod goes to the next."""
_FLAGS = ("canary", "use-regex", "ssl-redirect")
_TRUE, _FALSE = ("1", "t", "T", "true", "True", "TRUE"), ("0", "f", "F", "false", "False", "FALSE")
_OTHER_CONTROLLERS = re.compile(
    r"(.*\.)?(ingress\.kubernetes\.io|nginx\.(org|com)|haproxy\.(org|com)|konghq\.com|projectcontour\.io)/"
    r"|kubernetes\.io/ingress\.(?!class$)"
)
_NEEDS_MAIN = "a canary needs an Ingress with the same host, path and type, and without another canary"
_Key = tuple[str, str, str]
"""The host, the path and its type. A default backend has the type FALLBACK."""


def add_ingresses(routes: Routes, objects: Objects, address: str) -> None:
    classes = {name: each for name, each in objects["IngressClass"].items() if each["spec"]["controller"] == CONTROLLER}
    default = next((n for n, each in classes.items() if meta.annotations_of(each).get(DEFAULT_CLASS) == "true"), "")
    served = {"loadBalancer": {"ingress": [{"ip": address}]} if address else {}}
    builder = _Builder(routes)
    for ingress in sorted(oldest_first(objects["Ingress"].values()), key=_is_canary):
        taken = (ingress_class(ingress) or default) in classes and builder.add(ingress)
        if taken:
            routes.problems += [(ingress, text) for text in dict.fromkeys(_missing(ingress, objects))]
        if taken or ingress.get("status") == served:
            routes.statuses.append(("Ingress", ingress, served if taken else {"loadBalancer": {}}))
    routes.rules += builder.rules()


class _Builder:
    def __init__(self, routes: Routes) -> None:
        self._routes = routes
        self._locations: dict[_Key, Location] = {}
        self._secure_hosts: set[str] = set()
        self._never_redirected: set[str] = set()

    def add(self, ingress: Object) -> bool:
        """Returns whether the Ingress is served."""
        options = _options(ingress)
        self._routes.problems += [(ingress, text) for text in _without_effect(ingress, options)]
        try:
            if _is_canary(ingress):
                self._add_canary(ingress, options)
                return True
            own = list(_locations(ingress, options))
        except ValueError as error:
            self._routes.problems.append((ingress, f"it is not served: {error}"))
            return False
        secure = {host: tls for tls in ingress["spec"].get("tls") or () for host in tls.get("hosts") or ("",)}
        for host, tls in secure.items():
            self._routes.secrets.setdefault(host, f"{meta.namespace_of(ingress)}/{tls.get('secretName')}")
        for (host, path, type), location in own:
            first = self._locations.setdefault((host, path, type), location)
            if _effect(first) != _effect(location):
                self._report_unused(ingress, (host, path, type), f"{first.rules[0].source} has it")
            if any(covers(pattern, host) for pattern in secure):
                self._secure_hosts.add(host)
            if options.get("ssl-redirect") in _FALSE:
                self._never_redirected.add(location.rules[0].source)
        return True

    def _report_unused(self, ingress: Object, key: _Key, why: str) -> None:
        host, path, type = key
        what = "the default backend" if type == FALLBACK else f"the path {path}"
        self._routes.problems.append((ingress, f"{what} of {host or '*'} has no effect: {why}"))

    def _add_canary(self, ingress: Object, options: Mapping[str, str]) -> None:
        canaries = dict(_locations(ingress, {}))
        weight, header = _number(options, "canary-weight", 0, 100), options.get("canary-by-header", "").lower()
        value = options.get("canary-by-header-value")
        free = [key for key in canaries if key in self._locations and len(self._locations[key].rules[-1].backends) == 1]
        if not free:
            raise ValueError(_NEEDS_MAIN)
        for key in sorted(canaries.keys() - set(free)):
            self._report_unused(ingress, key, _NEEDS_MAIN)
        for key in free:
            (rule,), canary = self._locations[key].rules, canaries[key].rules[0].backends[0]
            chosen = {value: canary} if value else {"always": canary, "never": rule.backends[0]}
            rules = [replace(rule, headers={header: Match(EXACT, v)}, backends=(to,)) for v, to in chosen.items()]
            shares = (replace(rule.backends[0], weight=100 - weight), replace(canary, weight=weight))
            split = replace(rule, backends=shares)
            self._locations[key] = replace(self._locations[key], rules=(*(rules if header else ()), split))

    def rules(self) -> Iterator[Rule]:
        hosts: dict[str, list[Location]] = {}
        for (host, _, type), location in self._locations.items():
            hosts.setdefault(host, []).extend([location] if type != FALLBACK else ())
        last = self._locations.get(("", "", FALLBACK))
        for host, locations in hosts.items():
            # A host's other paths do not go to the rules of less specific hosts.
            default = self._locations.get((host, "", FALLBACK), last)
            rest = default.rules if default else (Rule("", "", Match(FALLBACK), one_label=True),)
            for rule in (*rules_of(locations), *(replace(each, host=host) for each in rest)):
                if host in self._secure_hosts and rule.backends and rule.source not in self._never_redirected:
                    yield replace(rule, scheme="http", filters=TO_HTTPS, rewrite="")
                yield rule


def _locations(ingress: Object, options: Mapping[str, str]) -> Iterator[tuple[_Key, Location]]:
    """Raises ValueError for a malformed annotation or regular expression."""
    spec, namespace = ingress["spec"], meta.namespace_of(ingress)
    tries = _number(options, "proxy-next-upstream-tries", _USUAL_TRIES, 10)
    policy = Policy(try_timeout=_number(options, "proxy-read-timeout", 60, 86_400), retries=max(0, tries - 1))
    base = Rule(f"ingress/{meta.key_of(ingress)}", "", Match(FALLBACK), one_label=True, policy=policy)
    target = options.get("rewrite-target", "")
    if not target.isprintable() or re.search(r" |\$(?![1-9])", target):
        raise ValueError(f"{ANNOTATION}rewrite-target must be a path or a URL, with no variables but $1 to $9")
    for rule in meta.list_or_empty(spec.get("rules")) or [{}]:
        host = rule.get("host") or ""
        for entry in (rule.get("http") or {}).get("paths") or ():
            path, type = entry.get("path") or "/", entry.get("pathType") or SPECIFIC
            rewrite = "" if target == path else target
            if is_regex := bool(rewrite) or options.get("use-regex") in _TRUE:
                Match(SEARCH, as_bytes(path))
            own = replace(base, host=host, rewrite=rewrite, backends=(_backend(entry["backend"], namespace),))
            yield (host, path, type), Location(path, type, is_regex, (own,))
        if spec.get("defaultBackend"):
            own = replace(base, host=host, backends=(_backend(spec["defaultBackend"], namespace),))
            yield (host, "", FALLBACK), Location("", FALLBACK, False, (own,))


def _effect(location: Location) -> tuple[object, ...]:
    """Returns what decides how the requests for a path are served."""
    rule = location.rules[0]
    return location.is_regex, rule.backends, rule.rewrite, rule.policy


def _without_effect(ingress: Object, options: Mapping[str, str]) -> Iterator[str]:
    for name in meta.annotations_of(ingress):
        if not name.startswith(ANNOTATION) and _OTHER_CONTROLLERS.match(name):
            yield f"{name} has no effect: it is meant for another controller"
    is_canary = _is_canary(ingress)
    for name, value in options.items():
        said = f"{ANNOTATION}{name} has no effect"
        if name not in OPTIONS:
            yield said
        elif name in _FLAGS and value not in (*_TRUE, *_FALSE):
            yield f"{said}: its value must be true or false"
        elif name.startswith("canary-") and not is_canary:
            yield f'{said} without canary: "true"'
        elif is_canary and not name.startswith("canary"):
            yield f"{said} on a canary: that of the main Ingress counts"
        elif name == "canary-by-header-value" and not options.get("canary-by-header"):
            yield f"{said} without canary-by-header"
        elif name == "proxy-next-upstream-tries" and not value.strip("0"):
            yield f"{said}: there is no unlimited number of tries, so give 1 to 10"


def _missing(ingress: Object, objects: Objects) -> Iterator[str]:
    """Yields a sentence for each Service, port and Secret that the Ingress names and that it cannot use."""
    for _, location in _locations(ingress, {}):
        backend = location.rules[0].backends[0]
        if backend.invalid:
            yield "a backend that is not a Service is not served"
        elif (service := objects["Service"].get(backend.service)) is None:
            yield f"there is no Service {backend.service}"
        elif service["spec"].get("type") == "ExternalName":
            yield f"the Service {backend.service} is an ExternalName, which is not served"
        elif not any(backend.port in (port["port"], port.get("name")) for port in service["spec"].get("ports") or ()):
            yield f"the Service {backend.service} has no port {backend.port}"
    for tls in ingress["spec"].get("tls") or ():
        key = f"{meta.namespace_of(ingress)}/{tls.get('secretName')}"
        if tls.get("secretName") and key not in objects["Secret"]:
            yield f"there is no Secret {key} of the type kubernetes.io/tls"


def _backend(backend: Object, namespace: str) -> Backend:
    if not (service := backend.get("service")):
        return Backend("", 0, invalid="its backend is not a Service")
    port = service.get("port") or {}
    return Backend(f"{namespace}/{service['name']}", port.get("number") or port.get("name") or "")


def _options(ingress: Object) -> dict[str, str]:
    annotations = meta.annotations_of(ingress).items()
    return {name.removeprefix(ANNOTATION): value for name, value in annotations if name.startswith(ANNOTATION)}


def _is_canary(ingress: Object) -> bool:
    return _options(ingress).get("canary") in _TRUE


def _number(options: Mapping[str, str], name: str, default: int, most: int) -> int:
    text = options.get(name, str(default))
    if not text.isdecimal() or int(text) > most:
        raise ValueError(f"{ANNOTATION}{name} must be a whole number up to {most}")
    return int(text)
