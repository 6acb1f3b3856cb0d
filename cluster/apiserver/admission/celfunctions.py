"""Functions that Kubernetes adds to CEL: strings, lists, sets, quantities, addresses, URLs, versions, authorization.

Each is declared with its signature, so the type checker and the evaluator know the same functions.
Source: Kubernetes, "Common Expression Language in Kubernetes", sections on libraries.
"""

import ipaddress
import re
from collections.abc import Callable, Mapping
from fractions import Fraction
from functools import partial, reduce
from itertools import islice
from typing import Any
from urllib.parse import parse_qs, quote, urlsplit

from cluster.api import quantity
from cluster.api.apiextensions.value_validation import FORMATS
from cluster.api.core.pod_formats import as_prefix
from cluster.api.resource.validation import SEMVER
from cluster.api.validation import addresses, formats
from cluster.apiserver.admission.cel_language import standard
from cluster.apiserver.admission.cel_language.signatures import Overload, overloads
from cluster.apiserver.admission.cel_language.standard import ORDERED, regex, text_of
from cluster.apiserver.admission.cel_language.values import (
    NONE,
    Failure,
    Opaque,
    Optional,
    equal,
    integer,
    type_of,
)
from cluster.apiserver.auth.attributes import Attributes, service_account_user

Function = Callable[..., Any]
_MAX_RESULT = 10_000_000
"""A result that can be much longer than the arguments may have this many characters. A longer one is refused before it
is made."""


class Quantity:
    """The value of quantity("1Gi"), which is compared exactly."""

    __slots__ = ("number",)
    type = "Quantity"

    def __init__(self, number: Fraction) -> None:
        self.number = number

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Quantity) and self.number == other.number

    def __hash__(self) -> int:
        return hash(self.number)


def _readable(read: Function, *args: Any) -> bool:
    try:
        read(*args)
    except ValueError:
        return False
    return True


def _limit(size: int) -> None:
    if size > _MAX_RESULT:
        raise Failure("the result is too large")


# ── strings ──────────────────────────────────────────────────────────────────────────────────────────────────


def _within(where: Any, *places: int) -> None:
    for place in places:
        if not 0 <= place <= len(where):
            raise Failure(f"index out of range: {place}")


def _part(where: Any, start: int, end: int | None = None) -> Any:
    end = len(where) if end is None else end
    _within(where, start, end)
    if start > end:
        raise Failure(f"invalid range. start: {start}, end: {end}")
    return where[start:end]


def _index_of(text: str, part: str, start: int = 0) -> int:
    _within(text, start)
    return text.find(part, start)


def _last_index_of(text: str, part: str, start: int | None = None) -> int:
    _within(text, start or 0)
    return text.rfind(part, 0, None if start is None else start + len(part))


def _replace(text: str, old: str, new: str, count: int = -1) -> str:
    _limit(len(new) * (text.count(old) if count < 0 else min(count, text.count(old))))
    return text.replace(old, new, count)


def _split(text: str, separator: str, count: int = -1) -> list[str]:
    if count == 0:
        return []
    if separator:
        return text.split(separator, max(count - 1, -1))
    return [*text[: count - 1], text[count - 1 :]] if 0 < count < len(text) else [*text]


def _join(items: list[str], separator: str = "") -> str:
    _limit(len(items) * len(separator))
    return separator.join(items)


def _quoted(text: str) -> str:
    escapes = dict(zip('\a\b\f\n\r\t\v\\"', 'abfnrtv\\"', strict=True))
    return '"' + "".join(f"\\{escapes[each]}" if each in escapes else each for each in text) + '"'


def _shown(value: Any, inner: bool = False) -> str:
    if isinstance(value, list):
        return "[" + ", ".join(_shown(item, True) for item in value) + "]"
    if isinstance(value, dict):
        return "{" + ", ".join(sorted(f"{_shown(key, True)}:{_shown(item, True)}" for key, item in value.items())) + "}"
    return "null" if value is None else _quoted(value) if inner and isinstance(value, str) else text_of(value)


