"""A patch changes what is wrong, and keeps the rest of what the user wrote."""

import pytest

from cluster._experiments.survival.application import Ref
from cluster._experiments.survival.diagnosis import Cause
from cluster._experiments.survival.mends import account_of
from cluster._experiments.survival.setup import Options, Setup
from cluster._experiments.survival.staging import PREFERRED, REQUIRED, ZONE, stage_for
from tests.cluster.experiments.survival.applications import application, deployment, service

WEB = Ref("Deployment", "default", "web")
IN_ZONE = {"key": ZONE, "operator": "In", "values": ["a"]}
ON_ARM = {"key": "kubernetes.io/arch", "operator": "In", "values": ["arm64"]}


def account(kind, *objects):
    app = application(*objects, service())
    return app, account_of(Setup(app, stage_for(app, "a"), Options()), Cause(kind, WEB))


def mended_pod(kind, web):
    app, found = account(kind, web)
    return app.patched(found.patches).workloads[WEB].pod


def required(*terms):
    return {REQUIRED: {"nodeSelectorTerms": [{"matchExpressions": list(each)} for each in terms]}}


def preferred(*expressions):
    return {PREFERRED: [{"weight": 1, "preference": {"matchExpressions": [each]}} for each in expressions]}


@pytest.mark.parametrize(
    ("given", "left"),
    [
        (required([IN_ZONE]), None),
        (required([IN_ZONE, ON_ARM]), required([ON_ARM])),
        (required([IN_ZONE], [ON_ARM]), None),
        (required([IN_ZONE]) | preferred(IN_ZONE, ON_ARM), preferred(ON_ARM)),
    ],
)
def test_only_the_demand_for_the_zone_is_removed(given, left):
    pod = mended_pod("one-zone", deployment(pod={"affinity": {"nodeAffinity": given}}))
    assert pod["affinity"].get("nodeAffinity") == left


@pytest.mark.parametrize(
    ("command", "grace", "mended"),
    [
        (["sh", "-c", "sleep 20"], 0, (["sh", "-c", "sleep 20"], 40)),
        (["nginx", "-s", "quit it"], 30, (["sh", "-c", "sleep 5; nginx -s 'quit it'"], 30)),
    ],
)
def test_the_users_hook_is_kept(command, grace, mended):
    hook = {"lifecycle": {"preStop": {"exec": {"command": command}}}}
    pod = mended_pod("no-graceful-shutdown", deployment(container=hook, pod={"terminationGracePeriodSeconds": grace}))
    kept = pod["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
    assert (kept, pod["terminationGracePeriodSeconds"]) == mended


def test_a_budget_that_selects_nothing_is_the_place_of_the_missing_one():
    spec = {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "wbe"}}}
    budget = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "web"}, "spec": spec}
    _, found = account("no-disruption-budget", deployment(), budget)
    assert (found.ref, found.path) == (Ref("PodDisruptionBudget", "default", "web"), "spec.selector")
