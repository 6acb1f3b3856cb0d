"""Reads the section `nemesis`. The names of themes and faults are checked by `cluster._experiments.hunt`, which has
them."""

from __future__ import annotations

from collections.abc import Iterator

from cluster._experiments.scenario import fields
from cluster._experiments.scenario.model import Nemesis
from cluster._experiments.scenario.parse_context import ParseContext
from cluster._experiments.scenario.sections import NEMESIS
from cluster._experiments.scenario.yaml_source import YamlPart

_OF_MASTERS = ("host", "machine", "role", "lease")
"""Subjects of conditions that may name a master or one of its hosts."""


def read(whole: YamlPart, reading: ParseContext) -> Nemesis:
    """Returns the section of a file whose other parts have been read, and notes its problems."""
    part = whole.fields()["nemesis"]
    if not part.is_mapping and part.text != "all":
        named = [each.text or "NAME" for each in part.items()] or [part.text or "NAME"]
        remedy = f"`nemesis: all`, or `nemesis: {{themes: [{', '.join(named)}]}}`"
        reading.problems.add(part, f"{part.describe_type()} where `all` or a mapping is meant", remedy)
    found, given = fields.parse_mapping(NEMESIS, part, reading), part.fields()
    if "themes" in given and given["themes"].is_list and not given["themes"].items():
        reading.problems.add(given["themes"], "no theme to draw from", "leave it out for all themes")
    if found.get("addChecks") is False and not reading.checks:
        reading.problems.add(given["addChecks"], "nothing to check", "leave it out, or add `checks`")
    cluster = whole.fields()["cluster"].fields() if "cluster" in whole.fields() else {}
    for name in cluster.keys() & {"members", "only", "workers"} if found.get("federation") else ():
        reading.problems.add(given["federation"], f"the members are drawn, and `cluster` has `{name}`", "leave out one")
    stated = set(_paths(whole))
    # Targets were held against the default number of masters, and might not exist among fewer.
    if reading.targets or any(c.subject in _OF_MASTERS or c.predicate == "members" for c, _ in reading.conditions):
        stated.add("cluster.masters")
    return Nemesis(found, frozenset(stated), {"": part.place} | {name: each.place for name, each in given.items()})


def _paths(whole: YamlPart) -> Iterator[str]:
    """Yields the paths of the settings that could be stated with their default value."""
    given = whole.fields()
    yield from given.keys() & {"duration", "settle"}
    for section in given.keys() & {"cluster", "steadyState"}:
        for name, part in given[section].fields().items():
            if name == "members":
                yield from (each.path for member in part.fields().values() for each in member.fields().values())
            elif name != "conditions":
                yield part.path
