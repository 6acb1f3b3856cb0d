"""The rules that Ingresses and HTTPRoutes both become, and the choice of one for a request."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from random import Random
from typing import Any

from cluster.api import meta
from cluster.api.apiextensions.structural_schema import pattern_of

Object = dict[str, Any]
Objects = Mapping[str, Mapping[str, Object]]
"""By kind, then by key."""
PORTS = {"http": 80, "https": 443}
EXACT, PREFIX, REGEX, FALLBACK = "Exact", "PathPrefix", "RegularExpression", "Fallback"


@dataclass(frozen=True, slots=True)
class Request:
    """`host` has no port; it and the names of headers are in lower case."""

    host: str
    path: str = "/"
    scheme: str = "http"
    method: str = "GET"
    headers: Mapping[str, str] = field(default_factory=dict)
    query: Mapping[str, str] = field(default_factory=dict)


class Match:
    """Of a path or a value. ValueError for a bad regular expression."""

    def __init__(self, type: str, value: str = "") -> None:
        self.type = type
        self.value = value.rstrip("/") if type == PREFIX else value
        self.pattern: Any = pattern_of(value) if type == REGEX else None

    def fits(self, text: str | None) -> bool:
        if text is None or self.type == EXACT:
            return text == self.value
        return bool(self.pattern.fullmatch(text)) if self.pattern else f"{text}/".startswith(f"{self.value}/")


@dataclass(frozen=True, slots=True)
class Backend:
    """`service`: its key. `port`: a number or a name. `invalid`: why its share of requests gets 500."""

    service: str
    port: int | str
    weight: int = 1
    invalid: str = ""


@dataclass(frozen=True, slots=True)
class Policy:
    """Seconds; 0: no limit. A try that gets no answer, or one of `codes`, is repeated up to `retries` times.
    `any_method`: also a POST or PATCH that may have arrived."""

    timeout: float = 0.0
    try_timeout: float = 60.0
    retries: int = 0
    backoff: float = 0.0
    codes: tuple[int, ...] = ()
    any_method: bool = False


@dataclass(frozen=True, slots=True)
class Rule:
    """`source`: the object, for the log. `host`: "" for any. `one_label`: a wildcard stands for no more. `filters`: of
    the Gateway API, by their fields. `rewrite`: the new path, with $1 for groups of `path`."""

    source: str
    host: str
    path: Match
    backends: tuple[Backend, ...] = ()
    scheme: str = ""
    one_label: bool = False
    method: str = ""
    headers: Mapping[str, Match] = field(default_factory=dict)
    query: Mapping[str, Match] = field(default_factory=dict)
    filters: Mapping[str, Object] = field(default_factory=dict)
    rewrite: str = ""
    policy: Policy = Policy()

    def fits(self, request: Request) -> bool:
        return (
            covers(self.host, request.host, self.one_label)
            and self.scheme in ("", request.scheme)
            and self.method in ("", request.method)
            and self.path.fits(request.path)
            and all(match.fits(request.headers.get(name)) for name, match in self.headers.items())
            and all(match.fits(request.query.get(name)) for name, match in self.query.items())
        )

    def precedence(self) -> tuple[int, ...]:
        path = self.path.type != FALLBACK, self.path.type == EXACT, len(self.path.value)
        return *specificity(self.host), *path, bool(self.method), len(self.headers), len(self.query)

    def choose(self, rng: Random) -> Backend:
        weights = [backend.weight for backend in self.backends]
        return rng.choices(self.backends, weights)[0] if any(weights) else Backend("", 0, invalid="it has no backend")

    def new_path(self, path: str, filter: str = "urlRewrite") -> str:
        change = self.filters.get(filter, {}).get("path", {})
        if "replacePrefixMatch" in change:
            path = change["replacePrefixMatch"].rstrip("/") + path.removeprefix(self.path.value)
        elif self.rewrite:
            groups = dict(enumerate(self.path.pattern.fullmatch(path).groups() if self.path.pattern else (), 1))
            path = re.sub(r"\$(\d)", lambda found: groups.get(int(found[1])) or "", self.rewrite)
        return "/" + str(change.get("replaceFullPath", path)).removeprefix("/")


@dataclass(slots=True)
class Routes:
    """`rules`: those of older objects first. `secrets`: by host, the key of its certificate. `statuses`: (kind, object,
    the status that it should have). `problems`: of Ingresses, which have no conditions."""

    rules: list[Rule] = field(default_factory=list)
    secrets: dict[str, str] = field(default_factory=dict)
    statuses: list[tuple[str, Object, Object]] = field(default_factory=list)
    problems: list[tuple[Object, str]] = field(default_factory=list)

    def find(self, request: Request) -> Rule | None:
        rule = max((rule for rule in self.rules if rule.fits(request)), key=Rule.precedence, default=None)
        return None if rule is None or (rule.path.type == FALLBACK and not rule.backends) else rule

    def secret_of(self, host: str) -> str:
        return self.secrets.get(max((h for h in self.secrets if covers(h, host)), key=specificity, default=""), "")


def covers(pattern: str, host: str, one_label: bool = False) -> bool:
    if pattern.startswith("*."):
        return host.endswith(pattern[1:]) and not (one_label and host.count(".") > pattern.count("."))
    return pattern in ("", host)


def specificity(host: str) -> tuple[bool, int]:
    return host[:1] not in ("", "*"), len(host)


def oldest_first(objects: Iterable[Object]) -> list[Object]:
    return sorted(objects, key=lambda obj: (obj["metadata"].get("creationTimestamp", ""), meta.key_of(obj)))
