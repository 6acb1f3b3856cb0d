"""The schemas of four kinds of the Gateway API.

They accept and refuse what the standard channel of v1.6 does. In addition, a route's rule may have the experimental
field `retry`. What the controller cannot do with a valid object, it says in the object's conditions.
"""

from cluster.api.apiextensions.schema_parts import (
    CONDITIONS,
    PORT,
    SELECTOR,
    STRING,
    choice,
    default,
    list_of,
    number,
    object_of,
    one_of,
    ruled,
    set_of,
    string,
    strings,
)
from cluster.api.meta import Object

GROUP = "gateway.networking.k8s.io"
FILTER_FIELDS = {
    "RequestHeaderModifier": "requestHeaderModifier",
    "ResponseHeaderModifier": "responseHeaderModifier",
    "RequestMirror": "requestMirror",
    "RequestRedirect": "requestRedirect",
    "URLRewrite": "urlRewrite",
    "ExtensionRef": "extensionRef",
    "CORS": "cors",
}
"""The field that configures each type of filter."""


def _reference(group: str, kind: str, **more: Object) -> Object:
    fields = {"group": default(_GROUP, group), "kind": default(_KIND, kind), "name": _NAME, "namespace": _NAMESPACE}
    return object_of("name", **fields, **more)


def _namespaces(words: str) -> Object:
    return default(object_of(selector=SELECTOR, **{"from": choice(words)}), {"from": words.split()[0]})


def _pending(*types: str) -> Object:
    waiting = {"status": "Unknown", "reason": "Pending", "message": "Waiting for controller"}
    return {"conditions": [{"type": type, **waiting, "lastTransitionTime": "1970-01-01T00:00:00Z"} for type in types]}


# ── shared fields ────────────────────────────────────────────────────────────────────────────────────────────

_LABEL = "[a-z0-9]([a-z0-9-]*[a-z0-9])?"
_DOMAIN = rf"{_LABEL}(\.{_LABEL})*"
_WILDCARD = rf"(\*\.)?{_DOMAIN}"
_SUB_DELIMITERS = r"!$&\x27()*+,;="
_DOMAIN_PATH = f"{_DOMAIN}/[A-Za-z0-9/._~%:{_SUB_DELIMITERS}-]+"

_NAME, _SECTION, _NAMESPACE = string(253), string(253, _DOMAIN), string(63, _LABEL)
_GROUP, _KIND = string(253, f"({_DOMAIN})?", 0), string(63, "[A-Za-z]([A-Za-z0-9-]*[A-Za-z0-9])?")
_HOSTNAME, _CONTROLLER = string(253, _WILDCARD), string(253, _DOMAIN_PATH)
_LOCAL_REFERENCE = object_of("group kind name", group=_GROUP, kind=_KIND, name=_NAME)
_FULL_REFERENCE = object_of("group kind name", group=_GROUP, kind=_KIND, name=_NAME, namespace=_NAMESPACE)

# ── HTTPRoute ────────────────────────────────────────────────────────────────────────────────────────────────

