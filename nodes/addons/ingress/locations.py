"""Turns the paths of one host into rules that choose as the `location` blocks of ingress-nginx do.

Without regular expressions, an exact path wins, and otherwise the longest prefix. Once any path of the host has
`use-regex` or a `rewrite-target`, every path is a regular expression that ignores case and is anchored at the start
only. They are tried from the longest to the shortest, and the first that matches wins.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from nodes.addons.ingress.paths import as_bytes, escaped
from nodes.addons.ingress.routes import EXACT, SEARCH, STARTS, Match, Rule

PREFIX, SPECIFIC = "Prefix", "ImplementationSpecific"


@dataclass(frozen=True, slots=True)
class Location:
    """A path of an Ingress. Its `rules` differ in the headers that they ask for, and the first that fits is taken."""

    path: str
    type: str
    is_regex: bool
    rules: tuple[Rule, ...]


def rules_of(locations: Sequence[Location]) -> list[Rule]:
    """Returns the rules of one host, each with its match and its rank. `locations` has the older ones first."""
    ordered = sorted(locations, key=lambda each: (len(as_bytes(each.path)), each.path), reverse=True)
    blocks = list(_regex_blocks(ordered) if any(each.is_regex for each in ordered) else _plain_blocks(ordered))
    rules = [replace(rule, path=match) for match, some in blocks for rule in some]
    return [replace(rule, rank=len(rules) - index) for index, rule in enumerate(rules)]


def _regex_blocks(locations: Sequence[Location]) -> Iterator[tuple[Match, Sequence[Rule]]]:
    exact = {each.path for each in locations if each.type == EXACT}
    for each in locations:
        path = as_bytes(each.path)
        try:
            match = Match(SEARCH, _with_slash(path) if _is_segments(each) and each.path in exact else path)
        except ValueError:  # another Ingress has made it an expression; nginx would refuse the whole configuration
            match = Match(STARTS, path)
        match.value = path  # it is ranked by the path as it was written
        yield match, each.rules


def _plain_blocks(locations: Sequence[Location]) -> Iterator[tuple[Match, Sequence[Rule]]]:
    for each in sorted(locations, key=lambda each: each.type != EXACT):
        path = as_bytes(each.path)
        if _is_segments(each):
            yield Match(STARTS, _with_slash(path)), each.rules
        yield Match(STARTS if each.type == SPECIFIC or (each.type, path) == (PREFIX, "/") else EXACT, path), each.rules
    # A request for /x, where only /x/ has a rule. Kubernetes says that a Prefix matches it, and nginx redirects it.
    paths = {each.path for each in locations}
    for each in locations:
        bare = each.path.removesuffix("/")
        if bare and bare not in paths and each.type != EXACT:
            target = {"statusCode": 301, "path": {"replaceFullPath": escaped(each.path)}}
            redirect = [replace(rule, filters={"requestRedirect": target}, rewrite="") for rule in each.rules]
            yield Match(EXACT, as_bytes(bare)), each.rules if each.type == PREFIX else redirect


def _is_segments(location: Location) -> bool:
    """Returns whether the path matches whole segments only."""
    return location.type == PREFIX and not location.is_regex and location.path != "/"


def _with_slash(path: str) -> str:
    return path.removesuffix("/") + "/"
