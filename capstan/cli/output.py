"""Objects as text, as kubectl prints them: tables, YAML, JSON, names."""

__lazy_modules__ = ["cluster.api.kinds"]

import functools
import json
import sys
from collections.abc import Iterable, Sequence
from typing import Any

import click

from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object
from cluster.base.errors import UsageError
from cluster.base.wording import aligned

FORMATS = ("", "wide", "yaml", "json", "name")


def check_format(output: str) -> None:
    if output not in FORMATS:
        raise UsageError(f"unknown output format {output!r}", place="-o", remedy="wide, yaml, json or name")


def to_yaml(value: Any) -> str:
    return dump(without_managed_fields(value))


def dump(value: Any) -> str:
    """YAML with sorted keys, block style, double quotes where quotes are needed, no line folded, no anchors."""
    import yaml

    return yaml.dump(
        value, Dumper=_dumper(), sort_keys=True, default_flow_style=False, width=sys.maxsize, allow_unicode=True
    )


@functools.cache
def _dumper() -> Any:
    from cluster.base.documents import dumper  # the import takes time, and few commands need it

    class Dumper(dumper.Dumper):
        def choose_scalar_style(self) -> str:
            style: str = super().choose_scalar_style()
            return '"' if style == "'" else style

    return Dumper


def _text_or_json(context: click.Context, option: click.Parameter, value: str) -> str:
    if value not in ("", "json"):
        raise UsageError(f"unknown output format {value!r}", place="-o", remedy="json")
    return value


as_json = click.option("-o", "--output", "output", default="", callback=_text_or_json, help="`json` for data.")
"""The option of commands that print text or data. An unknown format is refused before anything is done."""


def to_json(value: Any) -> str:
    return json.dumps(without_managed_fields(value), indent=4, ensure_ascii=False)


def without_managed_fields(value: Any) -> Any:
    """An object, or each of a list, without metadata.managedFields, which kubectl leaves out as well."""
    if type(value) is dict and type(value.get("items")) is list:
        return {**value, "items": [without_managed_fields(item) for item in value["items"]]}
    if type(value) is not dict or type(value.get("metadata")) is not dict or "managedFields" not in value["metadata"]:
        return value
    return {**value, "metadata": {k: v for k, v in value["metadata"].items() if k != "managedFields"}}


def reference(obj: Object) -> str:
    """ "deployment.apps/web": an object in the messages of kubectl."""
    kind = KINDS.get(obj.get("kind", ""))
    name = obj.get("metadata", {}).get("name", "")
    return f"{obj.get('kind', '?').lower()}/{name}" if kind is None else f"{qualified_kind(kind)}/{name}"


def qualified_kind(kind: Kind) -> str:
    """ "deployment.apps", "pod", "widget.example.com": a kind in the messages of kubectl."""
    return f"{kind.singular}.{kind.group}" if kind.group else kind.singular


def render_table(
    columns: Sequence[str], rows: Iterable[Sequence[Any]], *, header: bool = True, least: Sequence[int] = ()
) -> str:
    """Left-aligned columns with three spaces between them; `least`: their least widths."""
    cells = [[str(cell) for cell in row] for row in rows]
    lines = ([list(columns)] if header else []) + cells
    return "\n".join(aligned(lines, least=least))


def as_list(objects: Sequence[Object]) -> Object:
    return {"apiVersion": "v1", "kind": "List", "metadata": {"resourceVersion": ""}, "items": list(objects)}
