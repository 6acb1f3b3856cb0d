"""Roles, bindings and what comes of them: tables of who may do what."""

import pytest

from cluster.apiserver.auth import bootstrap_roles
from cluster.apiserver.auth.attributes import (
    ANONYMOUS,
    AUTHENTICATED,
    Attributes,
    PolicyRule,
    UserInfo,
    service_account_user,
)
from cluster.apiserver.auth.escalation import escalation_message, split_rule, uncovered_rules
from cluster.apiserver.auth.rbac import RbacAuthorizer, parse_rule, rule_to_object, rules_of
from tests.cluster.apiserver.auth.sources import Objects, binding, role, rule

JANE = UserInfo("jane", ("developers", AUTHENTICATED))
BOT = service_account_user("ci", "bot")


def world() -> RbacAuthorizer:
    source = Objects()
    source.add(
        role("reader", rule("get list", "-", "pods pods/log")),
        role("scaler", rule("update", "*", "*/scale"), {"verbs": ["get"], "nonResourceURLs": ["/metrics", "/logs/*"]}),
        role("one-map", rule("get watch", "-", "configmaps", "settings"), namespace="web"),
        binding("developers-read", "ClusterRole/reader", "Group/developers", namespace="web"),
        binding("jane-scales", "ClusterRole/scaler", "User/jane"),
        binding("jane-map", "Role/one-map", "User/jane", namespace="web"),
        binding("bot-reads", "ClusterRole/reader", "ServiceAccount/ci:bot"),
        binding("bot-home", "Role/one-map", "ServiceAccount/bot", namespace="web"),
        binding("lost", "Role/nowhere", "User/jane", namespace="lost"),
    )
    return RbacAuthorizer(source)


@pytest.mark.parametrize(
    ("who", "asked", "allowed"),
    [
        (JANE, Attributes("get", "", "pods", "", "web"), True),
        (JANE, Attributes("get", "", "pods", "log", "web", "a"), True),
        (JANE, Attributes("get", "", "pods", "exec", "web", "a"), False),
        (JANE, Attributes("get", "", "pods", "", "other"), False),
        (JANE, Attributes("list", "", "pods"), False),
        (JANE, Attributes("delete", "", "pods", "", "web"), False),
        (JANE, Attributes("get", "apps", "pods", "", "web"), False),
        (JANE, Attributes("update", "apps", "deployments", "scale", "any", "d"), True),
        (JANE, Attributes("update", "apps", "deployments", "", "any", "d"), False),
        (JANE, Attributes("get", "", "configmaps", "", "web", "settings"), True),
        (JANE, Attributes("watch", "", "configmaps", "", "web", "settings"), True),
        (JANE, Attributes("get", "", "configmaps", "", "web", "others"), False),
        (JANE, Attributes("list", "", "configmaps", "", "web"), False),
        (JANE, Attributes("get", path="/metrics"), True),
        (JANE, Attributes("get", path="/metrics/"), True),
        (JANE, Attributes("get", path="/logs/a/b"), True),
        (JANE, Attributes("get", path="/metrics/slis"), False),
        (JANE, Attributes("post", path="/metrics"), False),
        (BOT, Attributes("list", "", "pods"), True),
        (service_account_user("other", "bot"), Attributes("list", "", "pods"), False),
        (service_account_user("web", "bot"), Attributes("get", "", "configmaps", "", "web", "settings"), True),
        (BOT, Attributes("get", "", "configmaps", "", "web", "settings"), False),
        (ANONYMOUS, Attributes("get", "", "pods", "", "web"), False),
    ],
)
def test_which_user_may_do_what(who: UserInfo, asked: Attributes, allowed: bool) -> None:
    rbac = world()
    assert rbac.allows(who, asked) is allowed
    assert rbac.allows(who, asked) is allowed  # as remembered


def test_a_change_of_roles_counts_at_once() -> None:
    source = Objects()
    rbac = RbacAuthorizer(source)
    asked = Attributes("get", "", "pods", "", "default")
    assert not rbac.allows(JANE, asked)
    source.add(role("reader", rule("get", "-", "pods")), binding("b", "ClusterRole/reader", "User/jane"))
    assert rbac.allows(JANE, asked)
    source.made.pop()
    source.changes += 1
    assert not rbac.allows(JANE, asked)


def test_what_it_has_to_say() -> None:
    rbac = world()
    why = rbac.explain(JANE, Attributes("get", "", "pods", "", "web"))
    assert why == 'RBAC: allowed by RoleBinding "developers-read/web" of ClusterRole "reader" to Group "developers"'
    why = rbac.explain(JANE, Attributes("get", "", "pods", "", "lost"))
    assert why == 'RBAC: role.rbac.authorization.k8s.io "nowhere" not found'
    assert rbac.explain(ANONYMOUS, Attributes("get", "", "pods")) == ""


