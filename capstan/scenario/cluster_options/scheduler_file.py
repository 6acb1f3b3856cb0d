"""Reads a KubeSchedulerConfiguration from YAML, for scenarios and for `up` alike. Each problem names its line."""

from typing import Any

from capstan.scenario import yaml_source
from capstan.scenario.yaml_source import YamlPart
from cluster.api.scheduling.configuration import KIND, problems_of
from cluster.base.errors import UsageError


def read_text(text: str, file: str) -> dict[str, Any]:
    """Returns the configuration in a file as plain data. Raises UsageError with the first problem."""
    parts = yaml_source.compose_manifest(text, file)
    if len(parts) != 1:
        place, what = (parts[1].place, "a second document") if parts else (file, "an empty file")
        raise UsageError(what, place=place, remedy=f"the file holds one {KIND}")
    if errors := errors_of(parts[0]):
        first, more = errors[0][1], len(errors) - 1
        rest = f" (there {'is 1 more problem' if more == 1 else f'are {more} more problems'})" if more else ""
        raise UsageError(first.args[0], place=first.place, remedy=first.remedy + rest)
    return dict(parts[0].data())


def errors_of(part: YamlPart) -> list[tuple[int, UsageError]]:
    """Returns the problems of a configuration with their lines, in that order."""
    found = []
    for problem in problems_of(part.data()):
        at = part
        for step in problem.path:  # a field that is missing is reported at the part that lacks it
            children: dict[Any, YamlPart] = dict(enumerate(at.items())) or at.fields()
            if step not in children:
                break
            at = children[step]
        field = ".".join(filter(None, (part.path, problem.field)))
        text = f"{field}: {problem.text}" if field else problem.text
        found.append((at.line, UsageError(text, place=at.place, remedy=problem.remedy)))
    return sorted(found, key=lambda pair: pair[0])
