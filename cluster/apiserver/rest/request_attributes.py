"""What an HTTP request does, in the words of authorization: a verb, and a resource or a path.

Source: Kubernetes, "Authorization Overview", "Determine the request verb".
"""

from collections.abc import Mapping

from cluster.api.selectors import parse_field_selector
from cluster.apiserver.auth.attributes import Attributes
from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest.request_info import (
    MetricsInfo,
    NonResourceInfo,
    RequestInfo,
    ResourceInfo,
    ReviewInfo,
    unquote_segment,
)
from cluster.apiserver.rest.requests import parse_bool_parameter
from cluster.apiserver.rest.review_kinds import BINDING

CONNECT_SUBRESOURCES = ("exec", "attach", "portforward")
_VERBS = {"GET": "get", "HEAD": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}


def attributes_of(method: str, info: RequestInfo, path: str = "", query: Mapping[str, str] | None = None) -> Attributes:
    """A collection of which the `query` selects one name is that one object. BadRequest for a query that cannot be
    read."""
    query = query or {}
    if isinstance(info, NonResourceInfo):
        return Attributes({"GET": "get", "HEAD": "get"}.get(method, method.lower()), path=path)
    if isinstance(info, ReviewInfo):
        verb = {"POST": "create", "GET": "get"}.get(method, method.lower())
        return Attributes(verb, info.kind.group, info.kind.plural, namespace=info.namespace)
    if isinstance(info, MetricsInfo):
        verb = "get" if info.name else "list"
        return Attributes(verb, info.kind.group, info.kind.plural, "", info.namespace, info.name)
    if info.subresource == "binding" and not info.name:
        return Attributes(_verb(method, info, query), "", BINDING.plural, namespace=info.namespace)
    verb, namespace, name, node = _verb(method, info, query), info.namespace, info.name, ""
    if not name and (fields := query.get("fieldSelector", "")):
        selector = parse_field_selector(fields)
        name, node = selector.exact("metadata.name") or "", selector.exact("spec.nodeName") or ""
    if info.kind.kind == "Namespace":  # it is in itself
        namespace = name
    return Attributes(verb, info.kind.group, info.kind.plural, info.subresource, namespace, name, node=node)


def attributes_of_any_group(method: str, path: str, query: Mapping[str, str]) -> Attributes:
    """Does what `attributes_of` does for a path below /apis/GROUP/VERSION, whose kinds need not be known."""
    _, group, _, *words = map(unquote_segment, path.strip("/").split("/"))
    if not all(words):  # the other server might skip the empty part, and serve what was not authorized
        raise bad_request("the path has an empty part")
    if not words:
        return attributes_of(method, NonResourceInfo(path), path)
    verb, namespace = _VERBS.get(method, ""), ""
    if verb == "get" and words[0] == "watch" and words[1:]:
        verb, words = "watch", words[1:]
    if words[0] == "namespaces" and words[1:]:
        namespace, words = words[1], words[2:] or words
    resource, name, subresource = (*words, "", "")[:3]
    if verb == "get" and not name:
        verb = "watch" if parse_bool_parameter(query, "watch") else "list"
        name = parse_field_selector(query.get("fieldSelector", "")).exact("metadata.name") or ""
    elif verb == "delete" and not name:
        verb = "deletecollection"
    return Attributes(verb, group, resource, subresource, namespace, name)


def _verb(method: str, info: ResourceInfo, query: Mapping[str, str]) -> str:
    if method == "GET" and not info.subresource:
        if info.watch or parse_bool_parameter(query, "watch"):
            return "watch"
        return "get" if info.name else "list"
    if method == "GET" and info.subresource in CONNECT_SUBRESOURCES:
        return "create"  # a WebSocket begins with a GET, but a right to read must not run commands
    if method == "DELETE":
        return "delete" if info.name else "deletecollection"
    return _VERBS.get(method, "get")
