"""Questions from public reports that have a second cause, or a cause that only delays."""

import pytest

from tests.capstan.why.test_later_moments import patch, roots, small, web
from tests.zoo.objects import pod

pytestmark = pytest.mark.slow
CONTAINER = "spec.template.spec.containers[0]"


def manifest(api_version, kind, name, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def selecting(name, app):
    return manifest("v1", "Service", name, spec={"selector": {"app": app}, "ports": [{"port": 443}]})


def test_a_wrong_selector_does_not_hide_that_its_workload_has_no_ready_pod():
    with small() as cluster:
        probe = {"httpGet": {"port": 8080}, "periodSeconds": 1}
        cluster.apply([selecting("web", "www"), web(1, {"image": "nginx", "readinessProbe": probe})])
        cluster.sleep(5)
        assert roots(cluster.why("service/web")) == {"spec.selector", f"{CONTAINER}.readinessProbe"}


@pytest.mark.fast
def test_an_autoscaler_that_shrinks_late_names_its_window():
    def queue(length):
        metrics = manifest("v1", "ConfigMap", "metrics", data={"queue": length})
        metrics["metadata"]["labels"] = {"metrics.capstan.dev/external": "true"}
        return metrics

    external = {"metric": {"name": "queue"}, "target": {"type": "AverageValue", "averageValue": "10"}}
    spec = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "maxReplicas": 4}
    spec |= {"metrics": [{"type": "External", "external": external}]}
    spec |= {"behavior": {"scaleDown": {"stabilizationWindowSeconds": 300}}}
    with small() as cluster:
        cluster.apply([web(1), queue("30"), manifest("autoscaling/v2", "HorizontalPodAutoscaler", "web", spec=spec)])
        cluster.wait("deployment web ready = 3")
        assert roots(cluster.why("hpa/web")) == set()
        cluster.apply(queue("1"))
        cluster.sleep(5)
        assert roots(cluster.why("hpa/web")) == {"spec.behavior.scaleDown.stabilizationWindowSeconds"}


def test_a_pressure_that_outlasts_its_fault_says_so():
    with small(workers=1) as cluster:
        fault = cluster.fault("stress", "worker-0", disk="90Gi")
        cluster.sleep(3)
        fault.heal()
        cluster.apply(web(1))
        cluster.sleep(2)
        answer = cluster.why("deployment/web")
    assert {"heal", "pressure-lasts"} <= {step.rule for step in answer.steps}
    assert answer.headline.endswith("That fault ended 2 s ago.")


@pytest.mark.fast
def test_a_webhook_that_cannot_be_called_is_the_root():
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    hook = {"name": "policy.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None", "rules": [rule]}
    hook |= {"clientConfig": {"service": {"name": "policy", "namespace": "default"}}}
    hooks = manifest("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", "policy", webhooks=[hook])
    with small() as cluster:
        cluster.apply([selecting("policy", "policy"), hooks])
        cluster.sleep(1)
        cluster.apply(web(1))
        cluster.sleep(12)
        answer = cluster.why("deployment/web", verify=True)
    assert [(each.roots[0].field, each.verdict) for each in answer.replays] == [("webhooks[0]", "confirmed")]


@pytest.mark.fast
def test_a_released_volume_names_the_deletion_of_its_former_claim():
    common = {"storageClassName": "", "accessModes": ["ReadWriteOnce"]}
    volume = manifest("v1", "PersistentVolume", "disk", spec={**common, "capacity": {"storage": "1Gi"}})
    volume["spec"] |= {"persistentVolumeReclaimPolicy": "Retain", "hostPath": {"path": "/data"}}
    claim = manifest(
        "v1", "PersistentVolumeClaim", "data", spec={**common, "resources": {"requests": {"storage": "1Gi"}}}
    )
    with small() as cluster:
        cluster.apply([volume, claim])
        cluster.sleep(3)
        cluster.delete("pvc", "data")
        cluster.sleep(3)
        cluster.apply(claim)
        cluster.sleep(3)
        answer = cluster.why("pvc/data")
    assert roots(answer) == {"spec.claimRef"}
    assert [step.subject for step in answer.steps if step.rule == "request"] == ["PersistentVolumeClaim/default/data"]


def test_after_a_corrected_configmap_only_the_back_off_is_left():
    command = ["sh", "-c", 'test "$MODE" = good || exit 1; sleep 9999']
    container = {"image": "busybox", "envFrom": [{"configMapRef": {"name": "settings"}}], "command": command}
    with small(profile="kubernetes") as cluster:
        cluster.apply([manifest("v1", "ConfigMap", "settings", data={"MODE": "bad"}), web(1, container)])
        cluster.sleep(20)
        assert cluster.why("deployment/web").roots[0].other == ""
        cluster.apply(manifest("v1", "ConfigMap", "settings", data={"MODE": "good"}))
        cluster.sleep(2)
        assert cluster.why("deployment/web").roots[0].other == "ConfigMap/default/settings"


@pytest.mark.parametrize("cpu", ["100", "1"])
def test_a_missing_scheduler_is_no_root_for_a_pod_that_fits_nowhere(cpu):
    with small() as cluster:
        fault = cluster.kill("scheduler-0")
        cluster.apply(web(1, {"resources": {"requests": {"cpu": cpu}}}))
        cluster.sleep(3)
        wanted = f"{CONTAINER}.resources.requests.cpu" if cpu == "100" else fault.ids[0]
        assert roots(cluster.why("deployment/web")) == {wanted}


