"""NetworkPolicies and IngressClasses: defaults, validation and columns."""

from typing import Any

import pytest

from tests.cluster.api.samples import create_spec, errors_of, row


def test_default_policy_types() -> None:
    assert create_spec("NetworkPolicy")["spec"] == {"podSelector": {}, "policyTypes": ["Ingress"]}
    assert create_spec("NetworkPolicy", egress=[{}])["spec"]["policyTypes"] == ["Ingress", "Egress"]
    assert create_spec("NetworkPolicy", egress=[], policyTypes=["Egress"])["spec"]["policyTypes"] == ["Egress"]
    assert row(create_spec("NetworkPolicy")) == ["thing", "<none>", "60m"]
    assert row(create_spec("NetworkPolicy", podSelector={"matchLabels": {"a": "b"}})) == ["thing", "a=b", "60m"]


@pytest.mark.parametrize(
    ("rule", "message"),
    [
        ({"from": [{}]}, "from[0]: Required value: must specify a peer"),
        ({"from": [{"podSelector": {}, "ipBlock": {"cidr": "127.0.0.0/8"}}]},
         "from[0]: Forbidden: may not specify both ipBlock and another peer"),
        ({"from": [{"ipBlock": {"cidr": "127.0.0.0/8", "except": ["128.0.0.0/9"]}}]},
         'from[0].ipBlock.except[0]: Invalid value: "128.0.0.0/9": must be a strict subset of `cidr`'),
        ({"ports": [{"port": 80, "endPort": 79}]},
         "ports[0].endPort: Invalid value: 79: must be greater than or equal to `port`"),
        ({"ports": [{"port": "web", "endPort": 79}]},
         "ports[0].endPort: Invalid value: 79: may not be specified when `port` is non-numeric"),
        ({"ports": [{"port": 0}]}, "ports[0].port: Invalid value: 0: must be between 1 and 65535, inclusive"),
    ],
)  # fmt: skip
def test_invalid_network_policies_are_refused(rule: dict[str, Any], message: str) -> None:
    assert errors_of(create_spec("NetworkPolicy", ingress=[rule])) == ["spec.ingress[0]." + message]


def test_ingress_classes() -> None:
    good = create_spec(
        "IngressClass", controller="example.com/c", parameters={"apiGroup": "k.io", "kind": "P", "name": "p"}
    )
    assert (errors_of(good), row(good)) == ([], ["thing", "example.com/c", "P.k.io/p", "60m"])
    assert errors_of(create_spec("IngressClass", controller="c")) == [
        'spec.controller: Invalid value: "c": must be a domain-prefixed path (such as "acme.io/foo")'
    ]
    assert errors_of(create_spec("IngressClass", controller="example.com/d"), good) == [
        'spec.controller: Invalid value: "example.com/d": field is immutable'
    ]
    scoped = {"kind": "P", "name": "p", "scope": "Namespace"}
    assert errors_of(create_spec("IngressClass", controller="a.b/c", parameters=scoped)) == [
        "spec.parameters.namespace: Required value: parameters.scope is set to 'Namespace'"
    ]
