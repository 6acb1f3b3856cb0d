"""Which policy claims a template, what its binding says, what is reported about policies, and how it is explained."""

from random import Random

import pytest

from cluster.api import meta
from cluster.api.patching.patch import merge
from cluster.config.spec import Timing
from cluster.controllers.controller import Context
from cluster.controllers.plan import Create, Emit, Update
from cluster.federation.controllers import claims, detector, policy_warnings, template_needs
from cluster.federation.controllers.explanation import explain
from tests.capstan.federation.placement_objects import (
    AGGREGATED,
    EVICTING,
    binding,
    cluster,
    policy,
    template,
    view_of,
    weights,
)

NAMED, LABELLED = {"name": "web"}, {"labelSelector": {"matchLabels": {"app": "web"}}}


def claimed(by, obj=None):
    obj = obj or template()
    return merge(obj, {"metadata": claims.claim_changes(obj, by)})


@pytest.mark.parametrize(
    ("loser", "winner", "why"),
    [
        (policy("a"), policy("b", LABELLED), "less exact"),
        (policy("a", LABELLED), policy("b", NAMED), "less exact"),
        (policy("a", NAMED), policy("b", priority=1), "lower priority"),
        (policy("b"), policy("a"), "alphabet"),
        (policy("a", NAMED, namespace="", priority=9), policy("b"), "a PropagationPolicy comes first"),
    ],
)
def test_the_strongest_policy_claims_a_template_that_has_no_claim(loser, winner, why):
    found = explain(view_of(loser, winner), template(), failover=False)
    assert found.policy == claims.title(winner)
    assert why in found.claim[1]


@pytest.mark.parametrize(
    ("holder", "rival", "taken"),
    [
        (policy("a"), policy("b", NAMED, priority=9), False),
        (policy("a"), policy("b", NAMED, preemption="Always"), False),
        (policy("a"), policy("b", NAMED, preemption="Always", priority=1), True),
        (policy("a", namespace="", priority=9), policy("b", NAMED, preemption="Always"), True),
        (policy("a"), policy("b", NAMED, namespace="", preemption="Always", priority=9), False),
        (policy("a", {"name": "other"}, priority=9), policy("b"), True),
    ],
)
def test_a_claim_lasts_until_it_is_preempted_or_no_longer_selects(holder, rival, taken):
    assert claims.claimant(view_of(holder, rival), claimed(holder)) is (rival if taken else holder)


@pytest.mark.parametrize(
    ("selecting", "namespace", "why"),
    [
        (policy("a", namespace=""), "kube-system", "reserved"),
        (policy("a", namespace=""), "karmada-es-east", "reserved"),
        (policy("a"), "shop", "selects in the namespace default"),
        (policy("a", {"apiVersion": "v1"}), "default", "has apiVersion v1, not apps/v1"),
        (policy("a", {"name": "wbe"}), "default", "selects the name wbe"),
        (policy("a", dependentOverrides=["images"]), "default", "waits for its dependentOverrides (images)"),
    ],
)
def test_a_template_that_no_policy_claims(selecting, namespace, why):
    found = explain(view_of(selecting), template(namespace=namespace), failover=False)
    assert (found.policy, found.targets) == ("", {})
    assert why in found.claim[-1]


def pod(**spec):
    return {"template": {"spec": {"containers": [{"name": "c"}], **spec}}}


@pytest.mark.parametrize(
    ("obj", "replicas"),
    [
        (template("StatefulSet", replicas=3), 3),
        (template("Job", "batch/v1", parallelism=4), 4),
        (template("Job", "batch/v1", parallelism=4, completions=2), 2),
        (template("Pod", "v1"), 1),
        (template("DaemonSet"), None),
        (template("Deployment", "example.com/v1", replicas=3), None),
    ],
)
def test_replicas(obj, replicas):
    assert template_needs.replica_fields(obj).get("replicas") == replicas


def test_requests_and_dependencies_come_from_the_pod_template():
    container = {"resources": {"requests": {"cpu": "250m"}}, "envFrom": [{"secretRef": {"name": "key"}}]}
    volumes = [{"persistentVolumeClaim": {"claimName": name}} for name in ("shared", "own")]
    spec = pod(containers=[container, container], volumes=volumes, serviceAccountName="app")
    obj = template("StatefulSet", replicas=1, volumeClaimTemplates=[{"metadata": {"name": "own"}}], **spec)
    assert template_needs.replica_fields(obj)["replicaRequirements"] == {"resourceRequest": {"cpu": "500m"}}
    assert [f"{each['kind']} {each['name']}" for each in template_needs.dependencies(obj)] == [
        "PersistentVolumeClaim shared",
        "Secret key",
        "ServiceAccount app",
    ]


def plan(*objects, key="Deployment/default/web"):
    return detector.reconcile(view_of(*objects), key, Context(0.0, Timing(), Random(0), memory={})).actions


def written(*objects):
    return next((each.obj for each in plan(*objects) if isinstance(each, Create | Update)), None)