FORMAT_CLAUSE = re.compile(r"%(?:\.(\d{1,3}))?(.?)", re.DOTALL)


def _format(text: str, values: list[Any]) -> str:
    rest = values[::-1]

    def clause(match: re.Match[str]) -> str:
        if match[2] == "%":
            return "%"
        value, verb = rest.pop(), match[2]
        if verb == "s":
            return _shown(value)
        if verb in ("x", "X") and isinstance(value, str | bytes):
            digits = (value.encode() if isinstance(value, str) else value).hex()
            return digits if verb == "x" else digits.upper()
        return format(value, f".{match[1] or 6}{verb}" if verb in ("e", "f") else verb)

    return FORMAT_CLAUSE.sub(clause, text)


def _find_all(text: str, pattern: str, most: int = -1) -> list[str]:
    found: list[str] = []
    for match in islice(regex(pattern).finditer(text), most if most >= 0 else None):
        found.append(match[0])
        _limit(len(found) * len(text) // 40)  # the search for each match may read the whole text
    return found


def _ascii(change: Callable[[bytes], bytes], text: str) -> str:
    return change(text.encode()).decode()


_STRINGS: dict[str, Function] = {
    "string.charAt(int) string": lambda text, at: _part(text, at)[:1],
    "string.indexOf(string) int; string.indexOf(string, int) int": _index_of,
    "string.lastIndexOf(string) int; string.lastIndexOf(string, int) int": _last_index_of,
    "string.lowerAscii() string": partial(_ascii, bytes.lower),
    "string.upperAscii() string": partial(_ascii, bytes.upper),
    "string.replace(string, string) string; string.replace(string, string, int) string": _replace,
    "string.split(string) list<string>; string.split(string, int) list<string>": _split,
    "list<string>.join() string; list<string>.join(string) string": _join,
    "string.substring(int) string; string.substring(int, int) string": _part,
    "string.trim() string": str.strip,
    "string.format(list<dyn>) string": _format,
    "strings:quote(string) string": _quoted,
    "string.find(string) string": lambda text, pattern: (regex(pattern).search(text) or [""])[0],
    "string.findAll(string) list<string>; string.findAll(string, int) list<string>": _find_all,
    "jsonpatch:escapeKey(string) string": lambda key: key.replace("~", "~0").replace("/", "~1"),
}

# ── lists and sets ───────────────────────────────────────────────────────────────────────────────────────────


def _places(items: list[Any], wanted: Any) -> list[int]:
    return [at for at, item in enumerate(items) if equal(item, wanted)] or [-1]


def _has(items: list[Any], wanted: Any) -> bool:
    return any(equal(item, wanted) for item in items)


def _covers(items: list[Any], others: list[Any]) -> bool:
    return all(_has(items, each) for each in others)


def _edge(pick: Function, items: list[Any]) -> Any:
    if not items:
        raise Failure(f"{pick.__name__} called on empty list")
    return pick(items)


def _flatten(items: list[Any], depth: int = 1) -> list[Any]:
    if depth < 0:
        raise Failure("level must be non-negative")
    return [each for item in items for each in (_flatten(item, depth - 1) if depth and type(item) is list else [item])]


def _range(count: int) -> list[int]:
    _limit(count * 10)
    return list(range(count))


_LISTS: dict[str, Function] = {
    f"{ORDERED}: list<T>.isSorted() bool": lambda items: items == sorted(items),
    f"{ORDERED}: list<T>.sort() list<T>": sorted,
    f"{ORDERED}: list<T>.min() T": partial(_edge, min),
    f"{ORDERED}: list<T>.max() T": partial(_edge, max),
    "T=int|uint|double|duration: list<T>.sum() T": lambda items: reduce(
        partial(call_overload, "_+_", False), items or [0]
    ),
    "list<A>.indexOf(A) int": lambda items, wanted: _places(items, wanted)[0],
    "list<A>.lastIndexOf(A) int": lambda items, wanted: _places(items, wanted)[-1],
    "list<A>.slice(int, int) list<A>": _part,
    "list<A>.reverse() list<A>": lambda items: items[::-1],
    "list<A>.distinct() list<A>": lambda items: [item for at, item in enumerate(items) if not _has(items[:at], item)],
    "list<list<A>>.flatten() list<A>; list<dyn>.flatten(int) list<dyn>": _flatten,
    "dyn.includes(dyn) bool": lambda where, wanted: _has(where if isinstance(where, list) else [where], wanted),
    "lists:range(int) list<int>": _range,
    "sets:contains(list<A>, list<A>) bool": _covers,
    "sets:equivalent(list<A>, list<A>) bool": lambda one, other: _covers(one, other) and _covers(other, one),
    "sets:intersects(list<A>, list<A>) bool": lambda one, other: any(_has(other, item) for item in one),
}

# ── quantities and versions ──────────────────────────────────────────────────────────────────────────────────


def _semver(text: str, normalize: bool = False) -> Opaque:
    """Returns a version as a tuple that sorts by its precedence."""
    if normalize:
        parts = [re.sub(r"^0+(?=\d)", "", part) for part in text.removeprefix("v").split(".", 2)]
        text = ".".join([*parts, "0", "0"][:3])
    match = regex(SEMVER).fullmatch(text)
    if match is None:
        raise ValueError(f"{text!r} is no semantic version")
    early = tuple((0, int(each), "") if each.isdigit() else (1, 0, each) for each in (match[4] or "").split("."))
    return Opaque("Semver", (int(match[1]), int(match[2]), int(match[3]), not match[4], early))


def _rank(value: Any) -> Any:
    return value.number if isinstance(value, Quantity) else value.value if isinstance(value, Opaque) else value


def _whole(value: Quantity) -> bool:
    return value.number.denominator == 1 and abs(value.number) < 2**63


def _as_integer(value: Quantity) -> int:
    if not _whole(value):
        raise Failure("cannot convert value to integer")
    return int(value.number)


_AMOUNTS: dict[str, Function] = {
    "quantity(string) Quantity": lambda text: Quantity(quantity.parse(text)),
    "isQuantity(string) bool": partial(_readable, quantity.parse),
    "T=Quantity|int: Quantity.add(T) Quantity": lambda one, other: Quantity(one.number + _rank(other)),
    "T=Quantity|int: Quantity.sub(T) Quantity": lambda one, other: Quantity(one.number - _rank(other)),
    "sign(Quantity) int; Quantity.sign() int": lambda value: (value.number > 0) - (value.number < 0),
    "Quantity.isInteger() bool": _whole,
    "Quantity.asInteger() int": _as_integer,
    "Quantity.asApproximateFloat() double": lambda value: float(value.number),
    "T=Quantity|Semver: T.isLessThan(T) bool": lambda one, other: _rank(one) < _rank(other),
    "T=Quantity|Semver: T.isGreaterThan(T) bool": lambda one, other: _rank(one) > _rank(other),
    "T=Quantity|Semver: T.compareTo(T) int": lambda a, b: (_rank(a) > _rank(b)) - (_rank(a) < _rank(b)),
    "semver(string) Semver; semver(string, bool) Semver": _semver,
    "isSemver(string) bool; isSemver(string, bool) bool": partial(_readable, _semver),
    "Semver.major() int": lambda version: integer(version.value[0]),
    "Semver.minor() int": lambda version: integer(version.value[1]),
    "Semver.patch() int": lambda version: integer(version.value[2]),
}

# ── addresses, URLs and formats ──────────────────────────────────────────────────────────────────────────────


def _ip(text: str | Opaque) -> Opaque:
    if isinstance(text, Opaque):
        return text
    if wrong := formats.ip(text):
        raise ValueError(f'IP Address "{text}" parse error during conversion from string: {wrong}')
    return Opaque("IP", ipaddress.ip_address(text))


def _cidr(text: str | Opaque) -> Opaque:
    if isinstance(text, Opaque):
        return text
    if not re.fullmatch(r"[^/]+/(0|[1-9]\d*)", text) or formats.ip(text.partition("/")[0]):
        raise ValueError(f'network address parse error during conversion from string: "{text}"')
    return Opaque("CIDR", ipaddress.ip_interface(text))


def _contains_cidr(outer: Opaque, inner: str | Opaque) -> bool:
    wide, narrow = outer.value.network, _cidr(inner).value.network
    return bool(wide.version == narrow.version and narrow.subnet_of(wide))


def _global_unicast(ip: Opaque) -> bool:
    address = ip.value
    special = address.is_unspecified or address.is_loopback or address.is_multicast or address.is_link_local
    return not special and str(address) != "255.255.255.255"


def _url(text: str) -> Opaque:
    found = urlsplit(text)
    if not (found.scheme or text.startswith("/")) or re.search(r"\s|:\D*[^\d\]@]\d*$", found.netloc.rpartition("@")[2]):
        raise ValueError(f'URL parse error during conversion from string: parse "{text}": invalid URI for request')
    return Opaque("URL", found)


def _host_and_port(url: Opaque) -> tuple[str, str]:
    match = re.fullmatch(r"\[?(.*?)\]?(?::(\d*))?", url.value.netloc.rpartition("@")[2])
    return (match[1], match[2] or "") if match else ("", "")


def _as_prefix(form: Callable[[str], str | None], text: str) -> str | None:
    return form(as_prefix(text))


def _in_format(name: str, text: str) -> str | None:
    return None if FORMATS[name](text) else f"does not match the {name} format"


_NAMES = {"dns1123Label": formats.dns_label, "dns1123Subdomain": formats.dns_subdomain}
_NAMES["dns1035Label"] = formats.dns_1035
_FORMATS: dict[str, Callable[[str], str | None]] = {
    **_NAMES,
    **{f"{name}Prefix": partial(_as_prefix, form) for name, form in _NAMES.items()},
    **{name.replace("-", ""): partial(_in_format, name) for name in ("uri", "uuid", "byte", "date", "date-time")},
    "qualifiedName": formats.qualified_name,
    "labelValue": formats.label_value,
}
_NETWORK: dict[str, Function] = {
    "ip(string) IP": _ip,
    "isIP(string) bool": partial(_readable, _ip),
    "ip:isCanonical(string) bool": lambda text: str(_ip(text).value) == text,
    "IP.family() int": lambda ip: ip.value.version,
    "IP.isUnspecified() bool": lambda ip: ip.value.is_unspecified,
    "IP.isLoopback() bool": lambda ip: ip.value.is_loopback,
    "IP.isLinkLocalUnicast() bool": lambda ip: ip.value.is_link_local,
    "IP.isLinkLocalMulticast() bool": lambda ip: addresses.is_link_local_multicast(ip.value.packed),
    "IP.isGlobalUnicast() bool": _global_unicast,
    "cidr(string) CIDR": _cidr,
    "isCIDR(string) bool": partial(_readable, _cidr),
    "T=IP|string: CIDR.containsIP(T) bool": lambda cidr, ip: _ip(ip).value in cidr.value.network,
    "T=CIDR|string: CIDR.containsCIDR(T) bool": _contains_cidr,
    "CIDR.ip() IP": lambda cidr: Opaque("IP", cidr.value.ip),
    "CIDR.masked() CIDR": lambda cidr: _cidr(str(cidr.value.network)),
    "CIDR.prefixLength() int": lambda cidr: cidr.value.network.prefixlen,
    "T=IP|CIDR: string(T) string": lambda address: str(address.value),
    "url(string) URL": _url,
    "isURL(string) bool": partial(_readable, _url),
    "URL.getScheme() string": lambda url: url.value.scheme,
    "URL.getHost() string": lambda url: url.value.netloc.rpartition("@")[2],
    "URL.getHostname() string": lambda url: _host_and_port(url)[0],
    "URL.getPort() string": lambda url: _host_and_port(url)[1],
    "URL.getEscapedPath() string": lambda url: quote(url.value.path, safe="/%$&+,:;=@!'()*[]"),
    "URL.getQuery() map<string,list<string>>": lambda url: parse_qs(url.value.query, keep_blank_values=True),
    **{f"format:{name}() Format": partial(Opaque, "Format", name) for name in _FORMATS},
    "format:named(string) optional<Format>": lambda n: Optional(True, Opaque("Format", n)) if n in _FORMATS else NONE,
    "Format.validate(string) optional<list<string>>": (
        lambda format, text: Optional(True, [wrong]) if (wrong := _FORMATS[format.value](text)) else NONE
    ),
}

# ── authorization ────────────────────────────────────────────────────────────────────────────────────────────
# The value of an Authorizer and of its checks is a map: `allows`, `user`, and the attributes that are set so far.


def _narrowed(type: str, attribute: str, check: Opaque, value: str) -> Opaque:
    return Opaque(type, {**check.value, attribute: value})


def _decision(check: Opaque, verb: str) -> Opaque:
    attributes = {name: value for name, value in check.value.items() if name in Attributes._fields}
    return Opaque("Decision", check.value["allows"](check.value["user"], Attributes(verb, **attributes)))


_AUTHORIZATION: dict[str, Function] = {
    "Authorizer.path(string) PathCheck": partial(_narrowed, "PathCheck", "path"),
    "Authorizer.group(string) GroupCheck": partial(_narrowed, "GroupCheck", "group"),
    "Authorizer.serviceAccount(string, string) Authorizer": (
        lambda check, namespace, name: Opaque(check.type, check.value | {"user": service_account_user(namespace, name)})
    ),
    "GroupCheck.resource(string) ResourceCheck": partial(_narrowed, "ResourceCheck", "resource"),
    **{  # RBAC decides without the selectors, in Kubernetes too.
        f"ResourceCheck.{name}(string) ResourceCheck": partial(_narrowed, "ResourceCheck", name)
        for name in ("subresource", "namespace", "name", "fieldSelector", "labelSelector")
    },
    "T=PathCheck|ResourceCheck: T.check(string) Decision": _decision,
    "Decision.allowed() bool": lambda decision: decision.value,
    "Decision.reason() string": lambda decision: "allowed" if decision.value else "",
    "Decision.errored() bool": lambda decision: False,  # the authorizers read a cache, and cannot fail
    "Decision.error() string": lambda decision: "",
}


def call_overload(name: str, method: bool, *args: Any) -> Any:
    """Calls the overload that fits the arguments; raises Failure."""
    key = (name, method, tuple(map(type_of, args)))
    function = _chosen.get(key)
    if function is None:
        function = _chosen[key] = _choose(*key)
    try:
        return function(*args)
    except (ValueError, TypeError, LookupError, AttributeError, ArithmeticError) as error:
        raise Failure(str(error)[:300] or type(error).__name__) from None


def _choose(name: str, method: bool, types: tuple[str, ...]) -> Function:
    for overload in OVERLOADS.get(name, ()):
        if overload.method == method and len(overload.params) == len(types):
            pairs = zip(overload.params, types, strict=True)
            if all(len(param.name) == 1 or param.name in ("dyn", given) for param, given in pairs):
                return overload.function
    raise Failure("no such overload" if name in OVERLOADS else f"undeclared reference to '{name}'")


_chosen: dict[tuple[Any, ...], Function] = {}
OVERLOADS: Mapping[str, list[Overload]] = overloads(
    standard.TABLE | _STRINGS | _LISTS | _AMOUNTS | _NETWORK | _AUTHORIZATION
)
FUNCTIONS: dict[str, Function] = {
    name: partial(call_overload, name, found[0].method) for name, found in OVERLOADS.items()
}
"""Maps each name to its function. A method takes its target first."""
NAMESPACES: Mapping[str, Any] = {name: function for name, function in FUNCTIONS.items() if "." in name}
"""The functions that belong to a namespace, such as sets.contains."""
