"""Whether a user may do something: the authorizers in their order, Kubernetes' words for a refusal, and impersonation.

Source: Kubernetes, "Authorization Overview" (any authorizer may allow, else the request is Forbidden) and
"Authenticating", "User impersonation".
"""

from collections.abc import Mapping, Sequence

from cluster.apiserver.auth.attributes import (
    ACCOUNT,
    ANONYMOUS,
    AUTHENTICATED,
    SUPERUSERS,
    Attributes,
    Authorizer,
    GroupAuthorizer,
    PolicyRule,
    UserInfo,
    service_account_user,
)
from cluster.apiserver.rest.review_kinds import AUTHENTICATION, AUTHORIZATION, SELF_REVIEWS
from cluster.base.errors import StatusError

PUBLIC_PATHS = ("/healthz", "/livez", "/readyz", "/version")
AUTHORIZERS: tuple[Authorizer, ...] = (
    SUPERUSERS,
    # Kubernetes: system:basic-user and system:discovery.
    GroupAuthorizer(
        AUTHENTICATED,
        (
            PolicyRule(("create",), (AUTHENTICATION, AUTHORIZATION), SELF_REVIEWS),
            PolicyRule(("get",), paths=("/api", "/api/*", "/apis", "/apis/*", "/openapi", "/openapi/*")),
        ),
    ),
    # Kubernetes: system:public-info-viewer.
    GroupAuthorizer("", (PolicyRule(("get",), paths=PUBLIC_PATHS),)),
)
"""Of an apiserver without RBAC: administrators may do everything, other users may read what the API offers."""
EXTRA_HEADER_PREFIX = "impersonate-extra-"


def authorize(user: UserInfo, attributes: Attributes, authorizers: Sequence[Authorizer]) -> None:
    """Forbidden, in Kubernetes' words, if no authorizer allows it."""
    for authorizer in authorizers:
        if authorizer.allows(user, attributes):
            return
    raise forbidden_error(user, attributes, authorizer_reasons(user, attributes, authorizers))


def authorizer_reasons(user: UserInfo, attributes: Attributes, authorizers: Sequence[Authorizer]) -> str:
    """The authorizers' explanations, beyond yes and no."""
    return "; ".join(text for authorizer in authorizers if (text := authorizer.explain(user, attributes)))


def forbidden_error(user: UserInfo, attributes: Attributes, why: str = "") -> StatusError:
    tail = f": {why}" if why else ""
    if attributes.path:
        return StatusError(
            "Forbidden", f'forbidden: User "{user.name}" cannot {attributes.verb} path "{attributes.path}"{tail}'
        )
    what = f"{attributes.resource}/{attributes.subresource}" if attributes.subresource else attributes.resource
    qualified = f"{attributes.resource}.{attributes.group}" if attributes.group else attributes.resource
    subject = f'{qualified} "{attributes.name}"' if attributes.name else qualified
    where = f'in the namespace "{attributes.namespace}"' if attributes.namespace else "at the cluster scope"
    text = (
        f'{subject} is forbidden: User "{user.name}" cannot {attributes.verb} resource "{what}" '
        f'in API group "{attributes.group}"'
    )
    details = {"name": attributes.name, "group": attributes.group, "kind": attributes.resource}
    return StatusError("Forbidden", f"{text} {where}{tail}", details)


def requests_impersonation(headers: Mapping[str, str]) -> bool:
    """Whether a request is made on behalf of another user; `headers`: names in small letters."""
    return "\nimpersonate-" in "\n" + "\n".join(headers)


def impersonated_user(requester: UserInfo, headers: Mapping[str, str], authorizers: Sequence[Authorizer]) -> UserInfo:
    """The user that a request is made for (kubectl --as, --as-group, --as-uid). Forbidden if `requester` may not act
    for that user; BadRequest for groups without a user. Several values of one header are joined by commas."""
    user = headers.get("impersonate-user", "")
    groups = tuple(group.strip() for group in headers.get("impersonate-group", "").split(",") if group.strip())
    uid = headers.get("impersonate-uid", "")
    extra = {
        name.removeprefix(EXTRA_HEADER_PREFIX): value
        for name, value in headers.items()
        if name.startswith(EXTRA_HEADER_PREFIX)
    }
    if not user:
        if groups or uid or extra:
            what = "groups" if groups else "uid" if uid else "extra"
            raise StatusError("BadRequest", f"requested {what} for impersonation without impersonating a user")
        return requester
    namespace, colon, name = user.removeprefix(ACCOUNT).partition(":")
    of_account = user.startswith(ACCOUNT) and bool(colon)
    if of_account:
        account = Attributes("impersonate", resource="serviceaccounts", namespace=namespace, name=name)
        authorize(requester, account, authorizers)
    else:
        authorize(requester, Attributes("impersonate", resource="users", name=user), authorizers)
    for group in groups:
        authorize(requester, Attributes("impersonate", resource="groups", name=group), authorizers)
    if uid:
        authorize(requester, Attributes("impersonate", AUTHENTICATION, "uids", name=uid), authorizers)
    for key, value in extra.items():
        authorize(requester, Attributes("impersonate", AUTHENTICATION, "userextras", key, name=value), authorizers)
    if user == ANONYMOUS.name:
        return ANONYMOUS
    if of_account and not groups:
        groups = service_account_user(namespace, name).groups
    rest = () if AUTHENTICATED in groups else (AUTHENTICATED,)
    return UserInfo(user, (*groups, *rest), uid, tuple((key, (value,)) for key, value in sorted(extra.items())))