def test_a_lazy_policy_takes_effect_with_the_next_change_of_the_template():
    lazy, web = policy("a", activationPreference="Lazy", placement=weights(a=1)), template(replicas=1)
    assert plan(web, lazy) == ()
    bound, web = written(lazy, web), claimed(lazy, web)
    edited = merge(lazy, {"spec": {"placement": weights(b=1)}})
    assert plan(bound, edited, web | {"status": {"replicas": 1}}) == ()
    assert written(bound, edited, merge(web, {"spec": {"paused": True}}))["spec"]["placement"] == weights(b=1)


def test_a_binding_of_another_object_is_not_taken_over():
    first = policy("a")
    bound = written(first, template())
    assert written(first, bound, merge(template(), {"metadata": {"uid": "second"}})) is None
    namesake = [bound, policy("b", {"apiVersion": "example.com/v1"}), template(api="example.com/v1")]
    actions = plan(*namesake, key="Deployment.example.com/default/web")
    assert [each.reason for each in actions if isinstance(each, Emit)][0] == "ApplyPolicyFailed"
    assert not any(isinstance(each, Create | Update) for each in actions)


ZONES = {"spreadConstraints": [{"spreadByField": "cluster"}, {"spreadByField": "zone"}]}


@pytest.mark.parametrize(
    ("checked", "message"),
    [
        (policy("a", NAMED, placement=weights(a=1)), ""),
        (policy("a", {"name": "wbe"}), "the hub has no Deployment of apps/v1 named wbe in the namespace default"),
        (policy("a", {"namespace": "shop"}), "reaches only the namespace default"),
        (policy("a", {"apiVersion": "v1", "kind": "Namespace"}), "use a ClusterPropagationPolicy"),
        (policy("a", placement={"clusterAffinity": {"exclude": ["b"]}}), "There is no cluster b"),
        (policy("a", placement=weights(a=0)), "has the weight 0"),
        (policy("a", placement=merge(weights(a=1), AGGREGATED)), "weightPreference has no effect"),
        (policy("a", placement=weights(a=1) | {"spreadConstraints": [{}]}), "spreadConstraints[0] has no effect"),
        (policy("a", placement=ZONES), "spreadConstraints[1].minGroups"),
        (policy("a", placement={"workloadAffinity": {}}), "workloadAffinity has no effect"),
        (policy("a", failover={"cluster": {}}), "without --failover"),
        (policy("a", schedulerName="mine"), "its schedulerName is mine"),
    ],
)
def test_what_has_no_effect_is_reported(checked, message):
    found = list(policy_warnings.problems(view_of(template(), cluster("a")), checked, failover=False))
    assert [message in each.message for each in found] == [True] * bool(message)


def tolerating(**more):
    return {"clusterTolerations": [{"operator": "Exists", **more}]}


@pytest.mark.parametrize(
    ("failover", "taints", "placement", "other", "why"),
    [
        (False, [EVICTING], {}, "True", "without --failover"),
        (True, [], {}, "True", "it has no NoExecute taint"),
        (True, [EVICTING], tolerating(), "True", "have no tolerationSeconds"),
        (True, [EVICTING], tolerating(tolerationSeconds=30), "True", "toleration of 30 seconds"),
        (True, [EVICTING], {}, "False", "while no member is Ready"),
        (True, [EVICTING], {}, "True", "waiting for its turn"),
    ],
)
def test_why_a_copy_does_not_fail_over(failover, taints, placement, other, why):
    stored = binding(1, placement, {"a": 1})
    stored["spec"]["resource"]["uid"] = meta.uid_of(template())
    view = view_of(stored, cluster("a", ready="False", taints=taints), cluster("b", ready=other))
    assert why in explain(view, template(), failover).members[0].failover


def test_a_namespace_needs_no_policy():
    found = explain(view_of(cluster("a")), template("Namespace", "v1", "shop", namespace=""), failover=False)
    assert (found.targets, found.afresh) == ({"a": 0}, {"a": 0})


@pytest.mark.parametrize(
    ("placement", "weight", "why", "problem"),
    [
        (weights(a=0, b=0), 0, "its weight is 0", "are zero"),
        (
            {"spreadConstraints": [{"spreadByField": "cluster", "minGroups": 3}]},
            None,
            "it fits, but spreadConstraints cannot be met",
            "at least 3 clusters, but only 2 fit (a, b)",
        ),
    ],
)
def test_why_a_cluster_that_fits_gets_nothing(placement, weight, why, problem):
    stored = binding(1, placement)
    stored["spec"]["resource"]["uid"] = meta.uid_of(template())
    found = explain(view_of(stored, cluster("a"), cluster("b")), template(), failover=False)
    assert (found.members[0].weight, found.members[0].reason) == (weight, why)
    assert problem in found.problem


def test_a_finished_job_is_not_shown_in_a_cluster_where_it_will_never_run():
    job = template("Job", "batch/v1") | {"status": {"conditions": [{"type": "Complete", "status": "True"}]}}
    stored = binding(1, weights(a=1, b=5), {"a": 1})
    stored["metadata"]["name"], stored["spec"]["resource"]["uid"] = "web-job", meta.uid_of(job)
    found = explain(view_of(stored, cluster("a"), cluster("b")), job, failover=False)
    assert (found.targets, found.afresh, found.members[0].reason) == ({}, {}, "the Job has finished")
    assert "not run again" in found.problem
