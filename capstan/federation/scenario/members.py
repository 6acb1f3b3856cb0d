"""Reads the members of a scenario's federation, and says what a federation cannot have."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from capstan.scenario.model import ClusterShape, MemberShape
from capstan.scenario.yaml_source import Problems, YamlPart
from cluster.api.validation.formats import label_value, qualified_name
from cluster.base.errors import UsageError
from cluster.config.cluster_names import HUB, check_member_name, seen_from
from cluster.config.spec import MAX_MEMBERS, FederationMembers, Member


def member_of(name: str, found: Mapping[str, Any], part: YamlPart, problems: Problems) -> MemberShape:
    """Returns the member that these fields describe, and notes what is wrong with them."""
    given, found = part.fields(), dict(found)
    try:
        check_member_name(name, "")
    except UsageError as error:
        problems.add(part, error.args[0], error.remedy)
    labels = found.pop("labels", {})
    for key, value in labels.items():
        if not isinstance(value, str):
            problems.add(given["labels"], f"the value of the label {key} is no text", "put it in quotes")
        elif why := qualified_name(str(key)) or label_value(value):
            problems.add(given["labels"], f"{key}={value} is no label: {why}", "such as {tier: a}")
    objects, pull = found.pop("objects", ()), found.pop("mode", "") == "pull"
    return MemberShape(Member(**found, pull=pull, labels=labels), objects)


def federation_of(shape: ClusterShape) -> FederationMembers | None:
    """Returns the hub's part of a `ClusterSpec`, or None for a single cluster."""
    if shape.members is None:
        return None
    return FederationMembers({name: each.member for name, each in shape.members.items()}, shape.failover)


def member_shape(shape: ClusterShape, name: str) -> ClusterShape:
    """Returns the shape of one cluster of a federation, under that cluster's own names."""
    if name in ("", HUB):
        return shape
    own = (shape.members or {}).get(name, MemberShape())
    hosts = tuple(seen_from(name, host) for host in shape.hosts if host.startswith(f"{name}."))
    alone = ClusterShape(masters=own.member.masters, workers=own.member.workers, objects=own.objects, hosts=hosts)
    shared = ("profile", "timers", "addons", "dns", "track_volumes", "pod_network")
    return replace(alone, **{name: getattr(shape, name) for name in shared})


def all_objects(shape: ClusterShape) -> tuple[Mapping[str, Any], ...]:
    """Returns the objects of the cluster, or of the hub and all its members."""
    return (*shape.objects, *(obj for each in (shape.members or {}).values() for obj in each.objects))


def refusals(shape: ClusterShape) -> Iterator[tuple[str, str, str]]:
    """Yields the field, the problem and the remedy for all that does not go together with the shape's members."""
    if shape.members is None:
        if shape.failover:
            yield "failover", "failover is for a federation", "members: [east, west]"
        return
    addons = [name for name in shape.addons if name != "dns"]
    for field, applies, what, remedy in (
        ("workers", shape.workers, "a hub has no workers", "give them to a member: members: {east: {workers: 3}}"),
        ("zones", shape.zones, "a hub has no workers to put in zones", "leave it out"),
        ("kubelet", shape.kubelet, "a hub has no kubelets", "leave it out"),
        ("capacity", shape.capacity, "a hub has no workers that could have it", "leave it out"),
        ("only", shape.only == "store", "a federation needs whole clusters", "only: cluster"),
        ("engine", shape.engine != "raft", f"a federation cannot run on the engine {shape.engine}", "engine: raft"),
        ("replace", shape.replace, "a federation runs Capstan's own components only", "replace nothing"),
        ("scheduler", shape.scheduler is not None, "a hub has no scheduler of pods", "leave it out"),
        ("pack", shape.pack, "the workers of a federation cannot be packed", "leave it out"),
        ("addons", addons, f"a federation cannot have the add-on {', '.join(addons)}", "only dns is possible"),
    ):
        if applies:
            yield field, what, remedy
    if len(shape.members) > MAX_MEMBERS:
        yield "members", f"{len(shape.members)} members are too many", f"at most {MAX_MEMBERS}"
