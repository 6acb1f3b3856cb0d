"""Tests admission that depends on classes and on the labels of a namespace."""

import pytest

from cluster.api.kinds import KINDS
from cluster.api.quota_usage import matches_scopes
from cluster.apiserver.admission.review import DELETE, UPDATE
from cluster.base.errors import StatusError
from tests.cluster.apiserver.admission.stand import admitted, named, review_of

TOLERATION = {"key": "slow", "operator": "Exists"}
SCHEDULING = {"nodeSelector": {"runtime": "vm"}, "tolerations": [TOLERATION]}
MACHINE = named("RuntimeClass", "vm", overhead={"podFixed": {"cpu": "1"}}, scheduling=SCHEDULING)


def admit(**spec):
    pod = named("Pod", "a", "default", spec={"containers": [{"name": "a", "image": "b"}], **spec})
    return admitted(review_of(pod), MACHINE)["spec"]


def test_a_pod_gets_what_its_class_says():
    spec = admit(runtimeClassName="vm", nodeSelector={"a": "b"}, tolerations=[{"key": "slow", "value": "a"}])
    assert (spec["overhead"], spec["nodeSelector"]) == ({"cpu": "1"}, {"a": "b", "runtime": "vm"})
    assert [each for each in spec["tolerations"] if each["key"] == "slow"] == [TOLERATION]
    assert admit(runtimeClassName="vm", overhead={"cpu": "1000m"})


@pytest.mark.parametrize(
    ("spec", "error"),
    [
        ({"runtimeClassName": "other"}, 'RuntimeClass "other" not found'),
        ({"runtimeClassName": "vm", "nodeSelector": {"runtime": "a"}}, "conflict"),
        ({"runtimeClassName": "vm", "overhead": {"cpu": "2"}}, "doesn't match"),
        ({"overhead": {"cpu": "1"}}, "without corresponding RuntimeClass"),
    ],
)
def test_a_pod_that_contradicts_its_class_is_refused(spec, error):
    with pytest.raises(StatusError, match=error):
        admit(**spec)


def test_administrative_access_needs_the_label_of_the_namespace():
    claim = named("ResourceClaim", "a", "default", spec={"devices": {"requests": [{"exactly": {"adminAccess": True}}]}})
    space = named("Namespace", "default")
    with pytest.raises(StatusError, match="admin-access"):
        admitted(review_of(claim), space)
    space["metadata"]["labels"] = {"resource.kubernetes.io/admin-access": "true"}
    assert admitted(review_of(claim), space) == claim


def test_a_system_priority_class_cannot_be_deleted():
    with pytest.raises(StatusError, match="cannot be deleted"):
        admitted(review_of(named("PriorityClass", "system-node-critical"), DELETE))
    assert admitted(review_of(named("PriorityClass", "mine"), DELETE))


def test_a_template_warns_of_the_enforced_level_when_it_changes():
    space = named("Namespace", "default")
    space["metadata"]["labels"] = {"pod-security.kubernetes.io/enforce": "baseline"}
    old, new = (
        named("Deployment", "a", "default", spec={"template": {"spec": {"hostPID": on}}}) for on in (False, True)
    )
    review = review_of(new, UPDATE, old)
    admitted(review, space)
    assert review.warnings == ['would violate PodSecurity "baseline:latest": host namespaces (hostPID=true)']


def test_a_quota_counts_the_claims_of_an_attributes_class():
    scope = {"scopeName": "VolumeAttributesClass", "operator": "In", "values": ["fast"]}
    quota = {"spec": {"scopeSelector": {"matchExpressions": [scope]}}}
    claims = (
        {"spec": {"volumeAttributesClassName": "fast"}},
        {"spec": {"volumeAttributesClassName": "slow"}, "status": {"currentVolumeAttributesClassName": "fast"}},
        {"spec": {}},
    )
    assert [matches_scopes(quota, KINDS["PersistentVolumeClaim"], each) for each in claims] == [True, True, False]
