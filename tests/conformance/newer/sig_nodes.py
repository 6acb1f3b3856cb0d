"""Nodes, and the kinds that describe their devices."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import expect
from tests.conformance.newer.routines import check_operations, untainted_nodes

architecture = subject("[sig-architecture] Conformance Tests", kubelet=True)
node = subject("[sig-node]")
devices = subject("[sig-node] [DRA] CRUD Tests resource.k8s.io/v1")

CLAIM = {"spec": {"devices": {"requests": [{"name": "one", "exactly": {"deviceClassName": "absent"}}]}}}


@architecture("should have at least two untainted nodes")
def two_nodes(api):
    expect(untainted_nodes(api), lambda names: len(names) >= 2)


@node("Node Lifecycle should run through the lifecycle of a node", alone=True)
def lifecycle(api):
    """It runs alone because other tests wait until every node is ready."""
    check_operations(api, "Node", {"spec": {"unschedulable": True}})


@devices("DeviceClass")
def classes(api):
    fields, *changes = ({"spec": {"selectors": [{"cel": {"expression": f"device.driver == '{x}'"}}]}} for x in "abc")
    check_operations(api, "DeviceClass", fields, changes)


@devices("ResourceClaim")
def claims(api):
    result = {"request": "one", "driver": "example.com", "pool": "pool", "device": "first"}
    statuses = [{"status": {"allocation": allocation}} for allocation in ({"devices": {"results": [result]}}, None)]
    check_operations(api, "ResourceClaim", CLAIM, statuses=statuses)


@devices("ResourceClaimTemplate")
def claim_templates(api):
    check_operations(api, "ResourceClaimTemplate", {"spec": CLAIM})


@devices("ResourceSlice")
def slices(api):
    spec = {"driver": "example.com", "allNodes": True, "pool": {"name": api.namespace, "resourceSliceCount": 3}}
    check_operations(api, "ResourceSlice", {"spec": spec}, [{"spec": {"devices": [{"name": name}]}} for name in "ab"])
