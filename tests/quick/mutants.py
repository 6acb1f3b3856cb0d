"""Draws mechanical mistakes from the source, by a seed."""

import ast
import copy
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from random import Random

from tests.usage.definitions import is_docstring

SOURCE = ("capstan/", "cluster/", "nodes/", "store/", "launch.py")
_SWAPS = {
    **{ast.Eq: ast.NotEq, ast.Lt: ast.GtE, ast.LtE: ast.Gt, ast.In: ast.NotIn, ast.Is: ast.IsNot},
    **{ast.NotEq: ast.Eq, ast.GtE: ast.Lt, ast.Gt: ast.LtE, ast.NotIn: ast.In, ast.IsNot: ast.Is},
    **{ast.Add: ast.Sub, ast.Sub: ast.Add, ast.And: ast.Or, ast.Or: ast.And},
}


@dataclass(frozen=True)
class Mutant:
    path: str
    line: int
    before: str
    after: str
    start: int
    """The place of `before` in the file, in bytes."""

    def __str__(self) -> str:
        return f"{self.path}:{self.line}: {' '.join(self.before.split())[:50]} -> {self.after[:50]}"


def draw(root: Path, files: list[str], seed: int) -> Iterator[Mutant]:
    """Yields mistakes without end. A file is drawn by its size, and then any place in it, also outside of functions."""
    random = Random(seed)
    paths = sorted(path for path in files if path.startswith(SOURCE) and path.endswith(".py"))
    sizes = [(root / path).stat().st_size for path in paths]
    while True:
        (path,) = random.choices(paths, sizes)
        source = (root / path).read_bytes()
        if mistakes := list(_mistakes(ast.parse(source))):
            yield _mutant(path, source, *random.choice(mistakes))


@contextmanager
def planted(root: Path, mutants: list[Mutant]) -> Iterator[None]:
    """Writes the mistakes into their files for a while. Later places come first, so that no other place moves."""
    originals = {mutant.path: (root / mutant.path).read_bytes() for mutant in mutants}
    sources = dict(originals)
    for mutant in sorted(mutants, key=lambda mutant: -mutant.start):
        head, tail = sources[mutant.path][: mutant.start], sources[mutant.path][mutant.start :]
        if not tail.startswith(mutant.before.encode()):
            raise ValueError(f"{mutant} overlaps another mistake; plant them apart")
        sources[mutant.path] = head + mutant.after.encode() + tail.removeprefix(mutant.before.encode())
    try:
        _write(root, sources)
        yield
    finally:
        _write(root, originals)


def _write(root: Path, sources: dict[str, bytes]) -> None:
    for path, source in sources.items():
        (root / path).write_bytes(source)


def _mistakes(tree: ast.Module) -> Iterator[tuple[ast.AST, str]]:
    """Yields each place with the text that replaces it. Python 3.11 does not know the places inside an f-string."""
    waiting: list[ast.AST] = [tree]
    for node in waiting:
        if isinstance(node, ast.JoinedStr | ast.match_case) or is_docstring(node):
            continue
        waiting += ast.iter_child_nodes(node)
        if isinstance(node, ast.If | ast.IfExp | ast.While):
            yield node.test, f"(not ({ast.unparse(node.test)}))"
        elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Call | ast.Await):
            yield node, "pass"
        elif isinstance(node, ast.Constant) and type(node.value) in (bool, int, float):
            yield node, repr(not node.value if type(node.value) is bool else node.value + 1)
        elif swapped := _swapped(node):
            yield node, f"({ast.unparse(swapped)})"


def _swapped(node: ast.AST) -> ast.AST | None:
    changed = copy.copy(node)
    if isinstance(node, ast.Compare):
        changed.ops = [_SWAPS[type(node.ops[0])](), *node.ops[1:]]
        return changed
    if isinstance(node, ast.BinOp | ast.BoolOp) and type(node.op) in _SWAPS:
        changed.op = _SWAPS[type(node.op)]()
        return changed
    return None


def _mutant(path: str, source: bytes, node: ast.AST, text: str) -> Mutant:
    lines = source.splitlines(keepends=True)
    start = sum(map(len, lines[: node.lineno - 1])) + node.col_offset
    end = sum(map(len, lines[: node.end_lineno - 1])) + node.end_col_offset
    return Mutant(path, node.lineno, source[start:end].decode(), text, start)
