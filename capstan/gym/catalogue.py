"""Reads the causes and incidents in incidents.yaml, and draws one by a seed."""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from functools import cache
from importlib import resources
from random import Random
from string import Template
from typing import Any

from cluster.base.documents.reader import load
from cluster.base.errors import UsageError
from cluster.base.program import program
from cluster.config.spec import parse

GRADES = ("easy", "medium", "hard")
AREAS = ("store", "apiservers", "controllers", "scheduler", "nodes", "network", "configuration", "quota")
PARTS = ("network", "disk", "software")


@dataclass(frozen=True, slots=True)
class Cause:
    """`place`: what an answer names. `part`: what `gym repair` has to mend, if no other command can."""

    meaning: str
    place: str
    part: str = ""


@dataclass(frozen=True, slots=True)
class Incident:
    """The head of incidents.yaml explains the fields."""

    area: str
    grade: str
    cause: str
    places: tuple[str, ...]
    strike: tuple[Any, ...]
    symptom: str
    hints: tuple[str, ...]
    explanation: str
    remedy: tuple[str, ...]
    draw: Mapping[str, str] = field(default_factory=dict)

    def at(self, drawn: Mapping[str, str]) -> Incident:
        """With names in the place of its variables."""
        return parse(Incident, json.loads(Template(json.dumps(asdict(self))).substitute(drawn)))


@dataclass(frozen=True, slots=True)
class Catalogue:
    causes: Mapping[str, Cause]
    incidents: Mapping[str, Incident]


@cache
def catalogue() -> Catalogue:
    file = resources.files("capstan.gym") / "incidents.yaml"
    return parse(Catalogue, load(file.read_text("utf-8"), file.name), file.name)


def choose(seed: int, grade: str | None = None, area: str | None = None, name: str | None = None) -> str:
    fitting = [
        own
        for own, incident in catalogue().incidents.items()
        if grade in (None, incident.grade) and area in (None, incident.area) and name in (None, own)
    ]
    if not fitting:
        wanted = " and ".join(repr(word) for word in (name, grade, area) if word is not None)
        raise UsageError(f"no incident fits {wanted}", remedy=f"see `{program()} gym list`")
    return Random(f"{seed}/incident").choice(fitting)
