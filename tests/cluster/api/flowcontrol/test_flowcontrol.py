"""FlowSchemas and PriorityLevelConfigurations: defaults, validation and columns."""

from typing import Any

import pytest

from tests.cluster.api.samples import create, create_spec, errors_of, row

RULE = {"verbs": ["get"], "apiGroups": [""], "resources": ["pods"], "namespaces": ["*"]}


USER = {"kind": "User", "user": {"name": "jane"}}


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ({"matchingPrecedence": -1},
         "spec.matchingPrecedence: Invalid value: -1: must be a value between 1 and 10000, inclusive"),
        ({"matchingPrecedence": 1},
         "spec.matchingPrecedence: Invalid value: 1: only the schema named 'exempt' may have matchingPrecedence 1"),
        ({"rules": [{"subjects": [{"kind": "User"}], "resourceRules": [RULE]}]},
         "spec.rules[0].subjects[0].user: Required value: user is required when subject kind is 'User'"),
        ({"rules": [{"subjects": [USER]}]},
         "spec.rules[0]: Required value: at least one of resourceRules and nonResourceRules has to be non-empty"),
        ({"rules": [{"subjects": [USER], "resourceRules": [{**RULE, "verbs": ["*", "get"]}]}]},
         "spec.rules[0].resourceRules[0].verbs: Invalid value: [\"*\", \"get\"]: if '*' is present, must not specify "
         "other values"),
    ],
)  # fmt: skip
def test_invalid_flow_schemas_are_refused(spec: dict[str, Any], message: str) -> None:
    base = {"priorityLevelConfiguration": {"name": "p"}}
    good = create_spec("FlowSchema", **base, rules=[{"subjects": [USER], "resourceRules": [RULE]}])
    assert (errors_of(good), row(good)) == ([], ["thing", "p", "1000", "<none>", "60m", "?"])
    assert errors_of(create_spec("FlowSchema", **base | spec)) == [message]


REJECTING = {"limited": {"limitResponse": {"type": "Reject"}}}


def test_priority_levels() -> None:
    queue = {"limited": {"limitResponse": {"type": "Queue", "queuing": {}}}}
    level = create_spec("PriorityLevelConfiguration", type="Limited", **queue)
    assert (errors_of(level), row(level)) == ([], ["thing", "Limited", "30", "64", "8", "50", "60m"])
    assert errors_of(create_spec("PriorityLevelConfiguration", type="Limited")) == [
        "spec.limited: Required value: must not be empty when type is Limited"
    ]
    assert errors_of(create("PriorityLevelConfiguration", "exempt", spec={"type": "Exempt", **REJECTING})) == [
        "spec.limited: Forbidden: must be nil if the type is not Limited"
    ]
    wide = {"limited": {"limitResponse": {"type": "Queue", "queuing": {"queues": 4}}}}
    assert errors_of(create_spec("PriorityLevelConfiguration", type="Limited", **wide)) == [
        "spec.limited.limitResponse.queuing.handSize: Invalid value: 8: should not be greater than queues (4)"
    ]