_HEADER = string(256, r"[\w!#$%&'*+.^`|~-]+")
_METHODS = "GET HEAD POST PUT DELETE CONNECT OPTIONS TRACE PATCH"
_DURATION = {"type": "string", "pattern": "^([0-9]{1,5}(h|m|s|ms)){1,4}$"}
_PAIRS = list_of(object_of("name value", name=_HEADER, value=string(4096)), 16, by="name")
_HEADER_CHANGES = object_of(set=_PAIRS, add=_PAIRS, remove=set_of(STRING, 16))
_NEEDS_PORT = {"a reference to a Service needs a port": "has(self.port) || self.kind != 'Service' || self.group != ''"}
_STAR_ALONE = {"'*' must be the only entry": "self.size() < 2 || !('*' in self)"}
_NEW_PATH = ruled(
    object_of(
        "type",
        type=one_of("ReplaceFullPath ReplacePrefixMatch"),
        replaceFullPath=string(1024, least=0),
        replacePrefixMatch=string(1024, least=0),
    ),
    {
        f"the type {type} and the field {name} must be given together": f"has(self.{name}) == (self.type == '{type}')"
        for type, name in (("ReplaceFullPath", "replaceFullPath"), ("ReplacePrefixMatch", "replacePrefixMatch"))
    },
)
_FRACTION = ruled(
    object_of("numerator", numerator=number(0), denominator=default(number(1), 100)),
    {"the numerator must not exceed the denominator": "self.denominator >= self.numerator"},
)
_MIRROR = ruled(
    object_of(
        "backendRef",
        backendRef=ruled(_reference("", "Service", port=PORT), _NEEDS_PORT),
        percent=number(0, 100),
        fraction=_FRACTION,
    ),
    {"give either percent or fraction": "!has(self.percent) || !has(self.fraction)"},
)
_ORIGIN = string(253, r"(\*|https?://(\*|(\*\.)?[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*)(:[0-9]{1,5})?)")
_CORS = object_of(
    allowOrigins=ruled(set_of(_ORIGIN, 64), _STAR_ALONE),
    allowMethods=ruled(set_of(one_of(f"{_METHODS} *"), 9), _STAR_ALONE),
    allowHeaders=ruled(set_of(_HEADER, 64), _STAR_ALONE),
    exposeHeaders=set_of(_HEADER, 64),
    allowCredentials={"type": "boolean"},
    maxAge=default(number(1), 5),
)
_FILTER = ruled(
    object_of(
        "type",
        type=one_of(" ".join(FILTER_FIELDS)),
        requestHeaderModifier=_HEADER_CHANGES,
        responseHeaderModifier=_HEADER_CHANGES,
        requestMirror=_MIRROR,
        requestRedirect=object_of(
            scheme=one_of("http https"),
            hostname=_SECTION,
            port=PORT,
            path=_NEW_PATH,
            statusCode={"type": "integer", "enum": [301, 302, 303, 307, 308], "default": 302},
        ),
        urlRewrite=object_of(hostname=_SECTION, path=_NEW_PATH),
        extensionRef=_LOCAL_REFERENCE,
        cors=_CORS,
    ),
    {
        f"the type {type} and the field {name} must be given together": f"has(self.{name}) == (self.type == '{type}')"
        for type, name in FILTER_FIELDS.items()
    },
)
_FILTERS = ruled(
    list_of(_FILTER, 16),
    {
        "only the filters RequestMirror and ExtensionRef may be repeated": (
            "self.all(a, a.type in ['RequestMirror', 'ExtensionRef'] || self.exists_one(b, b.type == a.type))"
        ),
        "RequestRedirect and URLRewrite exclude each other": (
            "self.all(f, f.type != 'RequestRedirect') || self.all(f, f.type != 'URLRewrite')"
        ),
    },
)
_EVERY_PATH = {"type": "PathPrefix", "value": "/"}
_PATH = ruled(
    object_of(type=choice("PathPrefix Exact RegularExpression"), value=default(string(1024, least=0), "/")),
    {
        text: f"self.type == 'RegularExpression' || {rule}"
        for text, rule in {
            "the path must begin with '/'": "self.value.startsWith('/')",
            "the path must not contain '//', '%2F' or the segments '.' and '..'": (
                "!self.value.matches('//|%2[Ff]|/[.][.]?(/|$)')"
            ),
            "the path has a character that a URL must percent-encode": (
                f"self.value.matches(r'^([A-Za-z0-9/._~:@{_SUB_DELIMITERS}-]|%[0-9A-Fa-f]{{2}})*$')"
            ),
        }.items()
    },
)


def _value_matches(most: int) -> Object:
    entry = object_of("name value", type=choice("Exact RegularExpression"), name=_HEADER, value=string(most))
    return list_of(entry, 16, by="name")


def _replaces_prefix(owner: str) -> str:
    """Returns the CEL condition that a filter of a rule or of a backend has `replacePrefixMatch`."""
    paths = (
        f"has(f.{name}) && has(f.{name}.path) && has(f.{name}.path.replacePrefixMatch)"
        for name in ("requestRedirect", "urlRewrite")
    )
    return f"has({owner}.filters) && {owner}.filters.exists(f, {' || '.join(paths)})"


