"""Turns the rules of an HTTPRoute into the controller's rules, and refuses what the controller cannot do."""

import re
from collections.abc import Iterable, Iterator

from cluster.api import meta
from cluster.api.meta import Object
from cluster.api.networking.gateway_schemas import FILTER_FIELDS
from cluster.base.errors import UsageError
from cluster.base.units import parse_duration
from nodes.addons.ingress.paths import normalized
from nodes.addons.ingress.references import backend_problem, key_of
from nodes.addons.ingress.routes import EXACT, PREFIX, REGEX, Backend, Match, Objects, Policy, Rule

FILTERS = {
    type: FILTER_FIELDS[type]
    for type in ("RequestHeaderModifier", "ResponseHeaderModifier", "RequestRedirect", "URLRewrite")
}
"""The filters that are carried out, each with its field."""
_RULE_FIELDS = ("name", "matches", "filters", "backendRefs", "timeouts", "retry")
_CONTROL = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
_FRAMING = ("content-length", "transfer-encoding")


def rules_of(route: Object, objects: Objects) -> Iterator[Rule]:
    """Raises ValueError for a field or a value that the controller does not support."""
    for rule in meta.list_or_empty(route["spec"].get("rules")) or [{}]:
        if others := [name for name in rule if name not in _RULE_FIELDS]:
            raise ValueError(f"the field {others[0]} of a rule is not supported")
        backends = tuple(_backend(each, route, objects) for each in rule.get("backendRefs", ()))
        for match in meta.list_or_empty(rule.get("matches")) or [{}]:
            yield Rule(
                f"httproute/{meta.key_of(route)}",
                "",
                _path(match.get("path", {})),
                backends,
                method=match.get("method", ""),
                # Of two entries with the same name, the first counts.
                headers={each["name"].lower(): _match(each) for each in reversed(match.get("headers", ()))},
                query={each["name"]: _match(each) for each in reversed(match.get("queryParams", ()))},
                filters=_filters(rule.get("filters", ())),
                policy=_policy(rule),
            )


def _backend(reference: Object, route: Object, objects: Objects) -> Backend:
    _, invalid = backend_problem(objects, "HTTPRoute", route, reference) or ("", "")
    port, weight, filters = reference.get("port", 0), reference.get("weight", 1), reference.get("filters", ())
    return Backend(key_of(reference, route), port, weight, invalid, _filters(filters))


def _path(path: Object) -> Match:
    type, value = path.get("type", PREFIX), path.get("value", "/")
    if type != REGEX and not value.startswith("/"):  # only a route from before the definitions refused it
        raise ValueError(f"the path {value} must begin with '/'")
    return Match(type, value if type == REGEX else normalized(value))


def _match(entry: Object) -> Match:
    return Match(entry.get("type", EXACT), entry["value"])


def _filters(entries: Iterable[Object]) -> dict[str, Object]:
    filters = {}
    for entry in entries:
        if (name := FILTERS.get(entry["type"], "")) not in entry:
            why = f"needs the field {name}" if name else "is not supported"
            raise ValueError(f"the filter {entry['type']} {why}")
        filters[name] = entry[name]
        for header in (*entry[name].get("set", ()), *entry[name].get("add", ())):
            if _CONTROL.search(header["value"]):
                raise ValueError(f"the value of the header {header['name']} has a control character")
            if header["name"].lower() in _FRAMING:
                raise ValueError(f"a filter cannot write the header {header['name']}")
    return filters


def _policy(rule: Object) -> Policy:
    timeouts, retry = rule.get("timeouts", {}), rule.get("retry", {"attempts": 0})
    try:
        return Policy(
            timeout=parse_duration(timeouts.get("request", 0)),
            try_timeout=parse_duration(timeouts.get("backendRequest", 0 if timeouts else Policy().try_timeout)),
            retries=retry.get("attempts", 1),
            backoff=parse_duration(retry.get("backoff", 0)),
            codes=tuple(retry.get("codes", ())),
            any_method=True,
        )
    except UsageError as error:
        raise ValueError(str(error)) from None
