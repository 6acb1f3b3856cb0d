"""Which writes count as changes, and who counts as their writer."""

import pytest

from cluster.apiserver.arguments import Arguments
from cluster.apiserver.aspects import changed_aspects
from cluster.apiserver.auth.attributes import UserInfo
from cluster.apiserver.call import Call
from cluster.apiserver.change_notes import writer_of


def ready(status, **more):
    return {"status": {"conditions": [{"type": "Ready", "status": status, **more}]}}


@pytest.mark.parametrize(
    ("kind", "old", "new", "aspects"),
    [
        ("Lease", {"spec": {"renewTime": "1"}}, {"spec": {"renewTime": "2"}}, {}),
        ("Lease", {"spec": {"holderIdentity": "a"}}, {"spec": {"holderIdentity": "b"}}, {"spec": True}),
        ("Node", ready("True", lastHeartbeatTime="1"), ready("True", lastHeartbeatTime="2"), {}),
        ("Node", ready("True"), ready("Unknown"), {"ready": False}),
        ("Node", {}, {"spec": {"taints": [{"key": "k"}]}}, {"taints": ["k"]}),
        ("Node", {}, {"spec": {"unschedulable": True}}, {"spec": True}),
        ("Pod", {}, ready("False"), {}),
        ("Pod", {}, {"spec": {"nodeName": "worker-1"}}, {"bound": "worker-1"}),
        ("Pod", ready("True"), {"status": {"phase": "Failed"}}, {"ready": False, "ended": "Failed"}),
        ("Pod", {}, {"metadata": {"deletionTimestamp": "1", "finalizers": ["f"]}}, {"deleting": ["f"]}),
        ("Deployment", {"spec": {"replicas": 2}}, {"spec": {"replicas": 0}}, {"spec": 0}),
        ("Deployment", {}, {"status": {"replicas": 1}}, {}),
        ("EndpointSlice", {"endpoints": [{"addresses": ["a"]}]}, {"endpoints": [{"addresses": ["b"]}]}, {"ready": 1}),
        ("Secret", {"data": {"key": "YQ=="}}, {"data": {"key": "Yg=="}}, {"spec": True}),
        ("Widget.example.com", {"spec": 1}, {"spec": [2], "status": "fine"}, {"spec": True}),
    ],
)
def test_only_the_aspects_that_differ_are_named(kind, old, new, aspects):
    assert changed_aspects(kind, {"metadata": {}, **old}, {"metadata": {}, **new}) == aspects


@pytest.mark.parametrize(
    ("client", "user", "agent", "writer"),
    [
        ("", None, "", ("apiserver-1", "component")),
        ("kubelet-12", None, "", ("kubelet-12", "component")),
        ("observer-0", None, "", ("observer-0", "user")),
        ("admin", "admin", "kubectl/v1.33.0", ("admin", "user")),
        ("admin", "admin", "kopf/1.37", ("kopf", "foreign")),
        ("scheduler-0", "system:kube-scheduler", "", ("scheduler-0", "foreign")),
        ("system:serviceaccount:a:b", "system:serviceaccount:a:b", "curl/8", ("system:serviceaccount:a:b", "foreign")),
    ],
)
def test_components_users_and_foreign_programs_are_distinguished(client, user, agent, writer):
    call = Call(Arguments({}), 0.0, user=user and UserInfo(user, ()), client=client, agent=agent)
    assert writer_of(call, "apiserver-1") == writer