_MATCH = object_of(
    path=default(_PATH, _EVERY_PATH),
    headers=_value_matches(4096),
    queryParams=_value_matches(1024),
    method=one_of(_METHODS),
)
_BACKEND = _reference("", "Service", port=PORT, weight=default(number(0, 1_000_000), 1), filters=_FILTERS)
_TIMEOUTS = ruled(
    object_of(request=_DURATION, backendRequest=_DURATION),
    {
        "backendRequest must not be longer than request": (
            "!has(self.request) || !has(self.backendRequest) || duration(self.request) == duration('0s')"
            " || duration(self.request) >= duration(self.backendRequest)"
        )
    },
)
_RULE = ruled(
    object_of(
        name=_SECTION,
        matches=list_of(_MATCH, 64, default=[{"path": _EVERY_PATH}]),
        filters=_FILTERS,
        backendRefs=list_of(ruled(_BACKEND, _NEEDS_PORT), 16),
        timeouts=_TIMEOUTS,
        retry=object_of(attempts=number(0, 10), backoff=_DURATION, codes=list_of(number(400, 599), 64)),
    ),
    {
        "a rule with the filter RequestRedirect must have no backendRefs": (
            "!has(self.filters) || !has(self.backendRefs) || self.backendRefs.size() == 0"
            " || !self.filters.exists(f, has(f.requestRedirect))"
        ),
        "a rule with replacePrefixMatch must have exactly one match, of the type PathPrefix": (
            "self.matches.size() == 1 && self.matches[0].path.type == 'PathPrefix'"
            f" || !({_replaces_prefix('self')}"
            f" || has(self.backendRefs) && self.backendRefs.exists(b, {_replaces_prefix('b')}))"
        ),
    },
)
_MATCH_COUNT = " + ".join(f"(size(self) <= {index} ? 0 : size(self[{index}].matches))" for index in range(16))
_PARENT = _reference(GROUP, "Gateway", sectionName=_SECTION, port=PORT)
_PARENTS = ruled(
    list_of(_PARENT, 32),
    {
        "references to the same parent must each have another sectionName": (
            "self.all(a, self.exists_one(b, b.name == a.name && b.kind == a.kind && b.group == a.group"
            " && has(a.__namespace__) == has(b.__namespace__)"
            " && (!has(a.__namespace__) || a.__namespace__ == b.__namespace__)"
            " && (!has(a.sectionName) || !has(b.sectionName) || a.sectionName == b.sectionName)))"
        )
    },
)
_PARENT_STATUS = object_of(
    "parentRef controllerName conditions",
    parentRef=_PARENT,
    controllerName=_CONTROLLER,
    conditions=CONDITIONS | {"minItems": 1},
)
HTTP_ROUTE = object_of(
    "spec",
    spec=object_of(
        parentRefs=_PARENTS,
        hostnames=list_of(_HOSTNAME, 16),
        rules=ruled(
            list_of(_RULE, 16, minItems=1, default=[{"matches": [{"path": _EVERY_PATH}]}]),
            {"the rules of a route may have at most 128 matches together": f"{_MATCH_COUNT} <= 128"},
        ),
    ),
    status=object_of("parents", parents=list_of(_PARENT_STATUS, 32)),
)

# ── Gateway ──────────────────────────────────────────────────────────────────────────────────────────────────

