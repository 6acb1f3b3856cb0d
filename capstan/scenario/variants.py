"""Reads the broken variants that a scenario names under `controls`, and makes the scenario of each."""

import re
from collections.abc import Iterator, Mapping
from copy import deepcopy
from dataclasses import replace
from typing import Any

from capstan.federation.scenario.members import all_objects
from capstan.scenario import fields
from capstan.scenario.images import containers_in
from capstan.scenario.mechanisms import MECHANISMS, OF_HUB, OF_STORE
from capstan.scenario.model import ClusterShape, Scenario, Variant, Workload
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.sections import TOP, VARIANT
from capstan.scenario.semantics import walk_steps
from capstan.scenario.workloads import own_client
from capstan.scenario.yaml_source import YamlPart, suggest
from cluster.base.errors import UsageError

_NAME = re.compile(r"[A-Za-z0-9][\w.-]{0,39}", re.ASCII)
_CHANGES = ("objects", "image", "env", "client", "disabled")
_DISABLED = replace(TOP["disabled"], choices=tuple(MECHANISMS))
_Problem = tuple[str, str, str]
"""A field, what is wrong with it, and the remedy."""


def read_mechanisms(field: str, part: YamlPart, reading: ParseContext) -> tuple[str, ...]:
    found = fields.parse_field(replace(TOP[field], choices=tuple(MECHANISMS)), part, reading)
    return () if found is fields.INVALID else tuple(dict.fromkeys(found))


def read_tests(part: YamlPart, scenario: Scenario, reading: ParseContext) -> tuple[str, ...]:
    names = read_mechanisms("tests", part, reading)
    for name in names:
        if name in scenario.disabled:
            reading.problems.add(part, f"{name} cannot be tested while it is `disabled`", "remove it from one of them")
        elif name in OF_HUB and not scenario.shape.members:
            reading.problems.add(part, f"{name} is a mechanism of a federation", "give `cluster` its `members`")
        elif name not in OF_STORE and scenario.shape.only == "store":
            reading.problems.add(part, f"a store alone does not have {name}", f"one of {', '.join(OF_STORE)}")
    return names


def read(part: YamlPart, scenario: Scenario, reading: ParseContext) -> tuple[Variant, ...]:
    variants: dict[str, Variant] = {}
    for item in part.items() if part.is_list else [part]:
        if not item.is_mapping:
            remedy = "such as {name: no-sync, env: {SYNC: never}}"
            reading.problems.add(item, f"{item.describe_type()} where a broken variant is meant", remedy)
            continue
        problems_before = len(reading.problems.found)
        found = fields.parse_mapping({**VARIANT, "disabled": _DISABLED}, item, reading)
        if len(reading.problems.found) > problems_before:
            continue
        variant = Variant(**found)
        if variant.name in variants:
            reading.problems.add(item, f"the name {variant.name!r} stands twice", "give each variant its own name")
        variants[variant.name] = variant
        for name, text, remedy in _problems(variant, scenario):
            reading.problems.add(item.fields().get(name, item), text, remedy)
    return tuple(variants.values())


def _problems(variant: Variant, scenario: Scenario) -> Iterator[_Problem]:
    if not _NAME.fullmatch(variant.name):
        yield "name", f"{variant.name!r} cannot name a folder", "at most 40 letters, digits, dots and hyphens"
    if not any(getattr(variant, name) for name in _CHANGES):
        yield "", "this variant changes nothing", f"give it one of {', '.join(_CHANGES)}"
    known = [each.check for each in scenario.checks if each.expect == "ok"]
    known += {step.action for step in walk_steps(scenario.timeline)} & {"await"}
    for name in variant.checks:
        if name not in known:
            yield "checks", f"the scenario has no check {name!r} that should hold", suggest(name, known)
    if scenario.shape.only == "store" and (variant.objects or variant.image or variant.env):
        yield "", "a cluster of the store alone has no objects to change", "use `disabled`, or `only: cluster`"
    elif all_objects(scenario.shape):  # otherwise `run -f` may still bring them
        yield from _container_problems(variant, _with_objects(scenario.shape, variant))
    yield from _client_problems(variant, scenario)


def _container_problems(variant: Variant, shape: ClusterShape) -> Iterator[_Problem]:
    if not (variant.image or variant.env):
        if variant.container:
            yield "container", "`container` is for `image` and `env`", "add one of them, or leave it out"
        return
    names = sorted({str(each.get("name")) for each in containers_in(all_objects(shape))})
    if not names:
        yield "", "the scenario's objects have no container to change", "name the manifests under cluster.objects"
    elif variant.container and variant.container not in names:
        yield "container", f"there is no container {variant.container!r}", suggest(variant.container, names)
    elif variant.image and not variant.container and len(names) > 1:
        yield "image", "several containers could get this image", f"add `container` with one of {', '.join(names)}"


def _client_problems(variant: Variant, scenario: Scenario) -> Iterator[_Problem]:
    if variant.client is None:
        if variant.workload:
            yield "workload", "`workload` is for `client`", "add a `client`, or leave it out"
        return
    names = [each.name or each.type for each in scenario.workloads if each.client]
    if not names:
        yield "client", "no workload has a client that this one could replace", "give a workload a `client`"
    elif variant.workload and variant.workload not in names:
        yield "workload", f"there is no workload {variant.workload!r} with a client", suggest(variant.workload, names)
    for workload in scenario.workloads:
        if (changed := _with_client(workload, variant)) is not workload:
            yield from (("client", *problem) for problem in own_client.problems(changed, scenario))


def applied(variant: Variant, scenario: Scenario) -> Scenario:
    """Returns the scenario as the variant changes it. Raises UsageError if it lacks the containers to change."""
    shape = deepcopy(_with_objects(scenario.shape, variant))
    for _, text, remedy in _container_problems(variant, shape):
        raise UsageError(text, place=scenario.place, remedy=remedy)
    for container in containers_in(all_objects(shape)):
        if variant.container in ("", container.get("name")):
            _change_container(container, variant)
    workloads = tuple(_with_client(each, variant) for each in scenario.workloads)
    return replace(scenario, shape=shape, workloads=workloads, disabled=(*scenario.disabled, *variant.disabled))


def _with_objects(shape: ClusterShape, variant: Variant) -> ClusterShape:
    others = {_identity(obj): obj for obj in variant.objects}

    def replaced(objects: tuple[Mapping[str, Any], ...]) -> tuple[Mapping[str, Any], ...]:
        return tuple(others.get(_identity(obj), obj) for obj in objects)

    present = set(map(_identity, all_objects(shape)))
    added = [obj for identity, obj in others.items() if identity not in present]
    members = shape.members and {name: replace(m, objects=replaced(m.objects)) for name, m in shape.members.items()}
    return replace(shape, objects=(*replaced(shape.objects), *added), members=members)


def _identity(obj: Mapping[str, Any]) -> tuple[str, str, str]:
    return obj["kind"], str(obj["metadata"].get("namespace") or "default"), obj["metadata"]["name"]


def _change_container(container: dict[str, Any], variant: Variant) -> None:
    if variant.image:
        container["image"] = variant.image
    if variant.env:
        # A variable keeps its position, because later ones may refer to it.
        variables = {each.get("name"): each for each in container.get("env") or ()}
        variables |= {name: {"name": name, "value": value} for name, value in variant.env.items()}
        container["env"] = list(variables.values())


def _with_client(workload: Workload, variant: Variant) -> Workload:
    is_meant = variant.workload in ("", workload.name or workload.type)
    return replace(workload, client=variant.client) if is_meant and workload.client and variant.client else workload
