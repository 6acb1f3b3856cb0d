"""Finds the images that a scenario's manifests and actions name."""

from collections.abc import Iterable, Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Any

from capstan.federation.scenario.members import all_objects
from capstan.scenario.model import Scenario, Step

_CONTAINERS = ("containers", "initContainers", "ephemeralContainers")


def named_images(scenario: Scenario) -> list[str]:
    """Returns each image once, in the order of the file."""
    return list(dict.fromkeys((*_of_containers(all_objects(scenario.shape)), *_of_steps(scenario.entries))))


def required_images(scenario: Scenario) -> list[str]:
    """Returns the images that must be real ones: with `realImages`, all that `standIns` does not accept."""
    named = named_images(scenario) if scenario.real_images else ()
    return [image for image in named if not any(fnmatchcase(image, pattern) for pattern in scenario.stand_ins)]


def _of_steps(steps: Iterable[Step]) -> Iterator[str]:
    for step in steps:
        if step.action == "setImage" and "image" in step.args:
            yield step.args["image"]
        yield from _of_containers(step.args)
        yield from _of_steps(step.steps)


def _of_containers(data: Any) -> Iterator[str]:
    return (each["image"] for each in containers_in(data) if isinstance(each.get("image"), str))


def containers_in(data: Any) -> Iterator[dict[str, Any]]:
    """Yields the containers in manifests, however deep their templates lie."""
    if isinstance(data, list | tuple):
        for each in data:
            yield from containers_in(each)
    elif isinstance(data, Mapping):
        for name, value in data.items():
            if name in _CONTAINERS and isinstance(value, list | tuple):
                yield from (each for each in value if isinstance(each, dict))
            else:
                yield from containers_in(value)
