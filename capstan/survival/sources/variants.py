"""Decides whether two objects are one, and whether two sets of workloads are variants of one application."""

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

from capstan.survival.application.model import WORKLOAD_KINDS, field_at, image_name
from cluster.api.kinds import may_be_custom
from cluster.api.meta import Object, dict_or_empty, list_or_empty, name_of, namespace_of

_KEEPING_PODS = (*WORKLOAD_KINDS, "Rollout", "DeploymentConfig")


class Identity(NamedTuple):
    """What a cluster holds only once. `group` is empty for a built-in kind, which may have had several."""

    group: str
    kind: str
    namespace: str
    name: str


class Program(NamedTuple):
    """A workload as its variants have it too: the images lack their registries and tags."""

    name: str
    images: frozenset[str]


def identity_of(obj: Object) -> Identity:
    group = obj["apiVersion"].rpartition("/")[0] if may_be_custom(obj) else ""
    return Identity(group, obj["kind"], namespace_of(obj), name_of(obj))


def is_workload(obj: Object) -> bool:
    return obj["kind"] in _KEEPING_PODS


def workloads_written_in(text: str) -> int:
    """Counts the workloads of a text that does not parse."""
    return sum(kind in _KEEPING_PODS for kind in re.findall(r"""^kind: *["']?(\w+)""", text, re.MULTILINE))


def program_of(workload: Object, release: str = "") -> Program:
    """Returns what identifies the program of a workload across installations.

    `release` is taken off the name, because another installation of the same chart has another."""
    pod = field_at(workload, "spec", "template", "spec") or field_at(workload, "spec")
    images = (image_name(dict_or_empty(container)) for container in list_or_empty(pod.get("containers")))
    return Program(name_of(workload).removeprefix(f"{release}-"), frozenset(images))


def runs_the_same(one: Program, other: Program) -> bool:
    """Compares workloads that come from one base, whatever an overlay has made of their names.

    One of them may have a sidecar more. With other images, the base is only a pattern for several applications."""
    return one.images <= other.images or other.images <= one.images


def is_named_alike(one: Program, other: Program) -> bool:
    """Compares workloads of which one may have been rendered from the other, with a prefix before its name."""
    shorter, longer = sorted((one.name, other.name), key=len)
    return f"-{longer}".endswith(f"-{shorter}") and not one.images.isdisjoint(other.images)


def have_the_same_roles(programs: Sequence[Program], others: Sequence[Program]) -> bool:
    """Compares installations whose workloads differ in the prefix of their names, as `nfd-master` and `nfd-worker` do
    from `node-feature-discovery-master` and `node-feature-discovery-worker`. One such pair may be a coincidence."""
    ours, theirs = ({(each.name.rpartition("-")[2], each.images) for each in side} for side in (programs, others))
    common = len(ours & theirs)
    return common > 1 and 2 * common > max(len(ours), len(theirs))


def are_most_alike(
    programs: Sequence[Program], others: Sequence[Program], is_same: Callable[[Program, Program], bool]
) -> bool:
    """Half is not enough: two applications of one workload are no variants because each brings its own Redis."""
    alike = [program for program in programs if any(is_same(program, other) for other in others)]
    return 2 * len(alike) > len(programs)
