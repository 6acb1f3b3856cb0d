"""Match conditions of webhooks, admission policies, and priority and fairness."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import eventually, exactly, expect, refusal, refused
from tests.conformance.newer.objects import workload
from tests.conformance.newer.routines import CONDITIONS, check_operations, start_webhook

webhook = subject("[sig-api-machinery] AdmissionWebhook [Privileged:ClusterAdmin] should")
mutating = subject("[sig-api-machinery] MutatingAdmissionPolicy [Privileged:ClusterAdmin] should")
validating = subject("[sig-api-machinery] ValidatingAdmissionPolicy [Privileged:ClusterAdmin] should")
fairness = subject("[sig-api-machinery] API priority and fairness should support")

FAILURE_POLICIES = [{"spec": {"failurePolicy": policy}} for policy in ("Ignore", "Fail")]


def creation_of(group, *resources):
    return [{"operations": ["CREATE"], "apiGroups": [group], "apiVersions": ["v1"], "resources": list(resources)}]


def configuration(api, *expressions, client=None):
    """Returns a webhook that only the test's own ConfigMaps reach."""
    hook = {
        "name": "conditional.example.com",
        "clientConfig": client or {"service": {"namespace": api.namespace, "name": "absent"}},
        "rules": creation_of("", "configmaps"),
        "objectSelector": {"matchLabels": api.labels},
        "matchConditions": [{"name": f"c{i}", "expression": text} for i, text in enumerate(expressions)],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "timeoutSeconds": 30,
    }
    return {"webhooks": [hook]}


@webhook("be able to create and update mutating webhook configurations with match conditions", "Mutating")
@webhook("be able to create and update validating webhook configurations with match conditions", "Validating")
def match_conditions_are_stored(api, type):
    hooks = api.of(f"{type}WebhookConfiguration")
    one = configuration(api, "object.metadata.name == 'a'")
    two = configuration(api, "object.metadata.name != 'b'", "request.userInfo.username != 'c'")
    for write, fields in ((hooks.create, one), (hooks.update, two)):
        write(api.namespace, fields)
        (stored,) = hooks.get(api.namespace)["webhooks"]
        expect(stored["matchConditions"], exactly(fields["webhooks"][0]["matchConditions"]))


@webhook("reject mutating webhook configurations with invalid match conditions", "Mutating")
@webhook("reject validating webhook configurations with invalid match conditions", "Validating")
def match_conditions_are_compiled(api, type):
    with refused(422, "compilation failed"):
        api.of(f"{type}WebhookConfiguration").create(api.namespace, configuration(api, "this is ] no expression"))


@webhook("mutate everything except 'skip-me' configmaps", kubelet=True)
def match_conditions_choose_requests(api):
    client = start_webhook(api, "webhook", "/mutating-configmaps")
    fields = configuration(api, "object.metadata.name != 'skip-me'", client=client)
    api.of("MutatingWebhookConfiguration").create(api.namespace, fields)
    maps, data = api.of("ConfigMap"), {"mutation-start": "yes"}
    mutated = {"data": exactly(data | {"mutation-stage-1": "yes"})}
    eventually(lambda: maps.create("marker", {"data": data}, dryRun="All"), mutated)
    expect(maps.create("other", {"data": data}), mutated)
    expect(maps.create("skip-me", {"data": data}), {"data": exactly(data)})


def policy(api, **spec):
    scope = {"namespaceSelector": {"matchLabels": api.labels}, "resourceRules": creation_of("apps", "deployments")}
    return {"spec": {"matchConstraints": scope, **spec}}


def mutation(api, expression):
    change = {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}
    return policy(api, mutations=[change], reinvocationPolicy="Never")


@mutating(
    "mutate a Deployment", "Object{spec: Object.spec{replicas: object.spec.replicas + 2}}", {"spec": {"replicas": 2}}
)
@mutating(
    "mutate a Deployment with annotations",
    "Object{metadata: Object.metadata{annotations: {'seen': 'yes'}}}",
    {"metadata": {"annotations": {"seen": "yes"}}},
)
def a_policy_mutates(api, expression, result):
    api.of("MutatingAdmissionPolicy").create(api.namespace, mutation(api, expression))
    api.of("MutatingAdmissionPolicyBinding").create(api.namespace, {"spec": {"policyName": api.namespace}})
    deployments, fields = api.of("Deployment"), workload(api, replicas=0)
    eventually(lambda: deployments.create("marker", fields, dryRun="All"), result)
    deployments.create("web", fields)
    expect(deployments.get("web"), result)


VARIABLES = [
    {"name": "size", "expression": "object.spec.replicas"},
    {"name": "even", "expression": "variables.size % 2 == 0"},
]


@validating("validate against a Deployment", "object.spec.replicas % 2 == 0", [])
@validating("allow expressions to refer variables.", "variables.even", VARIABLES)
def a_policy_validates(api, expression, variables):
    rules = [
        {"expression": expression, "messageExpression": "string(object.spec.replicas) + ' is odd'"},
        {"expression": f"namespaceObject.metadata.name == '{api.namespace}'"},
    ]
    api.of("ValidatingAdmissionPolicy").create(api.namespace, policy(api, validations=rules, variables=variables))
    binding = {"policyName": api.namespace, "validationActions": ["Deny"]}
    api.of("ValidatingAdmissionPolicyBinding").create(api.namespace, {"spec": binding})
    deployments, odd = api.of("Deployment"), workload(api, replicas=1)
    eventually(lambda: refusal(lambda: deployments.create("marker", odd, dryRun="All")))
    with refused(422, "1 is odd"):
        deployments.create("odd", odd)
    deployments.create("even", workload(api, replicas=2))
    api.of("ReplicaSet").create("not-concerned", odd)


@mutating("support MutatingAdmissionPolicy API operations")
def mutating_policies(api):
    fields = mutation(api, "Object{spec: Object.spec{paused: true}}")
    check_operations(api, "MutatingAdmissionPolicy", fields, FAILURE_POLICIES)


@validating("support ValidatingAdmissionPolicy API operations")
def validating_policies(api):
    fields = policy(api, validations=[{"expression": "object.spec.replicas < 9"}])
    check_operations(api, "ValidatingAdmissionPolicy", fields, FAILURE_POLICIES, CONDITIONS)


@mutating("support MutatingAdmissionPolicyBinding API operations", "Mutating", {})
@validating("support ValidatingAdmissionPolicyBinding API operations", "Validating", {"validationActions": ["Deny"]})
def bindings(api, type, spec):
    fields, *changes = ({"spec": {"policyName": f"{api.namespace}-{i}", **spec}} for i in range(3))
    check_operations(api, f"{type}AdmissionPolicyBinding", fields, changes)


@fairness("FlowSchema API operations")
def flow_schemas(api):
    rule = {
        "subjects": [{"kind": "User", "user": {"name": api.namespace}}],
        "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}],
    }
    spec = {"priorityLevelConfiguration": {"name": "global-default"}, "rules": [rule]}
    changes = [{"spec": {"matchingPrecedence": number}} for number in (8000, 7000)]
    check_operations(api, "FlowSchema", {"spec": spec}, changes, CONDITIONS)


@fairness("PriorityLevelConfiguration API operations")
def priority_levels(api):
    spec = {"type": "Limited", "limited": {"nominalConcurrencyShares": 1, "limitResponse": {"type": "Reject"}}}
    changes = [{"spec": {"limited": {"nominalConcurrencyShares": number}}} for number in (2, 3)]
    check_operations(api, "PriorityLevelConfiguration", {"spec": spec}, changes, CONDITIONS)
