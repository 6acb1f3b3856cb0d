"""A case is a few requests, as data. This module plays one on either server."""

import copy
import json
import re
from dataclasses import dataclass, field
from typing import Any

JSON = "application/json"
MERGE = "application/merge-patch+json"
STRATEGIC = "application/strategic-merge-patch+json"
JSON_PATCH = "application/json-patch+json"
APPLY = "application/apply-patch+yaml"
ABSENT = "<absent>"
"""Stands for a field that is not there, in an edit and in a difference."""
REFERENCE = re.compile(r"\$\{(\d+):([\w.]+)\}")
WARNING = re.compile(r'299 \S+ "((?:[^"\\]|\\.)*)"')


@dataclass(frozen=True)
class Step:
    """One request. In its URL and its body, `${2:metadata.uid}` is that field of the answer to step 2."""

    method: str
    url: str
    body: Any = None
    """A text is sent as it is, anything else as JSON."""
    headers: dict[str, str] = field(default_factory=dict)
    edits: tuple[tuple[tuple, Any], ...] | None = None
    """Pairs of a path and a value. If there are any, the body is the object at the URL with these changes."""
    until: str = ""
    """The request is repeated until this regular expression matches the body of its answer."""
    is_compared: bool = True


@dataclass(frozen=True)
class Fixture:
    """Objects that several cases read, or write in a dry run."""

    setup: tuple[Step, ...] = ()
    teardown: tuple[Step, ...] = ()

    @property
    def created(self):
        """The last object that the setup sends."""
        return next(step.body for step in reversed(self.setup) if step.body)


@dataclass(frozen=True)
class Case:
    section: str
    kind: str
    field: str
    """The path that was changed, without indexes, or the topic of the requests."""
    change: str
    steps: tuple[Step, ...]
    fixture: Fixture = Fixture()
    origin: str = ""
    """The base object or the file from which the case was made."""

    def __str__(self):
        return f"{self.section} {self.kind} ({self.origin}) {self.field}: {self.change}"


@dataclass(frozen=True)
class Answer:
    status: int
    body: Any
    warnings: list[str] = field(default_factory=list)

    @classmethod
    def parse(cls, status, data, warning_header):
        """Reads a body of JSON, the lines of a watch, or plain text."""
        text = data.decode(errors="replace")
        try:
            body = json.loads(text)
        except ValueError:
            body = [json.loads(line) for line in text.splitlines()] if text.startswith("{") else text
        return cls(status, body, [re.sub(r"\\(.)", r"\1", each) for each in WARNING.findall(warning_header)])

    @property
    def is_success(self):
        return 200 <= self.status < 300


def edited(obj, *edits):
    """Returns a copy of the object with each path set to its value. Maps that are missing on the way are added."""
    obj = copy.copy(obj)
    for path, value in edits:
        parent = obj
        for key in path[:-1]:
            parent[key] = copy.copy(parent[key] if isinstance(parent, list) else parent.get(key) or {})
            parent = parent[key]
        if value != ABSENT:
            parent[path[-1]] = value
        elif isinstance(parent, list) or path[-1] in parent:
            del parent[path[-1]]
    return obj


def play(server, steps):
    """Returns the server's answer to each step."""
    answers = []
    for step in steps:
        answers.append(_ask(server, step, answers))
        for _ in server.wait(f"{step.until} at {step.url}") if step.until else ():
            if re.search(step.until, json.dumps(answers[-1].body)):
                break
            answers[-1] = _ask(server, step, answers)
    return answers


def _ask(server, step, earlier):
    def resolve(match):
        value = earlier[int(match[1])].body
        for key in match[2].split("."):
            value = value.get(key, "") if isinstance(value, dict) else ""
        return str(value)

    body = step.body
    if step.edits is not None:
        current = server.send("GET", step.url.partition("?")[0], {}, b"")
        if not current.is_success:
            return current
        try:
            body = edited(current.body, *step.edits)
        except LookupError, TypeError, AttributeError:
            return Answer(0, {"message": "the stored object lacks the place that is to be changed"})
    text = "" if body is None else body if isinstance(body, str) else json.dumps(body)
    headers = {"user-agent": "oracle/1", "accept": JSON, **({"content-type": JSON} if text else {}), **step.headers}
    return server.send(step.method, REFERENCE.sub(resolve, step.url), headers, REFERENCE.sub(resolve, text).encode())
