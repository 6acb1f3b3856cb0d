"""Holds validation and warnings against the table in rules_of_kinds.txt."""

import re
from ipaddress import IPv4Network
from pathlib import Path
from random import Random

import pytest
import yaml

from cluster.api.kinds import KINDS
from cluster.api.patching import patch
from cluster.api.schemas import conversion
from cluster.api.validation.warnings import warnings_about
from cluster.apiserver.registry import service_allocator, strategy, subresources
from cluster.base.errors import StatusError

RANGES = service_allocator.ServiceRanges(IPv4Network("10.96.0.0/16"), (30000, 32767))


def read_table():
    """Returns each valid object with its cases: the verb, the patch, and what is expected."""
    found = []
    for line in Path(__file__).with_name("rules_of_kinds.txt").read_text().splitlines():
        if match := re.fullmatch(r"(\w+) (?:(\S+/v1) )?(\{.*)", line):
            head = {"kind": match[1], "apiVersion": match[2] or KINDS[match[1]].api_version, "metadata": {"name": "a"}}
            found.append((head | yaml.load(match[3], yaml.CSafeLoader), [("", {}, "")]))
        elif line.startswith(" "):
            verb, change, expected = re.fullmatch(r"  (update|status|) ?(\{.*) -> ?(.*)", line).groups()
            found[-1][1].append((verb, yaml.load(change, yaml.CSafeLoader), expected))
    return found


def kind_of(obj):
    return conversion.served_version_of(KINDS[obj["kind"]], obj)


def create(obj):
    kind = kind_of(obj)
    made = strategy.default_and_validate(
        kind, strategy.prepare_create(kind, conversion.to_storage(kind, obj), 0, Random(0))
    )
    return service_allocator.allocate(made, (), RANGES, Random(0)) if kind.key == "Service" else made


def write(valid, verb, change):
    """Returns the object that is stored, and the one that it replaces."""
    if not verb:
        return create(patch.apply(valid, change, "merge")), None
    kind, old = kind_of(valid), create(valid)
    given = conversion.to_storage(kind, patch.apply(conversion.from_storage(kind, old), change, "merge"))
    return (strategy.prepare_update if verb == "update" else subresources.set_status)(kind, old, given).obj or old, old


def outcome(valid, verb, change):
    """Returns the errors and the warnings."""
    try:
        new, old = write(valid, verb, change)
    except StatusError as error:
        return {f"{each['field']}:{each['reason'].removeprefix('FieldValue')}" for each in error.details["causes"]}, []
    return set(), warnings_about(valid["kind"], new, "status" if verb == "status" else "", old)


@pytest.mark.parametrize(("valid", "cases"), read_table(), ids=lambda each: each["kind"] if "kind" in each else "")
def test_errors_and_warnings(valid, cases):
    for verb, change, expected in cases:
        errors, warnings = outcome(valid, verb, change)
        if expected.startswith("~"):
            assert (errors, [expected[1:] in text for text in warnings]) == (set(), [True]), (change, warnings)
        else:
            assert (errors, warnings) == (set(expected.split()), []), change


def service(**spec):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "a"}, "spec": spec}


def test_node_ports_follow_names_and_are_shared_by_the_protocols_of_a_port():
    ports = [{"name": "a", "port": 53}, {"name": "b", "port": 53, "protocol": "UDP"}, {"name": "c", "port": 80}]
    valid = service(type="NodePort", ports=ports)
    new, old = write(valid, "update", {"spec": {"ports": [{"name": "c", "port": 81}]}})
    first, second, third = (port["nodePort"] for port in old["spec"]["ports"])
    assert first == second != third == new["spec"]["ports"][0]["nodePort"]
    without = create(service(type="LoadBalancer", allocateLoadBalancerNodePorts=False, ports=ports))
    assert not any("nodePort" in port for port in without["spec"]["ports"])


STORED_EARLIER = [
    service(ports=[{"port": 80}], loadBalancerClass="a.io/b", trafficDistribution="Near", ipFamilies=["IPv6"]),
    service(type="ExternalName", externalName="a.io", ipFamilyPolicy="SingleStack"),
    {"kind": "Event", "involvedObject": {}, "eventTime": "2026-01-01T00:00:00.000000Z", "message": "a" * 2000},
    {"kind": "HorizontalPodAutoscaler", "spec": {"maxReplicas": 2**40, "scaleTargetRef": {"kind": "A", "name": "a"}}},
    {"kind": "Ingress", "spec": {"ingressClassName": "", "tls": [{"hosts": ["A"]}], "rules": [{}]}},
    {"kind": "ValidatingAdmissionPolicy", "spec": {"validations": [{"expression": "nothing"}]}},
    {"kind": "ResourceSlice", "spec": {"driver": "A B", "devices": [{"name": "a", "attributes": {"b": {"int": "c"}}}]}},
    {"kind": "Node", "spec": {"podCIDR": "10.0.0.0/24"}, "status": {"capacity": {"pods": "0.5"}}},
]  # fmt: skip


@pytest.mark.parametrize("obj", STORED_EARLIER, ids=lambda obj: obj["kind"])
def test_an_object_from_before_a_rule_can_be_labelled(obj):
    kind = KINDS[obj["kind"]]
    old = {**obj, "apiVersion": kind.api_version, "metadata": {"name": "a", "uid": "b"}}
    with pytest.raises(StatusError):
        strategy.default_and_validate(kind, old)
    new = strategy.prepare_update(kind, old, {**old, "metadata": {"name": "a", "labels": {"a": "b"}}}).obj
    assert new["metadata"]["labels"] == {"a": "b"}
    warnings_about(kind.key, new, "", old)
