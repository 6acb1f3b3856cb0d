"""Fills the placeholders of a manifest that a pipeline completes with envsubst, sed, Jinja, ERB or Go's templates.

No template is executed. A placeholder within a line becomes a word, which will do for an image or a host, and which
the validation refuses for a number or a mapping. Conditions and loops stay, so that the text does not parse.
"""

import re
from pathlib import Path, PurePath

MARK = "unfilled-"
"""This prefix begins the word that stands for a placeholder."""
_SUFFIXES = (".tpl", ".tmpl", ".template", ".gotmpl", ".j2", ".jinja", ".jinja2", ".erb", ".tftpl", ".envsubst", ".in")
_QUOTING_MANIFESTS = (".md", ".rst", ".adoc", ".html", ".txt", ".sh", ".go", ".py")
_EXPRESSION = (
    r"\$?\{\{(?!-?\s*(?:if|else|end|range|with|define)\b)[^{}\n]+\}\}|<%=[^%\n]+%>"
    r"|\$[A-Z][A-Z0-9_]*\b|\b__[A-Z][A-Z0-9_]*__\b"
)
_NAMESPACE = re.compile(rf"""(\bnamespace: +)(["']?)(?:{_EXPRESSION}|\$\{{\w+\}})\2(?=\s|[,}}]|$)""")
_LONGEST_NAME = 20


def is_template(file: PurePath) -> bool:
    return file.suffix.lower() in _SUFFIXES and not file.stem.lower().endswith(_QUOTING_MANIFESTS)


def results_of(template: Path) -> list[Path]:
    """Returns the files that a pipeline would make of a template."""
    return [template.with_suffix(suffix) for suffix in ("", ".yaml", ".yml")]


def filled(text: str, namespace: str) -> str:
    """Every line keeps its number."""
    text = _NAMESPACE.sub(rf'\1"{namespace}"', text)
    return "\n".join(map(_filled_line, text.split("\n")))


def namespaces_in(text: str) -> set[str]:
    """Returns the placeholders that stand for namespaces, as they are written."""
    return {found[0].removeprefix(found[1]) for found in _NAMESPACE.finditer(text)}


def _filled_line(line: str) -> str:
    if re.fullmatch(_EXPRESSION, line.strip()):
        return line  # it stands for whole fields
    return re.sub(_EXPRESSION, _word, line)


def _word(found: re.Match[str]) -> str:
    """Different variables get different words. Quoted text stays out, because a default may be a password."""
    variable = re.split("[\"'|]", found[0].lower())[0]
    name = "-".join(re.findall("[a-z0-9]+", variable))[-_LONGEST_NAME:]
    return MARK + (name.strip("-") or "value")
