"""From method, query and body of an HTTP request to a verb of `registry` and its arguments.

Source: Kubernetes API concepts, "API verbs"; the queries are those of
meta/v1 ListOptions, CreateOptions, UpdateOptions, PatchOptions and DeleteOptions.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest.options import check_delete_options, check_list_options, check_write_options
from cluster.apiserver.rest.request_info import ResourceInfo
from cluster.apiserver.rest.serialization import negotiation
from cluster.base.errors import StatusError

Object = dict[str, Any]
Query = Mapping[str, str]
"""The first value of each parameter."""

NOT_ALLOWED = "the server does not allow this method on the requested resource"
TRUE = ("1", "true", "t", "True", "TRUE")
FALSE = ("", "0", "false", "f", "False", "FALSE")
DEFAULT_TIMEOUT, MAX_TIMEOUT = 60.0, 60.0
"""Seconds that a request may take: of clients that name none, and the most that a client may name."""
ORPHANING_KINDS = ("Job", "ReplicationController")
"""A deletion without a propagationPolicy leaves their pods alone, as before there was garbage collection. kubectl sends
one always."""
_STREAMS = ("log", "exec", "attach", "portforward")
_DELETE_OPTIONS = {
    "gracePeriodSeconds": (int, "a whole number"),
    "propagationPolicy": (str, "a string"),
    "orphanDependents": (bool, "true or false"),
    "dryRun": (list, "a list of strings"),
}


@dataclass(slots=True, unsafe_hash=True)  # not frozen, which would make each request pay a call for each field
class ResourceOperation:
    """`verb`: of `registry` ("list", "update-status"), "watch", or a streaming subresource ("log", "exec"). `args`: as
    in the same request on the bus. `status`: HTTP's, of a success. `timeout`: seconds of a watch (0: the server's
    choice). `bookmarks`: whether a watch gets them."""

    verb: str
    args: Object = field(default_factory=dict)
    status: int = 200
    timeout: float = 0.0
    bookmarks: bool = False
    send_initial_events: bool = False
    """Whether a watch begins with all objects, and a bookmark after them (sendInitialEvents)."""
    changes_only: bool = False
    """sendInitialEvents=false."""


def parse_operation(
    method: str, resource: ResourceInfo, query: Query, body: Any = None, content_type: str = ""
) -> ResourceOperation:
    """`body`: the decoded object, or None. MethodNotAllowed, BadRequest, NotFound for a subresource that the kind does
    not have, UnsupportedMediaType for a patch of an unknown type."""
    if resource.kind.read_only and (method != "GET" or resource.subresource):
        raise StatusError("MethodNotAllowed", NOT_ALLOWED)
    if method != "GET" and (resource.watch or (resource.kind.namespaced and not resource.namespace)):
        raise StatusError("MethodNotAllowed", NOT_ALLOWED)
    if resource.watch:
        return _watch_operation(resource, query)
    writes = method == "POST" or (method in ("PUT", "PATCH") and resource.name)
    if writes and resource.subresource not in _STREAMS:
        check_write_options(method, query, applies=method == "PATCH" and patch_type(content_type) == "apply")
    if resource.subresource:
        return _subresource_operation(method, resource, query, body, content_type)
    where = _namespace_args(resource)
    if not resource.name:
        if method == "GET":
            return (
                _watch_operation(resource, query)
                if parse_bool_parameter(query, "watch")
                else _list_operation(resource, query)
            )
        if method == "POST":
            return ResourceOperation(
                "create", {**where, **_write_args(query), "object": object_for_url(resource, body)}, 201
            )
        if method == "DELETE" and "deletecollection" in resource.kind.verbs:
            return ResourceOperation(
                "delete-collection", {**where, **_selector_args(query), **_delete_args(query, body, resource.kind.key)}
            )
        raise StatusError("MethodNotAllowed", NOT_ALLOWED)
    named = {**where, "name": resource.name}
    if method == "GET":
        if parse_bool_parameter(query, "watch"):
            return _watch_operation(resource, query)
        return ResourceOperation("get", {**named, "resourceVersion": query.get("resourceVersion", "")})
    if method == "PUT":
        return ResourceOperation("update", {**where, **_write_args(query), "object": object_for_url(resource, body)})
    if method == "PATCH":
        return ResourceOperation(
            "patch", {**named, **_write_args(query), **_patch_args(resource, query, body, content_type)}
        )
    if method == "DELETE":
        return ResourceOperation("delete", {**named, **_delete_args(query, body, resource.kind.key)})
    raise StatusError("MethodNotAllowed", NOT_ALLOWED)


# ── subresources ─────────────────────────────────────────────────────────────────────────────────────────────


def _subresource_operation(
    method: str, resource: ResourceInfo, query: Query, body: Any, content_type: str
) -> ResourceOperation:
    kind, sub = resource.kind, resource.subresource
    named = {**_namespace_args(resource), "name": resource.name}
    if sub == "status" and kind.status:
        return _part_operation(method, resource, query, body, content_type)
    if sub == "scale" and kind.scale:
        return _scale_operation(method, resource, query, body, content_type)
    if kind.kind == "Pod" and sub in _STREAMS:
        if method not in ("GET", "POST"):
            raise StatusError("MethodNotAllowed", NOT_ALLOWED)
        return ResourceOperation(sub, named)
    if kind.kind == "Pod" and sub == "ephemeralcontainers":
        return _part_operation(method, resource, query, body, content_type, "ephemeral")
    if kind.kind == "Pod" and sub == "resize":
        return _part_operation(method, resource, query, body, content_type, "resize")
    if kind.kind == "Pod" and sub == "binding" and method == "POST":
        return ResourceOperation("bind", named | _binding_args(resource, query, _map(body)), 201)
    if kind.kind == "Pod" and sub == "eviction" and method == "POST":
        meta = _map(_map(body, "the body of the request is an object").get("metadata"), "metadata is a map")
        if meta.get("name") != resource.name:
            raise bad_request("name in URL does not match name in Eviction object")
        options = _delete_args({}, object_for_url(resource, body, typed=False).get("deleteOptions"))
        options |= {"dryRun": options["dryRun"] or "dryRun" in query, "fieldManager": "kube-apiserver"}
        return ResourceOperation("evict", named | options, 201)
    if kind.kind == "CertificateSigningRequest" and sub == "approval":
        return _part_operation(method, resource, query, body, content_type, "approval")
    if kind.kind == "ServiceAccount" and sub == "token" and method == "POST":
        return ResourceOperation("token", {**named, "object": body}, 201)
    if kind.kind == "Namespace" and sub == "finalize" and method == "PUT":
        return ResourceOperation("update-finalize", {**_write_args(query), "object": object_for_url(resource, body)})
    if kind.kind == "Pod" and sub == "binding" or (sub, kind.kind) in (("eviction", "Pod"), ("finalize", "Namespace")):
        raise StatusError("MethodNotAllowed", NOT_ALLOWED)
    raise StatusError("NotFound", "the server could not find the requested resource")


def _binding_args(resource: ResourceInfo, query: Query, body: Mapping[str, Any]) -> Object:
    target, meta = _map(body.get("target")), object_for_url(resource, body, typed=False)["metadata"]
    if target.get("kind") not in (None, "", "Node"):
        raise bad_request(f"target.kind is {target['kind']!r:.64}, but a pod is bound to a Node")
    named = {"name": str(meta.get("name") or ""), "uid": str(meta.get("uid") or ""), "metadata": meta}
    return {**named, "node": str(target.get("name") or ""), "dryRun": "dryRun" in query}


def _part_operation(
    method: str, resource: ResourceInfo, query: Query, body: Any, content_type: str, part: str = "status"
) -> ResourceOperation:
    named = {**_namespace_args(resource), "name": resource.name}
    if method == "GET":
        return ResourceOperation("get", {**named, "resourceVersion": query.get("resourceVersion", "")})
    if method == "PUT":
        return ResourceOperation(f"update-{part}", {**_write_args(query), "object": object_for_url(resource, body)})
    if method == "PATCH":
        return ResourceOperation(
            f"patch-{part}", {**named, **_write_args(query), **_patch_args(resource, query, body, content_type)}
        )
    raise StatusError("MethodNotAllowed", NOT_ALLOWED)


def _scale_operation(
    method: str, resource: ResourceInfo, query: Query, body: Any, content_type: str
) -> ResourceOperation:
    named = {**_namespace_args(resource), "name": resource.name}
    if method == "GET":
        return ResourceOperation("get-scale", named)
    if method == "PUT":
        return ResourceOperation(
            "update-scale", {**_write_args(query), "object": object_for_url(resource, body, typed=False)}
        )
    if method == "PATCH":
        patch = _patch_args(resource, query, body, content_type)
        return ResourceOperation("patch-scale", {**named, **_write_args(query), **patch})
    raise StatusError("MethodNotAllowed", NOT_ALLOWED)


# ── parts ────────────────────────────────────────────────────────────────────────────────────────────────────


def _namespace_args(resource: ResourceInfo) -> Object:
    return {"namespace": resource.namespace}


def _selector_args(query: Query) -> Object:
    return {"labels": query.get("labelSelector", ""), "fields": query.get("fieldSelector", "")}


def _list_operation(resource: ResourceInfo, query: Query) -> ResourceOperation:
    args = {
        **_namespace_args(resource),
        **_selector_args(query),
        "limit": max(parse_int_parameter(query, "limit") or 0, 0),
        "continue": query.get("continue", ""),
        "resourceVersion": query.get("resourceVersion", ""),
    }
    match = query.get("resourceVersionMatch", "")
    check_list_options(query, watches=False)
    parse_int_parameter(query, "timeoutSeconds")  # it has to be a number, although only a watch uses it
    if args["continue"] and args["resourceVersion"] not in ("", "0"):
        raise bad_request("specifying resource version is not allowed when using continue")
    exact = match == "Exact" or (not match and args["limit"] and args["resourceVersion"] not in ("", "0"))
    if exact and not args["continue"]:  # the first page of that very revision
        args["continue"] = f"{args['resourceVersion']}:\0"
    return ResourceOperation("list", args)


def _watch_operation(resource: ResourceInfo, query: Query) -> ResourceOperation:
    if "watch" not in resource.kind.verbs:
        raise StatusError("MethodNotAllowed", NOT_ALLOWED)
    fields = query.get("fieldSelector", "")
    if resource.name:
        fields = ",".join(part for part in (fields, f"metadata.name={resource.name}") if part)
    args = {
        **_namespace_args(resource),
        "labels": query.get("labelSelector", ""),
        "fields": fields,
        "resourceVersion": query.get("resourceVersion", ""),
    }
    initial = parse_bool_parameter(query, "sendInitialEvents")
    check_list_options(query, watches=True)
    seconds = parse_int_parameter(query, "timeoutSeconds") or 0
    return ResourceOperation(
        "watch",
        args,
        timeout=float(seconds),
        bookmarks=parse_bool_parameter(query, "allowWatchBookmarks"),
        send_initial_events=initial,
        changes_only="sendInitialEvents" in query and not initial,
    )


def _write_args(query: Query) -> Object:
    """The arguments that create, update and patch have in common."""
    return {
        "dryRun": "dryRun" in query,
        "fieldValidation": query.get("fieldValidation") or "Warn",
        "fieldManager": query.get("fieldManager", ""),
        "force": parse_bool_parameter(query, "force"),
    }


def _delete_args(query: Query, body: Any, kind: str = "") -> Object:
    """Returns the arguments for the DeleteOptions in the body, or in the query if there is no body."""
    options = _delete_options_in(query) if body is None else _map(body)
    for name, (right, what) in _DELETE_OPTIONS.items():
        if options.get(name) is not None and type(options[name]) is not right:
            raise bad_request(f"{name} is {what}")
    check_delete_options(options)
    conditions, orphan = _map(options.get("preconditions")), options.get("orphanDependents")
    implied = "Background" if orphan is False else "Orphan" if orphan or kind in ORPHANING_KINDS else ""
    return {
        "uid": str(conditions.get("uid") or ""),
        "resourceVersion": str(conditions.get("resourceVersion") or ""),
        "grace": options.get("gracePeriodSeconds"),
        "propagation": options.get("propagationPolicy") or implied,
        # Kubernetes ignores the query beside a body, and would delete the object.
        "dryRun": bool(options.get("dryRun")) or "dryRun" in query,
        "mayAnswerAccepted": orphan is False,
        "orphansByDefault": orphan is None and not options.get("propagationPolicy") and kind in ORPHANING_KINDS,
    }


def _delete_options_in(query: Query) -> Object:
    return {
        "gracePeriodSeconds": parse_int_parameter(query, "gracePeriodSeconds"),
        "propagationPolicy": query.get("propagationPolicy"),
        "orphanDependents": parse_bool_parameter(query, "orphanDependents") if "orphanDependents" in query else None,
        "dryRun": [query["dryRun"]] if "dryRun" in query else None,
        "preconditions": {name: query.get(name) for name in ("uid", "resourceVersion")},
    }


def object_for_url(resource: ResourceInfo, body: Any, *, typed: bool = True) -> Object:
    """The body with the namespace of the URL. It must not contradict the URL; kind and apiVersion may be missing
    (the Python client omits them)."""
    obj = dict(_map(body, "the body of the request is an object"))
    meta = dict(_map(obj.get("metadata"), "metadata is a map"))
    given = meta.get("namespace") or ""
    if resource.namespace:
        if given and given != resource.namespace:
            raise bad_request("the namespace of the provided object does not match the namespace sent on the request")
        meta["namespace"] = resource.namespace
    elif resource.kind.namespaced and not given:
        meta["namespace"] = "default"
    elif not resource.kind.namespaced:
        meta.pop("namespace", None)
    if resource.name and meta.get("name") != resource.name:
        text = f"the name of the object ({meta.get('name', '')}) does not match the name on the URL ({resource.name})"
        raise bad_request(text)
    if typed:
        for field_, right in (("kind", resource.kind.kind), ("apiVersion", resource.kind.api_version)):
            obj[field_] = obj.get(field_) or right
    return {**obj, "metadata": meta}


def _patch_args(resource: ResourceInfo, query: Query, body: Any, content_type: str) -> Object:
    """Returns the patch and its type. An applied configuration gets the URL's namespace and name."""
    type = patch_type(content_type)
    if type != "apply":
        return {"patch": body, "type": type}
    meta = _map(_map(body, "the body of the request is an object").get("metadata"), "metadata is a map")
    named = {**body, "metadata": {"name": resource.name, **meta}}
    config = object_for_url(resource, named, typed=False)
    if not config.get("kind") or not config.get("apiVersion"):
        raise bad_request("Object 'Kind' is missing" if not config.get("kind") else "apiVersion is missing")
    return {"patch": config, "type": type, "onlyIfExists": not meta.get("name")}


