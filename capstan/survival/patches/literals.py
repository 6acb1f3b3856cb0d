"""Finds the values in a user's file that a diff must not publish, because they could be secret.

No name tells whether `DB_LOGIN: x` or `-px` is a password, and a chart may put any of its values into a variable. So
every value counts, unless its place is known to hold the structure of an application: a count, a port, a policy, a
label or the name of an object.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

import yaml

_Path = tuple[str, ...]
_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_ITEM, _BLOCK = "[]", "|"
"""In a path, these stand for an item of a list, and for the lines of a block of text."""
_CARRIER = re.compile(
    r"(env|args|command|cmd|data|annotations|headers|literals|value|config|\|)$"
    r"|.*(Env|Args|Command|Data|Annotations|Headers)|env[A-Z]"
)
"""Matches a key below which every value goes to a program as it is."""
_OF_A_CHART = frozenset(("values", "valuesObject"))
_LABELS = re.compile(r"(.*[lL]abels|selector|nodeSelector|matchExpressions|matchLabelKeys|tolerations)")
_CHOICE = re.compile(r"type|.*Policy|protocol|scheme|whenUnsatisfiable|topologyKey|accessModes|priorityClassName")
_NAME = re.compile(r"apiVersion|kind|group|version|name|.*Name|namespace|image|serviceAccount|port|targetPort")
_FILE = re.compile(r"resources|bases|components|patchesStrategicMerge|path|mountPath|subPath|workingDir")
_LARGE_NUMBER = re.compile(r"(.*[pP]ort|.*Seconds|runAs.*|fsGroup|.*[mM]ode|priority|cpu|memory)")
_AMOUNT = re.compile(r"\d{1,3}(\.\d{1,3})?|\d{1,5}(%|ms|[smh]|[kKMGT]i?)|true|false")
_WORDS_OF_A_PATH = re.compile(r"(/([a-z_-]{0,15}|v\d))+")
_SETTING_IN_COMMENT = re.compile(r"(?:^|\s)#+(?P<text>\s*-.*\w.*|.*[:=].*\w.*)")
_OTHER_BREAKS = re.compile("\r(?!\n)|[\x85\u2028\u2029]")
"""YAML counts these as the ends of lines, and a diff does not."""
_ACTION = re.compile(r"\{\{.*?\}\}")
_TEXT_IN_ACTION = re.compile(r"""(?P<call>(?:include|template|define) +)?["`](?P<text>[^"`]*)["`]""")
_KEY = re.compile(r"""(?P<indent> *)(?P<dashes>(?:-(?: +|$))*)(?:["']?(?P<key>[^\s"':]+)["']?:(?!\S))?""")


class Literal(NamedTuple):
    """A `value` that stands in these `lines`, which count from 0."""

    value: str
    lines: range


def literals_in(text: str) -> list[Literal]:
    """Returns those of a manifest, a kustomization, a file of values or a chart's template."""
    text = _OTHER_BREAKS.sub(" ", text)
    try:
        found = [literal for document in _documents(text) for literal in _in_node(document, (), _is_object(document))]
    except yaml.YAMLError:
        found = list(_in_template(text))
    for number, line in enumerate(text.split("\n")):
        if comment := _SETTING_IN_COMMENT.search(line):  # it may be a variable that was switched off
            found.append(Literal(comment["text"], range(number, number + 1)))
    return found


def literals_of(data: Any, path: _Path = ()) -> Iterator[str]:
    """Yields those of an object."""
    if isinstance(data, Mapping):
        for key, value in data.items():
            yield from literals_of(value, (*path, str(key)))
    elif isinstance(data, list):
        for item in data:
            yield from literals_of(item, (*path, _ITEM))
    elif isinstance(data, str) and not _is_structure(path, data, is_object=True):
        yield data


def _is_structure(path: _Path, value: str, *, is_object: bool) -> bool:
    keys = [key for key in path if key != _ITEM]
    key = keys[-1] if keys else ""
    if not value or "valueFrom" in keys or "envFrom" in keys:
        return True
    if any(map(_CARRIER.match, keys)):
        return path[-2:] == (_ITEM, "name") and _BLOCK not in keys  # that of a variable or a header
    if _AMOUNT.fullmatch(value) or (value.isdigit() and _LARGE_NUMBER.fullmatch(key)):
        return True
    if _CHOICE.fullmatch(key) or any(map(_LABELS.fullmatch, keys)):
        return True
    if key == "path" and "httpGet" in keys:  # a token may be a part of it
        return bool(_WORDS_OF_A_PATH.fullmatch(value))
    if not is_object or _OF_A_CHART.intersection(keys):
        return False
    return bool(_NAME.fullmatch(key) or (_FILE.fullmatch(key) and re.fullmatch(r"[\w./-]+", value)))


def _documents(text: str) -> list[yaml.Node]:
    """The common reader's nodes do not say where they end."""
    return list(yaml.compose_all(text, _LOADER))


def _is_object(document: yaml.Node) -> bool:
    """A kustomization need not state its kind, and is known by its list of resources."""
    if not isinstance(document, yaml.MappingNode):
        return False
    fields = {key.value: value for key, value in document.value if isinstance(key, yaml.ScalarNode)}
    return {"apiVersion", "kind"} <= fields.keys() or isinstance(fields.get("resources"), yaml.SequenceNode)


def _in_node(node: yaml.Node, path: _Path, is_object: bool) -> Iterator[Literal]:
    """Raises YAMLError for a key that is no text, which is how YAML reads the braces of a template."""
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            if not isinstance(key, yaml.ScalarNode):
                raise yaml.YAMLError("a key is no text")
            yield from _in_node(value, (*path, key.value), is_object)
    elif isinstance(node, yaml.SequenceNode):
        for item in node.value:
            yield from _in_node(item, (*path, _ITEM), is_object)
    elif not _is_structure(path, node.value, is_object=is_object):
        start, end = node.start_mark, node.end_mark
        last = end.line if end.column else end.line - 1  # a block of text ends where the next line begins
        yield Literal(node.value, range(start.line, max(start.line, last) + 1))


def _in_template(text: str) -> Iterator[Literal]:
    """Reads each line by itself, below the keys that its indentation shows."""
    above: list[tuple[int, _Path]] = []
    for number, line in enumerate(text.split("\n")):
        lines = range(number, number + 1)
        for action in _ACTION.findall(line):
            yield from (Literal(each["text"], lines) for each in _TEXT_IN_ACTION.finditer(action) if not each["call"])
        plain = _ACTION.sub("", line).rstrip()
        if not plain or plain.lstrip().startswith("#"):
            continue
        start = _KEY.match(plain)
        assert start is not None
        # The dash of an item may stand in the column of its list's key.
        column = len(start["indent"]) + bool(start["dashes"])
        above = [(at, keys) for at, keys in above if at < column]
        path = tuple(key for _, keys in above for key in keys)
        yield from (Literal(value, lines) for value in _in_line(plain, path))
        if start["key"]:
            is_block = re.search(r"[|>][\d+-]*( +#.*)?$", plain)
            above.append((start.end("dashes"), (start["key"], _BLOCK) if is_block else (start["key"],)))


def _in_line(line: str, path: _Path) -> list[str]:
    if _BLOCK in path:
        return [line.strip()]
    try:
        return [literal.value for node in _documents(line) for literal in _in_node(node, path, True)]
    except yaml.YAMLError:
        return [line.strip()]
