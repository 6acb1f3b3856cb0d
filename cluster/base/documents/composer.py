"""From a parser's events to nodes: types resolved, keys as text and once each, merge keys opened, size bounded."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

import yaml

from cluster.base.documents import scalars
from cluster.base.documents.encoding import lookalike
from cluster.base.errors import UsageError

TAG = "tag:yaml.org,2002:"
STR, NULL, MERGE = f"{TAG}str", f"{TAG}null", f"{TAG}merge"
TAGS = {str: STR, type(None): NULL, bool: f"{TAG}bool", int: f"{TAG}int", float: f"{TAG}float"}
_YAML_1_1: Any = yaml.resolver.Resolver()
_MEANT_AS_SYNTAX = re.compile("[\u201c\u201e\u2018\u201a\u00a0\u200b]|[\u2013\u2212][-\\w ]|\\S+:\u00a0")
"""The beginning of a word that looks like a quoted text, an indentation, an item, an option or a key."""


@dataclass(frozen=True, slots=True)
class Rules:
    """`max_nodes`: keys and values of a file, with its aliases expanded: ten lines of aliases can exhaust the memory.

    `as_written`: the rules of a scenario file. Keys are the words that stand there, each once, and go before merged
    ones; what is text in YAML 1.1 (`y`, `1e3`) is text. `second_parser`: a text that libyaml refuses is given to
    PyYAML's own parser, which takes a little more and explains better, but is ten times as slow."""

    max_depth: int = 200
    max_nodes: int = 1_000_000
    as_written: bool = False
    second_parser: bool = True


class TooManyNodes(UsageError):
    """A file is over `Rules.max_nodes`."""


class RepeatedKey(UsageError):
    """The warning about a mapping that has `key` again in `line`."""

    key = ""
    line = 0


class Malformed(Exception):
    """Right by the grammar, but no data."""

    def __init__(self, problem: str, mark: Any, remedy: str = "") -> None:
        super().__init__(problem)
        self.problem, self.mark, self.remedy = problem, mark, remedy


@dataclass(slots=True)
class _Subtree:
    node: yaml.Node
    size: int = 1
    height: int = 0
    complete: bool = True


class Composer:
    """`warnings`: what is read as kubectl reads it, but is hardly what was meant."""

    def __init__(self, place: str, rules: Rules) -> None:
        self.warnings: list[UsageError] = []
        self._place, self._rules = place, rules
        self._anchors: dict[str, _Subtree] = {}
        self._open: list[_Subtree] = []
        self._count = 0

    def documents(self, events: Iterable[yaml.Event]) -> list[yaml.Node]:
        found = []
        for event in events:
            if isinstance(event, yaml.NodeEvent):
                tree = self._begin(event)
                if not tree.complete:
                    self._open.append(tree)
                    continue
            elif isinstance(event, yaml.CollectionEndEvent):
                tree = self._open.pop()
                tree.complete = True
                if isinstance(tree.node, yaml.MappingNode):
                    tree.node.value = self._pairs(tree.node.value)
            else:
                continue
            if self._open:
                parent = self._open[-1]
                parent.node.value.append(tree.node)
                parent.size += tree.size
                parent.height = max(parent.height, tree.height + 1)
            else:
                found.append(tree.node)
                self._anchors.clear()
        return found

    def _begin(self, event: yaml.NodeEvent) -> _Subtree:
        mark: Any = event.start_mark
        circular = False
        if isinstance(event, yaml.ScalarEvent):
            tree = _Subtree(self._scalar(event, mark))
        elif isinstance(event, yaml.MappingStartEvent):
            tree = _Subtree(yaml.MappingNode(f"{TAG}map", [], mark), complete=False)
        elif isinstance(event, yaml.SequenceStartEvent):
            tree = _Subtree(yaml.SequenceNode(f"{TAG}seq", [], mark), complete=False)
        elif event.anchor is not None and event.anchor in self._anchors:
            tree = self._anchors[event.anchor]
            circular = not tree.complete
        else:
            raise Malformed(f"found undefined alias {event.anchor!r}", mark, "put a text that begins with * in quotes")
        if event.anchor:
            self._anchors[event.anchor] = tree
        self._count += tree.size
        if circular or len(self._open) + tree.height > self._rules.max_depth:
            raise Malformed(f"nested deeper than {self._rules.max_depth} levels", mark)
        if self._count > self._rules.max_nodes:
            text = f"more than {self._rules.max_nodes} keys and values, with its aliases expanded"
            raise TooManyNodes(text, place=f"{self._place}:{mark.line + 1}", remedy="split the file")
        return tree

    def _scalar(self, event: yaml.ScalarEvent, mark: Any) -> yaml.ScalarNode:
        text = event.value
        if not text.isascii():
            text = text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")  # joins escaped surrogates
            if not event.style and _MEANT_AS_SYNTAX.match(text):
                self._warn(f"{text[:60]!r} is taken letter for letter", mark, lookalike(text))
        if event.tag or event.style:
            return yaml.ScalarNode(event.tag if event.tag and event.tag != "!" else STR, text, mark)
        tag = MERGE if text == "<<" else TAGS[type(scalars.resolve(text))]
        if self._rules.as_written and _YAML_1_1.resolve(yaml.ScalarNode, text, (True, False)) == STR:
            tag = STR
        return yaml.ScalarNode(tag, text, mark)

    def _pairs(self, nodes: list[yaml.Node]) -> list[tuple[yaml.Node, yaml.Node]]:
        """To kubectl the later one counts, also if it is merged."""
        given = list(zip(nodes[::2], nodes[1::2], strict=True))
        if self._rules.as_written:
            given.sort(key=lambda pair: pair[0].tag != MERGE)
        pairs: dict[str, tuple[yaml.Node, yaml.Node]] = {}
        own: set[str] = set()
        for key, value in given:
            if key.tag == MERGE:
                for source in reversed(value.value) if isinstance(value, yaml.SequenceNode) else (value,):
                    if not isinstance(source, yaml.MappingNode):
                        raise Malformed("<< merges a mapping or a list of mappings", key.start_mark)
                    pairs.update((pair[0].value, pair) for pair in source.value)
                continue
            key = self._key(key)
            if key.value in own:
                self._repeated(key)
            own.add(key.value)
            pairs[key.value] = (key, value)
        return list(pairs.values())

    def _key(self, key: yaml.Node) -> yaml.Node:
        if not isinstance(key, yaml.ScalarNode):
            raise Malformed("a key is a word", key.start_mark)
        if key.tag == STR or self._rules.as_written:
            return key
        value = scalars.resolve(key.value)
        if value is None:
            raise Malformed("a key is a word, and this one is null", key.start_mark, "put it in quotes")
        name = scalars.as_key(value)
        if name != key.value:
            self._warn(f"the key {key.value} is read as {name!r}", key.start_mark, "put it in quotes")
        return yaml.ScalarNode(STR, name, key.start_mark)

    def _repeated(self, key: yaml.Node) -> None:
        text = f"{key.value!r} stands here twice"
        if key.value == "kind" and not self._open:  # kubectl would drop a whole object
            raise Malformed(text, key.start_mark, "put a line of --- between two objects")
        if self._rules.as_written:
            raise Malformed(text, key.start_mark)
        line = key.start_mark.line + 1
        warning = RepeatedKey(text, place=f"{self._place}:{line}", remedy="the last one counts")
        warning.key, warning.line = key.value, line
        self.warnings.append(warning)

    def _warn(self, text: str, mark: Any, remedy: str) -> None:
        self.warnings.append(UsageError(text, place=f"{self._place}:{mark.line + 1}", remedy=remedy))