def patch_type(content_type: str) -> str:
    """json, merge, strategic or apply."""
    found = negotiation.PATCH_TYPES.get(negotiation.media_type_of(content_type))
    if found is None:
        raise negotiation.unsupported_media_type(content_type, tuple(negotiation.PATCH_TYPES))
    return found


def parse_bool_parameter(query: Query, name: str) -> bool:
    """As in Kubernetes, every word that does not say no says yes."""
    text = query.get(name)
    return text is not None and (text in TRUE or text.lower() not in FALSE or (name == "watch" and not text))


def parse_int_parameter(query: Query, name: str) -> int | None:
    text = query.get(name, "")
    if not text:
        return None
    digits = text.removeprefix("-")
    if not (digits.isascii() and digits.isdecimal() and len(digits) < 19):
        raise bad_request(f'strconv.ParseInt: parsing "{text[:64]}": invalid syntax ({name})')
    return int(text)


def parse_timeout(text: str) -> float:
    """Seconds of the query parameter `timeout` ("32s", "1m0s"), within bounds. BadRequest."""
    if not text:
        return DEFAULT_TIMEOUT
    seconds, number = 0.0, ""
    units = {"h": 3600.0, "m": 60.0, "s": 1.0}
    for letter in text.replace("ms", "\0"):
        if letter.isdecimal() or letter == ".":
            number += letter
            continue
        try:
            seconds += float(number) * (0.001 if letter == "\0" else units[letter])
        except ValueError, KeyError:
            raise bad_request(f"invalid timeout {text[:32]!r}") from None
        number = ""
    if number not in ("", "0") or seconds < 0:
        raise bad_request(f"invalid timeout {text[:32]!r}: a unit is missing")
    return min(seconds, MAX_TIMEOUT) or DEFAULT_TIMEOUT


def _map(value: Any, what: str = "") -> Mapping[str, Any]:
    if value is None and not what:
        return {}
    if value is None and what.startswith("metadata"):
        return {}
    if type(value) is not dict:
        raise bad_request(what or "a map is expected here")
    return value
