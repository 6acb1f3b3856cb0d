"""Finds the fields in the text of a Helm template by their indentation. Nothing is executed, so this is a guess."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

ITEM = "-"
INDENT = re.compile(r"(\bn?indent +)(\d+)")
_ACTION = re.compile(r"""\{\{-?\s*(/\*.*?\*/|(?:"(?:\\.|[^"\\])*"|`[^`]*`|[^"`])*?)\s*-?\}\}""", re.DOTALL)
_LINE = re.compile(rf"(?=.)(?:{_ACTION.pattern}|[^\n])*\n?", re.DOTALL)
_OPENING = re.compile(r"(if|with|range|define|block)\b")
_SILENT = re.compile(rf"{_OPENING.pattern}|(else|end)\b|/\*|\$\w* *:?=")
_ENTRY = re.compile(r"( *)(-(?: +|$))?(?:([\w./-]+):(?=\s|$))?(.*)", re.DOTALL)


@dataclass(eq=False)
class Node:
    """A field, an ITEM of a list, or other output without a key. It has the lines from `start` to before `end`."""

    key: str
    column: int
    start: int
    end: int
    value: str = ""
    children: list[Node] = field(default_factory=list)

    def named(self, key: str) -> list[Node]:
        return [child for child in self.children if child.key == key]

    def at(self, *keys: str) -> list[Node]:
        return [node for child in self.named(keys[0]) for node in child.at(*keys[1:])] if keys else [self]

    def may_have(self, key: str, value: str) -> bool:
        """Returns False if the text states another value."""
        stated = [child.value.partition(" #")[0].strip("\"' ") for child in self.named(key)]
        return not stated or any(each == value or "{{" in each for each in stated)

    def walk(self, but: str = "metadata") -> Iterator[Node]:
        yield self
        yield from (node for child in self.children if child.key != but for node in child.walk(but))


class Outline:
    """An action of several lines counts as one line. Each document and each named template has one of the `roots`."""

    def __init__(self, text: str) -> None:
        self.lines = [found[0] for found in _LINE.finditer(text)]
        self.depths = [0]
        """The number of blocks that are open before each line."""
        for actions in map(actions_in, self.lines):
            opened = sum(bool(_OPENING.match(action)) for action in actions)
            self.depths.append(self.depths[-1] + opened - actions.count("end"))
        self.roots = [Node("", -1, 0, 0)]
        self._open = self.roots[:]
        for number, line in enumerate(self.lines):
            if line.startswith("---") or any(action.startswith("define ") for action in actions_in(line)):
                self._open = [Node("", -1, number, number)]
                self.roots += self._open
            elif not is_silent(line) and not line.lstrip().startswith("#"):
                self._read(number, line.rstrip())

    def _read(self, number: int, line: str) -> None:
        indent, dash, key, rest = _ENTRY.findall(line)[0]
        if dash:
            self._add(Node(ITEM, len(indent), number, number))
        column = len(indent + dash)
        if not (key or dash) and (stated := INDENT.search(rest)):
            column = int(stated[2])
        self._add(Node(key, column, number, number, rest.strip()))

    def _add(self, node: Node) -> None:
        while not _holds(self._open[-1], node):
            self._open.pop()
        self._open[-1].children.append(node)
        self._open.append(node)
        for above in self._open[1:]:
            if above.end <= node.start:
                above.end = self.end_of_blocks(node.start, self.depths[above.start])

    def end_of_blocks(self, line: int, depth: int) -> int:
        """Returns the first line below this one before which at most `depth` blocks are open."""
        return next((at for at in range(line + 1, len(self.lines)) if self.depths[at] <= depth), len(self.lines))

    def text_of(self, node: Node) -> str:
        return "".join(self.lines[node.start : node.end])

    def context_of(self, node: Node, body: str) -> list[str]:
        """Returns the lines that open the blocks around a node, and those that set the variables of `body`."""
        blocks: list[list[str]] = [[]]
        for number, line in enumerate(self.lines[: node.start]):
            if not is_silent(line) or all(action.startswith("/*") for action in actions_in(line)):
                continue
            if self.depths[number + 1] > self.depths[number]:
                blocks.append([])
            blocks[-1].append(line)
            if self.depths[number + 1] < self.depths[number] and len(blocks) > 1:
                closed = "".join(blocks.pop())
                if re.search(r"\$\w+ *= |\$_ *:=", closed):  # only these act beyond their block
                    blocks[-1].append(closed)
        kept: list[str] = []
        for depth, block in reversed(list(enumerate(blocks))):
            for number, text in reversed(list(enumerate(block))):
                is_condition = (depth and not number) or actions_in(text)[0].startswith("else")
                needed = {"$_", *re.findall(r"\$\w+", "".join(kept) + body)}
                if is_condition or needed.intersection(re.findall(r"(\$\w+) *:?=", text)):
                    kept.insert(0, text)
        return kept


def actions_in(line: str) -> list[str]:
    return _ACTION.findall(line)


def is_silent(line: str) -> bool:
    return not _ACTION.sub("", line).strip() and all(map(_SILENT.match, actions_in(line)))


def _holds(above: Node, node: Node) -> bool:
    """The dashes of a list may stand right below its key."""
    if above.column == node.column:
        return node.key == ITEM and above.key not in (ITEM, "")
    return above.column < node.column
