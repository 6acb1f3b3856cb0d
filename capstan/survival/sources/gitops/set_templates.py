"""Fills the parameters of an ApplicationSet into its templates, in both of its styles."""

import json
import re
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from capstan.survival.application.yaml_files import documents_in
from capstan.survival.sources import rendering
from capstan.survival.sources.gitops.declarations import text_of
from cluster.api.meta import Object

_ACTION = re.compile(r"\{\{(.*?)\}\}", re.DOTALL)
_NORMALIZE = '{{ regexReplaceAll "[^a-z0-9.-]" (lower .) "-" | trunc 253 | trimAll "-." }}'
_ROWS = """rows:
{{- range $parameters := (.Files.Get "rows.json" | fromJson).rows }}
-
{{- range $number := until COUNT }}
  - {{ include (toString $number) $parameters | toJson }}
{{- end }}
{{- end }}
"""


def filled(template: Any, rows: Sequence[Object], *, is_go: bool) -> list[Any]:
    """Returns a copy of the template for each set of parameters. Raises UsageError."""
    if not is_go:
        return [_with_texts(template, partial(_replaced, flattened(row))) for row in rows]
    texts: list[str] = []
    _with_texts(template, texts.append)
    if not texts or not rows:
        return [template] * len(rows)
    return [_with_texts(template, dict(zip(texts, row, strict=True)).get) for row in _by_helm(texts, rows)]


def flattened(value: object, name: str = "") -> dict[str, str]:
    """Returns the parameters under names such as `cluster.address`."""
    if not isinstance(value, dict | list):
        return {name: text_of(value)}
    found: dict[str, str] = {}
    for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
        found |= flattened(inner, f"{name}.{key}" if name else str(key))
    return found


def _replaced(parameters: dict[str, str], text: str) -> str:
    return _ACTION.sub(lambda action: parameters.get(action[1].strip(), action[0]), text)


def _with_texts(value: Any, change: Callable[[str], object]) -> Any:
    if isinstance(value, dict):
        return {_with_texts(key, change): _with_texts(inner, change) for key, inner in value.items()}
    if isinstance(value, list):
        return [_with_texts(inner, change) for inner in value]
    return change(value) if isinstance(value, str) and "{{" in value else value


def _by_helm(texts: Sequence[str], rows: Sequence[Object]) -> Any:
    """helm has Go's templates with the same library of functions, apart from the few that Argo CD adds."""
    named = {str(number): _ACTION.sub(_with_normalize, text) for number, text in enumerate(texts)}
    named["normalize"] = _NORMALIZE
    files = {
        "Chart.yaml": "{apiVersion: v2, name: applicationset, version: 1.0.0}",
        "rows.json": json.dumps({"rows": rows}),
        "templates/_texts.tpl": "\n".join(f'{{{{ define "{name}" }}}}{named[name]}{{{{ end }}}}' for name in named),
        "templates/rows.yaml": _ROWS.replace("COUNT", str(len(texts))),
    }
    with tempfile.TemporaryDirectory(prefix="capstan-") as chart:
        Path(chart, "templates").mkdir()
        for name, text in files.items():
            Path(chart, name).write_text(text, "utf-8")
        return documents_in(rendering.render(Path(), "helm", "template", chart))[0]["rows"]


def _with_normalize(action: re.Match[str]) -> str:
    return re.sub(r"(?<=[\s({|])normalize\b", 'include "normalize"', action[0])