@pytest.mark.parametrize(
    ("owned", "wanted", "missing"),
    [
        (PolicyRule(("*",), ("*",), ("*",)), PolicyRule(("get",), ("apps",), ("deployments/scale",)), 0),
        (PolicyRule(("get", "list"), ("",), ("pods",)), PolicyRule(("get", "list", "watch"), ("",), ("pods",)), 1),
        (PolicyRule(("get",), ("",), ("pods",), names=("a",)), PolicyRule(("get",), ("",), ("pods",)), 1),
        (PolicyRule(("get",), ("",), ("pods",)), PolicyRule(("get",), ("",), ("pods",), names=("a", "b")), 0),
        (
            PolicyRule(("get",), ("",), ("pods",), names=("a",)),
            PolicyRule(("get",), ("",), ("pods",), names=("a", "b")),
            1,
        ),
        (
            PolicyRule(("update",), ("apps",), ("*/scale",)),
            PolicyRule(("update",), ("apps",), ("deployments/scale",)),
            0,
        ),
        (PolicyRule(("get",), paths=("/logs/*",)), PolicyRule(("get",), paths=("/logs/a", "/metrics")), 1),
        (PolicyRule(("get",), ("",), ("pods",)), PolicyRule(("get",), ("",), ("*",)), 1),
    ],
)
def test_what_is_covered(owned: PolicyRule, wanted: PolicyRule, missing: int) -> None:
    assert len(uncovered_rules([owned], [wanted])) == missing


def test_the_words_of_an_escalation() -> None:
    missing = uncovered_rules(
        [], [PolicyRule(("get", "list"), ("",), ("pods",)), PolicyRule(("get",), paths=("/metrics",))]
    )
    assert escalation_message(JANE, missing) == (
        'user "jane" (groups=["developers" "system:authenticated"]) is attempting to grant RBAC permissions not '
        'currently held:\n{APIGroups:[""], Resources:["pods"], Verbs:["get" "list"]}\n'
        '{NonResourceURLs:["/metrics"], Verbs:["get"]}'
    )


def test_default_roles_are_what_their_names_say() -> None:
    source = Objects()
    source.add(*bootstrap_roles.bootstrap_objects())
    rbac = RbacAuthorizer(source)
    assert not any(rbac.explain(who, Attributes("get", path="/x")) for who in (JANE, BOT, ANONYMOUS))
    assert rbac.allows(JANE, Attributes("create", "authorization.k8s.io", "selfsubjectaccessreviews"))
    assert rbac.allows(JANE, Attributes("get", path="/apis/apps"))
    assert rbac.allows(ANONYMOUS, Attributes("get", path="/livez"))
    assert not rbac.allows(ANONYMOUS, Attributes("get", path="/api"))
    scheduler = UserInfo("system:kube-scheduler", (AUTHENTICATED,))
    assert rbac.allows(scheduler, Attributes("create", "", "pods", "binding", "default"))
    assert not rbac.allows(scheduler, Attributes("delete", "", "nodes", name="worker-0"))
    collector = service_account_user("kube-system", "generic-garbage-collector")
    assert rbac.allows(collector, Attributes("delete", "any.example.com", "widgets", "", "default", "w"))


def test_admin_holds_edit_and_edit_holds_view() -> None:
    roles = {
        obj["metadata"]["name"]: rules_of(obj)
        for obj in bootstrap_roles.bootstrap_objects()
        if obj["kind"] == "ClusterRole"
    }
    assert uncovered_rules(roles["admin"], roles["edit"]) == []
    assert uncovered_rules(roles["edit"], roles["view"]) == []
    secrets = PolicyRule(("get",), ("",), ("secrets",))
    assert uncovered_rules(roles["view"], [secrets])
    assert not uncovered_rules(roles["edit"], [secrets])
    assert uncovered_rules(roles["edit"], [PolicyRule(("create",), ("rbac.authorization.k8s.io",), ("roles",))])


def test_default_roles_come_back_but_additions_stay() -> None:
    wanted = next(obj for obj in bootstrap_roles.bootstrap_objects() if obj["metadata"]["name"] == "system:kube-dns")
    assert bootstrap_roles.reconcile_object(wanted, wanted) is None
    mine = rule("get", "-", "secrets")
    changed = bootstrap_roles.reconcile_object(wanted, {**wanted, "rules": [mine]})
    assert changed is not None
    assert changed["rules"][0] == mine
    assert uncovered_rules(rules_of(changed), rules_of(wanted)) == []
    assert bootstrap_roles.reconcile_object(wanted, changed) is None
    left = {**wanted["metadata"], "annotations": {bootstrap_roles.AUTOUPDATE: "false"}}
    assert bootstrap_roles.reconcile_object(wanted, {**wanted, "metadata": left, "rules": []}) is None


def test_a_rule_there_and_back() -> None:
    for obj in bootstrap_roles.bootstrap_objects():
        for given in obj.get("rules") or ():
            assert parse_rule(rule_to_object(parse_rule(given))) == parse_rule(given)
            assert all(len(part.verbs) == 1 for part in split_rule(parse_rule(given)))
