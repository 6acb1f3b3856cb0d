"""Changes values in the text of a YAML or JSON file, and leaves its comments and its layout as they are."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Sequence
from itertools import accumulate
from typing import Any, NamedTuple

import yaml

from cluster._base.documents import reader
from cluster._base.documents.composer import NULL
from cluster._base.documents.dumper import Dumper

_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_INDENTED_LIST = re.compile(r"^( *)(?:- )?[\w./-]+:[ \t]*\r?\n\1(?:  )? +- ", re.MULTILINE)
_FLUSH_LIST = re.compile(r"^( *)[\w./-]+:[ \t]*\r?\n\1- ", re.MULTILINE)
_MERGE_KEYS = ("name", "topologyKey")


class _Edit(NamedTuple):
    start: int
    end: int
    text: str


class _AsWhole(Exception):
    """A node cannot be changed piece by piece, so the entry that holds it is written anew."""


def rewritten(text: str, change: Callable[[Any], Any]) -> str:
    """Returns the text in which each document has the value that `change` returns for it.

    An anchor can make one change act in several places, so the caller has to read the result again. Raises UsageError
    or YAMLError for a text that does not parse, and ValueError if a document cannot be changed."""
    mark, text = ("\ufeff", text[1:]) if text.startswith("\ufeff") else ("", text)
    values = [reader.value_of(node, "") for node in reader.parse(text, "").documents]
    nodes = [node for node in yaml.compose_all(text, _LOADER) if node.tag != NULL]
    source = _Source(text)
    if not values:  # a file of values may be empty, or have only comments
        return mark + source.appended(source.block(change({})))
    try:
        edits = [edit for node, old in zip(nodes, values, strict=True) for edit in source.edits(node, old, change(old))]
    except _AsWhole:
        raise ValueError("a whole document would have to be written anew") from None
    # Of two insertions at one place, that of the inner node was made first, and has to stay first.
    pieces, done = [mark], 0
    for edit in sorted(edits, key=lambda edit: edit.start):
        pieces += [text[done : edit.start], edit.text]
        done = edit.end
    return "".join([*pieces, text[done:]])


def with_document(text: str, value: Any) -> str:
    """Returns the text of a YAML file with a further document at its end, which is laid out as the others are."""
    source = _Source(text)
    is_open = not text.strip() or text.rstrip().endswith("\n---")
    return source.appended(source.block(value) if is_open else ["---", *source.block(value)])


def is_json(text: str) -> bool:
    return re.match(r'\ufeff?\s*\{\s*"', text) is not None


class _Source:
    def __init__(self, text: str) -> None:
        self._text = text
        self._starts = [0, *accumulate(map(len, re.findall(r"[^\n]*\n", text)))]
        self._newline = "\r\n" if "\r\n" in text else "\n"
        self._is_json = is_json(text)
        self._list_indent = "  " if len(_INDENTED_LIST.findall(text)) > len(_FLUSH_LIST.findall(text)) else ""

    def edits(self, node: yaml.Node, old: Any, new: Any) -> list[_Edit]:
        if old == new:
            return []
        if isinstance(node, yaml.MappingNode) and isinstance(new, dict) and old and new:
            return list(self._of_mapping(node, old, new))
        if isinstance(node, yaml.SequenceNode) and isinstance(new, list) and 0 < len(old) <= len(new):
            return list(self._of_sequence(node, old, _in_order_of(old, new)))
        is_written = isinstance(node, yaml.ScalarNode) and node.value and node.style not in ("|", ">")
        if is_written and not _is_nested(new):
            return [_Edit(self._at(node.start_mark), self._end(node), self._flow(new))]
        raise _AsWhole

    def _of_mapping(self, node: yaml.MappingNode, old: dict[str, Any], new: dict[str, Any]) -> Iterator[_Edit]:
        pairs = {key.value: (key, value) for key, value in node.value}
        for name in old:
            if name not in new:
                yield self._without(node, *pairs.get(name, (None, None)))
            elif name in pairs:
                yield from self._of_entry(node, *pairs[name], old[name], new[name])
        added = {name: value for name, value in new.items() if name not in pairs and old.get(name, ...) != value}
        if node.flow_style:
            entries = "".join(f", {self._flow(name)}: {self._flow(value)}" for name, value in added.items())
            yield _Edit(self._end(node.value[-1][1]), self._end(node.value[-1][1]), entries)
            return
        first = node.value[0][0]
        # A number such as `replicas` would be lost to the eye below a long template.
        plain = {name: value for name, value in added.items() if not _is_nested(value)}
        if plain and self._begins_its_line(first) and first.start_mark.column:
            start = self._starts[first.start_mark.line]
            yield _Edit(start, start, self._lines(self.block(plain), first.start_mark.column))
            added = {name: value for name, value in added.items() if name not in plain}
        if added:
            yield self._below(node, self.block(added), first.start_mark.column)

    def _of_entry(self, node: yaml.MappingNode, key: yaml.Node, value: yaml.Node, old: Any, new: Any) -> list[_Edit]:
        try:
            return self.edits(value, old, new)
        except _AsWhole:
            start, end = self._at(key.start_mark), self._end(value)
            if node.flow_style:
                return [_Edit(start, end, f"{self._flow(key.value)}: {self._flow(new)}")]
            text = self._lines(self.block({key.value: new}), key.start_mark.column).lstrip(" ")
            return [_Edit(start, end, text if self._text[end - 1] == "\n" else text.removesuffix(self._newline))]

    def _without(self, node: yaml.MappingNode, key: yaml.Node | None, value: yaml.Node | None) -> _Edit:
        if key is None or value is None or node.flow_style or not self._begins_its_line(key):
            raise _AsWhole
        return _Edit(self._starts[key.start_mark.line], self._next_line(value), "")

    def _of_sequence(self, node: yaml.SequenceNode, old: list[Any], new: list[Any]) -> Iterator[_Edit]:
        for item, before, after in zip(node.value, old, new, strict=False):
            yield from self.edits(item, before, after)
        if not (added := new[len(old) :]):
            return
        if node.flow_style:
            end = self._end(node.value[-1])
            yield _Edit(end, end, "".join(f", {self._flow(item)}" for item in added))
        else:
            line = self._text[self._starts[node.value[0].start_mark.line] : self._at(node.value[0].start_mark)]
            yield self._below(node, self.block(added), len(line) - len(line.lstrip(" ")))

    # ── places ───────────────────────────────────────────────────────────────────────────────────────────────

    def _at(self, mark: Any) -> int:
        return self._starts[mark.line] + int(mark.column) if mark.line < len(self._starts) else len(self._text)

    def _end(self, node: yaml.Node) -> int:
        """A block's own end lies behind the comments that follow it, which mostly belong to what comes next."""
        if isinstance(node, yaml.CollectionNode) and not node.flow_style:
            last = node.value[-1]
            return self._end(last[1] if isinstance(node, yaml.MappingNode) else last)
        return self._at(node.end_mark)

    def _next_line(self, node: yaml.Node) -> int:
        end = self._text.find("\n", self._end(node) - 1)
        return len(self._text) if end < 0 else end + 1

    def _begins_its_line(self, node: yaml.Node) -> bool:
        return not self._text[self._starts[node.start_mark.line] : self._at(node.start_mark)].strip()

    # ── new text ─────────────────────────────────────────────────────────────────────────────────────────────

    def _below(self, node: yaml.Node, lines: Sequence[str], column: int) -> _Edit:
        place, text = self._next_line(node), self._lines(lines, column)
        if self._text[place - 1] != "\n":  # the file's last line has no end, and neither will the new one
            text = self._newline + text.removesuffix(self._newline)
        return _Edit(place, place, text)

    def appended(self, lines: Sequence[str]) -> str:
        gap = self._newline if self._text and not self._text.endswith("\n") else ""
        return self._text + gap + self._lines(lines, 0)

    def _lines(self, lines: Sequence[str], column: int) -> str:
        return "".join(f"{' ' * column}{line}{self._newline}" for line in lines)

    def block(self, value: Any) -> list[str]:
        if not _is_nested(value):
            return [self._flow(value)]
        lines = []
        for name, item in value.items() if isinstance(value, dict) else ((None, item) for item in value):
            first, *rest = self.block(item)
            if name is None:
                lines += [f"- {first}", *(f"  {line}" for line in rest)]
            elif _is_nested(item):
                indent = self._list_indent if isinstance(item, list) else "  "
                lines += [f"{self._flow(name)}:", *(indent + line for line in (first, *rest))]
            else:
                lines.append(f"{self._flow(name)}: {first}")
        return lines

    def _flow(self, value: Any) -> str:
        if self._is_json or (isinstance(value, str) and not value.isprintable()):
            return json.dumps(value)
        listed = yaml.dump([value], Dumper=Dumper, default_flow_style=True, sort_keys=False, width=1 << 20)
        return str(listed).strip()[1:-1]


def _is_nested(value: Any) -> bool:
    return isinstance(value, dict | list) and bool(value)


def _in_order_of(old: list[Any], new: list[Any]) -> list[Any]:
    """A strategic merge puts new entries first, and the user's own should stay where they are."""
    for key in _MERGE_KEYS:
        if all(isinstance(item, dict) and key in item for item in (*old, *new)):
            names = [item[key] for item in old]
            return sorted(new, key=lambda item: names.index(item[key]) if item[key] in names else len(names))
    return new
