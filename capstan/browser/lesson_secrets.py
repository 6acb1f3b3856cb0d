"""Keeps secret values out of a lesson, all of which a site's visitors can read.

In the scenario and its manifests, each value gets a stand-in. Equal values get the same one, so a host that compares a
password with another behaves as before. Python files are packed as they are, so one that has such a value is refused.
"""

import ast
import base64
import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import yaml

from capstan.checkers.registry import CHECKS
from capstan.history.secrets.credentials import unnamed_credentials_in
from capstan.history.secrets.literal_places import encoded, without_literals
from capstan.history.secrets.places import has_private_key
from capstan.history.secrets.search import MASK
from capstan.history.secrets.values import Secrets
from capstan.scenario import reader, writer
from capstan.scenario.model import Scenario
from cluster.base.documents.dumper import Dumper
from cluster.base.errors import UsageError
from cluster.base.wording import first_few

STAND_IN = "stand-in"
_IN_BASE64 = object()
"""Takes the place of the key of a value that may be in base64, as those in a Secret's `data` are."""


class StandIns:
    """Replaces the values of one `scenario`. `places` says where they stood."""

    def __init__(self, scenario: Scenario) -> None:
        self._original = scenario
        self._data = writer.scenario_to_dict(replace(scenario, states_folder=False))
        self._secrets = Secrets(self._data)
        self._hosts = {f"{kind}-{n}" for kind, hosts in scenario.shape.add.items() for n in range(hosts.count)}
        self._secrets.add_names(self._hosts)
        self._given: dict[str, str] = {}
        known = self._replaced(self._data, self._secrets.in_own_body(self._data))
        self._public = without_literals(known, self._stand_in)
        self.places = list(_differences(self._data, self._public, ""))

    def scenario(self) -> Scenario:
        """Raises UsageError if a stand-in is not valid in its place."""
        original = self._original
        if not self.places:
            return original
        text = yaml.dump(self._public, Dumper=Dumper, sort_keys=False, allow_unicode=True)
        try:
            return reader.read(text, original.place, original.folder, CHECKS)
        except UsageError:
            raise self.needed() from None

    def needed(self) -> UsageError:
        """Returns the error for a lesson that does not play as it did."""
        text = f"it plays differently with stand-ins for the values that could be secret: {self.listed()}"
        remedy = f"make it work with values that begin with {STAND_IN}, which are published as they are"
        return UsageError(text, place=self._original.place, remedy=remedy)

    def listed(self) -> str:
        return first_few(self.places, 5)

    def refuse_secrets_in(self, file: Path, source: str) -> None:
        """Raises UsageError if a Python file repeats a value of the scenario, or has a password of its own."""
        lines = [number for number, line in enumerate(source.split("\n"), 1) if self._is_in_line(line)]
        for name, constant in _named_constants(ast.parse(source)):
            if not str(constant.value).startswith(STAND_IN) and self._secrets.is_secret_fact(name, constant.value):
                lines.append(constant.lineno)
        if lines:
            remedy = f"pass it in the hosts' `args`, or write a value that begins with {STAND_IN}"
            text = "this line has a password or a token, and every visitor could read it"
            raise UsageError(text, place=f"{file}:{min(lines)}", remedy=remedy)

    def _is_in_line(self, line: str) -> bool:
        line = re.sub(rf"{STAND_IN}[\w-]*", "", line)
        # Braces and a percent sign are those of a format, whose value comes from elsewhere.
        by_form = (found for found in unnamed_credentials_in(line) if re.fullmatch(r"[^{%]{6,}", found.value))
        return self._secrets.in_text(line) != line or has_private_key(line) or any(by_form)

    def _stand_in(self, value: str) -> str:
        if value.startswith(STAND_IN) or value in self._hosts:
            return value
        return self._given.setdefault(value, f"{STAND_IN}-{len(self._given) + 1:03}")

    def _replaced(self, data: Any, masked: Any, field: Any = "") -> Any:
        """Returns the masked data with a stand-in in the place of each mask. `field` is the key of the data."""
        if isinstance(data, Mapping):
            pairs = zip(data.items(), masked.values(), strict=True)
            return {
                self._in_key(key): self._replaced(plain, inner, _IN_BASE64 if field == "data" else key)
                for (key, plain), inner in pairs
            }
        if isinstance(data, list | tuple) and isinstance(masked, list):
            return [self._replaced(*pair) for pair in zip(data, masked, strict=True)]
        if masked == data:
            return data
        if field is _IN_BASE64 and masked == MASK:
            with suppress(ValueError):
                return encoded(self._stand_in(base64.b64decode(str(data), validate=True).decode(errors="replace")))
        return self._in_text(str(data), masked)

    def _in_key(self, key: Any) -> Any:
        return self._in_text(key, self._secrets.in_text(key)) if isinstance(key, str) else key

    def _in_text(self, text: str, masked: str) -> str:
        kept = masked.split(MASK)
        hidden = re.fullmatch("(.+?)".join(map(re.escape, kept)), text, re.DOTALL)
        if hidden is None:  # the text is a document, which the filter has written anew
            return masked.replace(MASK, STAND_IN)
        return kept[0] + "".join(
            self._stand_in(value) + rest for value, rest in zip(hidden.groups(), kept[1:], strict=True)
        )


def _differences(old: Any, new: Any, path: str) -> Iterator[str]:
    if isinstance(old, Mapping):
        for inner, (key, changed) in zip(old.values(), new.items(), strict=True):
            yield from _differences(inner, changed, f"{path}.{key}" if path else str(key))
    elif isinstance(old, list | tuple) and isinstance(new, list):
        for number, pair in enumerate(zip(old, new, strict=True)):
            yield from _differences(*pair, f"{path}[{number}]")
    elif old != new:
        yield path


def _named_constants(tree: ast.AST) -> Iterator[tuple[str, ast.Constant]]:
    """Yields each constant that a program gives a name, or compares with something that has one."""
    for node in ast.walk(tree):
        for named, value in _pairs_in(node):
            while isinstance(value, ast.BinOp) and isinstance(value.right, ast.Constant):
                value = value.left  # the parts of a long text
            if isinstance(value, ast.Constant):
                yield _name_of(named), value


def _pairs_in(node: ast.AST) -> Iterable[tuple[ast.AST | None, ast.AST | None]]:
    match node:
        case ast.Assign(targets, value):
            return [(target, value) for target in targets]
        case ast.AnnAssign(target, _, value):
            return [(target, value)]
        case ast.keyword(_, value):
            return [(node, value)]
        case ast.Dict(keys, values):
            return zip(keys, values, strict=True)
        case ast.Compare(left, [ast.Eq() | ast.NotEq()], [right]):
            return [(left, right), (right, left)]
        case ast.Call(ast.Attribute(_, "get"), [key, default]):
            return [(key, default)]
        case ast.arguments():
            positional = zip(reversed([*node.posonlyargs, *node.args]), reversed(node.defaults), strict=False)
            return [*positional, *zip(node.kwonlyargs, node.kw_defaults, strict=True)]
    return []


def _name_of(node: ast.AST | None) -> str:
    match node:
        case ast.Name(name) | ast.Attribute(_, name) | ast.arg(name) | ast.keyword(str(name)):
            return name
        case ast.Constant(str(name)) | ast.Subscript(_, ast.Constant(str(name))):
            return name
    return ""
