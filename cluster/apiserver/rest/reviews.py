"""The status of a review: SelfSubjectReview, TokenReview, SubjectAccessReview and its variants, SelfSubjectRulesReview.
The same authenticator and authorizers decide as for requests."""

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from cluster.api.kind import Kind
from cluster.api.meta import Object
from cluster.api.selectors import parse_field_selector, parse_label_selector
from cluster.api.validation.validate import invalid_error
from cluster.apiserver.auth.attributes import MASTERS, Attributes, Authorizer, UserInfo
from cluster.apiserver.auth.authorization import authorizer_reasons
from cluster.apiserver.auth.tokens import InvalidToken
from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest import review_specs
from cluster.apiserver.rest.request_info import ReviewInfo
from cluster.base.errors import StatusError, UsageError

if TYPE_CHECKING:  # it loads cryptography, which takes 10 MB that a simulated run has no use for
    from cluster.apiserver.auth.authenticator import Authenticator


def user_info(user: UserInfo) -> dict[str, Any]:
    """The user in the API's form."""
    info: dict[str, Any] = {"username": user.name, "groups": list(user.groups)}
    if user.uid:
        info["uid"] = user.uid
    if user.extra:
        info["extra"] = {name: list(values) for name, values in user.extra}
    return info


_ATTRIBUTES = ("verb", "group", "resource", "subresource", "namespace", "name")


async def answer_review(
    info: ReviewInfo,
    body: Any,
    user: UserInfo,
    auth: Authenticator | None,
    authorizers: Sequence[Authorizer],
    timeout: float,
) -> Object:
    """Returns a review of any kind with its status. A refusal counts only if the roles are as new as the store's."""
    if info.kind.kind == "TokenReview":
        return await answer_token_review(body, auth, timeout)
    found = answer_access_review(info, body, user, authorizers)
    if auth is None or found["status"].get("allowed") is not False:
        return found
    await auth.wait_until_fresh()
    return answer_access_review(info, body, user, authorizers)


def answer_access_review(info: ReviewInfo, body: Any, user: UserInfo, authorizers: Sequence[Authorizer]) -> Object:
    """The review in `body` with its status. BadRequest or Invalid."""
    kind = info.kind
    obj = dict(body) if type(body) is dict else {}
    for name, expected in (("kind", kind.kind), ("apiVersion", kind.api_version)):
        if obj.get(name, expected) != expected:
            raise bad_request(f"the object's {name} is {obj[name]!s:.64}; this path is for {expected}")
    spec, wrong = review_specs.decode(kind.kind, obj, info.namespace)
    if wrong:
        raise invalid_error(Kind(kind.kind, kind.group, kind.version, kind.plural, kind.singular), "", wrong)
    meta: Object = {}
    if info.namespace:
        meta["namespace"] = info.namespace
    head = {"kind": kind.kind, "apiVersion": kind.api_version, "metadata": meta}
    if kind.kind == "SelfSubjectReview":
        return {**head, "status": {"userInfo": user_info(user)}}
    if kind.kind == "SelfSubjectRulesReview":
        return {**head, "spec": spec, "status": _rules(user, str(spec.get("namespace") or ""), authorizers)}
    named = UserInfo(spec.get("user", ""), tuple(spec.get("groups", ())), spec.get("uid", ""))
    subject, attributes = user if kind.kind == "SelfSubjectAccessReview" else named, _review_attributes(spec)
    status: Object = {"allowed": any(authorizer.allows(subject, attributes) for authorizer in authorizers)}
    if MASTERS not in subject.groups and (reason := authorizer_reasons(subject, attributes, authorizers)):
        status["reason"] = reason
    if unread := list(_unreadable_selectors(spec.get("resourceAttributes") or {})):
        status["evaluationError"] = "; ".join(unread)
    return {**head, "spec": spec, "status": status}


def _rules(user: UserInfo, namespace: str, authorizers: Sequence[Authorizer]) -> Object:
    rules = [rule for authorizer in authorizers for rule in authorizer.rules(user, namespace)]
    resources = [
        {"verbs": list(rule.verbs), "apiGroups": list(rule.groups), "resources": list(rule.resources)}
        | ({"resourceNames": list(rule.names)} if rule.names else {})
        for rule in rules
        if rule.resources
    ]
    paths = [{"verbs": list(rule.verbs), "nonResourceURLs": list(rule.paths)} for rule in rules if rule.paths]
    return {"resourceRules": resources, "nonResourceRules": paths, "incomplete": False}


def _unreadable_selectors(asked: Mapping[str, Any]) -> Iterator[str]:
    for name, parse in (("fieldSelector", parse_field_selector), ("labelSelector", parse_label_selector)):
        selector = asked.get(name) or {}
        try:
            parse(selector.get("rawSelector", ""))
        except StatusError, UsageError, ValueError:
            yield f"spec.resourceAttributes.{name} ignored due to parse error"
        known = ("In", "NotIn") if name == "fieldSelector" else ("In", "NotIn", "Exists", "DoesNotExist")
        usable = [
            each["operator"] in known and (name == "labelSelector" or len(each["values"]) == 1)
            for each in selector.get("requirements", ())
        ]
        if not all(usable):
            yield f"spec.resourceAttributes.{name} {'partially ' * any(usable)}ignored due to parse error"


def _review_attributes(spec: Mapping[str, Any]) -> Attributes:
    """The authorizers decide without a request's selectors, so those of a review do not count either."""
    if (other := spec.get("nonResourceAttributes")) is not None:
        return Attributes(other.get("verb", ""), path=other.get("path", ""))
    return Attributes(**{name: spec["resourceAttributes"].get(name, "") for name in _ATTRIBUTES})


async def answer_token_review(body: Any, auth: Authenticator | None, timeout: float) -> Object:
    """The TokenReview in `body` with its status. BadRequest."""
    spec = body.get("spec") if type(body) is dict else None
    if type(spec) is not dict:
        raise bad_request("spec must be an object")
    token, audiences = spec.get("token") or "", spec.get("audiences") or []
    if type(token) is not str or type(audiences) is not list or any(type(word) is not str for word in audiences):
        raise bad_request("spec.token must be a string and spec.audiences a list of strings")
    if not token:
        raise bad_request("token is required for TokenReview in authentication")
    head = {"kind": "TokenReview", "apiVersion": "authentication.k8s.io/v1", "metadata": {}}
    return {**head, "spec": spec, "status": await _token_review_status(token, audiences, auth, timeout)}


async def _token_review_status(token: str, audiences: list[str], auth: Authenticator | None, timeout: float) -> Object:
    if auth is None:
        return {"authenticated": False, "user": {}, "error": "this server does not authenticate by token"}
    for audience in audiences or [auth.access.issuer]:
        try:
            user = await auth.authenticate_token(token, (audience,), timeout)
        except InvalidToken as error:
            reason = str(error)
        else:
            others = (other for other in audiences if other != audience and auth.has_audience(token, other))
            return {"authenticated": True, "user": user_info(user), "audiences": [audience, *others]}
    return {"authenticated": False, "user": {}, "error": f"[invalid bearer token, {reason}]"}
