"""Reviews of authentication and authorization, and impersonation."""

from typing import Any

import pytest

from cluster.apiserver.auth.attributes import (
    ANONYMOUS,
    AUTHENTICATED,
    MASTERS,
    UNAUTHENTICATED,
    Attributes,
    PolicyRule,
    UserInfo,
)
from cluster.apiserver.auth.authorization import AUTHORIZERS, impersonated_user
from cluster.apiserver.rest import reviews
from cluster.apiserver.rest.request_info import ReviewInfo, parse_path
from cluster.base.errors import StatusError
from tests.cluster.apiserver.rest.test_handlers import Browser, browse

Object = dict[str, Any]

ADMIN = UserInfo("kubernetes-admin", (MASTERS, AUTHENTICATED))
JANE = UserInfo("jane", ("developers", AUTHENTICATED))
AUTHN, AUTHZ = "/apis/authentication.k8s.io/v1", "/apis/authorization.k8s.io/v1"


def ask(path: str, body: Object | None, user: UserInfo = ADMIN) -> Object:
    named = parse_path(path)
    assert isinstance(named, ReviewInfo)
    return reviews.answer_access_review(named, body, user, AUTHORIZERS)


def may(spec: Object, user: UserInfo = ADMIN, kind: str = "selfsubjectaccessreviews") -> bool:
    allowed: bool = ask(f"{AUTHZ}/{kind}", {"spec": spec}, user)["status"]["allowed"]
    return allowed


def test_self_subject_review() -> None:
    answer = ask(f"{AUTHN}/selfsubjectreviews", {}, JANE)
    assert answer["status"] == {"userInfo": {"username": "jane", "groups": ["developers", AUTHENTICATED]}}


def test_self_subject_access_review() -> None:
    pods = {"resourceAttributes": {"verb": "create", "resource": "pods", "namespace": "default"}}
    assert may(pods)
    assert not may(pods, JANE)
    assert may({"nonResourceAttributes": {"verb": "get", "path": "/apis/apps"}}, JANE)
    assert not may({"nonResourceAttributes": {"verb": "get", "path": "/metrics"}}, JANE)
    assert may({"nonResourceAttributes": {"verb": "get", "path": "/livez/"}}, ANONYMOUS)
    self = {"verb": "create", "group": "authorization.k8s.io", "resource": "selfsubjectaccessreviews"}
    assert may({"resourceAttributes": self}, JANE)


def test_subject_access_review() -> None:
    spec = {"user": "jane", "resourceAttributes": {"verb": "get", "resource": "pods"}}
    assert not may(spec, kind="subjectaccessreviews")
    assert may({**spec, "groups": [MASTERS]}, kind="subjectaccessreviews")
    local = f"{AUTHZ}/namespaces/default/localsubjectaccessreviews"
    with pytest.raises(StatusError, match=r"must match metadata\.namespace"):
        ask(local, {"spec": spec})
    spec["resourceAttributes"] = {"verb": "get", "resource": "pods", "namespace": "default"}
    assert ask(local, {"spec": spec})["status"] == {"allowed": False}


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        ({"spec": {}}, "Invalid"),
        ({"spec": {"resourceAttributes": {}, "nonResourceAttributes": {}}}, "Invalid"),
        ({"spec": {"resourceAttributes": 3}}, "BadRequest"),
        ({"spec": {"resourceAttributes": {"verb": 3}}}, "BadRequest"),
        ({"spec": 3}, "BadRequest"),
        ({"kind": "Pod"}, "BadRequest"),
    ],
)
def test_invalid_reviews(body: Object, reason: str) -> None:
    with pytest.raises(StatusError) as refused:
        ask(f"{AUTHZ}/selfsubjectaccessreviews", body)
    assert refused.value.reason == reason
    with pytest.raises(StatusError):
        ask(f"{AUTHZ}/subjectaccessreviews", {**body, "user": ""})


def test_self_subject_rules_review() -> None:
    status = ask(f"{AUTHZ}/selfsubjectrulesreviews", {"spec": {"namespace": "default"}})["status"]
    assert {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"]} in status["resourceRules"]
    assert not status["incomplete"]
    status = ask(f"{AUTHZ}/selfsubjectrulesreviews", {}, ANONYMOUS)["status"]
    assert status["resourceRules"] == []
    assert status["nonResourceRules"][0]["nonResourceURLs"] == ["/healthz", "/livez", "/readyz", "/version"]


def test_a_rule_has_the_form_of_rbac() -> None:
    rule = PolicyRule(("get", "list"), ("", "apps"), ("pods", "pods/log", "deployments"))
    assert rule.allows(Attributes("get", "", "pods"))
    assert rule.allows(Attributes("get", "", "pods", "log"))
    assert not rule.allows(Attributes("get", "", "pods", "exec"))
    assert not rule.allows(Attributes("delete", "", "pods"))
    assert not rule.allows(Attributes("get", "batch", "jobs"))
    assert not rule.allows(Attributes("get", path="/metrics"))
    assert not PolicyRule(("*",), paths=("*",)).allows(Attributes("get", "", "pods"))


def test_impersonation() -> None:
    headers = {"impersonate-user": "jane", "impersonate-group": "developers, testers"}
    assert impersonated_user(ADMIN, headers, AUTHORIZERS) == UserInfo("jane", ("developers", "testers", AUTHENTICATED))
    assert impersonated_user(ADMIN, {"impersonate-user": "system:anonymous"}, AUTHORIZERS).groups == (UNAUTHENTICATED,)
    assert impersonated_user(JANE, {}, AUTHORIZERS) is JANE
    with pytest.raises(StatusError, match='cannot impersonate resource "users"'):
        impersonated_user(JANE, headers, AUTHORIZERS)
    with pytest.raises(StatusError, match="without impersonating a user"):
        impersonated_user(ADMIN, {"impersonate-group": "x"}, AUTHORIZERS)


def test_reviews_over_https() -> None:
    async def scenario(browser: Browser) -> None:
        path = f"{AUTHZ}/selfsubjectaccessreviews"
        body = {"spec": {"resourceAttributes": {"verb": "delete", "resource": "nodes"}}}
        assert (await browser.raw("POST", path, body)).status == 201
        assert (await browser.ask("POST", path, body))["status"]["allowed"]
        jane: Any = {"impersonate-user": "jane"}
        assert not (await browser.ask("POST", path, body, **jane))["status"]["allowed"]
        refused = await browser.ask("GET", "/api/v1/nodes", **jane)
        assert refused["message"] == (
            'nodes is forbidden: User "jane" cannot list resource "nodes" in API group "" at the cluster scope'
        )
        assert (await browser.ask("GET", "/apis", **jane))["kind"] == "APIGroupList"
        assert (await browser.ask("GET", path))["code"] == 405
        listed = await browser.ask("GET", AUTHZ)
        assert {row["name"]: row["verbs"] for row in listed["resources"]}["subjectaccessreviews"] == ["create"]
        browser.user = ANONYMOUS
        assert (await browser.ask("POST", path, body))["code"] == 403

    browse(scenario)
