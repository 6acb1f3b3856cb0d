"""Finds the Service behind a host and path of an Ingress or an HTTPRoute, for the explanation of outages."""

from collections.abc import Iterable, Mapping
from typing import Any

from cluster.api.meta import annotations_of, namespace_of

Object = Mapping[str, Any]
_REGEX_ANNOTATIONS = ("nginx.ingress.kubernetes.io/use-regex", "nginx.ingress.kubernetes.io/rewrite-target")


def service_behind(host: str, path: str, ingresses: Iterable[Object], routes: Iterable[Object]) -> str:
    """Returns "namespace/name", or "" if no rule names the host or if more than one Service may get the request."""
    path = path.partition("?")[0]
    found: list[tuple[int, str]] = []
    on_host, has_regex = set(), False
    for ingress in ingresses:
        for rule in (r for r in ingress["spec"].get("rules") or () if r.get("host") == host):
            has_regex |= any(name in annotations_of(ingress) for name in _REGEX_ANNOTATIONS)
            for entry in (rule.get("http") or {}).get("paths") or ():
                prefix, name = entry.get("path") or "/", (entry["backend"].get("service") or {}).get("name")
                below = entry.get("pathType") != "Exact" and f"{path}/".startswith(f"{prefix.rstrip('/')}/")
                below |= entry.get("pathType") == "ImplementationSpecific" and path.startswith(prefix)
                on_host.add(f"{namespace_of(ingress)}/{name}" if name else "")
                if name and (path == prefix or below):
                    found.append((len(prefix), f"{namespace_of(ingress)}/{name}"))
    longest = max((length for length, _ in found), default=0)
    # Only the controller matches regular expressions, so then any Service of the host may be the one.
    services = on_host if has_regex else {service for length, service in found if length == longest}
    for route in (r for r in routes if host in (r["spec"].get("hostnames") or ())):
        backends = (each for rule in route["spec"].get("rules") or () for each in rule.get("backendRefs") or ())
        services |= {f"{each.get('namespace') or namespace_of(route)}/{each['name']}" for each in backends}
    return services.pop() if len(services) == 1 else ""