def test_a_field_is_dated_by_the_write_that_has_set_it():
    with small(strict_images=True) as cluster:
        cluster.apply(web(1, {"image": "ngnix"}))
        written = cluster.time()
        cluster.sleep(5)
        cluster.apply(web(2, {"image": "ngnix"}))
        cluster.sleep(3)
        assert {step.time <= written for step in cluster.why("deployment/web").steps if step.rule == "manifest"} == {
            True
        }


def rules(answer):
    return {step.rule for step in answer.steps}


@pytest.mark.fast
def test_a_quota_that_was_raised_is_no_root_while_the_controller_backs_off():
    with small() as cluster:
        cluster.apply(manifest("v1", "ResourceQuota", "pods", spec={"hard": {"pods": "1"}}))
        cluster.sleep(1)
        cluster.apply(web(2))
        cluster.sleep(103)
        assert roots(cluster.why("deployment/web")) == {"spec.hard"}
        cluster.apply(manifest("v1", "ResourceQuota", "pods", spec={"hard": {"pods": "5"}}))
        cluster.sleep(0.5)
        answer = cluster.why("deployment/web")
    assert not answer.roots
    assert "awaits-retry" in rules(answer)


def test_a_disk_that_waits_to_be_detached_from_a_lost_node_names_that_loss():
    spec = {
        "storageClassName": "network",
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    }
    volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    mounts = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    with small(workers=2) as cluster:
        cluster.apply([manifest("v1", "PersistentVolumeClaim", "data", spec=spec), web(1, mounts, volumes=volumes)])
        cluster.wait("deployment web ready = 1")
        node = cluster.list("Pod")[0]["spec"]["nodeName"]
        fault = cluster.poweroff(node)
        cluster.sleep(3)
        cluster.delete("node", node)
        cluster.sleep(9)
        answer = cluster.why("deployment/web")
    assert fault.ids[0] in roots(answer)
    assert "awaits-detach" in rules(answer)


def test_slow_disks_that_prevent_every_election_are_the_root_and_not_the_kill_that_began_it():
    with small(masters=3, workers=0) as cluster:
        cluster.sleep(2)
        slow = cluster.fault("disk", "members", way="slow", by="5s")
        cluster.sleep(1)
        cluster.kill("leader:store", lasting="1s")
        cluster.sleep(14)
        assert roots(cluster.why("leader:store")) == set(slow.ids)


def test_a_wrong_port_does_not_hide_a_policy_that_allows_nothing():
    service = selecting("web", "web")
    service["spec"]["ports"][0]["targetPort"] = "www"
    policy = manifest(
        "networking.k8s.io/v1", "NetworkPolicy", "deny", spec={"podSelector": {}, "policyTypes": ["Ingress"]}
    )
    with small() as cluster:
        cluster.apply([web(1), service, policy])
        cluster.sleep(3)
        assert roots(cluster.why("service/web")) == {"spec.ports[0].targetPort", "spec"}


def test_the_deletion_of_a_pod_that_was_never_ready_is_no_root():
    with small(strict_images=True) as cluster:
        cluster.apply(web(1, {"image": "ngnix"}))
        cluster.sleep(3)
        cluster.strike({"delete": {"targets": "pods:app=web"}})
        cluster.sleep(5)
        assert roots(cluster.why("deployment/web")) == {f"{CONTAINER}.image"}


def test_a_missing_manager_is_no_root_of_a_rollout_that_is_stuck_anyway():
    with small(strict_images=True) as cluster:
        cluster.apply(web(2, {"image": "nginx"}))
        cluster.sleep(2)
        cluster.apply(web(2, {"image": "ngnix"}))
        cluster.sleep(3)
        cluster.kill("controller-manager-0")
        cluster.sleep(3)
        assert roots(cluster.why("deployment/web")) == {f"{CONTAINER}.image"}


@pytest.mark.parametrize("later", [{"other": "label"}, {"disk": "ssd"}])
@pytest.mark.parametrize("container", [{}, {"image": "busybox", "command": ["sleep", "9999"]}])
def test_a_pod_that_a_restarted_kubelet_has_rejected_names_the_lost_label(container, later):
    made = pod("web", nodeSelector={"disk": "ssd"})
    made["spec"]["containers"][0].update(container)
    with small(workers=1) as cluster:
        patch(cluster, "node/worker-0", {"metadata": {"labels": {"disk": "ssd"}}})
        cluster.apply(made)
        cluster.sleep(3)
        for labels in ({"disk": None}, {"unrelated": "label"}):
            patch(cluster, "node/worker-0", {"metadata": {"labels": labels}})
            cluster.sleep(1)
        cluster.strike({"restart": "kubelet-0"})
        cluster.sleep(5)
        patch(cluster, "node/worker-0", {"metadata": {"labels": later}})
        answer = cluster.why("pod/web")
    assert answer.headline.endswith(
        "because worker-0 no longer has disk=ssd, which web asks for, and because kubelet-0 was restarted."
    )
    assert [root.kind for root in answer.roots] == ["request", "fault"]
    assert "rejected web, which asks for a node with disk=ssd" in [step.text for step in answer.steps]
