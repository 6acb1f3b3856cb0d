"""From Ingresses to rules. The annotations are those of ingress-nginx that lessons use."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from cluster.addons.ingress import CONTROLLER, DEFAULT_CLASS
from cluster.api import meta
from cluster.api.addon_hints import ingress_class
from nodes.ingress.routes import (
    EXACT,
    FALLBACK,
    PREFIX,
    REGEX,
    Backend,
    Match,
    Object,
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


def add_ingresses(routes: Routes, objects: Objects, address: str) -> None:
    classes = {name: each for name, each in objects["IngressClass"].items() if each["spec"]["controller"] == CONTROLLER}
    default = next((n for n, each in classes.items() if meta.annotations_of(each).get(DEFAULT_CLASS) == "true"), "")
    served = {"loadBalancer": {"ingress": [{"ip": address}]} if address else {}}
    rules: list[Rule] = []
    for ingress in sorted(oldest_first(objects["Ingress"].values()), key=_is_canary):
        taken = (ingress_class(ingress) or default) in classes and _add(routes, rules, ingress)
        if taken or ingress.get("status") == served:
            routes.statuses.append(("Ingress", ingress, served if taken else {"loadBalancer": {}}))
    # A host's other paths do not go to the rules of less specific hosts.
    last = next((rule for rule in rules if rule.path.type == FALLBACK and not rule.host), None)
    last = last or Rule("", "", Match(FALLBACK), one_label=True)
    routes.rules += [*rules, *(replace(last, host=host) for host in dict.fromkeys(rule.host for rule in rules))]


def _add(routes: Routes, rules: list[Rule], ingress: Object) -> bool:
    options = _options(ingress)
    routes.problems += [(ingress, f"{ANNOTATION}{name} has no effect") for name in options if name not in OPTIONS]
    try:
        own = list(_rules(ingress, options))
        if _is_canary(ingress):
            rules[:] = _with_canary(rules, own, options)
            return True
    except ValueError as error:
        routes.problems.append((ingress, f"it is not served: {error}"))
        return False
    secure = {host: tls for tls in ingress["spec"].get("tls") or () for host in tls.get("hosts") or ("",)}
    for host, tls in secure.items():
        routes.secrets.setdefault(host, f"{meta.namespace_of(ingress)}/{tls.get('secretName')}")
    for rule in own:
        if options.get("ssl-redirect") != "false" and any(covers(host, rule.host) for host in secure):
            rules.append(replace(rule, scheme="http", filters=TO_HTTPS, rewrite=""))
        rules.append(rule)
    return True


def _rules(ingress: Object, options: Mapping[str, str]) -> Iterator[Rule]:
    spec, namespace = ingress["spec"], meta.namespace_of(ingress)
    tries = _number(options, "proxy-next-upstream-tries", 1, 10)
    policy = Policy(try_timeout=_number(options, "proxy-read-timeout", 60, 86_400), retries=max(0, tries - 1))
    base = Rule(f"ingress/{meta.key_of(ingress)}", "", Match(FALLBACK), one_label=True, policy=policy)
    rewrite = options.get("rewrite-target", "")
    if not rewrite.isprintable() or " " in rewrite:
        raise ValueError(f"{ANNOTATION}rewrite-target must be a path")
    for rule in meta.list_or_empty(spec.get("rules")) or [{}]:
        host = rule.get("host") or ""
        for entry in (rule.get("http") or {}).get("paths") or ():
            path, type = entry.get("path") or "/", EXACT if entry.get("pathType") == EXACT else PREFIX
            regex = type != EXACT and (options.get("use-regex") == "true" or "$" in rewrite)
            match = Match(REGEX, f"{path}.*") if regex else Match(type, path)
            yield replace(
                base, host=host, path=match, rewrite=rewrite, backends=(_backend(entry["backend"], namespace),)
            )
        if spec.get("defaultBackend"):
            yield replace(base, host=host, backends=(_backend(spec["defaultBackend"], namespace),))


def _with_canary(rules: list[Rule], canaries: list[Rule], options: Mapping[str, str]) -> list[Rule]:
    weight, header = _number(options, "canary-weight", 0, 100), options.get("canary-by-header", "").lower()
    backends = {(each.host, each.path.type, each.path.value): each.backends[0] for each in canaries}
    result = []
    for rule in rules:
        canary = backends.get((rule.host, rule.path.type, rule.path.value))
        if canary is not None and len(rule.backends) == 1 and not rule.headers:
            if header:
                for value, to in (
                    (options.get("canary-by-header-value", "always"), canary),
                    ("never", rule.backends[0]),
                ):
                    result.append(replace(rule, headers={header: Match(EXACT, value)}, backends=(to,)))
            rule = replace(
                rule, backends=(replace(rule.backends[0], weight=100 - weight), replace(canary, weight=weight))
            )
        result.append(rule)
    if result == rules:
        raise ValueError("a canary needs an Ingress with the same host and path, and without another canary")
    return result


def _backend(backend: Object, namespace: str) -> Backend:
    if not (service := backend.get("service")):
        return Backend("", 0, invalid="its backend is not a Service")
    port = service.get("port") or {}
    return Backend(f"{namespace}/{service['name']}", port.get("number") or port.get("name") or "")


def _options(ingress: Object) -> dict[str, str]:
    annotations = meta.annotations_of(ingress).items()
    return {name.removeprefix(ANNOTATION): value for name, value in annotations if name.startswith(ANNOTATION)}


def _is_canary(ingress: Object) -> bool:
    return _options(ingress).get("canary") == "true"


def _number(options: Mapping[str, str], name: str, default: int, most: int) -> int:
    text = options.get(name, str(default))
    if not text.isdecimal() or int(text) > most:
        raise ValueError(f"{ANNOTATION}{name} must be a whole number up to {most}")
    return int(text)