_ROUTE_KINDS = list_of(object_of("kind", group=default(_GROUP, GROUP), kind=_KIND), 8)
_LISTENER_TLS = ruled(
    object_of(
        mode=choice("Terminate Passthrough"),
        certificateRefs=list_of(_reference("", "Secret"), 64),
        options=strings(string(4096, least=0), 16),
    ),
    {
        "the mode Terminate needs certificateRefs or options": (
            "self.mode != 'Terminate' || has(self.certificateRefs) && self.certificateRefs.size() > 0"
            " || has(self.options) && self.options.size() > 0"
        )
    },
)
_LISTENER = ruled(
    object_of(
        "name port protocol",
        name=_SECTION,
        hostname=_HOSTNAME,
        port=PORT,
        protocol=string(255, f"([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?|.*{_DOMAIN}/[A-Za-z0-9]+)"),
        tls=_LISTENER_TLS,
        allowedRoutes=default(object_of(namespaces=_namespaces("Same All Selector"), kinds=_ROUTE_KINDS), {}),
    ),
    {
        "the protocols HTTP, TCP and UDP take no tls": "!has(self.tls) || !(self.protocol in ['HTTP', 'TCP', 'UDP'])",
        "the protocol HTTPS needs the tls mode Terminate": (
            "self.protocol != 'HTTPS' || !has(self.tls) || self.tls.mode == 'Terminate'"
        ),
        "the protocol TLS needs tls": "self.protocol != 'TLS' || has(self.tls)",
        "the protocols TCP and UDP take no hostname": "!has(self.hostname) || !(self.protocol in ['TCP', 'UDP'])",
    },
)
_LISTENERS = ruled(
    list_of(_LISTENER, 64, by="name", minItems=1),
    {
        "two listeners have the same port, protocol and hostname": (
            "self.all(a, self.exists_one(b, b.port == a.port && b.protocol == a.protocol"
            " && has(b.hostname) == has(a.hostname) && (!has(a.hostname) || b.hostname == a.hostname)))"
        )
    },
)
# Like the protocol's, this pattern takes more than it should, because the standard channel's is not fully anchored.
_ADDRESS_TYPE = string(253, f"(Hostname.*|.*(IPAddress|NamedAddress).*|.*{_DOMAIN_PATH})")
_ADDRESS = ruled(
    object_of(type=default(_ADDRESS_TYPE, "IPAddress"), value=string(253, least=0))
    | {
        "anyOf": [
            *({"properties": {"value": {"format": family}}} for family in ("ipv4", "ipv6")),
            {"properties": {"type": {"not": {"enum": ["IPAddress"]}}}},
        ]
    },
    {
        "the value is no host name": (
            f"self.type != 'Hostname' || !has(self.value) || self.value.matches(r'^{_WILDCARD}$')"
        )
    },
)
_ADDRESSES = ruled(
    list_of(_ADDRESS, 16),
    {
        "an address is given twice": (
            "self.all(a, !has(a.value) || !(a.type in ['IPAddress', 'Hostname'])"
            " || self.exists_one(b, has(b.value) && b.value == a.value && b.type == a.type))"
        )
    },
)
_KEYS = {
    "a key must be a name of up to 63 characters, which may follow a DNS name and a slash": (
        f"self.all(key, key.matches(r'^({_DOMAIN}/)?[A-Za-z0-9]([A-Za-z0-9_.-]{{0,61}}[A-Za-z0-9])?$')"
        " && !key.matches('^[^/]{253}'))"
    )
}
_INFRASTRUCTURE = object_of(
    labels=ruled(strings(string(63, "([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?", 0), 8), _KEYS),
    annotations=ruled(strings(string(4096, least=0), 16), _KEYS),
    parametersRef=_LOCAL_REFERENCE,
)
_CLIENT_VALIDATION = object_of(
    validation=object_of(
        "caCertificateRefs",
        caCertificateRefs=list_of(_FULL_REFERENCE, 16, minItems=1),
        mode=choice("AllowValidOnly AllowInsecureFallback"),
    )
)
_GATEWAY_TLS = object_of(
    backend=object_of(clientCertificateRef=_reference("", "Secret")),
    frontend=object_of(
        "default",
        default=_CLIENT_VALIDATION,
        perPort=list_of(object_of("port tls", port=PORT, tls=_CLIENT_VALIDATION), 64, by="port"),
    ),
)
_LISTENER_STATUS = object_of(
    "name attachedRoutes conditions",
    name=_NAME,
    attachedRoutes=number(0),
    supportedKinds=_ROUTE_KINDS,
    conditions=CONDITIONS,
)
_GATEWAY_STATUS = object_of(
    addresses=list_of(_ADDRESS | {"required": ["value"]}, 16),
    listeners=list_of(_LISTENER_STATUS, 64, by="name"),
    attachedListenerSets=number(0),
    conditions=CONDITIONS,
)
GATEWAY = object_of(
    "spec",
    spec=object_of(
        "gatewayClassName listeners",
        gatewayClassName=_NAME,
        listeners=_LISTENERS,
        addresses=_ADDRESSES,
        infrastructure=_INFRASTRUCTURE,
        allowedListeners=object_of(namespaces=_namespaces("None Same All Selector")),
        tls=_GATEWAY_TLS,
    ),
    status=default(_GATEWAY_STATUS, _pending("Accepted", "Programmed")),
)

# ── GatewayClass and ReferenceGrant ──────────────────────────────────────────────────────────────────────────

_FEATURES = list_of(object_of("name", name=STRING), 64, by="name")
GATEWAY_CLASS = object_of(
    "spec",
    spec=object_of(
        "controllerName",
        controllerName=ruled(_CONTROLLER, {"field is immutable": "oldSelf == self"}),
        description=string(64, least=0),
        parametersRef=_FULL_REFERENCE,
    ),
    status=default(object_of(conditions=CONDITIONS, supportedFeatures=_FEATURES), _pending("Accepted")),
)
_GRANTEE = object_of("group kind namespace", group=_GROUP, kind=_KIND, namespace=_NAMESPACE)
_GRANTED = object_of("group kind", group=_GROUP, kind=_KIND, name=_NAME)
REFERENCE_GRANT = object_of(
    "spec",
    spec=object_of("from to", to=list_of(_GRANTED, 16, minItems=1), **{"from": list_of(_GRANTEE, 16, minItems=1)}),
)
