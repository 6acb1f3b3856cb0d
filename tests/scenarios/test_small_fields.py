"""Controllers write the small fields that Kubernetes' controllers write, and on which tools rely."""

import asyncio

import pytest

from cluster.api.meta import condition, labels_of, name_of
from tests.releases.record_workloads import WORKLOADS, workload
from tests.scenarios.clusters import run_steady

pytestmark = pytest.mark.slow


def test_names_labels_and_conditions_of_what_controllers_make():
    async def scenario(c):
        for kind in WORKLOADS:
            await c.client.create(workload(kind))
        await c.until(lambda: len(c.ready_pods({})) == 3, "three pods run")
        for pod in c.pods({}):
            assert pod["metadata"]["generateName"] == pod["metadata"]["ownerReferences"][0]["name"] + "-"
        assert labels_of(c.pods({"app": "daemonset"})[0])["pod-template-generation"] == "1"
        revisions = (await c.client.list("ControllerRevision", "default"))["items"]
        assert {name_of(each).partition("-")[0]: set(labels_of(each)) - {"app"} for each in revisions} == {
            "daemonset": {"controller-revision-hash"},
            "statefulset": {"controller.kubernetes.io/hash"},
        }

        refused = {"spec": {"template": {"spec": {"priorityClassName": "absent"}}}}
        await c.patch("Deployment", "deployment", refused)
        await asyncio.sleep(1)
        deployment = c.get("Deployment", "deployment")
        assert deployment["metadata"]["generation"] == 2  # the revision's annotation has not raised it
        assert deployment["metadata"]["annotations"]["deployment.kubernetes.io/revision"] == "2"
        assert condition(deployment, "ReplicaFailure")["message"].startswith('pods "deployment-')
        assert c.said("FailedCreate")[0].startswith('Error creating: pods "deployment-')

        await c.patch("Pod", name_of(c.pods({"app": "deployment"})[0]), {"metadata": {"finalizers": ["a.b/hold"]}})
        await c.client.delete("Deployment", "deployment", "default", propagation="Foreground")
        await asyncio.sleep(2)
        assert c.get("Deployment", "deployment")["status"]["unavailableReplicas"] == 1

    run_steady(scenario, masters=1, workers=1)
