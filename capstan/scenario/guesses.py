"""Finds, in a scenario's manifests alone, the containers about which the simulator will have to guess."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from fnmatch import fnmatchcase
from typing import Any

from capstan.scenario.model import Scenario, Step
from capstan.scenario.semantics import walk_steps
from cluster.api import kinds, meta
from cluster.api.meta import Object
from cluster.api.patching import patch
from cluster.base.errors import StatusError, UsageError
from nodes.container_model.commands import UNKNOWN
from nodes.container_model.manifest import manifest_of
from nodes.container_model.model import about, guesses
from nodes.images.entry_point import short_name

_Key = tuple[str, str, str]

_TEMPLATES = ("Deployment", "ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet", "Job")
_MALFORMED = (StatusError, UsageError, AttributeError, LookupError, TypeError, ValueError)
"""What reading a malformed manifest raises. It gets no note, since the apiserver refuses it and says why."""


def guess_notes(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yields a place and a sentence for each such container, unless `standIns` accepts its image."""
    objects: dict[str, dict[_Key, Object]] = {}
    said: set[str] = set()
    initial = {name: each.objects for name, each in (scenario.shape.members or {}).items()}
    initial[""] = scenario.shape.objects
    steps = [Step(scenario.place, "apply", {"object": given}, cluster=name) for name, given in initial.items()]
    for step in (*steps, *walk_steps(scenario.entries)):
        for obj in _written(step, objects.setdefault(step.cluster, {})):
            sentences: list[str] = []
            with suppress(*_MALFORMED):
                sentences = [sentence for sentence in _sentences(obj, scenario) if sentence not in said]
            said.update(sentences)
            yield from ((step.place, sentence) for sentence in sentences)


def _written(step: Step, objects: dict[_Key, Object]) -> list[Object]:
    """Carries out a step on the objects, and returns those that it writes."""
    written: list[Object] = []

    def write(key: _Key, body: Mapping[str, Any]) -> None:
        objects[key] = patch.apply(objects[key], dict(body), "strategic") if key in objects else dict(body)
        written.append(objects[key])

    if step.action == "apply":
        given = step.args["object"]
        for obj in [given] if isinstance(given, Mapping) else given:
            with suppress(*_MALFORMED):
                write((obj["kind"], meta.namespace_of(obj) or "default", meta.name_of(obj)), obj)
    elif step.action in ("patch", "setImage"):
        with suppress(*_MALFORMED):
            word, _, name = step.args["object"].partition("/")
            key = kinds.lookup(word).kind, step.args.get("namespace") or "default", name
            if key in objects:
                write(key, step.args["patch"] if step.action == "patch" else _new_image(objects[key], step.args))
    return written


def _new_image(obj: Object, args: Mapping[str, Any]) -> Object:
    name = args.get("container") or _pod_spec(obj)["containers"][0]["name"]
    pod = {"spec": {"containers": [{"name": name, "image": args["image"]}]}}
    return pod if obj["kind"] == "Pod" else {"spec": {"template": pod}}


def _pod_spec(obj: Object) -> Object:
    """Returns the spec of the pods that the object is or makes, which is empty for other kinds."""
    holder = obj["spec"]["jobTemplate"] if obj["kind"] == "CronJob" else obj
    pod = holder["spec"]["template"] if obj["kind"] in (*_TEMPLATES, "CronJob") else obj if obj["kind"] == "Pod" else {}
    return dict(pod.get("spec") or {})


def _sentences(obj: Object, scenario: Scenario) -> Iterator[str]:
    spec = _pod_spec(obj)
    for container in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ())):
        manifest = manifest_of(spec, container, obj["kind"] in ("Job", "CronJob"))
        guess, image = guesses(manifest), manifest.image
        if not guess and short_name(image) in scenario.own_images:
            guess = "the simulator takes it for the built-in image, though you have your own"
        if not guess or any(fnmatchcase(image, pattern) for pattern in scenario.stand_ins):
            continue
        if any(UNKNOWN in value for value in manifest.variables.values()) or "not known beforehand" in guess:
            guess += ", unless the variables that the pod gets at its start settle that"
        remedy = f"use --world proc, or write `standIns: [{image}]` if that is good enough"
        where = f"{obj['kind'].lower()}/{meta.name_of(obj)}"
        yield f"{where}, {about(container['name'], image, guess)}; conditions on pods are then unknown, so {remedy}"
