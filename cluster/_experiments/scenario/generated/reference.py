"""The tables of scenarios and checks in the manual, made from the tables that the reader reads by.

A page holds a table between two marks, `<!-- table: NAME -->` and `<!-- end -->`; `page` fills them, and a test keeps
the pages in step.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence

from cluster._base.errors import UsageError
from cluster._base.units import format_duration, format_number, format_share, format_size
from cluster._experiments.scenario import limits
from cluster._experiments.scenario.actions import ACTIONS, LINK_FIELDS, FieldSpec
from cluster._experiments.scenario.condition_subjects import SUBJECTS
from cluster._experiments.scenario.fields import format_bound
from cluster._experiments.scenario.model import WORLDS
from cluster._experiments.scenario.parse_context import CheckSchemas
from cluster._experiments.scenario.sections import (
    CHART,
    CHECK,
    CLIENT,
    CLUSTER,
    MEMBER,
    NEMESIS,
    STEADY,
    STEP,
    TOP,
    WORKLOAD,
    WORKLOADS,
)
from cluster._experiments.scenario.target import AMOUNTS, ROLES

_MARK = re.compile(r"(<!-- table: ([a-z-]+) -->\n).*?(<!-- end -->)", re.DOTALL)

_TAKES = {"": "", "number": " OP NUMBER", "word": " WORD", "output": ' TEXT for "COMMAND"'}
_TAKES |= {"type": " TYPE[=STATUS]", "path": " JSONPATH [OP VALUE]"}
"""What follows a predicate, as the table of conditions shows it."""


def page(text: str, known: CheckSchemas) -> str:
    """The page with every table as it is now. UsageError for a mark that names no table."""

    def fill(match: re.Match[str]) -> str:
        name = match[2]
        if name == "checks":
            made = checks(known)
        elif name in TABLES:
            made = TABLES[name]()
        else:
            raise UsageError(f"there is no table {name!r}", remedy=f"one of {', '.join([*TABLES, 'checks'])}")
        return f"{match[1]}\n{made}\n{match[3]}"

    return _MARK.sub(fill, text)


def _table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows]
    return "".join(f"| {' | '.join(cell.replace('|', chr(92) + '|') for cell in line)} |\n" for line in lines)


def _code(text: str) -> str:
    return f"`{text}`" if text else ""


def _default(spec: FieldSpec) -> str:
    value = spec.default
    if spec.required:
        return "required"
    if value is None or value == "" or value == () or value == {}:
        return ""
    writers: Mapping[str, Callable[[float], str]] = {
        "duration": format_duration,
        "share": format_share,
        "bytes": format_size,
    }
    if spec.type in writers:
        return _code(writers[spec.type](value)) if value else ""
    if isinstance(value, bool):
        return _code("true") if value else ""
    if isinstance(value, tuple):
        return _code(", ".join(value))
    return _code(format_number(value) if isinstance(value, float) else str(value))


def _type(spec: FieldSpec) -> str:
    if spec.choices:
        return ", ".join(_code(choice) for choice in spec.choices)
    bounds = (("from", spec.least), ("up to", spec.most))
    return " ".join([spec.type, *(f"{word} {format_bound(spec, bound)}" for word, bound in bounds if bound)])


def _fields(specs: Mapping[str, FieldSpec]) -> str:
    rows = [[_code(name), _type(spec), _default(spec), spec.doc] for name, spec in specs.items()]
    return _table(["field", "type", "default", "meaning"], rows)


def _inline(specs: Mapping[str, FieldSpec]) -> str:
    """The fields of an action in one cell: the short form in bold. Those of links have a table of their own."""
    links = LINK_FIELDS.keys() <= specs.keys()
    cells = ["the fields of links"] if links else []
    for name, spec in specs.items():
        if links and name in LINK_FIELDS:
            continue
        shown = f"**{_code(name)}**" if spec.short else _code(name)
        notes = [_type(spec), "required" if spec.required else "", spec.doc]
        default = "" if spec.required else _default(spec)
        text = ", ".join(note for note in notes if note)
        cells.append(f"{shown}: {text}{f' ({default})' if default else ''}")
    return "<br>".join(cells)


def actions() -> str:
    """One table for each group."""
    made = []
    for group in dict.fromkeys(action.group for action in ACTIONS.values()):
        rows = []
        for name, action in ACTIONS.items():
            if action.group != group:
                continue
            marks = ["lasts"] if action.reversible else []
            marks += ["waits"] if action.blocking else []
            if action.worlds != WORLDS:
                marks.append(f"{' and '.join(action.worlds)} only: {action.world_reason}")
            rows.append([_code(name), action.doc, ", ".join(marks), _inline(action.fields)])
        made.append(f"**{group}**\n\n" + _table(["action", "what it does", "notes", "fields"], rows))
    return "\n".join(made)


def roles() -> str:
    rows = []
    for name, role in ROLES.items():
        form = f"{name}:{role.argument}" if role.argument and name != "name" else role.argument or name
        only = f" ({', '.join(role.choices)})" if len(role.choices) > 1 else ""
        rows.append([_code(form), role.doc + only, role.gives, _code(role.example)])
    return _table(["target", "meaning", "gives", "example"], rows)


def amounts() -> str:
    return _table(["amount", "how many"], [[_code(f"{name} of X"), doc] for name, doc in AMOUNTS.items()])


def subjects() -> str:
    rows = []
    for name, subject in SUBJECTS.items():
        head = _head(name)
        for predicate, spec in subject.predicates.items():
            takes = _TAKES[spec.takes]
            rows.append([_code(f"{head} {predicate}{takes}"), spec.doc, _code(spec.example)])
    return _table(["condition", "what holds, or what is counted", "example"], rows)


def _head(name: str) -> str:
    subject = SUBJECTS[name]
    said = "" if name == "role" else name
    said += f" [{subject.name}]" if subject.optional else f" {subject.name}" if subject.name else ""
    return (said + (f" [on {subject.where}]" if subject.where else "")).strip()


def workloads() -> str:
    rows = [[_code(name), form.doc, _inline(form.options)] for name, form in WORKLOADS.items()]
    return _table(["type", "what its clients do", "options"], rows)


def checks(known: CheckSchemas) -> str:
    rows = []
    for name, check in known.items():
        options = {
            key: FieldSpec(o.type, o.doc, o.default, choices=tuple(o.choices))
            for key, o in check.options.items()
            if key != "cluster"  # nearly every check has it, so the page explains it once
        }
        rows.append([_code(name), check.doc, ", ".join(check.looks_at), _inline(options)])
    return _table(["check", "what it looks for", "looks at", "options"], rows)


TABLES: Mapping[str, Callable[[], str]] = {
    "top": lambda: _fields(TOP),
    "cluster": lambda: _fields(CLUSTER),
    "member": lambda: _fields(MEMBER),
    "workload": lambda: _fields(WORKLOAD),
    "workloads": workloads,
    "chart": lambda: _fields(CHART),
    "client": lambda: _fields(CLIENT),
    "nemesis": lambda: _fields(NEMESIS),
    "steady": lambda: _fields(STEADY),
    "step": lambda: _fields(STEP),
    "check": lambda: _fields(CHECK),
    "links": lambda: _fields(LINK_FIELDS),
    "actions": actions,
    "limits": lambda: _table(["what", "at most"], limits.ROWS),
    "roles": roles,
    "amounts": amounts,
    "subjects": subjects,
}
