"""The rules that Ingresses and HTTPRoutes both become, and the choice of one for a request."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from random import Random
from typing import Any

from cluster.api import meta
from cluster.api.apiextensions.structural_schema import pattern_of
from cluster.api.meta import Object
from nodes.addons.ingress import paths
from nodes.addons.ingress.entrances import Entrance

Objects = Mapping[str, Mapping[str, Object]]
"""By kind, then by key."""
PORTS = {"http": 80, "https": 443}
EXACT, PREFIX, REGEX, FALLBACK = "Exact", "PathPrefix", "RegularExpression", "Fallback"
STARTS, SEARCH = "StartsWith", "Search"
"""The matches of nginx: a prefix of characters, and an expression that ignores case and has no anchor at its end."""


@dataclass(frozen=True, slots=True)
class Request:
    """The parts of a request that rules look at. The host has no port, and it and the names of headers are in lower
    case. The path is as the client sent it. `entrance` is None for a request to the Service kube-ingress."""

    host: str
    path: str = "/"
    scheme: str = "http"
    method: str = "GET"
    headers: Mapping[str, str] = field(default_factory=dict)
    query: Mapping[str, str] = field(default_factory=dict)
    entrance: Entrance | None = None


class Match:
    """A test of a path or a value. Raises ValueError for a malformed regular expression."""

    def __init__(self, type: str, value: str = "") -> None:
        self.type = type
        self.value = value.rstrip("/") if type == PREFIX else value
        self.pattern: Any = None
        if type in (REGEX, SEARCH):
            self.pattern = pattern_of(value if type == REGEX else f"(?i)^{value}")

    def fits(self, text: str | None) -> bool:
        if text is None or self.type == EXACT:
            return text == self.value
        if self.pattern:
            text = text.encode(errors="surrogateescape").decode(errors="replace")  # RE2 takes only UTF-8
            return bool(self.pattern.search(text) if self.type == SEARCH else self.pattern.fullmatch(text))
        return text.startswith(self.value) if self.type == STARTS else f"{text}/".startswith(f"{self.value}/")


@dataclass(frozen=True, slots=True)
class Backend:
    """A port, by number or name, of the Service with this key. `invalid` says why its share of requests gets 500.
    `filters` apply after those of the rule."""

    service: str
    port: int | str
    weight: int = 1
    invalid: str = ""
    filters: Mapping[str, Object] = field(default_factory=dict, hash=False)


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
    """The requests that go to some backends, and what is done with them.

    `source` names the object, for the log. A `host` of "" means any, and with `one_label` a wildcard stands for one
    label. `filters` are those of the Gateway API, by their fields. `rewrite` is the new path, with $1 for a group of
    `path`. A rule of an Ingress has a `rank` above 0, and the higher rank wins between paths of one length. A rule of
    an HTTPRoute has the key of its `gateway` and the `port` of its listener; `except_hosts` belong to other listeners.
    """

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
    rank: int = 0
    gateway: str = ""
    port: int = 0
    except_hosts: tuple[str, ...] = ()

    def fits(self, request: Request) -> bool:
        """Raises ValueError for a malformed path."""
        return (
            self._is_behind(request)
            and covers(self.host, request.host, self.one_label)
            and not any(covers(host, request.host) for host in self.except_hosts)
            and self.scheme in ("", request.scheme)
            and self.method in ("", request.method)
            and self.path.fits(paths.decoded(request.path) if self.rank else paths.normalized(request.path))
            and all(match.fits(request.headers.get(name)) for name, match in self.headers.items())
            and all(match.fits(request.query.get(name)) for name, match in self.query.items())
        )

    def _is_behind(self, request: Request) -> bool:
        """The address of kube-ingress has the Ingresses, and also the listeners of all Gateways on its two ports."""
        if request.entrance is None:
            return self.port in (0, PORTS[request.scheme])
        return (self.gateway, self.port) == (request.entrance.gateway, request.entrance.port)

    def precedence(self) -> tuple[int, ...]:
        path = self.path.type != FALLBACK, self.path.type == EXACT, len(self.path.value)
        return *specificity(self.host), *path, self.rank, bool(self.method), len(self.headers), len(self.query)

    def choose(self, rng: Random) -> Backend:
        weights = [backend.weight for backend in self.backends]
        return rng.choices(self.backends, weights)[0] if any(weights) else Backend("", 0, invalid="it has no backend")

    def new_target(self, path: str, query: str, filter: str = "urlRewrite") -> str:
        """Returns the path and the query that a request goes on with. Only a rewrite or a filter changes them."""
        if self.rewrite:
            return paths.rewritten(self.path.pattern, self.rewrite, path, query)
        change = self.filters.get(filter, {}).get("path", {})
        if "replaceFullPath" in change:
            path = paths.escaped(change["replaceFullPath"])
        elif "replacePrefixMatch" in change:
            rest = paths.normalized(path).removeprefix(self.path.value)
            path = paths.escaped(change["replacePrefixMatch"]).rstrip("/") + rest
        return paths.with_query("/" + path.removeprefix("/"), query)


@dataclass(slots=True)
class Routes:
    """Holds all that follows from the objects.

    `rules` has those of older objects first, and `secrets` the key of each host's certificate. `statuses` holds a kind,
    an object and the status that it should have. `problems` are those of Ingresses, which have no conditions.
    `entrances` are the Gateways' ports, by the port of the pods, which is never one of `unavailable_ports`. `services`
    are the Services that lead there.
    """

    rules: list[Rule] = field(default_factory=list)
    secrets: dict[str, str] = field(default_factory=dict)
    statuses: list[tuple[str, Object, Object]] = field(default_factory=list)
    problems: list[tuple[Object, str]] = field(default_factory=list)
    entrances: dict[int, Entrance] = field(default_factory=dict)
    services: list[Object] = field(default_factory=list)
    unavailable_ports: frozenset[int] = frozenset()

    def find(self, request: Request) -> Rule | None:
        rule = max((rule for rule in self.rules if rule.fits(request)), key=Rule.precedence, default=None)
        return None if rule is None or (rule.path.type == FALLBACK and not rule.backends) else rule

    def secret_of(self, host: str) -> str:
        return self.secrets.get(best_pattern(self.secrets, host) or "", "")


def best_pattern(patterns: Iterable[str], host: str) -> str | None:
    """Returns the most specific pattern that covers a host."""
    return max((each for each in patterns if covers(each, host)), key=specificity, default=None)


def covers(pattern: str, host: str, one_label: bool = False) -> bool:
    if pattern.startswith("*."):
        return host.endswith(pattern[1:]) and not (one_label and host.count(".") > pattern.count("."))
    return pattern in ("", host)


def specificity(host: str) -> tuple[bool, int]:
    return host[:1] not in ("", "*"), len(host)


def oldest_first(objects: Iterable[Object]) -> list[Object]:
    return sorted(objects, key=lambda obj: (obj["metadata"].get("creationTimestamp", ""), meta.key_of(obj)))
